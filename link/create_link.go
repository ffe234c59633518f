package link

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/meta"
)

// Create creates a link. One error names all mistakes in the command. Then, unless the command says otherwise, the link asks the source for its
// cluster id, and connects to every broker that the source advertises.
func (ls *Links) Create(ctx context.Context, spec CreateSpec) (Info, error) {
	if err := ls.checkFiles(spec.Configs); err != nil {
		return Info{}, err
	}
	set, err := checkSpec(spec)
	if err != nil {
		return Info{}, err
	}
	if err := free(ls.env.Metadata.Image(), spec.Name, kafka.TopicID{}, settings.PrefixOf(set)); err != nil {
		return Info{}, err
	}
	deal, err := (&introduction{ls: ls, spec: spec, configs: set}).agree(ctx)
	if err != nil {
		return Info{}, err
	}
	if defaults := purpose.Of(set[config.LinkPurpose], false).Defaults(set, deal.can); len(defaults) > 0 {
		maps.Copy(defaults, set)
		spec.Configs = defaults
		if set, err = checkSpec(spec); err != nil {
			return Info{}, err
		}
	}
	img := ls.env.Metadata.Image()
	if err := free(img, spec.Name, deal.id, settings.PrefixOf(set)); err != nil {
		return Info{}, err
	}
	rec := &meta.Link{ID: deal.id, Name: spec.Name, RemoteClusterID: deal.remote, CreatedMs: ls.env.Now().UnixMilli()}
	rec.Configs, rec.Secrets = settings.Split(set)
	if settings.IsTrue(rec.Configs[settings.KeyPaused]) {
		rec.PausedMs = rec.CreatedMs
	}
	if err := ls.checkClients(ctx, nil, rec, spec.ValidateOnly); err != nil {
		return Info{}, err
	}
	deal.warnings = append(config.LinkWarnings(set), deal.warnings...)
	if does, seems := config.MirrorsSchemas(set); !does && canMirror(rec) && !settings.SchemasOf(rec).Enabled &&
		(deal.hasSchemas || seems && !deal.asked) {
		deal.warnings = append(deal.warnings, config.SchemasWarning)
	}
	if spec.ValidateOnly {
		info := ls.info(img, rec, nil)
		info.Warnings, info.SourceTopics = append(deal.warnings, ls.takeOver(ctx, rec, deal.brokers, true)...), deal.topics
		return info, nil
	}
	if others := ls.env.Cluster; others != nil {
		if err := others.Prepare(ctx); err != nil {
			return Info{}, internal("store the link", err)
		}
	}
	err = ls.env.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if err := free(img, spec.Name, deal.id, settings.PrefixOf(set)); err != nil {
			return nil, err
		}
		return []meta.Change{meta.PutLink(rec)}, nil
	})
	if err != nil {
		return Info{}, internal("store the link", err)
	}
	ls.env.Events.Emit(event.LinkCreated{Link: rec.Name, ID: rec.ID.String(), Mode: settings.ModeOf(set),
		RemoteClusterID: deal.remote})
	taken := ls.takeOver(ctx, rec, deal.brokers, false)
	ls.follow(ls.env.Metadata.Image())
	for _, text := range deal.warnings {
		ls.env.Logger.Warn("link created with a limitation", "link", rec.Name, "warning", text)
	}
	info := ls.info(ls.env.Metadata.Image(), rec, nil)
	info.Warnings = append(deal.warnings, taken...)
	return info, nil
}

// takeOver gives this cluster the broker configs of a new link's source, and returns what to tell the user. If it fails, or the broker stops before,
// the check has the command that repeats it.
func (ls *Links) takeOver(ctx context.Context, link *meta.Link, source config.Described, validateOnly bool) []string {
	if source == nil || !canMirror(link) || ls.env.Broker.Configs == nil {
		return nil
	}
	scope := config.Scope{Shared: servesOthers(ls.env.Metadata.Image(), link)}
	taken, err := readiness.Takeover{Broker: ls.env.Broker, Link: link.Name, Scope: scope, Logger: ls.env.Logger, Audit: ls.env.Audit}.Run(ctx, source, validateOnly)
	switch {
	case err != nil:
		return []string{fmt.Sprintf("The broker configs of the source were not taken over: %v. Run 'hawser link check %s'.", err, link.Name)}
	case taken == "":
		return nil
	}
	return []string{taken}
}

// checkSpec returns the configs to store, or every error in the command, one in a line.
func checkSpec(spec CreateSpec) (map[string]string, error) {
	faults := []error{plan.CheckLinkName(spec.Name)}
	if len(spec.RemoteClusterID) > 200 {
		faults = append(faults, errors.New("the remote cluster id is longer than 200 characters"))
	}
	set, err := settings.CheckNew(spec.Name, spec.Configs)
	if err := errors.Join(append(faults, err)...); err != nil {
		return nil, &Error{Kind: BadRequest, Code: string(mirror.InvalidRequest), Text: err.Error()}
	}
	return set, nil
}

// free returns an error if the name, id or prefix of a link is in use.
func free(img *meta.Image, name string, id kafka.TopicID, prefix string) error {
	if _, is := img.LinkIDs[name]; is {
		return &Error{Kind: Exists, Text: fmt.Sprintf("Cluster link '%s' already exists.", name),
			Hint: "Choose another name, or change the configs of the existing link."}
	}
	if old := img.Links[id]; old != nil {
		return &Error{Kind: Exists, Text: fmt.Sprintf("Cluster link '%s' already has the id %s.", old.Name, id)}
	}
	if prefix == "" {
		return nil
	}
	for _, other := range img.Links {
		if settings.PrefixOf(other.Configs) == prefix {
			return badRequest("The prefix '%s' already exists on cluster link '%s'. Choose another prefix, so that two links cannot create the "+
				"same topic.", prefix, other.Name)
		}
	}
	return nil
}

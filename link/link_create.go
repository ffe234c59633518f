package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/phrase"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/mirroring/create"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/link/switchover/preview"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Create creates a link, and its target if the command has one. One error names all mistakes in the command. Then, unless the command says
// otherwise, the link asks the source for its cluster id, and connects to every broker that the source advertises.
func (ls *Links) Create(ctx context.Context, spec CreateSpec) (Info, error) {
	spec = naming(spec)
	if spec.Target != nil && strings.TrimSpace(spec.Target.Name) == spec.Name {
		return Info{}, failure.OfRequest("%s names the link itself. Give the link to the target another name.", config.TargetLink)
	}
	all, err := ls.draftBoth(ctx, spec)
	if err != nil {
		return Info{}, err
	}
	made, img := all[0], ls.env.Metadata.Image()
	if spec.Target != nil {
		all[1].rec.CreatedWith = made.rec.ID
		if img, err = img.With([]meta.Change{meta.PutLink(all[1].rec)}); err != nil {
			return Info{}, failure.OfBroker("check the target", err)
		}
	}
	if err := checkTarget(img, made.rec); err != nil {
		return Info{}, err
	}
	if stored.IsPair(made.rec) && (spec.Validate || spec.PlanMove) {
		if img, all, err = ls.preparePair(ctx, img, spec, all); err != nil {
			return Info{}, err
		}
	}
	if spec.ValidateOnly {
		return ls.preview(ctx, img, spec, made)
	}
	if spec.Validate {
		made.rec.Declared = ls.declaredTopics(ctx, img, made.rec)
	}
	if err := ls.storeNew(ctx, all); err != nil {
		return Info{}, err
	}
	taken := ls.takeOver(ctx, made.rec, made.Brokers, false)
	ls.follow(ls.env.Metadata.Image())
	for _, text := range made.Warnings {
		ls.env.Logger.Warn("link created with a limitation", "link", made.rec.Name, "warning", text)
	}
	info := ls.info(ls.env.Metadata.Image(), made.rec, nil)
	info.Warnings = append(made.Warnings, taken...)
	return info, nil
}

// naming completes a command with a target: that gets a name and its mode, and the link is a migration, unless the command names its purpose.
func naming(s CreateSpec) CreateSpec {
	if s.Target == nil {
		return s
	}
	own := map[string]string{config.LinkPurpose: api.PurposeMigration, config.TargetLink: s.Name + "-target"}
	its := map[string]string{settings.KeyMode: config.ModePush}
	maps.Copy(own, s.Configs)
	maps.Copy(its, s.Target.Configs)
	s.Configs = own
	s.Target = &CreateSpec{Name: own[config.TargetLink], RemoteClusterID: s.Target.RemoteClusterID, Configs: its, Validate: s.Validate,
		ValidateOnly: s.ValidateOnly}
	return s
}

// ofTarget says in an error which of the two links it is about.
func ofTarget(err error) error {
	var given *Error
	if !errors.As(err, &given) {
		return err
	}
	about := *given
	about.Text = "The link to the target: " + phrase.AboutTarget(about.Text)
	return &about
}

// newLink is a link that has passed the checks of its command.
type newLink struct {
	rec *meta.Link
	create.Agreed
	// replaces is a stored link with the same name, or nil.
	replaces *meta.Link
	// silent is set if the link takes a pair over, although one of its Kafkas does not answer.
	silent *silentKafka
	// foreign has the topics that a new pair replaces on its standby.
	foreign preview.ForeignCopies
}

// draftBoth returns the link of a command, and then its target if it has one.
func (ls *Links) draftBoth(ctx context.Context, spec CreateSpec) ([]*newLink, error) {
	made, err := ls.draft(ctx, spec)
	switch {
	case ls.mayTakeOverWithout(spec, err):
		return ls.draftWithoutSource(ctx, spec, err)
	case err != nil:
		return nil, err
	case spec.Target == nil:
		return []*newLink{made}, nil
	}
	target, err := ls.draft(ctx, *spec.Target)
	if ls.mayTakeOverWithout(spec, err) {
		return ls.draftWithoutTarget(ctx, spec, made, ofTarget(err))
	}
	return []*newLink{made, target}, ofTarget(err)
}

func (ls *Links) draft(ctx context.Context, spec CreateSpec) (*newLink, error) {
	if err := ls.checkFiles(spec.Configs); err != nil {
		return nil, err
	}
	set, err := checkSpec(spec)
	if err != nil {
		return nil, err
	}
	if err := free(ls.env.Metadata.Image(), spec.Name, kafka.TopicID{}, settings.PrefixOf(set)); err != nil {
		return nil, err
	}
	deal, err := create.Introduce(ctx, ls.local, spec, set)
	if err != nil {
		return nil, err
	}
	if defaults := purpose.Of(set[config.LinkPurpose], false).Defaults(set, deal.Can); len(defaults) > 0 {
		maps.Copy(defaults, set)
		spec.Configs = defaults
		if set, err = checkSpec(spec); err != nil {
			return nil, err
		}
	}
	if err := free(ls.env.Metadata.Image(), spec.Name, deal.ID, settings.PrefixOf(set)); err != nil {
		return nil, err
	}
	rec := &meta.Link{ID: deal.ID, Name: spec.Name, RemoteClusterID: deal.Remote, CreatedMs: ls.env.Now().UnixMilli()}
	rec.Configs, rec.Secrets = settings.Split(set)
	if settings.IsTrue(rec.Configs[settings.KeyPaused]) {
		rec.PausedMs = rec.CreatedMs
	}
	if err := ls.CheckClients(nil, rec); err != nil {
		return nil, err
	}
	deal.Warnings = append(config.LinkWarnings(set), deal.Warnings...)
	if stored.TargetName(rec) == "" || !spec.PlanMove && spec.ValidateOnly { // a move has them in its plan
		deal.Warnings = append(deal.Warnings, deal.Unmatched...)
	}
	if does, seems := config.MirrorsSchemas(set); !does && canMirror(rec) && !settings.SchemasOf(rec).Enabled &&
		(deal.HasSchemas || seems && !deal.Asked) {
		deal.Warnings = append(deal.Warnings, schemasWarning(rec))
	}
	if canMirror(rec) && stored.TargetName(rec) == "" && ls.env.Broker.LocksOut(rec.Name, set) {
		deal.Warnings = append(deal.Warnings, config.NoWayToLogIn)
	}
	return &newLink{rec: rec, Agreed: deal}, nil
}

func schemasWarning(link *meta.Link) string {
	if stored.TargetName(link) == "" {
		return config.SchemasWarning
	}
	const risk = "A schema registry on the target would start empty, and give the IDs in your records to other schemas."
	command := shellword.Command("hawser mirror create", config.SchemasTopic, "--link", link.Name)
	if stored.IsPair(link) {
		return "The standby does not get the topic _schemas, because no pattern includes it. " + risk + " To copy it, run '" + command + "'. If the " +
			"standby has a registry of its own, sync the schemas instead: see docs/schemas.md."
	}
	return "The topic _schemas does not move, because no pattern includes it. " + risk + " To move it, run '" + command + "'."
}

// preview describes a link that is not stored. img has its target.
func (ls *Links) preview(ctx context.Context, img *meta.Image, spec CreateSpec, made *newLink) (Info, error) {
	info := ls.info(img, made.rec, nil)
	info.Warnings, info.SourceTopics = append(made.Warnings, ls.takeOver(ctx, made.rec, made.Brokers, true)...), made.Topics
	if made.silent != nil {
		info.Move = new(preview.PlanWithoutLive(made.rec, img.Links[img.LinkIDs[stored.TargetName(made.rec)]]))
	} else if name := stored.TargetName(made.rec); name != "" && spec.PlanMove {
		p, err := ls.planMove(ctx, img, made.rec, img.Links[img.LinkIDs[name]])
		made.foreign.AddTo(&p)
		p.Warnings = append(made.Unmatched, p.Warnings...)
		info.Move = &p
		return info, err
	}
	return info, nil
}

// storeNew stores a link and its new target in one transaction.
func (ls *Links) storeNew(ctx context.Context, all []*newLink) error {
	if others := ls.env.Cluster; others != nil {
		if err := others.Prepare(ctx); err != nil {
			return failure.OfBroker("store the link", err)
		}
	}
	err := ls.env.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
		for _, one := range all {
			room, err := one.makeRoom(img)
			if err != nil {
				return nil, err
			}
			changes = append(append(changes, room...), meta.PutLink(one.rec))
		}
		if len(all) > 1 {
			return changes, nil
		}
		return withTarget(img, all[0].rec, changes...)
	})
	if err != nil {
		return failure.OfBroker("store the link", err)
	}
	for _, one := range all {
		ls.env.Events.Emit(event.LinkCreated{Link: one.rec.Name, ID: one.rec.ID.String(), Mode: settings.ModeOf(one.rec.Configs),
			RemoteClusterID: one.rec.RemoteClusterID})
		if one.rec.Pair != nil && one.rec.Pair.Count > 0 && ls.env.Audit != nil { // only a successor begins with a count
			ls.env.Audit(event.AuditEntry{Verb: "standby-taken-over", Link: one.rec.Name})
		}
	}
	return nil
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
	faults := []error{topicplan.CheckLinkName(spec.Name)}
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
			return failure.OfRequest("The prefix '%s' already exists on cluster link '%s'. Choose another prefix, so that two links cannot create the "+
				"same topic.", prefix, other.Name)
		}
	}
	return nil
}

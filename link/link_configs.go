package link

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link/mirroring/connection"
	"github.com/hawserio/hawser/link/mirroring/create"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// namedAsTyped is named for the configs, which stay as the user has typed them while a pair is swapped.
func (ls *Links) namedAsTyped(name string) (*meta.Image, *meta.Link, error) {
	img, rec, err := ls.named(name)
	if err != nil {
		return img, nil, err
	}
	return img, settings.AsTyped(img, rec), nil
}

// Configs lists all of a link's configs, by name. Sensitive values are left out.
func (ls *Links) Configs(name string) ([]ConfigEntry, error) {
	_, rec, err := ls.namedAsTyped(name)
	if err != nil {
		return nil, err
	}
	var list []ConfigEntry
	for _, key := range config.Link.Keys() {
		e := ConfigEntry{Name: key.Name, Default: true, ReadOnly: key.Fixed}
		value, set := rec.Configs[key.Name]
		_, secret := rec.Secrets[key.Name]
		e.Default = !set && !secret
		e.Sensitive = secret || key.IsSecret(value) // an earlier version has stored a URL with a password among the others
		switch {
		case e.Sensitive:
		case set:
			e.Value = &value
		case !key.Unset:
			fallback := key.Default
			e.Value = &fallback
		}
		list = append(list, e)
	}
	slices.SortFunc(list, func(a, b ConfigEntry) int { return strings.Compare(a.Name, b.Name) })
	return list, nil
}

// AlterConfigs changes all the given configs of a link, or none. The running link applies them at once.
func (ls *Links) AlterConfigs(ctx context.Context, name string, changes []AlterConfig, validateOnly bool) error {
	img, rec, err := ls.namedAsTyped(name)
	if err != nil {
		return err
	}
	next, err := ls.altered(rec, changes)
	if err == nil && stored.TargetName(next) != stored.TargetName(rec) {
		err = checkTarget(img, next)
	}
	if err == nil {
		err = ls.CheckClients(rec, next)
	}
	if err != nil {
		return err
	}
	if validateOnly || len(changes) == 0 {
		return nil
	}
	var declared []string
	if stored.TargetName(next) != stored.TargetName(rec) {
		if err := push.KeepLocks(ctx, ls.broker, rec); err != nil {
			return failure.OfBroker("store that the incomplete copies stay locked", err)
		}
		declared = ls.declaredTopics(ctx, img, next)
	}
	forgetsPreset := settings.HasPreset(rec) && !settings.HasPreset(next)
	var warnings []string
	err = ls.env.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		now := img.LinkByName(name) // a reversal may have replaced it
		if now == nil {
			return nil, failure.NoLink(name)
		}
		now = settings.AsTyped(img, now)
		next, err := ls.altered(now, changes)
		if err != nil {
			return nil, err
		}
		switch paused := settings.IsTrue(next.Configs[settings.KeyPaused]); {
		case !paused:
			next.PausedMs = 0
		case !settings.IsTrue(now.Configs[settings.KeyPaused]):
			next.PausedMs = ls.env.Now().UnixMilli()
		}
		if !settings.StartsLatest(next) {
			next.Earlier = nil
		}
		if stored.TargetName(next) != stored.TargetName(now) {
			next.Declared = declared
		}
		next.Protected = next.Protected || forgetsPreset
		warnings = config.LinkWarnings(settings.All(next))
		return withTarget(img, next, settings.PutTyped(img, next)...)
	})
	if err != nil {
		return failure.OfBroker("store the link's configs", err)
	}
	for _, text := range warnings {
		ls.env.Logger.Warn("link configs have no effect", "link", name, "warning", text)
	}
	names := make([]string, len(changes))
	for i, c := range changes {
		names[i] = c.Name
	}
	ls.env.Events.Emit(event.LinkConfigsChanged{Link: name, Names: names})
	if r := ls.runner(rec.ID); r != nil {
		r.hurry()
		if !settings.SameConnection(settings.All(rec), settings.All(next)) || slices.Contains(names, settings.KeyClientListener) ||
			slices.Contains(names, config.LinkPurpose) || slices.Contains(names, config.TargetLink) {
			r.checker.Hurry()
		}
	}
	return nil
}

// CompareConfigs names the configs that the changes would give another value, sorted. Secrets are compared, and never shown.
func (ls *Links) CompareConfigs(name string, changes []AlterConfig) ([]string, error) {
	_, rec, err := ls.namedAsTyped(name)
	if err != nil {
		return nil, err
	}
	next, err := ls.altered(rec, changes)
	if err != nil {
		return nil, err
	}
	before, after := settings.All(rec), settings.All(next)
	var differing []string
	for _, c := range changes {
		if settings.Value(before, c.Name) != settings.Value(after, c.Name) {
			differing = append(differing, c.Name)
		}
	}
	slices.Sort(differing)
	return slices.Compact(differing), nil
}

// TryConfigs connects to the other cluster with changes to the link's configs, and changes nothing. Otherwise a mistake in an address or password
// would stop a working link. It skips changes that leave the connection as it is, and a link that opens no connections. Without any changes, it
// tries the stored connection.
func (ls *Links) TryConfigs(ctx context.Context, name string, changes []AlterConfig) error {
	img, rec, err := ls.namedAsTyped(name)
	if err != nil {
		return err
	}
	next, err := ls.altered(rec, changes)
	if err != nil {
		return err
	}
	before, after := settings.All(rec), settings.All(next)
	keepsConnection := len(changes) > 0 && settings.SameConnection(before, after)
	if settings.ConnectionOf(after) == protocol.Inbound || keepsConnection {
		return nil
	}
	set, err := settings.Read(name, after)
	if err != nil {
		return failure.OfRequest("%v.", err)
	}
	set.Source.Logger = ls.env.Logger
	set.Source.Book = &connection.AddressBook{Broker: ls.broker, Link: settings.Connecting(img, img.Links[rec.ID]).ID}
	src, err := ls.env.Dial(set.Source)
	if err != nil {
		return failure.OfSource("use the link's configs", err)
	}
	defer src.Close()
	ctx, cancel := context.WithTimeout(ctx, create.ReachMax)
	defer cancel()
	role := "source"
	if stored.MoveOver(img, rec.ID) != nil {
		role = "target"
	}
	answer, err := src.Probe(ctx)
	switch {
	case err != nil:
		return failure.OfSource("reach the "+role+" cluster with these configs", err)
	case answer.ClusterID == ls.env.Metadata.Image().Cluster.ID:
		return failure.OfSource("change the link", connection.SelfLink(answer.ClusterID))
	case rec.RemoteClusterID != "" && answer.ClusterID != rec.RemoteClusterID:
		return failure.OfSource("change the link", connection.WrongCluster(rec.RemoteClusterID, answer.ClusterID))
	}
	if _, err := create.CheckBrokers(ctx, src, answer, create.SideOf(after)); err != nil {
		return err
	}
	if stored.IsPair(img.Links[rec.ID]) || stored.IsPair(stored.MoveOver(img, rec.ID)) {
		return ls.keepsFence(ctx, rec, src)
	}
	return nil
}

// keepsFence refuses a new login for a Kafka of a pair that may not change ACLs, if the present login may. A switch needs that right on both Kafkas.
func (ls *Links) keepsFence(ctx context.Context, present *meta.Link, next Source) error {
	mayAlter := func(cluster Source) (may, isKnown bool) {
		denied, err := cluster.Denied(ctx)
		return err == nil && !slices.Contains(denied, string(source.Alter)), err == nil
	}
	if may, isKnown := mayAlter(next); may || !isKnown || settings.Admin(present) != nil {
		return nil
	}
	before, _, err := ls.dial(present)
	if err != nil {
		return nil // the update may be what repairs these configs
	}
	defer before.Close()
	if may, _ := mayAlter(before); !may {
		return nil
	}
	return failure.OfRequest("The link was not changed, because the new login may not change the ACLs of %s, so no switch could fence or lock that "+
		"Kafka. Give that user the rights of the present one first, including ALTER on the cluster.", settings.SourceOf(present).Label())
}

// checkFiles refuses configs that name a file which links may not use. It runs before the checks that open files.
func (ls *Links) checkFiles(configs map[string]string) error {
	if err := ls.env.Limits.CheckConfigs(configs); err != nil {
		return failure.OfRequest("The configs cannot be used: %v.", err)
	}
	return nil
}

var errChangesKind = errors.New("a link cannot become the standby on a target, or turn from that into a move. Delete the link, and create it again")

// altered returns a copy of the record with the changes, or every error in them.
func (ls *Links) altered(rec *meta.Link, changes []AlterConfig) (*meta.Link, error) {
	set := map[string]string{}
	for _, c := range changes {
		if c.Value != nil {
			set[c.Name] = *c.Value
		}
	}
	if err := ls.checkFiles(set); err != nil {
		return nil, err
	}
	next, err := settings.Alter(rec, changes)
	if err == nil && stored.TargetName(next) != "" && stored.IsPair(next) != stored.IsPair(rec) {
		err = errChangesKind
	}
	if err != nil {
		return nil, &Error{Kind: BadRequest, Code: string(mirror.InvalidRequest), Text: err.Error()}
	}
	return next, nil
}

// SyncedConfigs lists which of the configs of a topic follow its source: none, unless it is a live mirror.
func (ls *Links) SyncedConfigs(topic string, names []string) []string {
	img := ls.env.Metadata.Image()
	rec := img.Mirrors[img.TopicIDs[topic]]
	if rec == nil || img.TopicIDs[topic] != rec.Topic || !stored.NewMirror(rec, nil).State.Live() {
		return nil
	}
	link := img.Links[rec.Link]
	if link == nil {
		return nil
	}
	return configplan.SyncedAmong(names, settings.SyncedConfigs(link))
}

// CheckConfigChange refuses a change of synced configs of a live mirror, naming them.
func (ls *Links) CheckConfigChange(topic string, names []string) error {
	hit := ls.SyncedConfigs(topic, names)
	if len(hit) == 0 {
		return nil
	}
	hint := "Change them on the source topic."
	if optional := configplan.Optional(hit); len(optional) > 0 {
		hint += fmt.Sprintf(" To stop syncing %s, change %s on the link.", strings.Join(optional, " and "), settings.KeyConfigInclude)
	}
	return &Error{
		Kind: BadRequest, Code: string(mirror.InvalidRequest),
		Text: fmt.Sprintf("Cannot modify mirror topic %s because '%s' are set to always sync.", topic, strings.Join(hit, ",")),
		Hint: hint,
	}
}

package guard

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Refusal says why a command was not carried out.
type Refusal string

func (r Refusal) Error() string { return string(r) }

func refuse(format string, args ...any) error { return Refusal(fmt.Sprintf(format, args...)) }

// following is one command to follow the source.
type following struct {
	*Guard
	// named is false if the command is for everything. Otherwise, it is for some topics, and for what the other two fields say.
	named, withOffsets, withACLs bool

	live     bool // this cluster is live, so its ACLs stay
	erased   []stored.Aside
	chosen   []stored.Mirror
	acls     []*meta.RemovedACL // of named topics that the source has deleted
	findings []loss.Finding
	groups   []string // whose offsets the source has lost
	found    leaders.Parts[surveyed]
	onKafka  map[kafka.TopicID]int64 // see countOnKafka
}

// Follow gives up what this cluster keeps although the source has lost or deleted it. It can be repeated after an error.
func (g *Guard) Follow(ctx context.Context, rq api.FollowRequest, validateOnly bool) (api.FollowPlan, error) {
	if err := g.deciding.Acquire(ctx, 1); err != nil {
		return api.FollowPlan{}, err
	}
	defer g.deciding.Release(1)
	all := rq.All || rq.NamesNothing()
	f := &following{Guard: g, named: !all, withOffsets: all || rq.Offsets, withACLs: all || rq.ACLs}
	if err := f.choose(ctx, rq.Topics); err != nil {
		return api.FollowPlan{}, err
	}
	p := f.plan()
	if rq.PlanID != "" && rq.PlanID != p.ID {
		return p, refuse("The damage of the source has changed since the plan, so nothing was deleted. Repeat the command.")
	}
	if validateOnly || len(p.Lines) == 0 {
		return p, nil
	}
	if rq.NamesNothing() && rq.PlanID == "" {
		return p, refuse("Nothing was deleted. Name what to give up with the fields topics, offsets, acls or all.")
	}
	return p, f.carryOut(ctx)
}

func (f *following) carryOut(ctx context.Context) error {
	for _, a := range f.erased {
		if err := f.erase(ctx, a); err != nil {
			return fmt.Errorf("topic '%s': %w", a.Topic.Name, err)
		}
	}
	for _, m := range f.chosen {
		if err := f.followTopic(ctx, m); err != nil {
			return fmt.Errorf("topic '%s': %w", m.Topic.Name, err)
		}
	}
	if f.acceptsOffsets() {
		if err := f.Link.DropLacked(ctx); err != nil {
			return fmt.Errorf("delete the offsets that the source has lost: %w", err)
		}
		if err := f.endLostOffsets(ctx); err != nil {
			return err
		}
	}
	if !f.withACLs || f.live {
		return f.forget(ctx, f.acls)
	}
	return f.followAccess(ctx)
}

// look makes sure that the link knows what its source has now.
func (f *following) look(ctx context.Context) error {
	img := f.Broker.Metadata.Image()
	f.live = f.switching(img)
	switch {
	case f.protecting(img) == nil && len(stored.SetAside(img, f.ID)) == 0:
		return refuse("Link '%s' does not protect its source, so it repeats the source's deletions by itself.", f.Name)
	case stored.StepOf(img, f.ID).Fences(), f.live && len(stored.SetAside(img, f.ID)) == 0:
		return refuse("Link '%s' has begun a failover, so it does not repeat the source's deletions. Delete records and topics on this cluster instead.", f.Name)
	case f.live:
		return nil
	case f.Link.Watched() == nil:
		return refuse("The source does not answer, or the link is paused. So it is unknown what the source still has. Repeat the command later.")
	}
	if err := f.Look(ctx); err != nil {
		return refuse("The topics of the source cannot be read: %v. Repeat the command.", err)
	}
	return nil
}

// choose finds the topics of the command, and what they keep now.
func (f *following) choose(ctx context.Context, topics []string) (err error) {
	if err := f.look(ctx); err != nil {
		return err
	}
	img := f.Broker.Metadata.Image()
	known := map[string]bool{}
	named := func(name string) bool {
		known[name] = true
		return slices.Contains(topics, name)
	}
	f.erased = slices.DeleteFunc(stored.SetAside(img, f.ID), func(a stored.Aside) bool {
		original, itself := named(a.Name), named(a.Topic.Name)
		return f.named && !original && !itself
	})
	f.chosen = slices.DeleteFunc(f.mirrors(img), func(m stored.Mirror) bool {
		keeps := m.Rec.Spared != nil || stored.Unmirrored(img, m.Rec) != nil || len(f.waitingConfigs(m)) > 0 && stored.IsPair(img.Links[f.ID])
		return !named(m.Topic.Name) && (f.named || !keeps)
	})
	for _, r := range img.RemovedACLs {
		if f.wasForDeletedTopic(img, r.ACL) && named(r.ACL.Resource) {
			f.acls = append(f.acls, r)
		}
	}
	slices.SortFunc(f.acls, func(a, b *meta.RemovedACL) int {
		return cmp.Compare(stored.PlanACL(&a.ACL).String(), stored.PlanACL(&b.ACL).String())
	})
	if i := slices.IndexFunc(topics, func(name string) bool { return !known[name] }); i >= 0 {
		return refuse("Link '%s' protects no mirror topic '%s', and keeps none. Nothing was changed.", f.Name, topics[i])
	}
	for _, one := range f.unmoved(img) {
		if !f.live && (!f.named || named(one.Topic.Name)) {
			return refuse("Topic '%s' cannot be set aside yet, and the broker's log says why. Repeat the command later, or use 'hawser topic delete'.",
				one.Topic.Name)
		}
	}
	f.findings = f.Findings()
	if f.acceptsOffsets() {
		if f.groups, err = f.Link.LackedGroups(ctx); err != nil {
			return refuse("The offsets of the source cannot be read: %v. Repeat the command.", err)
		}
	}
	f.onKafka = f.countOnKafka(ctx, img)
	f.found, err = surveyQuery.Await(ctx, f.Guard, leaders.Of(f.chosen...), nil)
	return err
}

// countOnKafka counts the offsets of the deleted topics that a Kafka of a pair still has, by their quarantine topics. After a reversal, hawser's
// own copy has only the newer ones. A Kafka that does not answer loses its topic later, so the plan goes on without those counts.
func (f *following) countOnKafka(ctx context.Context, img *meta.Image) map[kafka.TopicID]int64 {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	counts := map[kafka.TopicID]int64{}
	for _, a := range f.erased {
		cluster := f.Link.Live()
		if _, isOnStandby := a.OnStandby(img); isOnStandby {
			cluster = f.Link.Standby()
		}
		if cluster != nil && a.MayDeleteOnKafka(img) {
			counts[a.Topic.ID] = countOffsets(ctx, cluster, a.Name)
		}
	}
	return counts
}

// countOffsets returns 0 unless all partitions of a topic answer.
func countOffsets(ctx context.Context, cluster source.Client, topic string) (n int64) {
	found, err := cluster.Topics(ctx, []string{topic})
	if err != nil || len(found) == 0 {
		return 0
	}
	var all []kafka.TopicPartition
	for p := range found[0].Partitions {
		all = append(all, kafka.TopicPartition{Topic: topic, Partition: p})
	}
	ends := cluster.Ends(ctx, all)
	for p, start := range cluster.ListOffsets(ctx, all, settings.StartEarliest) {
		if start.Err != nil || ends[p].Err != nil {
			return 0
		}
		n += int64(ends[p].Offset - start.Offset)
	}
	return n
}

// waitingConfigs returns the configs of the source that a topic gets when its wait ends early. The standby of a pair has none of them yet, so it
// also gets those that wait only for the recovery window.
func (g *Guard) waitingConfigs(m stored.Mirror) map[string]string {
	configs := map[string]string{}
	if stored.IsPair(g.Broker.Metadata.Image().Links[g.ID]) {
		for name := range stored.ConfigsOf(m).Held() {
			configs[name] = m.Topic.Configs[name]
		}
	}
	maps.Copy(configs, g.changed(m))
	return configs
}

func (f *following) acceptsOffsets() bool {
	return f.withOffsets && !f.live && slices.ContainsFunc(f.findings, func(one loss.Finding) bool { return one.Kind == loss.OffsetsLost })
}

// wasForDeletedTopic reports whether a removed ACL concerns only one topic, which is gone. After a mass deletion, a repair needs them all.
func (f *following) wasForDeletedTopic(img *meta.Image, a meta.ACL) bool {
	return a.Link == f.ID && a.ResourceType == "TOPIC" && a.PatternType == "LITERAL" && a.Resource != "*" && img.TopicByName(a.Resource) == nil &&
		!f.live && stored.MassDeletion(img, f.ID) == nil
}

// deleted counts the offsets of a topic below the log starts of its source.
func (f *following) deleted(m stored.Mirror) (n int64) {
	for _, s := range f.found[m.Topic.ID] {
		n += s.Kept
	}
	return n
}

// otherQuarantines names those that switches have left of some topics. Whoever deletes for the law must know of them.
func (f *following) otherQuarantines(topics []string) (names []string) {
	img := f.Broker.Metadata.Image()
	for name, id := range img.TopicIDs {
		if !f.named || !meta.IsQuarantine(name) || slices.ContainsFunc(f.erased, func(a stored.Aside) bool { return a.Topic.ID == id }) {
			continue
		}
		if original, _ := img.OriginalOf(name); slices.Contains(topics, original) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (f *following) plan() api.FollowPlan {
	p := api.FollowPlan{Lines: []api.PlanLine{}, Topics: []string{}}
	add := func(verb, format string, args ...any) {
		p.Lines = append(p.Lines, api.PlanLine{Verb: verb, Text: fmt.Sprintf(format, args...)})
	}
	last := map[string]string{}
	for _, one := range f.findings {
		last[one.Quarantine] = ", with the last copy of " + loss.Records(one.Records)
		switch {
		case one.Kind == loss.OffsetsLost && f.withOffsets:
			add("Accept", "the loss of the source's group offsets")
			for _, group := range f.groups {
				add("Delete", "the last copy of the offsets that the source lacks of group %s", group)
			}
		case !f.withACLs:
		case one.Kind == loss.MassDeletion:
			add("Accept", "the mass deletion, so that ACL sync continues")
		case one.Kind == loss.ACLsRemoved, stored.MassDeletion(f.Broker.Metadata.Image(), f.ID) == nil:
			for _, a := range one.ACLs {
				add(map[loss.Kind]string{loss.ACLsRemoved: "Forget", loss.SyncWaits: "Remove"}[one.Kind], "ACL %s", a)
			}
		}
	}
	for _, r := range f.acls {
		add("Forget", "ACL %s", stored.PlanACL(&r.ACL))
	}
	for _, a := range f.erased {
		p.Topics = append(p.Topics, a.Name)
		if n := a.Held(f.Broker.Metadata.Image()); n > 0 {
			last[a.Topic.Name] = ", with the last copy of " + loss.Records(n) + " that a repair has held back for your choice"
		}
		add("Delete", "quarantine topic %s%s", a.Topic.Name, last[a.Topic.Name])
		if img := f.Broker.Metadata.Image(); a.MayDeleteOnKafka(img) {
			where := map[bool]string{true: "the live Kafka, where it is locked", false: "the standby"}[a.WaitsOnLive(img)]
			var records string
			if n := f.onKafka[a.Topic.ID]; n > 0 {
				records = "up to " + loss.Records(n) + ", and "
			}
			add("Delete", "topic %s on %s, with %sthe offsets of its groups", a.Name, where, records)
		}
	}
	id := fmt.Sprint(p.Lines) // without the counts of deleted records, which grow while a wrong retention is in effect
	var where string
	if stored.IsPair(f.Broker.Metadata.Image().Links[f.ID]) {
		where = " on the standby"
	}
	for _, m := range f.chosen {
		id += fmt.Sprintln(m.Topic.Name, m.Rec.Spared.Lost())
		p.Topics = append(p.Topics, m.Topic.Name)
		if n := f.deleted(m); n > 0 {
			add("Delete", "%s of %s%s, which the source has deleted", loss.Records(n), m.Topic.Name, where)
		}
		if s := m.Rec.Spared; s != nil && s.CompactedMs != 0 {
			add("Forget", "the records of %s that the source has compacted, so that no repair delivers them", m.Topic.Name)
		}
		if stored.Unmirrored(f.Broker.Metadata.Image(), m.Rec) != nil {
			add("Forget", "the unmirrored records of %s, so that no repair delivers them", m.Topic.Name)
		}
		if configs := f.waitingConfigs(m); len(configs) > 0 {
			add("Apply", "%s on %s", loss.Configs(configs), m.Topic.Name)
		}
		if f.named && m.Rec.Window != nil {
			add("Restart", "the recovery window of %s. A failover cannot return to an earlier time", m.Topic.Name)
		}
	}
	slices.Sort(p.Topics)
	p.Topics = slices.Compact(p.Topics)
	for _, name := range f.otherQuarantines(p.Topics) {
		add("Keep", "quarantine topic %s, which can have copies of deleted records. 'hawser topic delete' removes it", name)
	}
	p.ID = fmt.Sprintf("%.8x", sha256.Sum256([]byte(id)))
	return p
}

func (f *following) erase(ctx context.Context, a stored.Aside) error {
	if f.switching(f.Broker.Metadata.Image()) != f.live {
		return refuse("the link has switched meanwhile")
	}
	return aside.Erase(ctx, f.Broker, a)
}

func (f *following) followTopic(ctx context.Context, m stored.Mirror) error {
	img := f.Broker.Metadata.Image()
	if rec := img.Mirrors[m.Topic.ID]; rec == nil || !stored.NewMirror(rec, nil).State.Steady() || f.switching(img) != f.live {
		return refuse("it was failed over or deleted meanwhile")
	}
	parts := f.found[m.Topic.ID]
	err := f.release(ctx, m, released{starts: starts(m, parts), configs: f.waitingConfigs(m)}, func(rec *meta.Mirror) {
		rec.Unmirrored = nil
		// The plan has counted the older records that only the standby has, so they go too.
		rec.OnlyOnTarget = stored.Unexpired(rec.OnlyOnTarget, func(p int32) kafka.Offset { return parts[p].Start.Offset })
		if f.named && rec.Window != nil {
			rec.Window = &meta.Window{SinceMs: f.Broker.Now().UnixMilli()}
			for p := range m.Topic.Partitions {
				rec.Window.Starts = append(rec.Window.Starts, parts[p].Start.Offset)
				rec.Window.Floors = append(rec.Window.Floors, parts[p].Stable)
			}
		}
	})
	if n := f.deleted(m); err == nil && n > 0 {
		f.Broker.Events.Emit(event.DeletionFollowed{Link: f.Name, Topic: m.Topic.Name, Records: n})
	}
	return err
}

// followAccess lets ACL sync catch up first. What it removes would otherwise be the next damage.
func (f *following) followAccess(ctx context.Context) error {
	set := func(is bool) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.access.following = is
	}
	set(true)
	defer set(false)
	if err := f.Link.SyncAccess(ctx); err != nil {
		return fmt.Errorf("sync the ACLs: %w", err)
	}
	return cmp.Or(f.forgetACLs(ctx, f.Broker.Now()), aside.EndMassDeletion(ctx, f.Broker, f.ID))
}

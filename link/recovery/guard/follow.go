package guard

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link/local/leaders"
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
	named    bool
	chosen   []stored.Mirror
	findings []loss.Finding
	found    leaders.Parts[surveyed]
}

// Follow gives up what this cluster keeps although the source has lost or deleted it. It can be repeated after an error.
func (g *Guard) Follow(ctx context.Context, rq api.FollowRequest, validateOnly bool) (api.FollowPlan, error) {
	if err := g.deciding.Acquire(ctx, 1); err != nil {
		return api.FollowPlan{}, err
	}
	defer g.deciding.Release(1)
	f := &following{Guard: g, named: len(rq.Topics) > 0}
	if err := f.choose(ctx, slices.Clone(rq.Topics)); err != nil {
		return api.FollowPlan{}, err
	}
	p := f.plan()
	if rq.PlanID != "" && rq.PlanID != p.ID {
		return p, refuse("The damage of the source has changed since the plan, so nothing was deleted. Repeat the command.")
	}
	if validateOnly || len(p.Lines) == 0 {
		return p, nil
	}
	if err := g.require(ctx); err != nil {
		return p, refuse("%v", err)
	}
	for _, m := range f.chosen {
		if err := f.followTopic(ctx, m); err != nil {
			return p, fmt.Errorf("topic '%s': %w", m.Topic.Name, err)
		}
	}
	if f.named {
		return p, nil
	}
	return p, f.followAccess(ctx)
}

// choose finds the topics of the command, and what they keep now.
func (f *following) choose(ctx context.Context, topics []string) (err error) {
	img := f.Broker.Metadata.Image()
	switch {
	case f.protecting(img) == nil:
		return refuse("Link '%s' does not protect its source, so it follows deletions by itself.", f.Name)
	case stored.StepOf(img, f.ID).Open():
		return refuse("Link '%s' has begun a failover, so it does not follow its source. Delete records and topics on this cluster instead.", f.Name)
	case f.Link.Watched() == nil:
		return refuse("The source does not answer, or the link is paused. So it is unknown what the source still has. Repeat the command later.")
	}
	if err := f.Look(ctx); err != nil {
		return refuse("The topics of the source cannot be read: %v. Repeat the command.", err)
	}
	mirrors := map[string]stored.Mirror{}
	for _, m := range f.mirrors(f.Broker.Metadata.Image()) {
		mirrors[m.Topic.Name] = m
	}
	for _, one := range f.Findings() {
		_, mirrored := mirrors[one.Topic]
		switch {
		case !one.Kind.Keeps(), f.named && !slices.Contains(topics, one.Topic):
		case mirrored:
			topics = append(topics, one.Topic)
			f.findings = append(f.findings, one)
		case one.Topic == "":
			f.findings = append(f.findings, one)
		}
	}
	slices.Sort(topics)
	for _, name := range slices.Compact(topics) {
		m, is := mirrors[name]
		if !is {
			return refuse("Link '%s' protects no mirror topic '%s'. Nothing was changed.", f.Name, name)
		}
		f.chosen = append(f.chosen, m)
	}
	f.found, err = surveyQuery.Await(ctx, f.Guard, leaders.Of(f.chosen...), nil)
	return err
}

func (f *following) isGone(m stored.Mirror) bool {
	return slices.ContainsFunc(f.findings, func(one loss.Finding) bool {
		return one.Topic == m.Topic.Name && (one.Kind == loss.TopicDeleted || one.Kind == loss.TopicReplaced)
	})
}

// deleted counts the offsets of a topic below the log starts of its source.
func (f *following) deleted(m stored.Mirror) (n int64) {
	for _, s := range f.found[m.Topic.ID] {
		n += s.Kept
	}
	return n
}

// quarantines returns those of a topic's rescues. Records that were replayed must go too, if the law requires a deletion.
func (f *following) quarantines(m stored.Mirror) (list []*meta.Topic) {
	for _, r := range m.Rec.Rescues {
		if topic := f.Broker.Metadata.Image().TopicByName(r.Quarantine); topic != nil {
			list = append(list, topic)
		}
	}
	return list
}

// otherQuarantines names those that switches have left of a named topic. Whoever deletes for the law must know of them.
func (f *following) otherQuarantines(m stored.Mirror) (names []string) {
	if !f.named {
		return nil
	}
	img := f.Broker.Metadata.Image()
	for name := range img.TopicIDs {
		if !meta.IsQuarantine(name) || slices.ContainsFunc(m.Rec.Rescues, func(r meta.Rescue) bool { return r.Quarantine == name }) {
			continue
		}
		if original, _ := img.OriginalOf(name); original == m.Topic.Name {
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
	id := sha256.New() // without the counts of deleted records, which grow while a wrong retention is in effect
	listed := map[string]bool{}
	for _, one := range f.findings {
		fmt.Fprintln(id, one.Kind, one.Severe, one.Topic, one.Quarantine, one.Partitions, len(one.ACLs))
		listed[one.Quarantine] = true
		switch one.Kind {
		case loss.RecordsLost:
			add("Delete", "quarantine topic %s, with the last copy of %s", one.Quarantine, loss.Records(one.Records))
		case loss.PartitionHalted:
			add("Truncate", "%s, without a copy of %s", one.Topic, loss.Records(one.Records))
		case loss.TopicDeleted:
			add("Delete", "mirror topic %s, with the last copy of %s", one.Topic, loss.Records(one.Records))
		case loss.TopicReplaced:
			add("Delete", "mirror topic %s with %s, so that the source's topic can be mirrored again", one.Topic, loss.Records(one.Records))
		}
		for _, a := range one.ACLs {
			add(map[loss.Kind]string{loss.ACLsRemoved: "Forget", loss.SyncWaits: "Remove"}[one.Kind], "ACL %s", a)
		}
	}
	for _, m := range f.chosen {
		p.Topics = append(p.Topics, m.Topic.Name)
		for _, topic := range f.quarantines(m) {
			if !listed[topic.Name] {
				add("Delete", "quarantine topic %s", topic.Name)
			}
		}
		for _, name := range f.otherQuarantines(m) {
			add("Keep", "quarantine topic %s, which can have copies of deleted records. 'hawser topic delete' removes it", name)
		}
		if f.isGone(m) {
			continue
		}
		if n := f.deleted(m); n > 0 {
			add("Delete", "%s of %s, which the source has deleted", loss.Records(n), m.Topic.Name)
		}
		if configs := f.changed(m); len(configs) > 0 {
			add("Set", "%s on %s", loss.Configs(configs), m.Topic.Name)
		}
		if f.named && m.Rec.Window != nil {
			add("Restart", "the recovery window of %s. A failover cannot return to an earlier time", m.Topic.Name)
		}
	}
	p.ID = fmt.Sprintf("%.8x", id.Sum(nil))
	return p
}

func (f *following) followTopic(ctx context.Context, m stored.Mirror) error {
	img := f.Broker.Metadata.Image()
	if rec := img.Mirrors[m.Topic.ID]; rec == nil || !stored.NewMirror(rec, nil).State.Steady() || stored.StepOf(img, f.ID).Open() {
		return refuse("it was failed over or deleted meanwhile")
	}
	for _, topic := range f.quarantines(m) {
		if err := f.Broker.DeleteTopic(ctx, topic.ID); err != nil {
			return err
		}
	}
	if f.isGone(m) {
		return f.Broker.DeleteTopic(ctx, m.Topic.ID)
	}
	parts := f.found[m.Topic.ID]
	err := f.release(ctx, m, starts(m, parts), f.changed(m), func(rec *meta.Mirror) {
		rec.Halted = slices.Clone(rec.Halted)
		for i, tail := range rec.Halted {
			rec.Halted[i].GivenUp = tail.GivenUp || slices.Contains(m.Rec.Halted, tail)
		}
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
	return f.forgetACLs(ctx, f.Broker.Now())
}

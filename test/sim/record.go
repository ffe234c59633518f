package sim

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// record is the topic's mirror record, as links store it. It is never changed in place.
type record struct {
	meta.Mirror
	State    mirror.State // Mirror.State, read
	upstream *cluster     // at the other end of Mirror.Link
}

func (w *world) record(m *meta.Mirror, at *cluster) *record {
	r := &record{Mirror: *m}
	r.State, _ = mirror.ParseState(m.State) // it was written by this version
	for _, other := range w.clusters {
		if other != at && linkID(at, other) == m.Link {
			r.upstream = other
		}
	}
	return r
}

// linkID is the id of the link between two clusters, which is the same on both.
func linkID(a, b *cluster) kafka.TopicID {
	pair := pairOf(a.index, b.index)
	return topicID('l', uint16(8*pair[0]+pair[1]))
}

// links are the records of a cluster's links: one with each other cluster.
func (c *cluster) links() map[kafka.TopicID]*meta.Link {
	if !c.linked {
		return nil
	}
	if c.linkRecords == nil {
		c.linkRecords = map[kafka.TopicID]*meta.Link{}
		for _, other := range c.w.clusters {
			if other == c {
				continue
			}
			mode := protocol.Bidirectional
			if other.plain != nil {
				mode = protocol.Destination
			}
			id := linkID(c, other)
			c.linkRecords[id] = &meta.Link{ID: id, Name: c.name + other.name, RemoteClusterID: other.name, Configs: map[string]string{"link.mode": mode}}
		}
	}
	return c.linkRecords
}

// image returns the cluster's metadata, as links read it. It is built again only after a change, because most events change nothing.
func (c *cluster) image() *meta.Image {
	if c.built == nil {
		c.built = c.buildImage()
	}
	return c.built
}

func (c *cluster) buildImage() *meta.Image {
	img := &meta.Image{
		Cluster: meta.Cluster{ID: c.name}, Topics: map[kafka.TopicID]*meta.Topic{}, TopicIDs: map[string]kafka.TopicID{},
		Partitions: map[kafka.TopicID]*meta.Partitions{}, Mirrors: map[kafka.TopicID]*meta.Mirror{}, Links: c.links(),
	}
	add := func(t *meta.Topic, parts meta.Partitions) {
		img.Topics[t.ID], img.TopicIDs[t.Name], img.Partitions[t.ID] = t, t.ID, &parts
	}
	if c.w.several() {
		addInternalTopics(add)
	}
	for _, q := range c.kept {
		add(&q.Topic, q.parts)
	}
	for _, e := range c.copies {
		img.Partitions[e.Topic] = e
	}
	if c.topic != nil {
		add(&c.topic.Topic, c.topic.parts)
		if c.topic.rec != nil {
			img.Mirrors[c.topic.ID] = &c.topic.rec.Mirror
		}
	}
	return img
}

// metadata is a cluster's as links use it.
type metadata struct{ s *shell }

var _ local.Metadata = metadata{}

func (m metadata) Image() *meta.Image { return m.s.c.image() }

// Watch reports the current state once. Later changes need another call.
func (m metadata) Watch(_ context.Context, fn func(old, new *meta.Image)) { fn(nil, m.s.c.image()) }

func (m metadata) Update(_ context.Context, decide func(*meta.Image) ([]meta.Change, error)) error {
	c := m.s.c
	if c.shell != m.s || c.isDead() {
		return errDead
	}
	before := c.image()
	changes, err := decide(before)
	if err != nil || len(changes) == 0 {
		return err
	}
	after, err := before.With(changes)
	if err != nil {
		return err
	}
	if c.due(&c.plan.beforeStore) {
		return errDead
	}
	c.w.did = true
	c.take(before, after)
	c.built = nil
	if c.due(&c.plan.afterStore) {
		return errDead
	}
	return nil
}

// take applies the changes of an update.
func (c *cluster) take(before, after *meta.Image) {
	for id, t := range after.Topics {
		if before.Topics[id] == nil { // links create only quarantine topics here
			c.kept = append(c.kept, &quarantine{Topic: *t, parts: *after.Partitions[id]})
		}
	}
	for id, entries := range after.Partitions {
		if before.Partitions[id] == nil && !entries.CopyOf.IsZero() {
			c.copies = append(c.copies, entries)
		}
	}
	c.copies = slices.DeleteFunc(slices.Clone(c.copies), func(e *meta.Partitions) bool { return after.Partitions[e.Topic] == nil })
	if c.topic == nil {
		return
	}
	if now := after.Mirrors[c.topic.ID]; now != before.Mirrors[c.topic.ID] {
		c.setRecord(now)
	}
}

// setRecord takes over the topic's record, nil for none, with what follows at once from a new state.
func (c *cluster) setRecord(m *meta.Mirror) {
	old, before := c.topic.rec, c.state()
	c.topic.rec, c.built = nil, nil
	if m != nil {
		c.topic.rec, c.built = c.w.record(m, c), nil
		c.w.checkRecord(c, old, c.topic.rec)
	}
	now := c.state()
	if before == now {
		return
	}
	c.w.log("%s: %v, then %v", c.name, before, now)
	c.shell.round++
	c.shell.entered(before, now)
}

// mirror is the topic in the words of links.
func (c *cluster) mirror() stored.Mirror {
	if c.topic.rec == nil {
		return stored.Mirror{Topic: &c.topic.Topic, State: mirror.Stopped}
	}
	return stored.NewMirror(&c.topic.rec.Mirror, &c.topic.Topic)
}

// checkRecord checks that a new mirror record is a legal successor of the previous one.
func (w *world) checkRecord(c *cluster, old, now *record) {
	for _, id := range now.Ended {
		w.ended[c.name+id] = true
	}
	w.toldOfDeletions(c, old, now)
	t := now.RoleChange
	if t == nil {
		return
	}
	began := old == nil || old.State != now.State
	switch {
	case began && now.State == mirror.PendingMirror && w.ended[c.name+t.ID]:
		w.violate("R4", "%s is frozen for %s again, which a failover has ended", c.name, t.ID)
	case began && now.State == mirror.Reopening && w.completed[t.ID]:
		w.violate("R1", "%s opens again after %s, which %s has completed", c.name, t.ID, now.upstream.name)
	case began && now.State == mirror.Stopped && t.Handed && !t.Over:
		w.completed[t.ID] = true
	}
	if t.Cuts != nil && old.RoleChange != nil && old.RoleChange.Cuts == nil && old.RoleChange.ID == t.ID {
		for p, cut := range t.Cuts {
			w.checkRestoreCut(c, now.upstream, int32(p), cut)
		}
	}
}

// toldOfDeletions notes that a topic says that deletions may be missing, or that it has them all again. What copies this mirror may lack them too.
func (w *world) toldOfDeletions(c *cluster, old, now *record) {
	missed := string(mirror.DeletionsMissed)
	switch {
	case now.Error == missed && (old == nil || old.Error != missed):
		w.log("%s: deletions may be missing", c.name)
		for _, seen := range c.topic.seen {
			w.missed[seen.root], seen.recopied = true, false
		}
	case old != nil && old.Recopy != nil && now.Recopy == nil && now.Error != missed && now.State == old.State:
		source := now.upstream
		whole := source.plain != nil || source.topic != nil && source.topic.rec == nil // else it may lack what this one missed
		w.log("%s: the mirror was copied again", c.name)
		for _, seen := range c.topic.seen {
			seen.recopied = whole
		}
	}
}

// step gives the topic's record an event. The new state is stored, and what follows from it is done later.
func (s *shell) step(e mirror.Event, more func(*meta.Mirror)) error {
	c := s.c
	now := c.state()
	if _, _, err := mirror.Step(now, e); err != nil {
		return err
	}
	rec := meta.Mirror{Topic: c.topic.ID, State: mirror.Stopped.String()}
	if c.topic.rec != nil {
		rec = c.topic.rec.Mirror
	}
	if !stored.Step(&rec, now, e, c.now().UnixMilli()) {
		return nil
	}
	if more != nil {
		more(&rec)
	}
	c.put(func() { c.setRecord(&rec) })
	return nil
}

// command is a command over the link with another cluster.
func (c *cluster) command(e mirror.Event, other *cluster) stored.Command {
	return stored.Command{Event: e, Name: e.String(), Link: c.links()[linkID(c, other)], TwoWay: other.plain == nil}
}

// give checks a command and stores its changes, as a link does.
func (c *cluster) give(cmd stored.Command) {
	m := c.mirror()
	if m.Rec == nil || cmd.Link == nil {
		return
	}
	err := cmd.Check(c.image(), m)
	c.w.log("command to %s, %v: %s: %v", c.name, m.State, cmd.Name, err)
	if err != nil {
		return
	}
	rec := *m.Rec
	if cmd.Apply(&rec, m.State, c.now().UnixMilli()) {
		c.put(func() { c.setRecord(&rec) })
	}
}

// restoreFrom makes the topic a mirror of another cluster's, if that one says now that it may be.
func (c *cluster) restoreFrom(other *cluster, paused bool) {
	if other.plain != nil || other.topic == nil || !c.w.reaches(c, other) || !c.linked || !other.linked {
		return
	}
	m, now := c.mirror(), c.now().UnixMilli()
	if m.Rec == nil {
		m = stored.Restorable(m.Topic, linkID(c, other), now)
	}
	cmd := c.command(mirror.RestoreAsked, other)
	cmd.Paused = paused
	err := cmd.Check(c.image(), m)
	if err == nil {
		facts := stored.HoldFacts(other.image(), &other.topic.Topic, linkID(c, other), nil)
		err = roleplan.CheckHold(facts, roleplan.RoleChangeID(m.Topic.ID, m.Rec.RoleChanges+1), m.Topic.ID, c.name)
	}
	c.w.log("command to %s, %v: restore from %s, paused %v: %v", c.name, m.State, other.name, paused, err)
	if err != nil {
		return
	}
	if rec := cmd.Restore(c.image(), m, topicName, other.topic.ID, now); rec != nil {
		c.put(func() { c.setRecord(rec) })
	}
}

func (metadata) RequireUpgraded(context.Context) error { return nil }

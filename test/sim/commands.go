package sim

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

type (
	kafkaID     = kafka.ProducerID
	kafkaOffset = kafka.Offset
)

func newPlainKafka(c *cluster, withIDs bool) *plainKafka {
	k := &plainKafka{c: c, withIDs: withIDs, commits: map[string][]kafka.Offset{}}
	for _, group := range groupNames {
		k.commits[group] = []kafka.Offset{-1, -1, -1}
	}
	return k
}

// drawCommand draws a command of an operator to a cluster. It returns nil if there is none to give.
func (w *world) drawCommand(c *cluster) func() {
	switch {
	case c.owner == nil:
		return nil
	case c.topic == nil:
		return c.create
	case c.topic.rec != nil && c.topic.rec.Hold != nil && w.chance(3):
		return func() { c.giveCommand(mirror.FailoverForced) }
	case w.profile.roleChanges && w.chance(2):
		if c.state() == mirror.Stopped || c.state() == mirror.PendingSetup || c.state() == mirror.PendingMirror && w.chance(2) {
			peer := w.clusters[w.random.IntN(len(w.clusters))]
			if peer == c {
				return nil
			}
			return func() { c.restoreFrom(peer, w.chance(4)) }
		}
		return func() { c.reverse(w.chance(4)) }
	case w.profile.rolesOnly:
		return w.drawRoleCommand(c)
	}
	if c.inTheMiddle() && w.chance(2) {
		e := []mirror.Event{mirror.FailoverAsked, mirror.FailoverForced, mirror.ResumeAsked}[w.random.IntN(3)]
		return func() { c.giveCommand(e) }
	}
	switch n := w.random.IntN(20); {
	case n < 3:
		return func() { c.giveCommand(mirror.PauseAsked) }
	case n < 7:
		return func() { c.giveCommand(mirror.ResumeAsked) }
	case n < 10:
		return func() { c.giveCommand(mirror.PromoteAsked) }
	case n < 12:
		return func() { c.giveCommand(mirror.FailoverAsked) }
	case n == 12:
		return func() { c.giveCommand(mirror.FailoverForced) }
	case n < 15 && c.index > 0:
		return func() {
			c.put(func() { c.linkStops = !c.linkStops })
			w.log("%s: link paused %v", c.name, c.linkStops)
		}
	case n == 15 && c.index > 0 && w.chance(2):
		return c.delete
	case n == 16 && c.index > 0 && w.chance(3):
		return c.deleteLink
	case n == 17:
		return c.widen
	case n == 18:
		return w.moveProducer
	case n == 19 && c.index == 0 && w.chance(6):
		return c.delete
	}
	return nil
}

// giveCommand gives a command to the mirror topic, as an operator does.
func (c *cluster) giveCommand(e mirror.Event) {
	rec, now := c.topic.rec, c.state()
	if rec == nil || !c.linked {
		return
	}
	cmd := c.command(e, rec.upstream)
	if e == mirror.ResumeAsked && (now == mirror.Failed || now == mirror.Paused && c.w.chance(4)) && c.proven() {
		cmd.Proven = true
	}
	c.shell.promised = nil
	if c.opensBeside(now, e) {
		c.w.twoWritable = true
	}
	if e != mirror.FailoverAsked || now != mirror.HandedOver || !c.w.calm && c.w.chance(4) { // it was handed over since the command was checked
		c.give(cmd)
		return
	}
	// After the hand-over, only the state of the other cluster counts.
	m := c.mirror()
	c.run(func() {
		cmd.Refusal = c.shell.roles[rec.Link].EndReversal(c.ctx, m)
		cmd.Ended = cmd.Refusal == nil
		if !c.isDead() && c.topic != nil {
			c.give(cmd)
		}
	})
}

// proven reports whether a FAILED mirror may be resumed: link/topic_commands.go, prove.
func (c *cluster) proven() bool {
	source := c.topic.rec.upstream
	if !c.w.reaches(c, source) {
		return false
	}
	id, partitions, err := source.describe()
	return err == nil && fetchplan.MayResume(c.topic.rec.SourceTopicID, id, c.topic.Partitions, partitions)
}

// create makes the topic: a mirror, or where there is no link a plain one.
func (c *cluster) create() {
	w := c.w
	if c.upstream == nil {
		c.addTopic(1+int32(w.random.IntN(2)), meta.RoleOpen, nil)
		w.log("%s: the topic is made", c.name)
		return
	}
	if !c.linked {
		if w.chance(3) {
			c.addTopic(1, meta.RoleOpen, nil)
			w.log("%s: a plain topic is made", c.name)
			return
		}
		c.put(func() { c.linked = true })
		w.log("%s: the link is made again", c.name)
		return
	}
	if !w.reaches(c, c.upstream) {
		return
	}
	id, partitions, err := c.upstream.describe()
	if err != nil || c.upstream.denies {
		return
	}
	if c.upstream.plain != nil && !c.upstream.plain.withIDs {
		id = kafka.TopicID{}
	}
	w.log("%s: a mirror is made", c.name)
	c.addTopic(partitions, meta.RoleFrozen, &meta.Mirror{Link: linkID(c, c.upstream), SourceTopic: topicName, SourceTopicID: id,
		State: mirror.Active.String(), StateMs: c.now().UnixMilli(), CaughtUpMs: c.now().UnixMilli()})
}

// delete deletes the topic, whatever it is.
func (c *cluster) delete() {
	if c.shell != nil && c.shell.copying {
		return // a partition whose copy takes its place keeps its lock, and only this goroutine could let it continue
	}
	if c.topic.rec != nil && c.topic.rec.Hold != nil {
		c.w.log("%s: the topic is held and not deleted", c.name)
		return
	}
	c.w.log("%s: the topic is deleted, %v", c.name, c.state())
	c.removeTopic()
}

// deleteLink deletes the link. Live mirrors are failed over first, as with force; one that cannot be keeps the link.
func (c *cluster) deleteLink() {
	if !c.linked {
		return
	}
	if c.topic.rec != nil && c.state().Live() {
		c.giveCommand(mirror.FailoverAsked)
		return
	}
	if c.topic.rec != nil && c.topic.rec.Hold != nil {
		c.giveCommand(mirror.FailoverForced)
		return
	}
	c.put(func() {
		c.setRecord(nil)
		c.linked = false
	})
	c.w.log("%s: the link is deleted", c.name)
}

// widen adds a partition: to a plain topic by an admin, to a mirror because its source has more.
func (c *cluster) widen() {
	if c.topic.Partitions >= partitionsMax {
		return
	}
	role := meta.RoleOpen
	if rec := c.topic.rec; rec != nil && rec.State != mirror.Stopped {
		if !rec.State.Follows() || !c.w.reaches(c, rec.upstream) {
			return
		}
		id, partitions, err := rec.upstream.describe()
		if err != nil || !rec.SourceTopicID.IsZero() && id != rec.SourceTopicID || partitions <= c.topic.Partitions {
			return
		}
		role = meta.RoleFrozen
	}
	next := *c.topic
	next.Partitions++
	next.parts.List = append(next.parts.List[:len(next.parts.List):len(next.parts.List)], meta.Partition{Role: role, Generation: 1})
	root := c.w.newRoot()
	if role == meta.RoleFrozen {
		root = c.topic.rec.upstream.rootOf(c.topic.Partitions)
	}
	next.seen = append(next.seen, &seen{root: root})
	c.put(func() { c.topic = &next })
	c.w.log("%s: the topic has %d partitions now", c.name, next.Partitions)
	c.open()
}

// moveProducer sends a producer to another cluster.
func (w *world) moveProducer() {
	if len(w.producers) == 0 {
		return
	}
	pr, to := w.producers[w.random.IntN(len(w.producers))], w.clusters[w.random.IntN(len(w.clusters))]
	if to.plain == nil {
		pr.move(to)
		w.log("producer %d goes to %s", pr.id, to.name)
	}
}

// rootOf names the history of a partition of an upstream topic; zero where there is none.
func (c *cluster) rootOf(p int32) kafka.TopicID {
	switch {
	case c.plain != nil && int(p) < len(c.plain.logs):
		return c.plain.logs[p].root
	case c.plain == nil && c.topic != nil && int(p) < len(c.topic.seen):
		return c.topic.seen[p].root
	}
	return kafka.TopicID{}
}

// opensBeside reports whether a command may make a topic writable while its other side is.
func (c *cluster) opensBeside(now mirror.State, e mirror.Event) bool {
	switch e {
	case mirror.FailoverAsked, mirror.FailoverForced, mirror.PromoteAsked:
	default:
		return false
	}
	switch now {
	case mirror.Stopped, mirror.Stopping, mirror.PendingMirror, mirror.PendingSetup, mirror.Reopening:
		return false
	}
	return now != mirror.HandedOver || e == mirror.FailoverForced
}

// reverse changes places with the source. The command was checked with the source before, which may have changed since.
func (c *cluster) reverse(paused bool) {
	if c.topic.rec == nil || !c.linked {
		return
	}
	cmd := c.command(mirror.ReverseAsked, c.topic.rec.upstream)
	cmd.Paused = paused
	c.give(cmd)
}

// drawRoleCommand draws a command that leaves only one cluster writable.
func (w *world) drawRoleCommand(c *cluster) func() {
	switch w.random.IntN(4) {
	case 0:
		return func() { c.giveCommand(mirror.PauseAsked) }
	case 1:
		return func() { c.giveCommand(mirror.ResumeAsked) }
	case 2:
		if !c.opensBeside(c.state(), mirror.FailoverAsked) {
			return func() { c.giveCommand(mirror.FailoverAsked) }
		}
	}
	return nil
}

package sim

import (
	"context"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/failover"
	"github.com/hawserio/hawser/meta"
)

// What link/switchover/failover, which carries out failovers and promotions, gets of a simulated cluster.

// stopLink is the cluster's link, whichever the topic belongs to.
type stopLink struct{ s *shell }

var (
	_ failover.StopLink    = stopLink{}
	_ failover.PromoteLink = stopLink{}
)

func (l stopLink) Note(_ kafka.TopicID, problems []mirror.Problem) {
	if c := l.s.c; !c.isDead() && len(problems) > 0 {
		c.w.log("%s waits: %s %s", c.name, problems[0].Code, problems[0].Text)
	}
}

func (l stopLink) WarnOfDeletions(ctx context.Context, stopping []stored.Mirror) error {
	return l.s.deletions.Warn(ctx, stopping)
}

func (l stopLink) Halt(context.Context, []stored.Mirror) (map[kafka.TopicID]*meta.LastStop, error) {
	return nil, nil
}

func (l stopLink) Report([]stored.Mirror, map[kafka.TopicID]*meta.LastStop) {}

func (l stopLink) Blocked() (mirror.Problem, bool) { return (&roleLink{s: l.s}).Blocked() }

func (l stopLink) CheckRecords(_ context.Context, list []*local.Promotion) {
	for _, p := range list {
		l.checkRecords(p)
	}
}

// checkRecords asks the source where it ends. The answer comes later, and something else may happen meanwhile.
func (l stopLink) checkRecords(p *local.Promotion) {
	s, c := l.s, l.s.c
	source := p.Mirror.Rec.Link
	other := c.w.record(&meta.Mirror{Link: source}, c).upstream
	var there view
	err := c.visit(other, "level?", func() { there = other.view() })
	if c.isDead() || c.topic == nil || c.state() != mirror.PendingStopped {
		return // a failover was quicker
	}
	s.promised = other.view().list() // what must not be lost if this passes
	if err != nil {
		p.Facts.CaughtUp, p.Facts.DataText = false, "the source cannot be asked"
		return
	}
	p.Facts.CaughtUp, p.Facts.DataText = s.caughtUp(there)
	s.promised = there.list()
}

func (l stopLink) CheckConfigs(_ context.Context, list []*local.Promotion) {
	for _, p := range list {
		p.Facts.SourcePartitions = p.Mirror.Topic.Partitions // caughtUp has compared them
	}
}

func (l stopLink) CheckOffsets(_ context.Context, list []*local.Promotion) {
	c := l.s.c
	for _, p := range list {
		p.Facts.OffsetsWanted = true
		if c.isDead() || c.topic == nil || c.topic.rec == nil || !c.w.reaches(c, c.topic.rec.upstream) {
			continue
		}
		p.Facts.OffsetsDone = l.s.syncGroupsNow(c.topic.rec.upstream)
	}
}

func (l stopLink) Fence(context.Context, []stored.Mirror) bool { return false }

func (l stopLink) Storing() (done func()) { return func() {} }

// view is a topic as a source shows it.
type view struct {
	id   kafka.TopicID
	ends []ends
	err  error
}

func (c *cluster) view() (v view) {
	id, partitions, err := c.describe()
	v.id, v.err = id, err
	for p := range partitions {
		e, err := c.ends(p)
		if err != nil {
			v.err = err
		}
		v.ends = append(v.ends, e)
	}
	return v
}

func (v view) list() []kafka.Offset {
	list := make([]kafka.Offset, len(v.ends))
	for p, e := range v.ends {
		list[p] = e.end
	}
	return list
}

// caughtUp reports whether the source had nothing more and nothing open (rules X2, P5): link/remote/fetcher's CaughtUp.
func (s *shell) caughtUp(there view) (bool, string) {
	rec := s.c.topic.rec
	switch {
	case there.err != nil:
		return false, there.err.Error()
	case rec == nil || !rec.SourceTopicID.IsZero() && there.id != rec.SourceTopicID:
		return false, "the source topic was created again"
	case len(there.ends) != int(s.c.topic.Partitions):
		return false, "another number of partitions"
	}
	for p, e := range there.ends {
		f, o := s.followers[int32(p)], s.c.part(int32(p)).Offsets()
		if f == nil || f.unproven || f.mend || f.cut != nil || f.fault != fetchplan.NoFault || o.HighWatermark != o.LogEnd || e.end != o.LogEnd ||
			e.stable != e.end {
			return false, "not caught up"
		}
	}
	return true, ""
}

// pausing lets other things happen between the steps of a stop.
type pausing struct{ coordinator }

func (g pausing) Clamp(ctx context.Context, topic string, ends []kafka.Offset) (int, error) {
	lowered, err := g.coordinator.Clamp(ctx, topic, ends)
	g.s.c.pause()
	return lowered, err
}

// stop runs the remaining steps that make a STOPPING topic writable.
func (s *shell) stop() {
	if s.stopping {
		return
	}
	c := s.c
	if c.w.chance(6) { // fetching has stopped, and appended records may be synced first
		c.w.pass(20 * time.Millisecond)
		c.alive()
	}
	s.stopping = true
	c.run(func() {
		defer func() { s.stopping = false }()
		s.stops.Finish(c.ctx, []stored.Mirror{c.mirror()})
	})
}

// promote looks once whether a topic that is being promoted may be stopped.
func (s *shell) promote() {
	if s.promoting {
		return
	}
	c := s.c
	s.promoting = true
	c.run(func() {
		defer func() { s.promoting = false }()
		s.promotions.Check(c.ctx, []stored.Mirror{c.mirror()})
	})
}

// StopMirrors notes which partitions were closed before, so that the end of the event finds what must hold of them now.
func (p partitions) StopMirrors(ctx context.Context, topics []kafka.TopicID, link string) error {
	if err := p.s.checkDue("open partitions", false); err != nil {
		return err
	}
	var closed []int32
	for n, entry := range p.s.c.topic.parts.List {
		if entry.Role != meta.RoleOpen && entry.Frozen == nil {
			closed = append(closed, int32(n)) // a frozen partition was not truncated yet, and opens without a stop point (rule T4)
		}
	}
	if err := p.Owned.StopMirrors(ctx, topics, link); err != nil {
		return err
	}
	p.s.closed = closed
	p.s.c.pause()
	return nil
}

// checkStopped checks new stop points. A promotion must keep all records that the source had at its check, and must not split a
// transaction.
func (s *shell) checkStopped(closed []int32) {
	c := s.c
	for _, p := range closed {
		entry, o := c.topic.parts.List[p], c.part(p).Offsets()
		if int(p) < len(s.promised) && entry.Stop != nil && entry.Stop.Offset < s.promised[p] {
			c.w.violate("X2", "%s-%d on %s was promoted at %d, its source had up to %d when it was checked", topicName, p, c.name,
				entry.Stop.Offset, s.promised[p])
		}
		// After a forced failover, the source accepts writes again, and a mirror that has not stopped yet may copy them.
		source := c.topic.rec.upstream
		if t := c.topic.rec.RoleChange; t != nil && t.Handed && !t.Over && source.plain == nil && source.topic != nil &&
			stored.FrozenEnds(source.image(), &source.topic.Topic, t.ID) != nil && entry.Stop != nil && entry.Stop.Offset != t.Ends[p] {
			c.w.violate("R1", "%s-%d on %s completes a reversal at %d, the source stated %d", topicName, p, c.name, entry.Stop.Offset, t.Ends[p])
		}
		if entry.Role != meta.RoleOpen || entry.Stop == nil {
			c.w.violate("D1", "%s-%d on %s is fenced without a stop point", topicName, p, c.name)
			return
		}
		for _, group := range groupNames {
			if list := c.topic.groups[group]; int(p) < len(list) && list[p].cut && list[p].offset > entry.Stop.Offset {
				c.w.violate("G1", "group %s is at %d of %s-%d on %s, and would skip the records written from %d on", group, list[p].offset,
					topicName, p, c.name, entry.Stop.Offset)
			}
		}
		if o.LastStable < entry.Stop.Offset { // a producer may have begun a new transaction since
			c.w.violate("D9", "%s-%d on %s has an open transaction behind its stop: %d of %d", topicName, p, c.name, o.LastStable, o.HighWatermark)
		}
	}
}

// setUp gives the partitions of a new or widened mirror their starts: link/mirror_create.go's. It reports whether there
// was something to do.
func (s *shell) setUp() bool {
	c := s.c
	if !c.state().Follows() {
		return false
	}
	for p := range c.topic.Partitions {
		if entry := c.topic.parts.List[p]; entry.Role != meta.RoleFrozen || entry.Frozen != nil {
			continue
		}
		source := c.topic.rec.upstream
		if !c.w.reaches(c, source) {
			return false
		}
		e, err := source.ends(p)
		if err != nil {
			return false
		}
		_ = c.part(p).BecomeMirror(c.ctx, e.start) // tried again
		c.alive()
		return true
	}
	return false
}

package sim

import (
	"context"
	"log/slog"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/mirroring/recopy"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/failover"
	"github.com/hawserio/hawser/link/switchover/rolechange"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/txn"
)

// What link/switchover/rolechange, which carries out reversals and restores, gets of a simulated cluster.

// newRoles makes what carries out role changes, one for each link, and stops.
func (s *shell) newRoles() {
	c := s.c
	shared := local.Broker{
		Metadata: metadata{s}, Partitions: partitions{local.Owned{Owner: c.owner}, s}, Groups: coordinator{s}, Transactions: coordinator{s},
		OpenTopic: s.openTopic, Events: event.Discard, Logger: slog.New(slog.DiscardHandler), Now: c.now, NewID: c.newQuarantineID,
		InOrder: true,
	}
	coordinating := s.asBroker(coordinatingNode, shared, true)
	broker := &rolechange.Broker{Broker: coordinating, Ahead: !c.w.opts.Basic,
		Runner: func(link kafka.TopicID) *rolechange.Runner { return s.roles[link] }}
	stopping := shared
	stopping.Groups = pausing{coordinator{s}}
	s.stops = failover.Stops{Broker: s.asBroker(coordinatingNode, stopping, true), Link: stopLink{s}, Name: c.name}
	s.recopy = map[kafka.TopicID]*recopy.Runner{}
	s.deletions = recopy.NewDeletions(s.asBroker(coordinatingNode, shared, false), copyLink{s}, c.name)
	s.promotions = failover.Promotions{Broker: coordinating, Link: stopLink{s}, Name: c.name}
	s.roles = map[kafka.TopicID]*rolechange.Runner{}
	for _, other := range c.w.clusters {
		if other != c {
			id := linkID(c, other)
			s.recopy[id] = recopy.NewRunner(s.asBroker(leadingNode, shared, false), copyLink{s}, id, c.name)
			s.roles[id] = rolechange.NewRunner(broker, &roleLink{s: s, other: other, id: id}, id, c.name+other.name)
		}
	}
}

func (c *cluster) newQuarantineID() kafka.TopicID {
	c.w.topicsMade++
	return topicID('q', c.w.topicsMade)
}

// openTopic opens a topic that a link has made.
func (s *shell) openTopic(_ context.Context, id kafka.TopicID) error {
	for _, q := range s.c.kept {
		if q.ID == id {
			s.c.openQuarantine(q)
		}
	}
	return nil
}

// changeRole does the next step of a reversal or restore, unless the one before still waits for the other cluster.
func (s *shell) changeRole() {
	if s.changing {
		return
	}
	c := s.c
	s.changing = true
	c.run(func() {
		defer func() { s.changing = false }()
		s.roles[c.topic.rec.Link].Step(c.ctx, c.topic.ID)
	})
}

// unfinished reports whether the topic's role change has a step to do.
func (c *cluster) unfinished() bool {
	return c.topic.rec != nil && rolechange.Unfinished(c.image(), &c.topic.rec.Mirror)
}

// roleLink is a link with another cluster.
type roleLink struct {
	s     *shell
	other *cluster
	id    kafka.TopicID
	noted []mirror.Problem
}

var _ rolechange.Link = (*roleLink)(nil)

func (l *roleLink) Call(_ context.Context, ask protocol.Ask) ([]byte, error) {
	return l.s.c.ask(l.other, &protocol.Request{Ask: ask, Link: l.id, Caller: l.s.c.name, Callee: l.other.name})
}

func (l *roleLink) Blocked() (mirror.Problem, bool) {
	return mirror.Problem{Code: string(mirror.InvalidRequest), Text: "the link is paused"}, l.s.c.linkStops
}

func (l *roleLink) Note(_ kafka.TopicID, problems []mirror.Problem) {
	if l.s.c.isDead() {
		return
	}
	l.noted = problems
	if len(problems) > 0 {
		l.s.c.w.log("%s waits: %s %s", l.s.c.name, problems[0].Code, problems[0].Text)
	}
}

func (l *roleLink) Noted(kafka.TopicID) []mirror.Problem { return nil }

func (l *roleLink) Wake() {}

func (l *roleLink) Unfetched(_ context.Context, m stored.Mirror) int32 {
	for p := range m.Topic.Partitions {
		if f := l.s.followers[p]; f == nil || !f.heard {
			return p
		}
	}
	return -1
}

func (l *roleLink) SyncConfigs(context.Context, stored.Mirror) []mirror.Problem { return nil }

func (l *roleLink) SyncOffsets(context.Context, stored.Mirror) []mirror.Problem {
	if c := l.s.c; !c.isDead() && c.w.reaches(c, l.other) {
		l.s.syncGroupsNow(l.other)
	}
	return nil
}

func (l *roleLink) FindGroups(context.Context, string) ([]string, error) { return groupNames, nil }

func (l *roleLink) SyncGroups(ctx context.Context, m stored.Mirror) []mirror.Problem {
	return l.SyncOffsets(ctx, m)
}

func (l *roleLink) CheckPermissions(context.Context, string) error { return nil }

func (l *roleLink) RemotePrefix(context.Context) (string, error) { return "", nil }

// Grace is short, so that it passes within a schedule.
func (l *roleLink) Grace() time.Duration {
	if l.s.c.w.calm {
		return 0
	}
	return 2 * time.Second
}

// coordinator is the cluster's group and transaction coordinator.
type coordinator struct{ s *shell }

var (
	_ local.Groups       = coordinator{}
	_ local.Transactions = coordinator{}
)

func (g coordinator) CommitSynced(context.Context, string, []group.Synced, func(kafka.TopicPartition) bool) (int, error) {
	return 0, errDead // copies of group offsets are groups.go's
}

func (g coordinator) Renew(string, []group.Synced) {}

func (g coordinator) Clamp(_ context.Context, _ string, ends []kafka.Offset) (lowered int, err error) {
	defer caught(&err)
	if err := g.s.checkDue("lower group offsets", false); err != nil {
		return 0, err
	}
	g.s.c.clamp(ends)
	return 0, nil
}

func (coordinator) Undecided(string) []string { return nil }

func (g coordinator) Committed(string) map[string][]group.Synced {
	list := map[string][]group.Synced{}
	for name, commits := range g.s.c.topic.groups {
		for p, one := range commits {
			list[name] = append(list[name], group.Synced{TopicPartition: kafka.TopicPartition{Topic: topicName, Partition: int32(p)}, Offset: one.offset})
		}
	}
	return list
}

func (g coordinator) Holding(string) []txn.Open {
	var list []txn.Open
	for _, id := range sortedIDs(g.s.c.txns) {
		if t := g.s.c.txns[id]; len(t.on) > 0 {
			list = append(list, txn.Open{Producer: t.id, Epoch: t.epoch})
		}
	}
	return list
}

func (g coordinator) AbortOn(context.Context, string) (int, error) {
	if !g.s.c.abortTxns() {
		return 0, errNoTxn
	}
	return 1, nil
}

// partitions wraps the partitions of the cluster, to check each step of a restore.
type partitions struct {
	local.Owned
	s *shell
}

var _ local.Partitions = partitions{}

func (p partitions) FrozenBecomeMirror(ctx context.Context, topic kafka.TopicID, id, source string, ends []kafka.Offset) error {
	if err := p.s.checkDue("truncate partitions", true); err != nil {
		return err
	}
	c, rec := p.s.c, p.s.c.topic.rec
	if rec.RoleChange.Restore {
		c.w.excuse(c, rec.RoleChange)
		c.w.checkCutGroups(c, rec.upstream, ends)
	}
	before := c.topic.parts.List
	err := p.Owned.FrozenBecomeMirror(ctx, topic, id, source, ends)
	c.w.log("%s follows %s from %v: %v", c.name, source, ends, err)
	if err != nil || c.isDead() {
		return err
	}
	for n := range c.topic.Partitions {
		if end := c.part(n).Offsets().LogEnd; before[n].Role == meta.RoleFrozen && int(n) < len(ends) && ends[n] != kafka.NoOffset && end > ends[n] {
			c.w.violate("T4", "%s-%d on %s follows %s from %d, but was to be cut to %d", topicName, n, c.name, source, end, ends[n])
		}
	}
	return nil
}

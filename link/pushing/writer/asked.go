package writer

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
)

// When the coordinator asks for a round, each broker of the target that has work gets a trip. The call returns when all trips have ended, or soon
// after the round's time. A trip that is late goes on by itself, and the call responds with the reports of its partitions. The next call waits for
// that trip, and gives its partitions the rest of the time. Meanwhile, all others have their rounds as usual.

// overrun is how long a call waits for its trips after their time. They still have to get their last responses then.
const overrun = RoundTime / 4

// RoundAsked is the coordinator's request for one round.
type RoundAsked struct {
	Steps    map[kafka.TopicID]Step // by topic
	OldAfter time.Duration
	Time     time.Duration `json:",omitempty"` // 0: RoundTime
	Rate     int64         `json:",omitempty"` // of fetches, in bytes per second; no limit if 0 or less
	// Passed has the log starts of standbys, by topic and partition.
	Passed map[kafka.TopicID]map[int32]kafka.Offset `json:",omitempty"`
	// Final has the last cut for the standby of a pair, by topic and partition.
	Final Finals `json:",omitempty"`
	// Unfinished has the offsets from which share groups still need records, by topic and partition.
	Unfinished map[kafka.TopicID]map[int32]kafka.Offset `json:",omitempty"`
	// CatchUp has the topics for round.catchesUp.
	CatchUp map[kafka.TopicID]bool `json:",omitempty"`
	// Held has the pushes that must not write, also between rounds.
	Held map[kafka.TopicID]Step `json:",omitempty"`
	// Extra says that the coordinator does not act on the results, because its step is busy. A partition with a problem keeps waiting for that step.
	Extra bool `json:",omitempty"`
}

// RoundQuery pushes and compares for one round.
var RoundQuery = leaders.Query[*Leader, RoundAsked, Progress]{Name: "push.round",
	Here: func(ctx context.Context, l *Leader, led []leaders.Led, in RoundAsked) ([]Progress, error) {
		now := l.Broker.Now()
		allowed := &permit{asked: in, until: now.Add(permitTime)}
		l.allow(in.Held, nil)
		l.allow(in.Steps, allowed)
		c := &call{leader: l, asked: in, until: now.Add(cmp.Or(in.Time, RoundTime)), values: make([]Progress, len(led))}
		c.findWork(led)
		var brokers sync.WaitGroup
		for broker := range c.due {
			brokers.Go(func() { c.serve(ctx, broker) })
		}
		for broker := range c.unread {
			brokers.Go(func() { c.readBack(ctx, broker) })
		}
		brokers.Wait()
		allowed.returned.Store(true)
		return c.collect(), nil
	}}

// call is one call of RoundQuery.
type call struct {
	leader *Leader
	asked  RoundAsked
	until  time.Time
	values []Progress
	// By broker of the target: the partitions that need a round, and those that need only a read-back.
	due, unread map[int32][]*duePart
}

// duePart is a partition that needs a round, or is in one.
type duePart struct {
	leaders.Led
	index    int // in call.values
	report   *report
	load     load
	readBack *round                   // nil unless that is all it needs
	result   atomic.Pointer[Progress] // nil unless this call has given it a round, and that has ended
}

// findWork notes the progress of the partitions that have nothing to do, and groups the others.
func (c *call) findWork(led []leaders.Led) {
	c.due, c.unread = map[int32][]*duePart{}, map[int32][]*duePart{}
	for i, part := range led {
		r, problem := c.leader.roundOf(part, c.asked)
		if r.writer == nil {
			c.values[i].Problem = problem
			continue
		}
		due := &duePart{Led: part, index: i, report: &r.report, load: r.report.running().load}
		broker := r.report.broker()
		var p Progress
		var needless bool
		if r.mu.TryLock() {
			p, needless = r.endIfNeedless(recheckLead(i))
			if !needless {
				due.load = r.load()
				r.mu.Unlock() // its broker may have no trip for it yet
				c.due[broker] = append(c.due[broker], due)
				continue
			}
		}
		due.readBack = r.readBackOf() // also without the lock, because a busy partition may never be free
		switch {
		case due.readBack != nil:
			c.unread[broker] = append(c.unread[broker], due)
		case needless:
			c.values[i] = p
			c.noteSeen(&r.report, p)
		default:
			c.due[broker] = append(c.due[broker], due)
		}
	}
}

// readBack compares what appends have pushed to a broker. If earlier read-backs still have all its trips, the partitions get ordinary rounds next.
func (c *call) readBack(ctx context.Context, broker int32) {
	var rounds []*round
	for _, part := range c.unread[broker] {
		rounds = append(rounds, part.readBack)
	}
	t := c.leader.trips.open(ctx, tripKind{broker: broker, readsBack: true}, tripsAtOnce)
	if t == nil {
		for _, r := range rounds {
			r.reportTo.endReadBack(&readBackResult{}, false)
		}
		return
	}
	go c.leader.readBack(t, rounds, len(c.unread)-1)
	c.awaitTrip(ctx, t)
}

// serve gives each partition of a broker one round. Some may have to wait for the trip of an earlier call. The call stays open meanwhile, because
// some pushes can write only during a call.
func (c *call) serve(ctx context.Context, broker int32) {
	trips := &c.leader.trips
	var begun []*trip
	for waiting := c.due[broker]; ctx.Err() == nil; {
		nextEnd := trips.askedEnds.next()
		if free, held := splitByRound(waiting); len(free) > 0 {
			if t := trips.open(ctx, tripKind{broker: broker}, tripsAtOnce); t != nil {
				go c.travel(t, free)
				begun = append(begun, t)
				waiting = held
			}
		}
		if len(waiting) == 0 || !c.await(ctx, nextEnd, c.until) {
			break
		}
	}
	for _, t := range begun {
		c.awaitTrip(ctx, t)
	}
}

func (c *call) awaitTrip(ctx context.Context, t *trip) {
	c.await(ctx, t.ended, c.until.Add(overrun))
	if ctx.Err() != nil {
		t.cancel()
	}
}

// splitByRound sets the partitions apart that must wait for a round of an earlier call. That is their own, or any other if both write fillers.
// One trip with fillers keeps a broker busy, so a second would only make each round trip of the other partitions longer.
func splitByRound(parts []*duePart) (free, held []*duePart) {
	isFilling := slices.ContainsFunc(parts, func(part *duePart) bool {
		round := part.report.running()
		return round.asked && round.load == fillerLoad
	})
	for _, part := range parts {
		if part.report.running().asked || isFilling && part.load == fillerLoad {
			held = append(held, part)
		} else {
			free = append(free, part)
		}
	}
	return free, held
}

func (c *call) await(ctx context.Context, event <-chan struct{}, until time.Time) (inTime bool) {
	select {
	case <-event:
		return true
	case <-time.After(until.Sub(c.leader.Broker.Now())):
	case <-ctx.Done():
	}
	return false
}

// travel runs the rounds of a trip. It can outlast the call.
func (c *call) travel(t *trip, parts []*duePart) {
	l := c.leader
	defer l.trips.close(t)
	var rounds []*round
	for _, part := range parts {
		r, _ := l.roundOf(part.Led, c.asked)
		r.result = &part.result
		if r.begin(t, c.until, recheckLead(part.index)) {
			rounds = append(rounds, &r)
		}
	}
	slices.SortStableFunc(rounds, func(a, b *round) int { return a.served.Compare(b.served) }) // so that each gets its turn
	waves := l.roundWaves(t.ctx, c.until, c.asked.Rate)
	waves.OtherBrokers = len(c.due) - 1
	l.workByLoad(t.ctx, rounds, waves)
}

// collect returns the progress of all partitions.
func (c *call) collect() []Progress {
	for _, parts := range slices.AppendSeq(slices.Collect(maps.Values(c.due)), maps.Values(c.unread)) {
		for _, part := range parts {
			p := part.result.Load()
			if p == nil {
				p = new(part.report.progress(part.Offsets(), c.leader.Broker.Now()))
			}
			c.values[part.index] = *p
			c.noteSeen(part.report, *p)
		}
	}
	return c.values
}

func (c *call) noteSeen(of *report, p Progress) {
	if !c.asked.Extra {
		of.noteSeen(p.Problem)
	}
}

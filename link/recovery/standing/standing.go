// Package standing makes the cuts for a Kafka that is a standby or a target. About once a second, it plans a failover with whole transactions, and does
// not carry it out. The plan says which records and group offsets no later failover would take back, so the standby may get those.
//
// Three invariants hold:
//
//   - A cut changes nothing, and nothing of it is stored. After a restart, transactions wait for the first new cut.
//   - More records never make a later cut drop what an earlier one has kept, with two exceptions. One is a partition that was left out, as in
//     its first copy. The other is a transaction of the last 10 s whose marker was purged, or is before a seam: cut/missing.go says when a
//     cut waits for it again. In both cases, the failover keeps what the standby has, and names the transactions that may be torn (rule B1).
//   - The group offsets of a cut pass no output that the cut lacks, unless it has left out a partition (rule B2).
//
// Suppose that a payment has written offset 50 of debits and offset 20 of credits, and hawser has not mirrored the credit yet. The cut then says
// that debits is final below offset 50, and waits for credits. When the credit and its marker have arrived, the next cut passes both.
package standing

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// every is the shortest time between the beginnings of two regular cuts. After slow cuts, the link rests restFactor times as long as the fastest of
	// the last restCuts took. A single cut can be slow only because the broker was busy, and the standby must not wait nine times as long for that.
	every      = time.Second
	restFactor = 9
	restCuts   = 3
	// logWait is how long transactions wait for the copy of an internal topic. A source creates those when they are first used, so a missing one
	// means only after some time that the source hides it.
	logWait = 10 * time.Second
	// staysBehind is how long the cuts wait for a lagging partition that they may leave out. It lags only some seconds after it has stopped.
	staysBehind = rewind.LeftOutAfter - 10*time.Second
)

// Cut is a plan that was not carried out.
type Cut struct {
	*rewind.Plan
	Took time.Duration
	// Starved has the partitions that this cut or an earlier one has left out for lack of room, until they have caught up.
	Starved []kafka.TopicPartition
}

// Cutter makes the cuts for the link to a standby, on the broker that coordinates that link.
type Cutter struct {
	Broker *local.Broker
	Target kafka.TopicID
	// Rewinder returns that of the link which mirrors the live Kafka, or nil while that link is starting.
	Rewinder func(link kafka.TopicID) *rewind.Rewinder
	// Wake is called after each regular cut, and Pass after each quick one.
	Wake func()
	Pass func(context.Context, *Cut)

	// Only Run uses these. They say since when the cuts have lacked a topic of this cluster, and an internal topic of the source.
	unusableSince, noLogSince time.Time
	// behindSince says the same of the partitions that lag. After an outage, all busy partitions are far behind, and soon catch up. So the cuts
	// leave out only one that has stayed behind.
	behindSince map[kafka.TopicPartition]time.Time
	starvation  starvation

	leftOutGroups atomic.Bool

	mu               sync.Mutex // guards the fields below
	last, withGroups *Cut
	groupsAt         time.Time // see NeedGroupsAt
	problem          error
}

// Last returns the newest cut, or nil. The error says why there is no newer one.
func (c *Cutter) Last() (*Cut, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last, c.problem
}

// LastWithGroups returns the newest cut that has the offsets of groups, or nil.
func (c *Cutter) LastWithGroups() *Cut {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.withGroups
}

// HasLeftOutGroups reports whether the last regular cut has, so that LastWithGroups is older.
func (c *Cutter) HasLeftOutGroups() bool { return c.leftOutGroups.Load() }

// NeedGroupsAt lets the cuts leave out the groups until shortly before a time.
func (c *Cutter) NeedGroupsAt(t time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.groupsAt = t
}

func (c *Cutter) needsGroupsBefore(t time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.groupsAt.Before(t)
}

// Run makes cuts until ctx ends. It only waits while the link is no target that needs any.
func (c *Cutter) Run(ctx context.Context) {
	defer c.keepNone(nil)
	var recent pace
	var rest time.Duration
	var made *Cut
	for ctx.Err() == nil {
		c.awaitWork(ctx)
		logged := c.loggedTransactions(ctx)
		// After a failure, only a whole cut shows that the problem has ended.
		withGroups := made == nil || c.needsGroupsBefore(c.Broker.Now().Add(max(every, rest)))
		var took time.Duration
		made, took = c.cut(ctx, withGroups)
		c.leftOutGroups.Store(!withGroups)
		if made != nil {
			c.Wake()
		} else {
			logged = 0 // no quick cuts
		}
		rest = recent.restAfter(took)
		c.cutQuickly(ctx, c.Broker.Now().Add(rest), took, logged)
	}
}

// cut returns nil unless it has made one.
func (c *Cutter) cut(ctx context.Context, withGroups bool) (_ *Cut, took time.Duration) {
	began := c.Broker.Now()
	ctx, cancel := context.WithTimeout(ctx, rewind.PlanMax)
	defer cancel()
	p, err := c.plan(ctx, withGroups)
	took = c.Broker.Now().Sub(began)
	if err != nil || p == nil {
		c.keepNone(err)
		return nil, took
	}
	made := &Cut{p, took, slices.Collect(maps.Keys(c.starvation.torn))}
	c.Broker.Logger.Debug("made a cut for a standby", "link_id", c.Target.String(), "took", took)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last, c.problem = made, nil
	if withGroups {
		c.withGroups = made
	}
	return made, took
}

// pace has the times of the last cuts, the oldest first.
type pace []time.Duration

func (p *pace) restAfter(took time.Duration) time.Duration {
	*p = append((*p)[max(len(*p)+1-restCuts, 0):], took)
	return max(every-took, min(restFactor*slices.Min(*p), rewind.PlanMax))
}

// awaitWork returns when the link is a target that needs cuts, or when ctx ends.
func (c *Cutter) awaitWork(ctx context.Context) {
	needsCuts := func(img *meta.Image) bool { return stored.CutsForTarget(img, stored.MoveOver(img, c.Target)) }
	if needsCuts(c.Broker.Metadata.Image()) {
		return
	}
	watch, cancel := context.WithCancel(ctx)
	defer cancel()
	c.Broker.Metadata.Watch(watch, func(_, img *meta.Image) {
		if needsCuts(img) {
			cancel()
		}
	})
}

// keepNone notes why there is no new cut. Without a problem, there is nothing to cut, and the earlier cuts no longer count.
func (c *Cutter) keepNone(problem error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.problem = problem
	if problem == nil {
		c.last, c.withGroups = nil, nil
	}
}

var (
	errStarting = errors.New("the link is starting")
	errUnusable = errors.New("a partition on hawser has no leader, or is being truncated")
	errNoLog    = errors.New("the source has begun to use transactions, and its internal topics are not mirrored yet")
)

// plan returns nil if there is nothing to cut.
func (c *Cutter) plan(ctx context.Context, withGroups bool) (*rewind.Plan, error) {
	img := c.Broker.Metadata.Image()
	link := stored.MoveOver(img, c.Target)
	if !stored.CutsForTarget(img, link) || ctx.Err() != nil {
		return nil, ctx.Err()
	}
	mirrors := slices.DeleteFunc(stored.Mirrors(img, link.ID), func(m stored.Mirror) bool { return !rewind.InCuts(img, m) })
	if len(mirrors) == 0 {
		return nil, nil
	}
	r := c.Rewinder(link.ID)
	if r == nil {
		return nil, errStarting
	}
	now := c.Broker.Now()
	terms := &rewind.Standby{Standing: true, OnlyRecords: !withGroups, Starved: c.starvation.leftOut, MayLeaveOut: func(tp kafka.TopicPartition) bool {
		since, isBehind := c.behindSince[tp]
		return isBehind && now.Sub(since) >= staysBehind
	}}
	if last, _ := c.Last(); last != nil { // a transaction whose last marker does not come must not slip out of what the cuts read
		terms.ReadFromMs = last.DroppedMs
	}
	p, err := r.Plan(ctx, mirrors, rewind.Request{Consistent: true, Standby: terms})
	if err != nil {
		return nil, err
	}
	behind := make(map[kafka.TopicPartition]time.Time, len(p.Behind))
	for _, one := range p.Behind {
		behind[one.TopicPartition] = cmp.Or(c.behindSince[one.TopicPartition], now)
	}
	c.behindSince = behind
	c.starvation.note(img, p, mirrors, now)
	switch {
	case lastsLessThan(rewind.LeftOutAfter, &c.unusableSince, len(p.Unusable) > 0, now):
		return nil, errUnusable
	case lastsLessThan(logWait, &c.noLogSince, p.AwaitsLog, now):
		return nil, errNoLog
	}
	return p, nil
}

// lastsLessThan reports whether something holds, and has not held for long. since is when it began to.
func lastsLessThan(most time.Duration, since *time.Time, holds bool, now time.Time) bool {
	if !holds {
		*since = time.Time{}
	} else if since.IsZero() {
		*since = now
	}
	return holds && now.Sub(*since) < most
}

package fetcher

import (
	"errors"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// Producers wait until their forwarded batches are mirrored. Such partitions are preferred: they have their own loops, so no backlog of
// other partitions is in their responses.

const (
	// A partition is not preferred from when it is backlogBegins bytes behind until it is less than backlogEnds behind.
	backlogBegins = 32 << 20
	backlogEnds   = 1 << 20
	// preferredPoll limits the long poll of these loops, because a partition joins a loop only between two fetches.
	preferredPoll = 200 * time.Millisecond
	// gatherMost limits the pause of gather.
	gatherMost = 20 * time.Millisecond
)

// errRegroup ends a fetch before it is sent, because one of its partitions must change its loop.
var errRegroup = errors.New("a partition is preferred now")

// Prefer fetches a partition before the others, for as long as it stays assigned.
func (p *Pool) Prefer(mirror kafka.TopicPartition) {
	p.mu.Lock()
	q := p.parts[mirror]
	p.mu.Unlock()
	if q == nil || q.preferred.Load() {
		return
	}
	q.preferred.Store(true)
	p.changes.Add(1)
	if l := q.line.Load(); l != nil {
		l.regroup.Store(true)
	}
}

// slot returns the connection that must fetch the partition.
func (q *part) slot(cfg *Config) slot {
	at := slot{broker: q.leader.Load().Broker, n: q.fetcher(cfg), preferred: q.isPreferred(), limited: q.isLimited(cfg)}
	if at == at.main() {
		at.quiet = q.quiet
	}
	return at
}

func (q *part) isPreferred() bool {
	return q.preferred.Load() && !q.backlogged.Load()
}

// awaitRate waits until link.max.bytes.per.second allows a fetch. Preferred loops wait only for each other.
func (l *loop) awaitRate(expected int) (reserved int, err error) {
	if l.at.preferred {
		return l.pool.preferredPace.wait(l.pool.ctx, l.pool.rateMax, expected)
	}
	regroup := false
	reserved, err = l.pool.pace.wait(l.pool.ctx, func() int64 {
		regroup = l.regroup.Load()
		if regroup {
			return 0
		}
		return l.pool.rateMax()
	}, expected)
	if regroup {
		return 0, errRegroup
	}
	return reserved, err
}

// pay counts a response against the limit. The other loops get what the preferred ones leave.
func (l *loop) pay(limit int64, answers []Fetched, reserved int) {
	if l.at.preferred {
		l.pool.preferredPace.paid(limit, answers, reserved)
		reserved = 0
	}
	l.pool.pace.paid(limit, answers, reserved)
}

// gather returns the pause between a response and the next fetch. The response lets producers send their next batches. A fetch that left
// at once would reach the source just before those, so each batch would need two round trips. A single batch is found by the long poll.
func (l *loop) gather(x *exchange) time.Duration {
	if !l.at.preferred || l.inFlight != nil {
		return 0
	}
	batches := 0
	for i := range x.answers {
		batches += x.answers[i].parse().count
	}
	if batches < 2 {
		return 0
	}
	return min(l.session.RoundTrip()/3, gatherMost).Truncate(time.Millisecond)
}

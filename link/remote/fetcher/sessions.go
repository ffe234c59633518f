package fetcher

import (
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/fetchplan"
)

// Every partition begins in the main loop of its source broker, and returns there after a lookup or a repair. Once it has caught up, it moves
// to the loop that fetchplan.Sessions names. One that falls behind gets many responses, and so becomes busy.

const (
	// reviewEvery is how often a loop looks for partitions that belong in another one, and how often the pool counts them.
	reviewEvery = time.Second
	// quietLoopsMost limits the loops for quiet partitions of a pool, for all source brokers together.
	quietLoopsMost = 128
	// joinPoll limits the long poll of a small main loop, because a partition that has become busy joins it only between two fetches.
	joinPoll = 100 * time.Millisecond
)

// survey is how a pool spreads its partitions. Guarded by Pool.mu.
type survey struct {
	at         time.Time
	sessions   map[slot]fetchplan.Sessions // by the slot of the main loop
	quietLoops int
}

func (at slot) main() slot { return slot{broker: at.broker, n: at.n} }

// sessionsOf returns how the partitions of a main loop are spread. It counts them again if that is due.
func (p *Pool) sessionsOf(at slot, now time.Time) fetchplan.Sessions {
	p.mu.Lock()
	defer p.mu.Unlock()
	elapsed := now.Sub(p.survey.at)
	if elapsed < reviewEvery {
		return p.survey.sessions[at]
	}
	type count struct{ partitions, batches int }
	cfg, counts := p.cfg.Load(), map[slot]count{}
	for _, q := range p.parts {
		if leader := q.leader.Load(); leader != nil {
			main := slot{broker: leader.Broker, n: q.fetcher(cfg)}
			counts[main] = count{counts[main].partitions + 1, counts[main].batches + int(q.quietBatches.Swap(0))}
		}
	}
	// Their smallest frames get a quarter of the memory. Each main loop can have one more, for the offsets topic.
	all := min(quietLoopsMost, int(cfg.MemoryMax/4/(2*frameLeast)))
	most := min(all/max(len(counts), 1)-1, (fetchplan.QuietSessionsMost+1)/cfg.Fetchers-1)
	if cfg.RateMax > 0 || p.room.isFull(now) { // each waiting fetch could exceed the rate
		most = 0
	}
	next := make(map[slot]fetchplan.Sessions, len(counts))
	for main, c := range counts {
		next[main] = p.survey.sessions[main].Next(c.partitions, float64(c.batches)/elapsed.Seconds(), most)
	}
	p.survey.at, p.survey.sessions = now, next
	return next[at]
}

// review chooses the loop of each partition. build moves them.
func (l *loop) review(now time.Time) {
	elapsed := now.Sub(l.reviewed)
	if elapsed < reviewEvery || l.at.preferred {
		return
	}
	l.reviewed = now
	l.sessions = l.pool.sessionsOf(l.at.main(), now)
	if l.at.limited || l.sessions.Quiet == 0 && l.at.quiet == 0 && !l.sessions.Crowded {
		return
	}
	fading := fetchplan.Fading(min(elapsed, 2*reviewEvery)) // a new loop has had no review
	room := map[int]int{0: len(l.parts)}
	var missing []slot
	for _, q := range l.parts {
		q.activity.Review(fading)
		to := l.sessions.Of(q.hash, q.Source.Partition, q.activity.Busy)
		if q.Source.Topic == kafka.ConsumerOffsetsTopic {
			to = l.sessions.OfCommits(q.hash, q.Source.Partition, q.activity.Busy)
		}
		if to == q.quiet || q.off.Load() || q.unproven.Load() || q.serial != l.serial || to > 0 && (q.fault() != fetchplan.NoFault || q.isBehind()) {
			continue
		}
		if _, known := room[to]; !known {
			at := l.at.main()
			at.quiet = to
			room[to] = l.roomIn(at)
			if room[to] == 0 {
				missing = append(missing, at)
			}
		}
		if room[to] > 0 {
			room[to]--
			q.quiet = to
		}
	}
	l.grow(missing)
}

// roomIn returns how many partitions may move to a loop for quiet ones. Only one goes ahead to a new connection, because it must be compared again.
func (l *loop) roomIn(at slot) int {
	p := l.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	switch to := p.loops[at]; {
	case to != nil && to.openBefore(l.lastAsked):
		return len(l.parts)
	case p.room.ready[at] != nil:
		return 1
	}
	return 0
}

// openBefore reports whether the connection of the loop had its first response before a time.
func (l *loop) openBefore(t time.Time) bool {
	opened := l.opened.Load()
	return opened != nil && opened.Before(t)
}

// handOver passes a partition to another loop. If that is of the same broker, the partition keeps its comparison with the source (rule E6),
// unless the other connection is too new: one that has answered before this one and answers again leads to the same process.
func (l *loop) handOver(q *part) {
	q.vouched = time.Time{}
	if q.leader.Load().Broker == l.at.broker && l.session != nil && q.serial == l.serial && !q.unproven.Load() {
		q.vouched = l.lastAsked
		q.moving.Store(true)
	}
	q.line.Store(nil)
	l.pool.place(q)
}

// enter is called before the first fetch of a partition on a connection.
func (q *part) enter(l *loop) {
	sameSource := l.openBefore(q.vouched) || plant.On("new-connection-trusted") && !q.vouched.IsZero()
	q.serial, q.vouched = l.serial, time.Time{}
	q.unproven.Store(q.unproven.Load() || !q.aligned && !sameSource)
}

// isFetched reports whether a loop has the partition, or is about to get it from another one.
func (q *part) isFetched() bool { return q.moving.Load() || q.line.Load() != nil }

// spacing returns the pause between a response and the next fetch. It begins with the response, because the time before that is the work of
// a busy source. A partition that is behind or that clients wait for allows none. A full response may have left out such partitions, and an
// empty one has waited at the source.
func (l *loop) spacing(x *exchange) time.Duration {
	pause := l.sessions.Pause(l.at.quiet, len(l.parts))
	var due bool
	l.haste, due = l.haste.After(x.elapsed, pause)
	if !due || len(x.answers) == 0 || bytesOf(x.answers) > x.limit/2 {
		return 0
	}
	for i := range x.answers {
		if behind(&x.answers[i]) > 0 {
			return 0
		}
	}
	return pause
}

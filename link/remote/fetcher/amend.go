package fetcher

import (
	"slices"
	"time"
)

// A response for many quiet partitions has only a few of them, and building a fetch looks at all. So the loop amends its last fetch for a
// while, which is longer the more there is to save. A long poll already uses positions that are as old as that.
const (
	amendEach = 200 * time.Microsecond // for each partition of the source broker
	amendMost = 500 * time.Millisecond
)

// basis is what the positions of an exchange depend on, apart from responses.
type basis struct {
	changes      int64 // Pool.changes
	parts        int   // of the loop
	partitionMax int
	due          time.Time // of a partition that was left out; zero for none
	expires      time.Time // zero if the exchange cannot be amended
}

func (l *loop) basis(x *exchange, changes int64, now time.Time) basis {
	n := len(l.parts)
	lasts := min(amendEach*time.Duration(max(n, l.sessions.Partitions)), amendMost)
	b := basis{changes: changes, parts: n, partitionMax: l.frame.partitionMax(l.pool.cfg.Load(), n)}
	switch {
	case len(x.wants) == n:
		b.expires = now.Add(lasts)
	case x.wait > turnWait: // a partition with a lasting fault must not make every fetch expensive
		b.expires = now.Add(min(lasts, x.wait))
		b.due = now.Add(x.wait)
	}
	return b
}

// amend returns the handled exchange x as the next one, with new positions for the partitions of its response. It returns nil if the next
// one must be built.
func (l *loop) amend(x *exchange, now time.Time) *exchange {
	if x == nil || x.err != nil || !now.Before(x.basis.expires) || x.basis.changes != l.pool.changes.Load() || x.basis.parts != len(l.parts) ||
		l.arrivals.Load() {
		return nil
	}
	cfg := l.pool.cfg.Load()
	l.size(cfg)
	if l.frame.size != x.limit || l.frame.partitionMax(cfg, len(l.parts)) != x.basis.partitionMax {
		return nil
	}
	changed := make([]int, 0, len(x.answers))
	for i := range x.answers {
		e, ok := x.index[x.answers[i].TopicPartition]
		if !ok || e.q.line.Load() != l || e.q.notBefore.After(now) || e.q.slot(cfg) != l.at {
			return nil
		}
		if x.wants[e.at], ok = e.q.want(l, cfg); !ok {
			return nil
		}
		e.asked = e.q.asked
		x.index[e.q.Source] = e
		changed = append(changed, e.at)
	}
	slices.Sort(changed)
	return &exchange{wants: x.wants, index: x.index, limit: x.limit, session: x.session, basis: x.basis, changed: changed,
		joinable: x.joinable, wait: max(x.basis.due.Sub(now), 0)}
}

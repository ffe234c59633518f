package push

import (
	"cmp"
	"time"

	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/state/stored"
)

// A push keeps up if each round copies what was there one round before. With a far target, those rounds take seconds, so keeping up does not mean
// an RPO of 0. A pursuit measures it: it remembers the log ends of one moment, and waits until the target has them.
type pursuit struct {
	// reachedAt is the latest moment of which the target is known to have all records, or zero.
	reachedAt time.Time
	goal      map[int32]writer.Progress
	goalAt    time.Time
	// The mirror topic of a move can itself be late. covers and goalCovers are the times of the source that belong to reachedAt and goalAt, or zero.
	covers, goalCovers time.Time
	// wasEarly and goalIsEarly are reading.isEarly of those two moments.
	wasEarly, goalIsEarly bool
}

// next returns the reading that follows this one.
func (rd reading) next(parts map[int32]writer.Progress, at time.Time) reading {
	p := rd.pursuit
	switch {
	case rd.isPartial: // reaching these log ends says nothing about the source
	case len(parts) > 0 && hasReached(parts, parts):
		p = pursuit{reachedAt: at, covers: rd.mirroredAt, wasEarly: rd.isEarly}
	case len(p.goal) == 0:
		p.goal, p.goalAt, p.goalCovers, p.goalIsEarly = parts, at, rd.mirroredAt, rd.isEarly
	case hasReached(parts, p.goal):
		p = pursuit{reachedAt: p.goalAt, covers: p.goalCovers, wasEarly: p.goalIsEarly}
		p.goal, p.goalAt, p.goalCovers, p.goalIsEarly = parts, at, rd.mirroredAt, rd.isEarly
	}
	return reading{parts: parts, at: at, pursuit: p, history: rd.history.with(parts, at), mirroredAt: rd.mirroredAt, oldestAt: rd.oldestAt,
		isEarly: rd.isEarly, isPartial: rd.isPartial, openSince: rd.nextOpenSince(parts, at)}
}

// notePartial must follow noteMirrored, and come before the round that it is for.
func (r *tracker) notePartial(jobs []*job) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, j := range jobs {
		j.live.shown.isEarly = !j.live.first.mirrored
		j.live.shown.isPartial = stored.ContinuesStandby(j.Push) && j.live.shown.isEarly
	}
}

func hasReached(parts, goal map[int32]writer.Progress) bool {
	for partition, then := range goal {
		now := parts[partition]
		confirmed, known := now.ConfirmedEnd()
		if !known || confirmed < min(then.Stable, now.Stable) {
			return false
		}
	}
	return true
}

// behind returns for how long the target had lacked a record at the time of the reading, at most.
func (rd reading) behind() time.Duration {
	return rd.at.Sub(cmp.Or(rd.pursuit.reachedAt, rd.pursuit.goalAt, rd.at))
}

package writer

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// With translated offsets, the target's offset for the log start is found by counting records, backward from the last compared one.

// The count leaves at most about milestonesMax positions, so that a later log start needs only a short one.
const milestonesMax, milestonesApart = 1024, 1 << 14

// translatedStart returns the position of the log start. It is not done if the round's time ends first.
func (r *round) translatedStart() (at Position, done bool, _ error) {
	start, end := min(r.log.Offsets().LogStart, r.Compared.Local), r.Compared
	if start <= r.first.Local {
		return r.first, true, nil
	}
	// A new copy lacks records that were pushed, so its count would be too low. The offsets are a safe limit.
	if end.Local-r.first.Local == end.Target-r.first.Target || !r.log.Entry().Home.IsZero() {
		r.milestones = nil
		return Position{start, max(end.Target-(end.Local-start), r.first.Target)}, true, nil
	}
	r.milestones = slices.DeleteFunc(r.milestones, func(p Position) bool { return p.Local < start })
	if len(r.milestones) == 0 {
		r.milestones = []Position{end}
	}
	apart := max((end.Local-start)/milestonesMax, milestonesApart)
	at = r.milestones[len(r.milestones)-1]
	for more := true; more && at.Local > start; more = !r.enough() {
		from := max(at.Local-apart, start)
		counted, err := translation{at, []kafka.Offset{from}}.count(r.ctx, r.wholeLog())
		if err != nil || r.log.Offsets().LogStart > from {
			return at, false, err
		}
		at = Position{from, counted[0]}
		r.milestones = append(r.milestones, at)
	}
	return at, at.Local == start, nil
}

// wholeLog is for a count, which could not continue after a wait for memory.
func (r *round) wholeLog() log {
	if l, is := r.log.(rationed); is {
		return l.log
	}
	return r.log
}

// sharedStart returns the first position that neither side has deleted.
func (r *round) sharedStart() (at Position, done bool, err error) {
	if !r.dense() {
		start := max(r.log.Offsets().LogStart, r.bounds.Start)
		return Position{start, start}, true, nil
	}
	if at, done, err = r.translatedStart(); !done || at.Target >= r.bounds.Start {
		return at, done, err
	}
	if r.shared.Target <= r.bounds.Start && r.shared.Local > at.Local {
		at = r.shared
	}
	if at, err = advance(r.ctx, r.wholeLog(), at, r.bounds.Start); err == nil {
		r.shared = at
	}
	return at, err == nil, err
}

// advance returns the position of a later offset of the target. It stops at the last stable offset.
func advance(ctx context.Context, l log, at Position, target kafka.Offset) (Position, error) {
	end := l.Offsets().LastStable
	found := Position{max(end, at.Local), at.Target}
	err := ours(ctx, l, at.Local, end).Offsets(func(from, to kafka.Offset) bool {
		if left := target - found.Target; left < to-from {
			found = Position{from + left, target}
			return false
		}
		found.Target += to - from
		return true
	})
	return found, err
}

// purgeTranslated has the target of a move delete what its source has deleted.
func (r *round) purgeTranslated() (done bool, _ error) {
	if !r.dense() || !r.rec.Target.Created {
		return true, nil
	}
	at, done, err := r.translatedStart()
	if done && at != r.first {
		err = r.deleteBefore(at.Target)
	}
	return done && err == nil, err
}

package push

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The last batches of a table decide where its fillers end. A table that is larger than the buffer is pushed before hawser has those. So its
// fillers first end with the last batches of the buffer. Whenever the writers have arrived there, they propose a later end. The stored end only
// rises, so all writers agree on it. It is final once the mirror topic has caught up (rule U6).

// raiseFills returns the jobs that may leave their step. All of the given ones are at its end.
func (r *filler) raiseFills(ctx context.Context, jobs []*job) ([]*job, error) {
	rising, done := split(jobs, func(j *job) bool {
		return j.fillStep() == pushplan.Filling && j.Merge.Fill.Rises && !j.Finish && !j.isStuckAtFillEnd()
	})
	rising = where(rising, func(j *job) bool { return j.live.first.mirrored || j.hasLaterFillEnd() })
	r.busy = r.busy || len(rising) > 0
	return done, r.amend(ctx, rising, func(j *job, rec *meta.Push) {
		if stored.FillStep(rec) != pushplan.Filling {
			return
		}
		storeProgress(j, rec)
		changeFill(rec, func(fill *meta.PushFill) {
			fill.Rises = !j.live.first.mirrored
			for p, old := range fill.Parts {
				if later := j.live.parts[int32(p)].LaterFill; later.To > old.To {
					later.Filled = old.Filled
					fill.Parts[p] = meta.FillPart(later)
				}
			}
		})
	})
}

func (j *job) hasLaterFillEnd() bool {
	for p, part := range j.Merge.Fill.Parts {
		if j.live.parts[int32(p)].LaterFill.To > part.To {
			return true
		}
	}
	return false
}

// isStuckAtFillEnd reports whether a partition has filled its buffer, and has found no later end in it. Its other holes then get markers.
func (j *job) isStuckAtFillEnd() bool {
	for p, part := range j.Merge.Fill.Parts {
		now := j.live.parts[int32(p)]
		hasSeenAll := now.Buffer.IsFull && now.Buffer.Compared >= part.To && now.FillSearchedTo >= now.End
		if hasSeenAll && now.LaterFill.To <= part.To {
			return true
		}
	}
	return false
}

// beginsEarly reports whether the mirror topic of a new push waits for room, and so cannot catch up first.
func (a *assessment) beginsEarly() bool {
	return slices.ContainsFunc(a.facts.Parts, func(s pushplan.Survey) bool { return s.IsFull })
}

package push

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A push is told how far to go. It copies until its record has Finish. In the failback of a whole link, it then waits after its hand-over until
// stored.MayOpen. That is one record for all topics, so they open together or not at all (rule F11).

// awaitOthers returns the jobs that may open their source after the hand-over. The others store that they have come so far.
func (r *Runner) awaitOthers(ctx context.Context, jobs []*job, handed func(*job, *meta.Push)) ([]*job, error) {
	img := r.broker.Metadata.Image()
	var opening, waiting []*job
	for _, j := range jobs {
		if stored.MayOpen(img, j.Push) {
			opening = append(opening, j)
		} else {
			waiting = append(waiting, j)
		}
	}
	return opening, r.advance(ctx, waiting, "", func(j *job, rec *meta.Push) {
		handed(j, rec)
		if rec.Whole != nil {
			rec.Whole = &meta.PushWhole{Creates: rec.Whole.Creates, HandedMs: rec.StageMs}
		}
	})
}

// openHanded lets those jobs go on that have waited for the decision, and returns the jobs that have not handed over yet.
func (r *Runner) openHanded(ctx context.Context, jobs []*job) (rest []*job, _ error) {
	img := r.broker.Metadata.Image()
	var opening []*job
	for _, j := range jobs {
		if !stored.Handed(j.Push) {
			rest = append(rest, j)
		} else if stored.MayOpen(img, j.Push) {
			opening = append(opening, j)
		}
	}
	return rest, r.advance(ctx, opening, plan.Opening, nil)
}

// Finish lets the failbacks of the whole link become read-only.
func (r *Runner) Finish(ctx context.Context) error {
	return r.changeWhole(ctx, func(rec *meta.Push) bool {
		if rec.Finish {
			return false
		}
		rec.Finish, rec.Error, rec.ErrorText = true, "", ""
		return true
	})
}

// Reopen makes the topics of those failbacks writable again, and lets them keep copying.
func (r *Runner) Reopen(ctx context.Context) error {
	return r.changeWhole(ctx, func(rec *meta.Push) bool {
		stage := stored.StageOf(rec)
		if stage == plan.Draining || stage == plan.HandingOver {
			rec.Stage, rec.StageMs = string(plan.Copying), r.broker.Now().UnixMilli()
		} else if !rec.Finish || stage.ReadOnly() {
			return false
		}
		rec.Finish = false
		return true
	})
}

func (r *Runner) changeWhole(ctx context.Context, change func(*meta.Push) bool) error {
	changes := func(img *meta.Image) (list []meta.Change) {
		for _, rec := range stored.PushesOver(img, r.id) {
			if next := *rec; rec.Whole != nil && stored.Running(rec) && len(list) < stored.BatchMax/2 && change(&next) {
				list = append(list, meta.PutPush(&next))
			}
		}
		return list
	}
	if len(changes(r.broker.Metadata.Image())) == 0 {
		return nil
	}
	defer r.hurry()
	for len(changes(r.broker.Metadata.Image())) > 0 {
		if err := r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return changes(img), ctx.Err() }); err != nil {
			return fmt.Errorf("store the failbacks: %w", err)
		}
	}
	return nil
}

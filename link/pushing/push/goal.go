package push

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A push is told how far to go. It copies until its record has Finish. In the failback of a whole link, it then waits after its hand-over until
// stored.MayOpen. That is one record for all topics, so they open together or not at all (rule F11).

// Finish lets the failbacks of the whole link become read-only.
func (r *Runner) Finish(ctx context.Context) error {
	return r.changeWhole(ctx, pushplan.OnAmended, func(rec *meta.Push) bool {
		if rec.Finish {
			return false
		}
		rec.Finish, rec.Error, rec.ErrorText = true, "", ""
		return true
	})
}

// Reopen makes the topics of those failbacks writable again, and lets them keep copying.
func (r *Runner) Reopen(ctx context.Context) error {
	return r.changeWhole(ctx, pushplan.OnReopened, func(rec *meta.Push) bool {
		reopened := stored.Apply(rec, pushplan.OnReopened, r.broker.Now().UnixMilli()) == nil
		if !reopened && (!rec.Finish || stored.StageOf(rec).ReadOnly()) {
			return false
		}
		rec.Finish = false
		return true
	})
}

func (r *Runner) changeWhole(ctx context.Context, cause pushplan.Event, change func(*meta.Push) bool) error {
	var before, after []*meta.Push
	changes := func(img *meta.Image) (list []meta.Change) {
		before, after = nil, nil
		for _, rec := range stored.PushesOver(img, r.id) {
			if next := *rec; stored.PolicyOf(rec).Together && stored.Running(rec) && len(list) < stored.BatchMax/2 && change(&next) {
				before = append(before, rec)
				after = append(after, &next)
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
		for i, rec := range after {
			r.announce(before[i].Stage, cause, rec)
		}
	}
	return nil
}

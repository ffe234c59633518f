package push

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// If the operator gives up a move, removes its target, or leaves a topic out of it, the copy on the target lacks all later records. Without its
// lock, it would look like a whole topic, and a producer could begin to use it. So the lock stays, as it does when hawser is lost. The next push of
// the same topic inherits it, and a later move can take it over (rule F32).

// KeepLocks notes that for the running pushes of a move that loses its target. It must succeed before they are canceled.
func KeepLocks(ctx context.Context, b *local.Broker, move *meta.Link) error {
	if !keepsLocks(move) {
		return nil
	}
	isDue := func(p *meta.Push) bool {
		isIncomplete := stored.Running(p) && !stored.StageOf(p).Opened()
		return isIncomplete && p.Merged().Move == move.ID && !p.Merged().KeepsLock
	}
	var due []*meta.Push
	for _, p := range b.Metadata.Image().Pushes {
		if isDue(p) {
			due = append(due, p)
		}
	}
	if len(due) == 0 {
		return nil
	}
	if err := b.Metadata.RequireUpgraded(ctx); err != nil {
		return err
	}
	for len(due) > 0 {
		some := due[:outage.Fitting(due, stored.BatchMax, func(p *meta.Push) any { return p })]
		due = due[len(some):]
		err := b.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			for _, p := range some {
				if now := img.Pushes[p.ID()]; isDue(now) {
					rec := *now
					rec.ChangeMerge(func(m *meta.PushDetails) { m.KeepsLock = true })
					changes = append(changes, meta.PutPush(&rec))
				}
			}
			return changes, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// keepsLocks is false for a pair and for the return of a move, whose targets keep their topics in use. move can be nil.
func keepsLocks(move *meta.Link) bool {
	return move != nil && !stored.IsPair(move) && !stored.IsHidden(move)
}

// leaveLocks makes such pushes forget their locks, so that nothing removes them. A topic that is gone, or that the push has not used, needs none.
func (r *finisher) leaveLocks(ctx context.Context, target source.Target, jobs []*job) error {
	img := r.broker.Metadata.Image()
	jobs = where(jobs, func(j *job) bool {
		isLeftOut := img.Topics[j.Topic] == nil && keepsLocks(img.Links[j.Merged().Move])
		hasLock := len(j.Target.Lock) > 0 && !j.Target.ID.IsZero()
		return (j.Merged().KeepsLock || isLeftOut) && hasLock
	})
	if len(jobs) == 0 {
		return nil
	}
	found, err := target.Describe(ctx, targetNames(jobs))
	if err != nil {
		return err
	}
	jobs = slices.DeleteFunc(jobs, func(j *job) bool { return found[j.Target.Name].ID != j.Target.ID })
	return r.amend(ctx, jobs, func(_ *job, rec *meta.Push) {
		if rec.Merged().KeepsLock {
			rec.ChangeMerge(func(m *meta.PushDetails) { m.LeftLock = rec.Target.Lock })
		}
		rec.Target.Lock = nil
	})
}

package push

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// thaw makes topics writable whose failback no longer keeps them read-only. It does not need the other cluster.
func (r *Runner) thaw(ctx context.Context) {
	img := r.broker.Metadata.Image()
	var jobs []*job
	for _, rec := range stored.PushesOver(img, r.id) {
		if rec.Failback && !stored.StageOf(rec).ReadOnly() && img.Topics[rec.Topic] != nil && stored.FrozenFor(img, rec) {
			jobs = append(jobs, r.jobOf(img, rec))
		}
	}
	r.changeRoles(ctx, jobs, writer.RoleAsked{})
}

// undo restores the configs and ACLs of the target. The records that were pushed stay: Kafka cannot remove them.
func (r *finisher) undo(ctx context.Context, target source.Target, jobs []*job) ([]transition, error) {
	jobs = where(jobs, func(j *job) bool { return !r.fences.Awaits(j.Target.Name) })
	if len(jobs) == 0 {
		return nil, nil
	}
	if err := r.prober.dropProbe(ctx, target, jobs); err != nil {
		return nil, err
	}
	jobs, err := r.filler.dropFilled(ctx, target, jobs)
	if err == nil {
		err = r.dropPurged(ctx, target, jobs)
	}
	if err != nil {
		return nil, err
	}
	if jobs, err = r.restore(ctx, target, jobs, false); err != nil {
		return nil, err
	}
	// Without the lock, the principal may no longer see the topic.
	reset := where(jobs, func(j *job) bool { return len(j.Target.Changed) > 0 })
	if err := r.amend(ctx, reset, func(_ *job, rec *meta.Push) { rec.Target.Changed = nil }); err != nil {
		return nil, err
	}
	if err := r.leaveLocks(ctx, target, jobs); err != nil {
		return nil, err
	}
	if gone, err := r.granter.dropTemporary(ctx, target); !gone {
		return nil, err
	}
	if gone, err := r.fences.Cancel(ctx, recordsOf(jobs)); !gone {
		return nil, err
	}
	img := r.broker.Metadata.Image()
	jobs = slices.DeleteFunc(jobs, func(j *job) bool { return stored.FrozenFor(img, j.Push) })
	if !r.dropUndo(ctx, jobs) {
		return nil, nil
	}
	failed, canceled := split(jobs, func(j *job) bool { return j.Error != "" })
	return slices.Concat(on(pushplan.OnFailed, failed, restored), on(pushplan.OnDone, canceled, restored)), nil
}

// tidy removes what pushes have left when they ended. It reports whether the link has pushes.
func (r *Runner) tidy(ctx context.Context) bool {
	img := r.broker.Metadata.Image()
	records, runs := stored.PushesOver(img, r.id), map[kafka.TopicID]bool{}
	var staged []*job
	for _, rec := range records {
		runs[rec.Run] = true
		if stored.Running(rec) {
			continue
		}
		if rec.Staging != "" {
			staged = append(staged, r.jobOf(img, rec))
		} else if err := r.tidyAfter(ctx, img, rec); err != nil && ctx.Err() == nil {
			r.show(r.jobOf(img, rec), errcode.Problem(err))
		}
	}
	if err := r.stager.dropStaging(ctx, staged); err != nil && ctx.Err() == nil {
		for _, j := range staged {
			r.show(j, errcode.Problem(err))
		}
	}
	r.mu.Lock()
	maps.DeleteFunc(r.lives, func(run kafka.TopicID, _ *live) bool { return !runs[run] })
	r.mu.Unlock()
	logins.Forget(ctx, r.broker, r.id, r.name)
	return len(records) > 0
}

func (r *Runner) tidyAfter(ctx context.Context, img *meta.Image, rec *meta.Push) error {
	if !stored.StageOf(rec).Ended() || !rec.Forget && img.Topics[rec.Topic] != nil {
		return nil
	}
	return r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if now := img.Pushes[rec.ID()]; now == nil || now.Run != rec.Run {
			return nil, nil
		}
		changes := []meta.Change{meta.DeletePush(rec)}
		if topic, link := img.Topics[rec.Topic], img.Links[r.id]; topic != nil && link != nil && rec.Merge != nil {
			h := img.HistoryOf(topic, link.RemoteClusterID) // the target keeps the pushed records
			h.Push = rec
			changes = append(changes, meta.PutHistory(h))
		}
		return changes, nil
	})
}

// awaitCanceled gives canceled failbacks a moment to clean up, so that the next command of a script is not refused.
func (r *Runner) awaitCanceled(ctx context.Context) {
	const looks = 100
	cleansUp := func(rec *meta.Push) bool {
		return stored.PolicyOf(rec).Together && !stored.Running(rec) && (rec.Staging != "" || !stored.StageOf(rec).Ended())
	}
	for range looks {
		if !slices.ContainsFunc(stored.PushesOver(r.broker.Metadata.Image(), r.id), cleansUp) || !backoff.Sleep(ctx, restIdle) {
			return
		}
	}
}

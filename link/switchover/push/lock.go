package push

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/fence"
	"github.com/hawserio/hawser/meta"
)

// locker owns the ACLs that keep others out of the target's topics.
type locker struct {
	*tracker
	standby *standby
	storing atomic.Int32 // counts the commands that have stored only some of their topics

	covered            string // what the fence of the link was last made for
	coveredAt, retryAt time.Time
	principals         map[string]string // by login
	principalsOf       *meta.Link
}

// lock keeps other writers out.
func (r *locker) lock(ctx context.Context, target source.Target, jobs []*job) ([]move, error) {
	jobs, err := r.awaitMembers(ctx, target, jobs)
	if err != nil {
		return nil, err
	}
	// First, because a DENY that is a part of the lock ends with it.
	if done, err := r.hide(ctx, target, jobs); !done || err != nil {
		return nil, err
	}
	if done, err := r.applyLocks(ctx, target, jobs); !done {
		return nil, err
	}
	// Again, for the topics whose first ACL is the lock.
	if done, err := r.hide(ctx, target, jobs); !done || err != nil {
		return nil, err
	}
	return on(plan.OnDone, where(jobs, func(j *job) bool { return j.NoLock || r.settled(j) }), nil), nil
}

// keepLocks repeats that regularly in later stages. A tool that manages the ACLs may have removed the lock, a new writer may have been allowed, and
// new credentials may have a principal that the lock keeps out.
func (r *locker) keepLocks(ctx context.Context, target source.Target, jobs []*job) {
	now := r.broker.Now()
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool {
		stage := j.stage()
		if stage == plan.Locking || stage == plan.Canceling || stage.HoldsCommits() {
			return true
		}
		return j.live.lockedFor == j.Principal && now.Sub(j.live.lockedAt) < r.link.Settings().Configs.Period
	})
	if _, err := r.applyLocks(ctx, target, jobs); err != nil && ctx.Err() == nil {
		r.broker.Logger.Warn("cannot check the lock of a push or failback", "link", r.name, "topic", jobs[0].Target.Name, "error", err)
	}
}

// applyLocks reports whether all brokers of the target keep out the other writers, and let the principals of the pushes in.
func (r *locker) applyLocks(ctx context.Context, target source.Target, jobs []*job) (done bool, _ error) {
	if len(jobs) == 0 {
		return true, nil
	}
	if err := r.cover(ctx, nil); err != nil {
		return false, unlessMoment(err)
	}
	return r.lockTopics(ctx, target, jobs)
}

// lockTopics is applyLocks without the fence of the link.
func (r *locker) lockTopics(ctx context.Context, target source.Target, jobs []*job) (done bool, err error) {
	for _, j := range jobs {
		j.live.lockedFor, j.live.lockedAt = j.Principal, r.broker.Now()
	}
	var existing []plan.ACL
	before := recordsOf(jobs)
	if locking := where(jobs, func(j *job) bool { return fence.Locks(j.Push) }); len(locking) > 0 {
		if existing, err = target.ACLs(ctx); err != nil {
			return false, err
		}
		if err := r.storeLocks(ctx, locking, plan.IndexACLs(existing)); err != nil {
			return false, err
		}
	}
	isNew := len(jobs) > 0 && jobs[0].stage() == plan.Locking || !slices.Equal(before, recordsOf(jobs))
	if isNew && !r.standby.storeLocksThere(ctx, target) {
		return false, nil
	}
	return r.fences.Lock(ctx, target, existing, recordsOf(where(jobs, func(j *job) bool { return stored.Running(j.Push) })))
}

const lockRemoved = "Someone has removed the lock on the other cluster, and hawser has set it again. If a tool such as Strimzi or Terraform " +
	"manages its ACLs, pause that tool."

func (r *locker) storeLocks(ctx context.Context, jobs []*job, existing plan.ACLIndex) error {
	locks, warnings := map[*job][]meta.ACL{}, map[*job][]string{}
	changed := r.filter(ctx, jobs, func(j *job) (bool, error) {
		lock, removed, whyNot := r.fences.PlanLock(j.Push, existing.Of(j.Target.Name))
		if whyNot.Blocks() {
			return false, blocked(whyNot)
		}
		locks[j] = lock
		if removed && !slices.Contains(j.Warnings, lockRemoved) {
			warnings[j] = []string{lockRemoved}
		}
		return len(lock) > len(j.Target.Lock) || warnings[j] != nil, nil
	})
	return r.amend(ctx, changed, func(j *job, rec *meta.Push) {
		rec.Target.Lock, rec.Warnings = withNew(rec.Target.Lock, locks[j]), withNew(rec.Warnings, warnings[j])
	})
}

// reviewFence says what a new failback does to its fence. A permission to write that only the fence denies is not missing.
func reviewFence(a *assessment, out *Outcome) {
	f := fence.Of(a.img, a.rec)
	denies := plan.Covering(fence.Patterns(a.img, a.rec.Link), a.rec.Target.Name)
	if f != nil {
		denies = append(denies, stored.PlanACLs(f.ACLs)...)
		out.Changes = append(out.Changes, "Take over the fence, and lift it at the end. Meanwhile, it stops only writers that need an ACL.")
	}
	if fence.Closes(f, a.rec.Principal) || slices.ContainsFunc(denies, func(entry plan.ACL) bool { return entry.Shuts(a.rec.Principal) }) {
		a.target.Denied = slices.DeleteFunc(slices.Clone(a.target.Denied), func(op string) bool { return op == string(source.Write) })
	}
}

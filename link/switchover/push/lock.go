package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// lock keeps other writers out.
func (r *Runner) lock(ctx context.Context, target source.Target, jobs []*job) error {
	if done, err := r.applyLocks(ctx, target, jobs); !done {
		return err
	}
	return r.advance(ctx, r.filter(ctx, jobs, func(j *job) (bool, error) {
		return j.stage() == plan.Locking && (j.NoLock || r.settled(j)), nil
	}), plan.Checking, nil)
}

// keepLocks repeats that regularly in later stages. A tool that manages the ACLs may have removed the lock, a new writer may have been allowed, and
// new credentials may have a principal that the lock keeps out.
func (r *Runner) keepLocks(ctx context.Context, target source.Target, jobs []*job) {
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
func (r *Runner) applyLocks(ctx context.Context, target source.Target, jobs []*job) (done bool, _ error) {
	for _, j := range jobs {
		j.live.lockedFor, j.live.lockedAt = j.Principal, r.broker.Now()
	}
	ended := func(j *job) bool { return !stored.Running(j.Push) }
	if locking := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return j.NoLock || !j.method().Writes() }); len(locking) > 0 {
		existing, err := target.ACLs(ctx)
		if err != nil {
			return false, err
		}
		if err := r.storeLocks(ctx, locking, existing); err != nil {
			return false, err
		}
		want := map[plan.ACL]bool{}
		for _, j := range slices.DeleteFunc(locking, ended) {
			for _, a := range lockOf(j.Push) {
				want[a] = j.needs(a)
			}
		}
		if done, err := r.matchACLs(ctx, target, existing, want); !done {
			return false, err
		}
	}
	return r.passFences(ctx, target, slices.DeleteFunc(slices.Clone(jobs), ended))
}

// needs reports whether an entry of the lock must exist now.
func (j *job) needs(a plan.ACL) bool {
	return !a.Shuts(j.Principal) && (!a.IsReadLock() || hidesFillers(j.Push))
}

// matchACLs creates the ACLs that are true in want, and deletes the others. It reports whether all brokers show that.
func (r *Runner) matchACLs(ctx context.Context, target source.Target, existing []plan.ACL, want map[plan.ACL]bool) (bool, error) {
	has, changes := setOf(existing, true), map[bool][]plan.ACL{}
	for a, wanted := range want {
		if has[a] != wanted {
			changes[wanted] = append(changes[wanted], a)
		}
	}
	err := r.change(ctx, func() error {
		return cmp.Or(target.CreateACLs(ctx, changes[true]), target.DeleteACLs(ctx, changes[false]))
	})
	if err != nil {
		return false, err
	}
	return target.Settled(ctx, nil, want)
}

const lockRemoved = "Someone has removed the lock on the other cluster, and hawser has set it again. If a tool such as Strimzi or Terraform " +
	"manages its ACLs, pause that tool."

func (r *Runner) storeLocks(ctx context.Context, jobs []*job, existing []plan.ACL) error {
	has, locks, warnings := setOf(existing, true), map[*job][]meta.ACL{}, map[*job][]string{}
	changed := r.filter(ctx, jobs, func(j *job) (bool, error) {
		own := lockOf(j.Push)
		lock, whyNot := plan.Lock(without(existing, own), j.Target.Name, j.Principal)
		if whyNot != "" && j.stage() == plan.Locking {
			return false, blocked(cannotLock(j.Target.Name, whyNot))
		}
		if hidesFillers(j.Push) {
			readers, whyNot := plan.ReadLock(without(existing, own), j.Target.Name, j.Principal)
			if whyNot != "" && j.fillStep().MayShow() {
				return false, refused(fmt.Sprintf("Consumers can no longer be kept from the fillers of topic '%s' on the other cluster, because %s. "+
					"Run the command again.", j.Target.Name, whyNot))
			}
			lock = withNew(lock, readers)
		}
		for _, a := range withNew(own, lock) {
			locks[j] = append(locks[j], *stored.MetaACL(a, kafka.TopicID{}))
		}
		if j.stage() != plan.Locking && !slices.Contains(j.Warnings, lockRemoved) &&
			slices.ContainsFunc(own, func(a plan.ACL) bool { return !has[a] && j.needs(a) && (!a.IsReadLock() || j.stage() == plan.Copying) }) {
			warnings[j] = []string{lockRemoved}
		}
		return len(locks[j]) > len(own) || warnings[j] != nil, nil
	})
	return r.advance(ctx, changed, "", func(j *job, rec *meta.Push) {
		rec.Target.Lock, rec.Warnings = locks[j], withNew(rec.Warnings, warnings[j])
	})
}

func without(list, some []plan.ACL) []plan.ACL {
	if len(some) == 0 {
		return list
	}
	return slices.DeleteFunc(slices.Clone(list), func(a plan.ACL) bool { return slices.Contains(some, a) })
}

func lockOf(rec *meta.Push) (list []plan.ACL) {
	for _, a := range rec.Target.Lock {
		list = append(list, stored.PlanACL(&a))
	}
	return list
}

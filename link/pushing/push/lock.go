package push

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// locker does the stage LOCKING, and asks the keeper for the locks.
type locker struct {
	*tracker
	granter *granter

	// principal is the name under which the link has logged in over the connection namedOver. Without an answer, it is asked for again at askAt.
	principal string
	namedOver source.Target
	askAt     time.Time
	// former has the names that the link has had while this runner worked.
	former   []string
	lockedAt time.Time // when the stage LOCKING last had work
}

// followLogin gives the pushes of a move or a pair the link's present user, who changes with 'hawser link update'. Their locks then let that user
// in, and keep the old one out. New credentials have a new connection, so the target is asked only once for each.
func (r *locker) followLogin(ctx context.Context, target source.Target, jobs []*job) error {
	const askAgain = 30 * time.Second
	jobs = where(jobs, func(j *job) bool {
		return stored.OfMove(j.Push) && j.Login == "" && j.Principal != "" && stored.Running(j.Push)
	})
	if len(jobs) == 0 || stored.IsHidden(r.broker.Metadata.Image().Links[r.id]) { // the way back has the user of its command
		return nil
	}
	if target != r.namedOver || r.principal == "" && !r.broker.Now().Before(r.askAt) {
		r.principal = r.Principal(ctx, nil)
		r.namedOver, r.askAt = target, r.broker.Now().Add(askAgain)
		r.former = withNew(r.former, []string{r.principal})
	}
	outdated := where(jobs, func(j *job) bool {
		isOfLink := j.policy().Final || slices.Contains(r.former, j.Principal) // in a move, --principal can have named another one
		return isOfLink && r.principal != "" && j.Principal != r.principal
	})
	return r.amend(ctx, outdated, func(_ *job, rec *meta.Push) { rec.Principal = r.principal })
}

// lock keeps other writers out.
func (r *locker) lock(ctx context.Context, target source.Target, jobs []*job) ([]transition, error) {
	r.lockedAt = r.broker.Now()
	jobs, err := r.awaitMembers(ctx, target, jobs)
	if err != nil {
		return nil, err
	}
	// First, because a DENY that is a part of the lock ends with it.
	if done, err := r.hide(ctx, target, jobs); !done || err != nil {
		return nil, err
	}
	done, err := r.applyLocks(ctx, jobs)
	if others := r.withoutRefused(ctx, jobs, err); len(others) < len(jobs) {
		jobs = others
		done, err = r.applyLocks(ctx, jobs)
	}
	if !done {
		return nil, err
	}
	// Again, for the topics whose first ACL is the lock.
	if done, err := r.hide(ctx, target, jobs); !done || err != nil {
		return nil, err
	}
	return on(pushplan.OnDone, where(jobs, func(j *job) bool { return j.NoLock || r.settled(j) }), nil), nil
}

// withoutRefused stops the pushes of whose locks the target has refused an entry, and returns the others.
func (r *locker) withoutRefused(ctx context.Context, jobs []*job, err error) []*job {
	refused := source.RefusedACLs(err)
	return r.filter(ctx, jobs, func(j *job) (bool, error) {
		for _, a := range stored.PlanACLs(j.Target.Lock) {
			if why := refused[a]; why != "" && j.topic == nil { // it was set aside, so no command can name it
				return false, err
			} else if why != "" && !j.Failback {
				return false, errcode.New(mirror.InvalidRequest, fmt.Sprintf("The target refuses the ACL %s of its lock: %s. To go on without a "+
					"lock, keep other writers away, and run %s.", a, strings.TrimSuffix(why, "."), r.command("create", j.topic.Name, "--no-lock")))
			}
		}
		return true, nil
	})
}

// granted lets the work of a stage wait for grant.
func (r *locker) granted(then work) work {
	return func(ctx context.Context, target source.Target, jobs []*job) ([]transition, error) {
		if done, err := r.grant(ctx, target, jobs); !done {
			return nil, err
		}
		return then(ctx, target, jobs)
	}
}

// grant gives the new topics of a move their DENYs before their records, because an ALLOW with a pattern may apply to them already.
func (r *locker) grant(ctx context.Context, target source.Target, jobs []*job) (done bool, err error) {
	if !slices.ContainsFunc(jobs, func(j *job) bool { return stored.OfMove(j.Push) && !j.NoLock }) {
		return true, nil
	}
	if done, err = r.granter.sync(ctx, target); done && r.fences.OpenWithoutACLs { // the locks may not have known that
		return r.applyLocks(ctx, jobs)
	}
	return done, err
}

// keepLocks repeats that regularly in later stages. A tool that manages the ACLs may have removed the lock, a new writer may have been allowed, and
// new credentials may have a principal that the lock keeps out.
func (r *locker) keepLocks(ctx context.Context, jobs []*job) {
	now, period := r.broker.Now(), r.link.Settings().Configs.Period
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool {
		stage := j.stage()
		if stage == pushplan.Locking || stage == pushplan.Canceling || stage.HoldsCommits() {
			return true
		}
		return j.live.lockedFor == j.Principal && now.Sub(j.live.lockedAt) < period
	})
	if slices.ContainsFunc(jobs, func(j *job) bool { return j.live.lockedAt.IsZero() }) { // its fillers may be gone, for which ALLOWs have waited
		r.granter.dueAt = now
	}
	_, err := r.applyLocks(ctx, jobs)
	if others := r.withoutRefused(ctx, jobs, err); len(others) < len(jobs) {
		_, err = r.applyLocks(ctx, others)
	}
	if err != nil && ctx.Err() == nil {
		r.broker.Logger.Warn("cannot check the lock of a push or failback", "link", r.name, "topic", jobs[0].Target.Name, "error", err)
	}
}

// applyLocks reports whether all brokers of the target keep out the other writers, and let the principals of the pushes in.
func (r *locker) applyLocks(ctx context.Context, jobs []*job) (done bool, err error) {
	done, err = r.fences.Lock(ctx, recordsOf(jobs))
	img := r.broker.Metadata.Image()
	for _, j := range jobs {
		if done || err != nil {
			j.live.lockedFor, j.live.lockedAt = j.Principal, r.broker.Now()
		}
		j.live.lockLost = j.live.lockLost && !done
		r.noteLock(j, done, err)
		// The keeper may have added to the lock, or ended the push.
		if now := img.Pushes[j.ID()]; now != nil && now.Run == j.Run && (now.Stage != j.Stage || !slices.Equal(now.Target.Lock, j.Target.Lock)) {
			j.Push = now
		}
	}
	if done {
		err = r.storeConfirmed(ctx, jobs)
	}
	return done && err == nil, err
}

// noteLock keeps the reason why a lock is incomplete until the lock is whole again. The problem of a push does not suffice for that, because each
// round of its copy clears it.
func (r *locker) noteLock(j *job, done bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if done {
		j.live.notLocked = ""
	} else if err != nil && j.policy().Final && (j.live.lockLost || len(source.RefusedACLs(err)) > 0) {
		j.live.notLocked = errcode.OnTarget(errcode.Problem(err)).Text
	}
}

const lockRemoved = "Someone has removed the lock on the other cluster, and hawser has set it again."

func lockWarning(rec *meta.Push) string { return lockRemoved + aboutTools(rec, "its ACLs") }

// aboutTools says how to keep a tool from undoing hawser's changes. The copy to a standby never ends, so no pause would be long enough there.
func aboutTools(rec *meta.Push, manages string) string {
	advice := "pause that tool."
	if stored.PolicyOf(rec).Final {
		advice = "let that tool manage the copied topics only on the live Kafka."
	}
	return " If a tool such as Strimzi or Terraform manages " + manages + ", " + advice
}

// Coming implements fence.Pushes.
func (r *tracker) Coming() aclplan.ACLIndex { return r.access.Coming() }

// StoreLocks implements fence.Pushes.
func (r *tracker) StoreLocks(ctx context.Context, locks map[kafka.TopicID]footprint.Lock) error {
	img := r.broker.Metadata.Image()
	var changed []*job
	for _, rec := range stored.PushesOver(img, r.id) {
		switch lock := locks[rec.Run]; {
		case lock.None.Blocks():
			r.failed(ctx, r.jobOf(img, rec), blocked(lock.None))
		case len(lock.More)+len(lock.Gone) > 0, lock.Removed && !slices.Contains(rec.Warnings, lockWarning(rec)):
			changed = append(changed, r.jobOf(img, rec))
		}
	}
	return r.amend(ctx, changed, func(j *job, rec *meta.Push) {
		rec.Target.Lock = footprint.With(stored.MetaACLs(aclplan.WithoutACLs(stored.PlanACLs(rec.Target.Lock), locks[j.Run].Gone)), locks[j.Run].More...)
		if locks[j.Run].Removed {
			rec.Warnings = withNew(rec.Warnings, []string{lockWarning(rec)})
		}
	})
}

// reviewFence says what a new failback does to its fence. A permission to write that only the fence denies is not missing.
func reviewFence(a *assessment, out *Outcome) {
	a.overlookFence()
	f := footprint.FenceOf(a.img, a.rec)
	denies := aclplan.Covering(footprint.Patterns(a.img, a.rec.Link), a.rec.Target.Name)
	if f != nil {
		denies = append(denies, stored.PlanACLs(f.ACLs)...)
		out.Changes = append(out.Changes, "Take over the fence, and lift it at the end. Meanwhile, it stops only writers that need an ACL.")
	}
	if footprint.Excludes(f, a.rec.Principal) || slices.ContainsFunc(denies, func(entry aclplan.ACL) bool { return entry.Shuts(a.rec.Principal) }) {
		a.target.Denied = slices.DeleteFunc(slices.Clone(a.target.Denied), func(op string) bool { return op == string(source.Write) })
	}
}

package fence

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Locks reports whether a push keeps other writers out of its target.
func Locks(rec *meta.Push) bool { return !rec.NoLock && stored.MethodOf(rec).Writes() }

// hidesFillers reports whether the lock of a push keeps out consumers too.
func hidesFillers(rec *meta.Push) bool {
	if step := stored.FillStep(rec); step != plan.FillPlanned {
		return step.Open()
	}
	return plan.Stage(rec.Stage) == plan.Preparing && !plant.On("fillers-not-hidden")
}

// needs reports whether an entry of the lock must exist now.
func needs(rec *meta.Push, a plan.ACL) bool {
	return !a.Shuts(rec.Principal) && (!a.IsReadLock() || hidesFillers(rec))
}

// CannotLock is the obstacle of a failback that can have no lock. remedies would make one possible.
func CannotLock(topic, why string, remedies ...obstacle.Remedy) obstacle.Obstacle {
	return obstacle.New(obstacle.CannotLock, "Topic '%s' cannot be locked against other writers on the other cluster: %s.", topic, why).
		With(remedies...).With(obstacle.NoLock)
}

// PlanLock returns the lock that a push must store, given the ACLs that its topic has. removed says that someone has deleted a part of it.
func (k *Keeper) PlanLock(rec *meta.Push, existing []plan.ACL) (lock []meta.ACL, removed bool, none obstacle.Obstacle) {
	stage := stored.StageOf(rec)
	own := stored.PlanACLs(rec.Target.Lock)
	others := plan.WithoutACLs(existing, own)
	more, whyNot := plan.Lock(others, rec.Target.Name, rec.Principal)
	if whyNot != "" && stage == plan.Locking {
		return nil, false, CannotLock(rec.Target.Name, whyNot)
	}
	if hidesFillers(rec) {
		readers, whyNot := plan.ReadLock(others, rec.Target.Name, rec.Principal)
		if whyNot != "" && stored.FillStep(rec).MayShow() {
			return nil, false, obstacle.New(obstacle.CannotLock, "Consumers can no longer be kept from the fillers of topic '%s' on the other cluster, "+
				"because %s. Run the command again.", rec.Target.Name, whyNot)
		}
		more = append(more, readers...)
	}
	removed = stage != plan.Locking && slices.ContainsFunc(own, func(a plan.ACL) bool {
		return !slices.Contains(existing, a) && needs(rec, a) && (!a.IsReadLock() || stage == plan.Copying)
	})
	return withACLs(rec.Target.Lock, k.beyond(rec, more)...), removed, none
}

// beyond returns what a lock needs beside the patterns. A topic with fillers stays locked when a release removes those.
func (k *Keeper) beyond(rec *meta.Push, lock []plan.ACL) []plan.ACL {
	if !stored.PolicyOf(rec).Releasable || stored.FillStep(rec).Open() {
		return lock
	}
	return plan.Beyond(k.Patterns, lock, rec.Target.Name)
}

// withACLs returns a copy of a list with the entries that it lacks.
func withACLs(list []meta.ACL, more ...plan.ACL) []meta.ACL {
	list = slices.Clone(list)
	for _, a := range more {
		if entry := *stored.MetaACL(a, kafka.TopicID{}); !slices.Contains(list, entry) {
			list = append(list, entry)
		}
	}
	return list
}

// Lock gives the target the stored locks of pushes, and lets their principals through the fences. It reports whether all brokers show that.
func (k *Keeper) Lock(ctx context.Context, target Target, existing []plan.ACL, pushes []*meta.Push) (bool, error) {
	want := map[plan.ACL]bool{}
	for _, rec := range pushes {
		if Locks(rec) {
			for _, a := range stored.PlanACLs(rec.Target.Lock) {
				want[a] = needs(rec, a)
			}
		}
	}
	if len(want) > 0 {
		if done, err := k.MatchACLs(ctx, target, existing, want); !done {
			return false, err
		}
	}
	return k.passFences(ctx, target, pushes)
}

// Unlock removes the locks of pushes, but no entry that a fence has too. It reports whether no broker has them any more.
func (k *Keeper) Unlock(ctx context.Context, target Target, pushes []*meta.Push) (bool, error) {
	var locks, fences []plan.ACL
	for _, rec := range pushes {
		lock := stored.PlanACLs(rec.Target.Lock)
		if f := Of(k.Broker.Metadata.Image(), rec); f != nil {
			lock = plan.WithoutACLs(lock, aclsOf(f))
			if len(lock) > 0 && !stored.Running(rec) && !lifts(k.Broker.Metadata.Image(), f) {
				fences = append(fences, aclsOf(f)...)
			}
		}
		locks = append(locks, lock...)
	}
	if len(fences) > 0 { // no writer may get in between a canceled lock and its fence
		if done, err := k.MatchACLs(ctx, target, nil, plan.ACLSet(fences, true)); !done {
			return false, err
		}
	}
	return k.RemoveACLs(ctx, target, locks)
}

// Unlocked reports whether a push has locked its target, and none of those ACLs exists any more.
func Unlocked(img *meta.Image, rec *meta.Push, exists map[plan.ACL]bool) bool {
	lock := append(stored.PlanACLs(rec.Target.Lock), plan.Covering(Patterns(img, rec.Link), rec.Target.Name)...)
	if f := Of(img, rec); f != nil {
		lock = append(lock, aclsOf(f)...)
	}
	lock = slices.DeleteFunc(lock, func(a plan.ACL) bool { return !needs(rec, a) })
	locked := Locks(rec) && stored.Running(rec) && stored.StageOf(rec) != plan.Locking && len(lock) > 0
	return locked && !slices.ContainsFunc(lock, func(a plan.ACL) bool { return exists[a] })
}

package footprint

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// What the records of fences and locks must gain, given the ACLs that apply to their topic. None gains an ACL that exists (invariant 1).

// GrowFence returns the new ACLs of a fence that Closes, or why there are none.
func (l Link) GrowFence(f *meta.Fence, existing []aclplan.ACL) (more []aclplan.ACL, whyNot string) {
	if p := cmp.Or(stored.RelievingPush(l.Image, f), l.Image.FailbackOf(f.Topic)); p != nil { // a canceled failback is about to remove its lock
		existing = aclplan.WithoutACLs(existing, aclplan.WithoutACLs(stored.PlanACLs(p.Target.Lock), stored.PlanACLs(f.ACLs)))
	}
	return aclplan.Fence(existing, f.Name, f.Reader)
}

// GrowPass returns the new ACLs of a fence that Passes. If the failback has no lock, the fence keeps the others out as far as it can.
func GrowPass(f *meta.Fence, p *meta.Push, existing, patterns []aclplan.ACL) (more []aclplan.ACL) {
	if pass, needed := PassFor(f, p.Principal); needed {
		more = append(more, pass)
	}
	if !Locks(p) && len(existing) > 0 {
		lock, _ := aclplan.Lock(existing, f.Name, p.Principal) // the operator has accepted that there may be none
		more = append(more, beyond(p, patterns, lock)...)
	}
	return more
}

// Excludes reports whether a fence keeps a principal even from reading, until it Passes.
func Excludes(f *meta.Fence, principal string) bool {
	_, needed := PassFor(f, principal)
	return needed
}

// PassFor returns the ACL that a principal needs because a fence has given an open topic its first ACL.
func PassFor(f *meta.Fence, principal string) (pass aclplan.ACL, needed bool) {
	if f == nil || principal == "" || principal == f.Reader {
		return pass, false
	}
	for _, a := range stored.PlanACLs(f.ACLs) {
		if !a.Shuts("") {
			a.Principal = principal
			return a, true
		}
	}
	return pass, false
}

// Lock is what the record of a push must gain or forget.
type Lock struct {
	More, Gone []aclplan.ACL
	Removed    bool              // someone has deleted a part of the lock
	None       obstacle.Obstacle // why the push can have no lock
}

// TopicACLs has the ACLs that apply to the topic of a lock.
type TopicACLs struct {
	Existing, Patterns []aclplan.ACL
	// Copied has those of applications that the link owns, and Coming those that it is about to copy.
	Copied, Coming []aclplan.ACL
	// Open says that the cluster is known to allow everybody where it has no ACL.
	Open bool
}

// Listed implements Link.Listed.
func (a TopicACLs) Listed(p *meta.Push) bool {
	return len(a.Copied)+len(aclplan.WithoutACLs(a.Existing, stored.PlanACLs(p.Target.Lock))) > 0
}

// GrowLock returns that for a push that Locks. It relies on no copy, because the source can revoke that.
func GrowLock(p *meta.Push, around TopicACLs) Lock {
	existing, patterns, coming := around.Existing, around.Patterns, around.Coming
	stage, own := stored.StageOf(p), stored.PlanACLs(p.Target.Lock)
	others := slices.DeleteFunc(aclplan.WithoutACLs(existing, own), func(a aclplan.ACL) bool { return a.Denies() && slices.Contains(around.Copied, a) })
	more, whyNot := aclplan.Lock(others, p.Target.Name, p.Principal)
	if whyNot != "" && stage == pushplan.Locking {
		return Lock{None: CannotLock(p.Target.Name, whyNot)}
	}
	if hidesFillers(p) {
		readers, whyNot := aclplan.ReadLock(others, p.Target.Name, p.Principal)
		if whyNot != "" && stored.FillStep(p).MayShow() {
			return Lock{None: obstacle.New(obstacle.CannotLock, "Consumers can no longer be kept from the fillers of topic '%s' on the other cluster, "+
				"because %s. Run the command again.", p.Target.Name, whyNot)}
		}
		more = append(more, readers...)
	}
	more = append(more, aclplan.WithoutACLs(Awaiting(p, coming), others)...)
	if stored.OfMove(p) && !stored.PolicyOf(p).Final { // the undo of a pair lists its locks
		more = append(more, aclplan.MarksFor(others, p.Target.Name)...)
	}
	if len(aclplan.WithoutACLs(others, around.Copied)) == 0 {
		first, _ := aclplan.Lock(nil, p.Target.Name, p.Principal)
		more = append(more, first...)
	}
	if staysOpen := around.Open && !around.Listed(p) && len(coming) == 0; staysOpen && admitsReaders(p) {
		more = append(more, aclplan.ReadAll(p.Target.Name))
	}
	removed := stage != pushplan.Locking && slices.ContainsFunc(aclplan.WithoutACLs(own, existing), func(a aclplan.ACL) bool {
		return isNeeded(p, a) && (!a.IsReadLock() || stage == pushplan.Copying)
	})
	return Lock{More: aclplan.WithoutACLs(beyond(p, patterns, more), own), Removed: removed}
}

// Awaiting returns the DENYs that a lock needs before some ACLs may be copied.
func Awaiting(p *meta.Push, coming []aclplan.ACL) (denies []aclplan.ACL) {
	locked := stored.LockedOf(p)
	locked.Unread = hidesFillers(p)
	has := map[aclplan.ACL]bool{}
	for _, a := range coming {
		more, _ := locked.Denies(a) // the others are not copied
		for _, deny := range more {
			if !has[deny] {
				has[deny] = true
				denies = append(denies, deny)
			}
		}
	}
	return denies
}

// CannotLock is the obstacle of a failback that can have no lock. remedies would make one possible.
func CannotLock(topic, why string, remedies ...obstacle.Remedy) obstacle.Obstacle {
	return obstacle.New(obstacle.CannotLock, "Topic '%s' cannot be locked against other writers on the other cluster: %s.", topic, why).
		With(remedies...).With(obstacle.NoLock)
}

// beyond returns what a lock needs beside the patterns. A topic with fillers stays locked when a release removes those.
func beyond(p *meta.Push, patterns, lock []aclplan.ACL) []aclplan.ACL {
	if !stored.PolicyOf(p).Releasable || stored.FillStep(p).Open() {
		return lock
	}
	return aclplan.Beyond(patterns, lock, p.Target.Name)
}

// With returns a copy of a stored list with the entries that it lacks.
func With(list []meta.ACL, more ...aclplan.ACL) []meta.ACL {
	list = slices.Clone(list)
	has := make(map[meta.ACL]bool, len(list)+len(more))
	for _, entry := range list {
		has[entry] = true
	}
	for _, a := range more {
		if entry := *stored.MetaACL(a, kafka.TopicID{}); !has[entry] {
			has[entry] = true
			list = append(list, entry)
		}
	}
	return list
}

package footprint

import (
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Need is what an owner asks for one of its ACLs. Of several needs for one ACL, the highest counts.
type Need int

// The needs.
const (
	// Drop deletes it even if it was not seen, because its record is forgotten then, and the brokers may be behind their controller.
	Drop Need = iota
	Lift      // delete it if it is there
	Keep      // neither create nor delete it
	Try       // create it, but go on if the cluster refuses
	Set       // create it
)

// Kind is a kind of thing that hawser has on the other cluster. It is shown, so it never changes.
type Kind string

// The kinds. The first four are owners of ACLs.
const (
	OfFence    Kind = "FENCE"
	OfLock     Kind = "LOCK"
	OfPatterns Kind = "PATTERN"
	OfCopy     Kind = "COPY"
	OfLeft     Kind = "LEFTOVER"
	OfConfig   Kind = "CONFIG"
	OfUndo     Kind = "UNDO"
	// ofOtherLink only keeps an ACL, and is never shown.
	ofOtherLink Kind = "OTHER_LINK"
)

// Owner is who has an ACL. Topic is the name on the other cluster, for a fence or a lock.
type Owner struct {
	Kind  Kind
	Topic string
}

// Entry is what one owner asks for one ACL.
type Entry struct {
	aclplan.ACL
	Owner Owner
	Need  Need
}

// Want returns all ACLs that the link has stored, and what should become of them. patterns are those that the link should have: see Closing.
func (l Link) Want(patterns []aclplan.ACL) (wish []Entry) {
	add := func(owner Owner, list []aclplan.ACL, need func(aclplan.ACL) Need) {
		for _, a := range list {
			wish = append(wish, Entry{a, owner, need(a)})
		}
	}
	wanted := aclplan.ACLSet(patterns, true)
	add(Owner{Kind: OfPatterns}, Patterns(l.Image, l.ID), func(a aclplan.ACL) Need {
		if wanted[a] {
			return Set
		}
		return Drop
	})
	for _, f := range l.Fences() {
		role := l.RoleOf(f)
		add(Owner{OfFence, f.Name}, l.Entries(f), func(a aclplan.ACL) Need { return l.fenceNeeds(f, role, a) })
	}
	for _, p := range stored.PushesOver(l.Image, l.ID) {
		add(Owner{OfLock, p.Target.Name}, stored.PlanACLs(p.Target.Lock), func(a aclplan.ACL) Need { return l.lockNeeds(p, a) })
	}
	add(Owner{Kind: ofOtherLink}, l.handedOver(), func(aclplan.ACL) Need { return Keep })
	if l.Copies != nil || !plant.On("lock-deletes-copied-deny") {
		add(Owner{Kind: OfCopy}, Copied(l.Image, l.ID), l.copyNeeds)
	}
	return wish
}

// handedOver returns the ACLs that another link has too. In the return of a moved topic, the lock of one link takes the place of the fence of
// another. Both can need the same ALLOW, so the one that goes first must leave it. The same holds for the lock of a deleted topic that waits.
func (l Link) handedOver() (list []aclplan.ACL) {
	for _, w := range stored.WaitingOn(l.Image, l.ID) {
		list = append(list, stored.PlanACLs(w.Lock)...)
	}
	add := func(f *meta.Fence, p *meta.Push) {
		for _, a := range f.ACLs {
			if slices.Contains(p.Target.Lock, a) {
				list = append(list, stored.PlanACL(&a))
			}
		}
	}
	for _, f := range l.Fences() {
		if p := stored.RelievingPush(l.Image, f); stored.Running(p) {
			add(f, p)
		}
	}
	for _, p := range l.Image.Pushes {
		if p.Link != l.ID {
			continue
		}
		if f := stored.RelievedFence(l.Image, p); f != nil && StateOf(f) != aclplan.FenceLifting {
			add(f, p)
		}
	}
	return list
}

// Entries returns the ACLs of a fence. If it was released singly, the marks of that go with it.
func (l Link) Entries(f *meta.Fence) []aclplan.ACL {
	list := stored.PlanACLs(f.ACLs)
	if Released(l.Image, f) && l.RoleOf(f) == Goes {
		list = append(list, aclplan.ReleaseMarks(f.Name)...)
	}
	return list
}

func (l Link) fenceNeeds(f *meta.Fence, role Role, a aclplan.ACL) Need {
	switch p := l.Failback(f); {
	case role == Closes:
		return Set
	case role == Rests, StateOf(f) == aclplan.Fenced: // its record changes first, or a failover would trust a fence without ACLs (rule S3)
		return Keep
	case role == Goes:
		return Drop
	case a.Shuts(p.Principal):
		return Lift
	case Locks(p):
		return Set
	}
	return Try // the operator has accepted that there may be no lock
}

func (l Link) lockNeeds(p *meta.Push, a aclplan.ACL) Need {
	switch {
	case l.Finished(p):
		return Drop
	case !stored.Running(p), !Locks(p): // it still restores its topic, or has yielded to a writer
		return Keep
	case a.IsMark() && !marksOwnEntry(p, a):
		return Try
	case isNeeded(p, a), a == aclplan.ReadAll(p.Target.Name) && admitsReaders(p) && !l.Listed[p.Target.Name]:
		return Set
	}
	return Lift
}

// marksOwnEntry reports whether the owner has deleted a marked DENY, so that the lock has got the same one.
func marksOwnEntry(p *meta.Push, mark aclplan.ACL) bool {
	return slices.ContainsFunc(stored.PlanACLs(p.Target.Lock), func(a aclplan.ACL) bool { return a.Mark() == mark })
}

// Locks reports whether a push keeps other writers out of its target.
func Locks(p *meta.Push) bool { return !p.NoLock && stored.MethodOf(p).Writes() }

// isNeeded reports whether an entry of a lock must exist now to keep others out.
func isNeeded(p *meta.Push, a aclplan.ACL) bool {
	keepsNobodyOut := a == aclplan.ReadAll(p.Target.Name) || a.IsMark()
	return !keepsNobodyOut && !a.Shuts(p.Principal) && (!a.IsReadLock() || hidesFillers(p))
}

func admitsReaders(p *meta.Push) bool {
	return stored.OfMove(p) && !stored.LockedOf(p).Unread && !plant.On("lock-shuts-out-readers")
}

// hidesFillers reports whether the lock of a push keeps out consumers too (rule F12).
func hidesFillers(p *meta.Push) bool {
	if p.Merged().HidesStart {
		return true
	}
	if step := stored.FillStep(p); step != pushplan.FillPlanned {
		return step.Open()
	}
	return stored.StageOf(p) == pushplan.Preparing && !plant.On("fillers-not-hidden")
}

// Unlocked reports whether a push has locked its target, and none of those ACLs exists any more.
func Unlocked(img *meta.Image, p *meta.Push, exists map[aclplan.ACL]bool) bool {
	lock := append(stored.PlanACLs(p.Target.Lock), aclplan.Covering(Patterns(img, p.Link), p.Target.Name)...)
	if f := FenceOf(img, p); f != nil {
		lock = append(lock, stored.PlanACLs(f.ACLs)...)
	}
	lock = slices.DeleteFunc(lock, func(a aclplan.ACL) bool { return !isNeeded(p, a) })
	locked := Locks(p) && stored.Running(p) && stored.StageOf(p) != pushplan.Locking && len(lock) > 0
	return locked && !slices.ContainsFunc(lock, func(a aclplan.ACL) bool { return exists[a] })
}

// Unfenced reports whether the whole link has fenced its source, and none of the ACLs that a release deletes exists any more.
func (l Link) Unfenced(exists map[aclplan.ACL]bool) bool {
	all, was := Patterns(l.Image, l.ID), false
	for _, f := range l.Fences() {
		if !l.ofMoved(f) {
			all = append(all, stored.PlanACLs(f.ACLs)...)
			was = was || StateOf(f) == aclplan.Fenced && len(f.ACLs) > 0
		}
	}
	return was && !slices.ContainsFunc(all, func(a aclplan.ACL) bool { return exists[a] })
}

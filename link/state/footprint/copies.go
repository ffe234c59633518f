package footprint

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Copied returns the ACLs of applications that a link has created on its target, or is about to.
func Copied(img *meta.Image, id kafka.TopicID) []aclplan.ACL {
	if link := img.Links[id]; link != nil {
		return stored.PlanACLs(link.PushedACLs)
	}
	return nil
}

// owned returns the ACLs that any owner has stored.
func (l Link) owned() map[aclplan.ACL]bool {
	owned := stored.Locks(l.Image, l.ID)
	for _, a := range Copied(l.Image, l.ID) {
		owned[a] = true
	}
	return owned
}

func (l Link) copyNeeds(a aclplan.ACL) Need {
	switch {
	case l.Copies == nil:
		return Keep
	case l.Copies[a]:
		return Set
	}
	return Lift
}

// NextCopies is Next for the copies. The ALLOWs of hawser's principal come first, because any other entry can close an open resource. Then come
// the DENYs, and then the other ALLOWs. They go in the opposite order, after all that replaces them is there. A broker applies changes in their
// order, so only the result must be confirmed.
func NextCopies(wish []Entry, seen map[aclplan.ACL]bool, principal string) (changes []Change, confirm map[aclplan.ACL]bool) {
	free, add, replaced := Next(wish, func(o Owner) bool { return o.Kind == OfCopy }, seen, false)
	rank := func(a aclplan.ACL) int {
		switch {
		case a.Denies():
			return 1
		case a.Principal == principal:
			return 0
		}
		return 2
	}
	changes, confirm = make([]Change, 6), add.Confirm
	for _, a := range add.Create {
		changes[rank(a)].Create = append(changes[rank(a)].Create, a)
	}
	for _, removal := range []Change{free, replaced} {
		for a := range removal.Confirm {
			confirm[a] = false
		}
		for _, a := range removal.Delete {
			c := &changes[len(changes)-1-rank(a)]
			c.Delete = append(c.Delete, a)
		}
	}
	return slices.DeleteFunc(changes, func(c Change) bool { return len(c.Create)+len(c.Delete) == 0 }), confirm
}

package access

import (
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
)

// When a service has moved, its team removes its ACLs on the source. A topic is live on one cluster, but nothing says that of a transactional ID.
// So the target keeps a revoked ALLOW for such IDs unless all signs say that nobody needs it there, and the status names it (rule G15).
// A pattern stays whole, because Flink and Kafka Streams go on inventing IDs within it.

// LetsTransact reports whether an entry is an ALLOW that transactional producers need.
func LetsTransact(a aclplan.ACL) bool {
	return a.ResourceType == Transactional && !a.Denies() && a.Operation != describe
}

// usedIDs returns the IDs in the target's list for which a principal depends on a copied ALLOW.
func (d *decision) usedIDs(a aclplan.ACL) scopes {
	return slices.DeleteFunc(slices.Clone(d.ids.within(scopeOf(a))), func(id scope) bool {
		operation := a.Operation
		if operation == all {
			operation = "WRITE"
		}
		return !d.there.allows(a.Principal, operation, id) || d.listed.allows(a.Principal, operation, id)
	})
}

// stopsUsedID reports whether an entry is a DENY that would take the access of an ID which both clusters list.
func (d *decision) stopsUsedID(a aclplan.ACL) bool {
	if a.ResourceType != Transactional || !a.Denies() || d.isUnused() {
		return false
	}
	return slices.ContainsFunc(d.Copied, func(granted aclplan.ACL) bool {
		isLimited := d.seen[granted] && LetsTransact(granted) && limitsAllow(a, granted)
		return isLimited && slices.ContainsFunc(d.usedIDs(granted).within(scopeOf(a)), d.live.has)
	})
}

// worksOnTarget reports whether the link has given a principal access to a topic that is the target's now. That outlasts the mirror topic.
func (d *decision) worksOnTarget(principal string) bool {
	return principal != everybody && slices.ContainsFunc(d.Copied, func(a aclplan.ACL) bool {
		isOnItsTopic := a.ResourceType == Topic && !a.Denies() && d.own.has(scopeOf(a))
		return a.Principal == principal && d.seen[a] && isOnItsTopic
	})
}

// whyNeeded says why the target keeps an ALLOW that the source no longer grants. It is empty if the entry can go.
func (d *decision) whyNeeded(a aclplan.ACL) string {
	switch {
	case len(d.usedIDs(a)) > 0:
		return "it lists a transactional ID that needs this ACL"
	case !d.isGuarded(a):
		return ""
	case Includes(d.Move.Spared)(a), d.worksOnTarget(a.Principal):
		return "that user has moved, and may have transactional IDs that are idle or new"
	case !d.sees(scopeOf(a)):
		return "hawser cannot list the transactional IDs there. That needs DESCRIBE on them, and Kafka 3.0"
	}
	return ""
}

// withholdRevocations keeps those ALLOWs, and the DENYs that limit only them.
func (d *decision) withholdRevocations() {
	if d.Move == nil || d.isUnused() { // no application of the pair works on its standby
		return
	}
	var kept []aclplan.ACL
	for _, a := range d.copied.list() {
		if !LetsTransact(a) || !d.seen[a] || d.isReplaced(a) || d.stillHolds(a) || d.Ignores != nil && d.Ignores(a) {
			continue
		}
		if why := d.whyNeeded(a); why != "" {
			d.wanted[a] = true
			kept = append(kept, a)
			d.withheld = append(d.withheld, revocation(a, why))
		}
	}
	for _, a := range d.Copied {
		limits := func(granted aclplan.ACL) bool { return limitsAllow(a, granted) }
		if d.seen[a] && slices.ContainsFunc(kept, limits) && !slices.ContainsFunc(d.Source, limits) && !d.isOverruled(a) {
			d.wanted[a] = true
		}
	}
}

// Withheld has a note for each revocation that the target does not get.
func (c Copies) Withheld() []aclplan.AccessNote { return slices.Clone(c.d.withheld) }

package access

import (
	"slices"

	"github.com/hawserio/hawser/internal/aclhost"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// A target before Kafka 4.4 would store a DENY for a network, and never enforce it. So it gets no entry with a network, and no ALLOW that such a
// DENY limits (rule G14).

// SubjectNetworks is the subject of the notes about that.
const SubjectNetworks = "networks"

// closers returns an entry without effect for each one that has a network. Without any entry, a resource could be open to everybody.
func closers(source []aclplan.ACL) (list []aclplan.ACL) {
	for _, a := range source {
		if a.HasNetwork() {
			a.Host = aclhost.Unmatched(a.Host)
			list = append(list, a)
		}
	}
	return list
}

// NeedsNetworks returns a test of whether an entry has a network, or is an ALLOW that a DENY with a network in a list limits.
func NeedsNetworks(list []aclplan.ACL) func(aclplan.ACL) bool {
	denies := slices.DeleteFunc(slices.Clone(list), func(a aclplan.ACL) bool { return !a.Denies() || !a.HasNetwork() })
	return func(a aclplan.ACL) bool {
		return a.HasNetwork() || slices.ContainsFunc(denies, func(one aclplan.ACL) bool { return limitsAllow(one, a) })
	}
}

// WithoutWidening corrects the changes of a failback that leaves out some entries of this cluster for their networks. Those may replace what it
// removes. So a DENY stays while it limits an ALLOW that needs networks, and the entries get their closers before anything is removed.
func WithoutWidening(changes []aclplan.ACLChange, leftOut, here []aclplan.ACL) []aclplan.ACLChange {
	needsNetworks := NeedsNetworks(here)
	changes = slices.DeleteFunc(slices.Clone(changes), func(c aclplan.ACLChange) bool {
		return c.Remove && slices.ContainsFunc(here, func(a aclplan.ACL) bool { return !a.HasNetwork() && limitsAllow(c.ACL, a) && needsNetworks(a) })
	})
	if !aclplan.Removes(changes) {
		return changes
	}
	var first []aclplan.ACLChange
	for _, a := range closers(leftOut) {
		first = append(first, aclplan.ACLChange{ACL: a})
	}
	return append(first, changes...)
}

// NetworkNotes is the part of Notes that is about networks. A push by hand has it too.
func (c Copies) NetworkNotes() []aclplan.AccessNote {
	return c.d.notesFor(lacksNetworks, c.d.source.list())
}

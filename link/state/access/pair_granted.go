package access

import (
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
)

// An emergency opens B, someone gives a new user access there, and B dies before hawser mirrors it. A second emergency opens A. When B returns, its
// new entries would count as its own, so A gets them first (rule B9). Hawser copies only what cannot give more access than B did, and cannot lock
// anybody out. The check names the rest.

// Granted returns those entries. They are about single topics of the link, and about the groups and transactional IDs of their users. locks has
// hawser's entries on the old Kafka.
func (r Returned) Granted(isOfLink func(topic string) bool, locks map[aclplan.ACL]bool) []aclplan.ACL {
	onNew, byScope := setOf(r.OnNew), indexOf(r.OnNew)
	onlyOld := slices.DeleteFunc(setOf(r.OnOld).list(), func(a aclplan.ACL) bool { return onNew[a] || locks[a] || r.Pair.isHawsers(a) })
	granted := slices.DeleteFunc(r.Pair.Select(onlyOld), func(a aclplan.ACL) bool {
		isNew := r.Pair.Owners[a].Kind == ""
		isLimited := slices.ContainsFunc(onlyOld, func(d aclplan.ACL) bool { return limitsAllow(d, a) })
		wouldClose := len(byScope.on(scopeOf(a))) == 0 // the first ACL of a resource locks out everybody else
		return !isNew || a.Denies() || a.IsPattern() || a.Principal == everybody || isLimited || wouldClose
	})
	users := map[string]bool{}
	for _, a := range granted {
		users[a.Principal] = users[a.Principal] || a.ResourceType == Topic && isOfLink(a.Resource)
	}
	return slices.DeleteFunc(granted, func(a aclplan.ACL) bool {
		if a.ResourceType == Topic {
			return !isOfLink(a.Resource)
		}
		return !users[a.Principal] || a.ResourceType != Group && a.ResourceType != Transactional
	})
}

package aclplan

import (
	"maps"
	"slices"
)

// Denies reports whether the entry is a DENY.
func (a ACL) Denies() bool { return a.Permission == aclDeny }

// lastDenies returns the DENYs that the copies of deleted topics need beside the ACLs that the source still has (rule L3). Each names only its
// topic, so that a removed DENY for a prefix ends for all others.
func (f ACLFacts) lastDenies(want map[ACL]bool) (denies []ACL) {
	if len(f.Orphans) == 0 {
		return nil
	}
	going := slices.DeleteFunc(slices.Concat(f.Copied, f.Removed), func(a ACL) bool { return want[a] || !f.Match(f.Unname(a)) })
	staying := slices.AppendSeq(slices.Clone(f.Others), maps.Keys(want))
	for _, topic := range f.Orphans {
		before := len(denies)
		for _, a := range going {
			if a.Denies() && a.Operation != aclWrite && a.covers(topic) {
				a.Resource = topic
				a.PatternType = aclLiteral
				denies = append(denies, a)
			}
		}
		// With allow.everyone.if.no.acl.found, a topic without any ACL is open to all. This one keeps it closed, and stops no user with a login.
		if len(denies) == before && !Unlisted(going, topic) && Unlisted(staying, topic) {
			denies = append(denies, ACL{ResourceType: aclTopic, Resource: topic, PatternType: aclLiteral, Principal: "User:ANONYMOUS", Host: aclEvery,
				Operation: "DELETE", Permission: aclDeny})
		}
	}
	return denies
}

// DeniesOn returns the DENYs of a list that apply to any of these topics.
func DeniesOn(list []ACL, topics []string) map[ACL]bool {
	index := IndexACLs(list)
	found := map[ACL]bool{}
	for _, topic := range topics {
		for _, a := range index.Of(topic) {
			if a.Denies() {
				found[a] = true
			}
		}
	}
	return found
}

// Hides reports whether the entry keeps a principal from reading records.
func (a ACL) Hides() bool { return a.Denies() && (a.Operation == aclRead || a.Operation == aclAll) }

// AppliesTo reports whether the pattern of the entry includes a topic.
func (a ACL) AppliesTo(topic string) bool { return a.covers(topic) }

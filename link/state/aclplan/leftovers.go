package aclplan

import "slices"

// LikeLock returns the ACLs of a topic that have the form of a lock or a fence.
func LikeLock(existing []ACL, topic, principal string) (list []ACL) {
	for _, a := range existing {
		if a.covers(topic) {
			list = append(list, a)
		}
	}
	own := ACL{ResourceType: aclTopic, Resource: topic, PatternType: aclLiteral, Principal: principal, Host: aclEvery, Operation: aclAll,
		Permission: aclAllow}
	if slices.Equal(list, []ACL{own}) { // the first ACL closes a topic that was open to everybody
		return list
	}
	return slices.DeleteFunc(list, func(a ACL) bool {
		own.Principal, own.Operation, own.Permission = a.Principal, aclWrite, aclDeny
		return a != own
	})
}

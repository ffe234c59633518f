package aclplan

import (
	"cmp"
	"slices"
	"strings"
)

// IsReadLock reports whether an entry of a lock is one of ReadLock.
func (a ACL) IsReadLock() bool { return a.Permission == aclDeny && a.Operation == aclRead }

// LetsRead reports whether the entry allows a principal to read a topic.
func (a ACL) LetsRead(topic string) bool { return a.lets(aclRead, topic) }

// ReadLock is Lock for consumers.
func ReadLock(existing []ACL, topic, principal string) (lock []ACL, whyNot string) {
	return lockFor(aclRead, existing, topic, principal)
}

// Values in the ACLs of a lock.
const (
	aclAllow  = "ALLOW"
	aclWrite  = "WRITE"
	aclRead   = "READ"
	aclAll    = "ALL"
	everybody = "User:*"
)

func (a ACL) covers(topic string) bool {
	return a.ResourceType == aclTopic && (a.PatternType == aclLiteral && (a.Resource == topic || a.Resource == aclEvery) ||
		a.PatternType == aclPrefixed && strings.HasPrefix(topic, a.Resource))
}

// LetsWrite reports whether the entry allows a principal to write to a topic.
func (a ACL) LetsWrite(topic string) bool { return a.lets(aclWrite, topic) }

func (a ACL) lets(operation, topic string) bool {
	return a.covers(topic) && a.Permission == aclAllow && (a.Operation == operation || a.Operation == aclAll)
}

// Lock returns the new ACLs that keep everybody but one principal from writing to a topic, or why there are none. A DENY for everybody would
// also lock out that principal, so each writer gets its own. A topic without any ACL may be open to everybody (allow.everyone.if.no.acl.found),
// and the first ACL closes it.
func Lock(existing []ACL, topic, principal string) (lock []ACL, whyNot string) {
	return lockFor(aclWrite, existing, topic, principal)
}

func lockFor(operation string, existing []ACL, topic, principal string) (lock []ACL, whyNot string) {
	if principal == "" {
		return nil, "hawser cannot tell the principal of its credentials"
	}
	entry := ACL{ResourceType: aclTopic, Resource: topic, PatternType: aclLiteral, Principal: principal, Host: aclEvery,
		Operation: aclAll, Permission: aclAllow}
	if !slices.ContainsFunc(existing, func(a ACL) bool { return a.covers(topic) }) {
		return []ACL{entry}, ""
	}
	entry.Operation, entry.Permission = operation, aclDeny
	has := map[ACL]bool{}
	for _, a := range existing {
		if a.Resource == topic {
			has[a] = true
		}
	}
	for _, a := range existing {
		if !a.lets(operation, topic) || a.Principal == principal {
			continue
		}
		if a.Principal == everybody {
			return nil, "an ACL lets everybody " + strings.ToLower(operation) + " (" + a.String() + ")"
		}
		entry.Principal = a.Principal
		if !has[entry] {
			has[entry] = true
			lock = append(lock, entry)
		}
	}
	slices.SortFunc(lock, func(a, b ACL) int { return cmp.Compare(a.Principal, b.Principal) })
	return lock, ""
}

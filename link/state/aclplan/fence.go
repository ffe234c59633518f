package aclplan

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/topicplan"
)

// FenceAgain is the time between two looks at a fence, for removed ACLs, new writers and a release.
const FenceAgain = 5 * time.Second

// FenceState is how far a fence is.
type FenceState string

// The states. They are stored and shown, so they never change.
const (
	FencePending FenceState = "PENDING" // not all brokers of the source are known to have its ACLs
	Fenced       FenceState = "FENCED"
	FenceLifting FenceState = "LIFTING"
)

// Fence returns the new ACLs that keep everybody but super users from writing to a topic, or why there are none. reader is the principal that must
// still read the topic if that has no ACL yet.
func Fence(existing []ACL, topic, reader string) (fence []ACL, whyNot string) {
	if Unlisted(existing, topic) {
		fence, whyNot = Lock(nil, topic, reader)
		if whyNot != "" {
			return nil, "the topic has no ACL, so the first one could shut the link out, and " + whyNot
		}
	}
	if all := DenyAll(topic); !slices.Contains(existing, all) {
		fence = append(fence, all)
	}
	return fence, ""
}

// DenyAll returns the entry that each fence of a topic has.
func DenyAll(topic string) ACL {
	return ACL{ResourceType: aclTopic, Resource: topic, PatternType: aclLiteral, Principal: everybody, Host: aclEvery, Operation: aclWrite,
		Permission: aclDeny}
}

// ReleaseMarks returns the ACLs that say that an administrator has released the fence of a single topic.
func ReleaseMarks(topic string) []ACL {
	return Statements(topicplan.UndoPrefix+"topic", topic+".is-released")
}

// Unlisted reports whether no ACL applies to a topic. With allow.everyone.if.no.acl.found, it is open to everybody.
func Unlisted(existing []ACL, topic string) bool {
	return !slices.ContainsFunc(existing, func(a ACL) bool { return a.covers(topic) })
}

// Shuts reports whether an entry of a fence keeps a principal from writing. An unknown principal may be any.
func (a ACL) Shuts(principal string) bool {
	return a.Permission == aclDeny && (principal == "" || a.Principal == principal || a.Principal == everybody)
}

package aclplan

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/state/topicplan"
)

// Applications may be allowed to create and write any topic, but only an administrator can create an ACL (rule F18).

// Statements returns the two ACLs by which an administrator states something about an undo. Either suffices. They grant nothing, and no topic
// has their name. Earlier versions know only the first. A tool such as Strimzi deletes the ACLs of all users that it does not manage, so the
// second one has another type of principal.
func Statements(undo, text string) []ACL {
	first := ACL{ResourceType: aclTopic, Resource: undo + "." + text, PatternType: aclLiteral, Principal: everybody, Host: aclEvery,
		Operation: aclAlter, Permission: aclDeny}
	second := first
	second.Principal = "Hawser:undo"
	return []ACL{first, second}
}

const aclAlter = "ALTER"

// OfUndo reports whether an ACL is one of the Statements, or locks an undo. It has a meaning only on its own cluster.
func (a ACL) OfUndo() bool {
	return a.ResourceType == aclTopic && a.PatternType == aclLiteral && a.Permission == aclDeny && strings.HasPrefix(a.Resource, topicplan.UndoPrefix)
}

// writers lists the principals that may write to a topic.
func writers(existing []ACL, topic string) (list []string) {
	denied := map[string]bool{}
	for _, a := range existing {
		if a.covers(topic) && a.Permission == aclDeny && a.Host == aclEvery && (a.Operation == aclWrite || a.Operation == aclAll) {
			denied[a.Principal] = true
		}
	}
	for _, a := range existing {
		if a.LetsWrite(topic) && !denied[a.Principal] && !denied[everybody] {
			list = append(list, a.Principal)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// ShapedLikeLocks returns those of some ACLs that exist, and together have the shape of hawser's lock or fence. claimed has them by topic, as an
// undo names them that nothing vouches for. An application that can write that undo gains nothing by it: its own DENYs stay.
func ShapedLikeLocks(existing []ACL, undo string, claimed map[string][]ACL) map[ACL]bool {
	index := IndexACLs(existing)
	authors := slices.DeleteFunc(writers(existing, undo), func(principal string) bool { return administers(existing, principal) })
	shaped := map[ACL]bool{}
	for topic, list := range claimed {
		has := index.Of(topic)
		if topic == aclEvery || topicplan.Temporary(topic) || !isLocked(has, topic) {
			continue
		}
		for _, a := range list {
			frees := slices.ContainsFunc(authors, func(author string) bool { return author == everybody || a.Shuts(author) })
			if slices.Contains(has, a) && !frees && a.IsWriteLock(topic) {
				shaped[a] = true
			}
		}
	}
	return shaped
}

func administers(existing []ACL, principal string) bool {
	has := func(permission string) bool {
		return slices.ContainsFunc(existing, func(a ACL) bool {
			return a.ResourceType == "CLUSTER" && a.Principal == principal && a.Permission == permission && (a.Operation == aclAlter || a.Operation == aclAll)
		})
	}
	return has(aclAllow) && !has(aclDeny)
}

// isLocked reports whether at most the principal of a failback can write to a topic.
func isLocked(existing []ACL, topic string) bool {
	list := writers(existing, topic)
	return len(list) <= 1 && !slices.Contains(list, everybody)
}

// IsWriteLock reports whether Lock or Fence can have made a DENY. Their ALLOW for an open topic does not count: that is also how an owner keeps a
// topic private, and its removal could open the topic to everybody.
func (a ACL) IsWriteLock(topic string) bool {
	return a.Resource == topic && a.PatternType == aclLiteral && a.Host == aclEvery && a.Permission == aclDeny && a.Operation == aclWrite
}

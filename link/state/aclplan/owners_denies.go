package aclplan

import (
	"slices"
	"strings"
)

// The owner of a move's target can have a DENY that looks like one of a lock. A hawser that replaces a lost one has only the ACLs to tell them
// apart, and would delete it at the promotion. So the lock gets a mark for each such DENY (rule F32).

// markPrefix begins the principal of a mark. No user has such a name, so a mark denies nothing.
const markPrefix = "User:hawser.keeps."

// Mark returns the entry of a lock which says that a DENY on its topic is not hawser's.
func (a ACL) Mark() ACL {
	a.Principal, a.Operation = markPrefix+a.Operation+"."+a.Principal, aclWrite
	return a
}

// IsMark reports whether an ACL is such an entry.
func (a ACL) IsMark() bool { return a.Denies() && strings.HasPrefix(a.Principal, markPrefix) }

// MarksFor returns the marks for those of some ACLs on a topic that a lock could have too.
func MarksFor(others []ACL, topic string) (marks []ACL) {
	for _, a := range others {
		isOnTopic := a.ResourceType == aclTopic && a.PatternType == aclLiteral && a.Resource == topic
		stopsOneUser := a.Denies() && a.Principal != everybody && a.Host == aclEvery && !a.IsMark()
		if isOnTopic && stopsOneUser && (a.Operation == aclWrite || a.Operation == aclRead) {
			marks = append(marks, a.Mark())
		}
	}
	return marks
}

// splitMarked returns the marks among some ACLs, and the other ACLs that have none.
func splitMarked(list []ACL) (marks, unmarked []ACL) {
	for _, a := range list {
		if a.IsMark() {
			marks = append(marks, a)
		} else if !a.Denies() || !slices.Contains(list, a.Mark()) {
			unmarked = append(unmarked, a)
		}
	}
	return marks, unmarked
}

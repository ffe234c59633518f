package aclplan

import "slices"

// This file finds the lock that an earlier move has left on a topic that a new move continues (rules F31 and F32).

// LockFacts has the ACLs that apply to such a topic.
type LockFacts struct {
	Topic, Principal string
	Target, Source   []ACL
	// MayBeOpen says that the target may allow everybody where it has no ACL.
	MayBeOpen bool
}

// FoundLock is what an earlier move may have left.
type FoundLock struct {
	// Closed says that no application can write to the topic, in the way of a move.
	Closed bool
	// Complete goes at the promotion. Others stay.
	Complete, Others []ACL
}

// FindLock returns the entries that equal those of a lock, that the source lacks, and that no mark gives to the owner.
func FindLock(f LockFacts) (found FoundLock) {
	pass, _ := Lock(nil, f.Topic, f.Principal)
	if pass == nil {
		return found
	}
	marks, extra := splitMarked(WithoutACLs(f.Target, f.Source))
	writers, stopsWriters := f.denies(aclWrite, extra)
	readers, stopsReaders := f.denies(aclRead, extra)
	var allows []ACL
	// Beside copied ACLs, an ALLOW for hawser keeps its access, and is no lock.
	hasFormOfLock := len(f.Target) == 1 || slices.Contains(extra, ReadAll(f.Topic))
	passLocks := f.MayBeOpen && slices.Contains(extra, pass[0]) && hasFormOfLock
	for _, a := range append(pass, ReadAll(f.Topic)) {
		if passLocks && slices.Contains(extra, a) {
			allows = append(allows, a)
		}
	}
	// An ALLOW for only this topic waits for the promotion, and so needs no DENY.
	withheld := len(f.Target) > 0 && slices.ContainsFunc(WithoutACLs(f.Source, f.Target), func(a ACL) bool {
		return a.LetsWrite(f.Topic) && a.Principal != f.Principal
	})
	closesAlone := len(allows) > 0 && len(allows) == len(f.Target)
	hasSignOfMove := len(writers)+len(marks) > 0 || withheld || closesAlone
	found.Closed = stopsWriters && hasSignOfMove
	if found.Closed {
		found.Complete = slices.Concat(writers, marks, allows)
	}
	if found.Closed && stopsReaders {
		found.Complete = append(found.Complete, readers...)
	}
	found.Others = WithoutACLs(slices.Concat(writers, readers, marks, allows), found.Complete)
	return found
}

// denies returns those of some entries with which a lock stops an operation, and whether the target stops everybody.
func (f LockFacts) denies(operation string, among []ACL) (list []ACL, stopsAll bool) {
	for _, allow := range slices.Concat(f.Target, f.Source) {
		needed, _ := lockFor(operation, []ACL{allow}, f.Topic, f.Principal)
		if len(needed) > 0 && slices.Contains(among, needed[0]) && !slices.Contains(list, needed[0]) {
			list = append(list, needed[0])
		}
	}
	lacking, whyNot := lockFor(operation, f.Target, f.Topic, f.Principal)
	return list, len(lacking) == 0 && whyNot == ""
}

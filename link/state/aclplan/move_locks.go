package aclplan

import (
	"slices"
)

// MoveLock is the ACLs of a topic that have the form of a move's lock.
type MoveLock struct {
	ACLs []ACL
	// HidesRecords says that they also keep consumers out, as they do while a copy has fillers.
	HidesRecords bool
	// HasReaders says that an ALLOW lets another user than hawser's read the topic.
	HasReaders bool
}

// LikeMoveLocks finds those ACLs without any record of the move, by topic. principal is hawser's user, or empty.
func LikeMoveLocks(acls []ACL, principal string) map[string]MoveLock {
	index, locks := IndexACLs(acls), map[string]MoveLock{}
	for _, a := range acls {
		if a.ResourceType != aclTopic || a.IsPattern() || a.OfUndo() || a.Host != aclEvery {
			continue
		}
		if lock := likeMoveLock(index.Of(a.Resource), a.Resource, principal); len(lock.ACLs) > 0 {
			locks[a.Resource] = lock
		}
	}
	return locks
}

func likeMoveLock(all []ACL, topic, principal string) (lock MoveLock) {
	lock.HasReaders = slices.ContainsFunc(all, func(a ACL) bool { return a.lets(aclRead, topic) && a.Principal != principal })
	// On a cluster that is open without ACLs, the lock is one ALLOW for hawser, and later another for all readers.
	if others := WithoutACLs(all, []ACL{ReadAll(topic)}); len(others) == 1 {
		pass, _ := Lock(nil, topic, others[0].Principal)
		admitsReaders := len(all) > 1
		if slices.Equal(pass, others) && (admitsReaders || others[0].Principal == principal) {
			return MoveLock{ACLs: all, HidesRecords: !admitsReaders, HasReaders: admitsReaders}
		}
	}
	for _, a := range all {
		if !a.Denies() || a != a.Only(topic) || a.Host != aclEvery || a.Principal == everybody {
			continue
		}
		if a.Operation == aclWrite {
			lock.ACLs = append(lock.ACLs, a)
		}
		lock.HidesRecords = lock.HidesRecords || a.IsReadLock()
	}
	return lock
}

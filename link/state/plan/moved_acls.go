package plan

import "slices"

// A move never changes who may use a topic that has opened on its target (rule G7). A pattern of the source can cover such a topic together with
// others. So a new pattern becomes literal entries for the others, and a deleted one leaves literal entries for those that have moved.

// narrowed returns the entries that the target is to get.
func (f PushedACLs) narrowed(exists map[ACL]bool) (list []ACL) {
	for _, a := range f.Selected() {
		changes := func(topic string) bool { return a.covers(topic) && !exists[a.only(topic)] }
		if exists[a] || !slices.ContainsFunc(f.Moved.topics.moved, changes) {
			list = append(list, a)
			continue
		}
		for _, topic := range f.Moved.topics.staying {
			if a.covers(topic) {
				list = append(list, a.only(topic))
			}
		}
		for _, literal := range f.Copied { // its topic can have left the move, and kept its records
			if literal.standsInFor(a) {
				list = append(list, literal)
			}
		}
	}
	return list
}

// preserve is for a copy whose original is gone. It stays until the topics that have moved have it as a literal entry, and so do the locked ones
// whose lock relies on it.
func (f PushedACLs) preserve(gone ACL, wanted, exists map[ACL]bool) {
	keep := func(topic string) {
		if gone.covers(topic) {
			wanted[gone.only(topic)] = true
		}
		if gone.covers(topic) && !exists[gone.only(topic)] {
			wanted[gone] = true
		}
	}
	for _, topic := range f.Moved.topics.moved {
		keep(topic)
	}
	for _, l := range f.Locked {
		locks := gone.Operation == aclWrite || gone.Operation == aclAll || gone.Operation == aclRead && l.Unread
		if gone.Denies() && locks && gone.Principal != l.Principal && gone.Principal != everybody {
			keep(l.Topic)
		}
	}
}

// spareMoved leaves out the entries that concern only groups that have moved. The target has got them, and may have deleted them since.
func (f PushedACLs) spareMoved(changes []ACLChange) []ACLChange {
	isSpared := func(c ACLChange) bool { return !c.Remove && c.ACL.ResourceType == aclGroup && f.Moved.Owns(c.ACL) }
	var granted []ACL
	for _, c := range changes {
		if !c.Remove && !c.ACL.Denies() && !isSpared(c) {
			granted = append(granted, c.ACL)
		}
	}
	return slices.DeleteFunc(changes, func(c ACLChange) bool { return isSpared(c) && !slices.ContainsFunc(granted, c.ACL.limits) })
}

// DeniesFor returns the DENYs that can keep applications from a topic.
func DeniesFor(list []ACL, topic string) []ACL {
	return slices.DeleteFunc(slices.Clone(list), func(a ACL) bool {
		return !a.Denies() || !a.covers(topic) || !slices.Contains([]string{aclWrite, aclRead, aclAll}, a.Operation)
	})
}

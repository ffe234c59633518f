package aclplan

import "slices"

// ACLIndex finds the ACLs of a topic without a pass over all of them.
type ACLIndex struct{ literal, prefixed map[string][]ACL }

// IndexACLs returns the index of a list.
func IndexACLs(list []ACL) ACLIndex {
	x := ACLIndex{map[string][]ACL{}, map[string][]ACL{}}
	for _, a := range list {
		switch {
		case a.ResourceType != aclTopic:
		case a.PatternType == aclLiteral:
			x.literal[a.Resource] = append(x.literal[a.Resource], a)
		case a.PatternType == aclPrefixed:
			x.prefixed[a.Resource] = append(x.prefixed[a.Resource], a)
		}
	}
	return x
}

// Of returns the ACLs that apply to a topic. Locks and fences depend on no others.
func (x ACLIndex) Of(topic string) []ACL {
	list := slices.Concat(x.literal[topic], x.literal[aclEvery])
	for n := range len(topic) + 1 {
		list = append(list, x.prefixed[topic[:n]]...)
	}
	return list
}

// WithoutACLs returns a copy of a list without some entries.
func WithoutACLs(list, some []ACL) []ACL {
	const few = 32 // a set costs more than so many comparisons for each entry
	if min(len(list), len(some)) <= few {
		return slices.DeleteFunc(slices.Clone(list), func(a ACL) bool { return slices.Contains(some, a) })
	}
	goes := ACLSet(some, true)
	return slices.DeleteFunc(slices.Clone(list), func(a ACL) bool { return goes[a] })
}

// ACLSet maps each entry of a list to a value.
func ACLSet(list []ACL, value bool) map[ACL]bool {
	set := make(map[ACL]bool, len(list))
	for _, a := range list {
		set[a] = value
	}
	return set
}

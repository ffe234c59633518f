package aclplan

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/state/topicplan"
)

// patternsMax limits the DENYs by pattern, which one record stores.
const patternsMax = 2000

// Scope says which topics of a source the fence of a whole link may close by their prefixes (rule F20).
type Scope struct {
	Closed []string // have a fence or a lock
	Open   []string // must stay writable
	// Selects reports whether the link would mirror every name with a prefix.
	Selects func(prefix string) bool
	// Admin is the principal of the fence, Reader that of the link, and Writers are those of running failbacks. An empty one is unknown.
	Admin, Reader string
	Writers       []string
}

// Patterns returns a DENY WRITE for each ALLOW that names more than one topic. It has the same pattern, or longer prefixes where that would close
// a topic of somebody else. If those are too many, the widest come first, and single topics need their own ACLs.
func Patterns(existing []ACL, s Scope) []ACL {
	has := ACLSet(existing, true)
	owns := s.owner(existing)
	widths := map[ACL]int{}
	most := len(s.Closed)
	for _, a := range existing {
		root, wide := a.prefix()
		deny := ACL{ResourceType: aclTopic, Principal: a.Principal, Host: aclEvery, Operation: aclWrite, Permission: aclDeny}
		if !wide || !a.LetsWrite(root) || a.Principal == s.Admin || slices.ContainsFunc(s.Writers, deny.Shuts) {
			continue
		}
		most++
		free := func(prefix string) bool {
			return owns(prefix) && !(deny.Shuts(s.Admin) && strings.HasPrefix(topicplan.UndoPrefix, prefix))
		}
		for prefix, width := range shortestPrefixes(root, s.Closed, free) {
			deny.Resource = cmp.Or(prefix, aclEvery)
			deny.PatternType = aclPrefixed
			if prefix == "" {
				deny.PatternType = aclLiteral
			}
			if !has[deny] { // an equal one of the operator must outlast the fence
				widths[deny] = width
			}
		}
	}
	list := slices.SortedFunc(maps.Keys(widths), func(a, b ACL) int {
		return cmp.Or(widths[b]-widths[a], cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Principal, b.Principal))
	})
	if len(s.Writers) > 0 { // each one saves at least one ACL of a lock
		most = patternsMax
	}
	return list[:min(len(list), most, patternsMax)]
}

// shortestPrefixes returns the shortest free prefixes that begin with root, and how many of the names each has.
func shortestPrefixes(root string, names []string, free func(string) bool) map[string]int {
	widths := map[string]int{}
	if free(root) {
		widths[root] = 0
	}
	for _, name := range names {
		for n := len(root); n <= len(name) && strings.HasPrefix(name, root); n++ {
			if free(name[:n]) {
				widths[name[:n]]++
				break
			}
		}
	}
	return widths
}

// owner returns a test of whether all topics with a prefix belong to the link. ACLs can hide those of other teams from its principals.
func (s Scope) owner(existing []ACL) func(prefix string) bool {
	open := slices.Clone(s.Open)
	allowed := map[string][]ACL{}
	for _, a := range existing {
		switch {
		case a.ResourceType != aclTopic || a.Principal != s.Admin && a.Principal != s.Reader:
		case a.Permission == aclAllow:
			allowed[a.Principal] = append(allowed[a.Principal], a)
		case a.Operation == aclAll || a.Operation == "DESCRIBE":
			open = append(open, a.Resource)
		}
	}
	slices.Sort(open)
	sees := func(principal, prefix string) bool { // without an ACL, it is a super user or has a role
		return allowed[principal] == nil || slices.ContainsFunc(allowed[principal], func(a ACL) bool {
			root, wide := a.prefix()
			return wide && strings.HasPrefix(prefix, root)
		})
	}
	known := map[string]bool{}
	return func(prefix string) bool {
		if _, is := known[prefix]; !is {
			i, _ := slices.BinarySearch(open, prefix)
			shared := i < len(open) && strings.HasPrefix(open[i], prefix)
			known[prefix] = !shared && s.Selects(prefix) && sees(s.Admin, prefix) && sees(s.Reader, prefix)
		}
		return known[prefix]
	}
}

// prefix returns how the names of an entry's resources begin, unless it has only one.
func (a ACL) prefix() (_ string, wide bool) {
	if a.PatternType == aclPrefixed {
		return a.Resource, true
	}
	return "", a.Resource == aclEvery
}

// IsPattern reports whether an entry can apply to more than one resource.
func (a ACL) IsPattern() bool {
	_, wide := a.prefix()
	return wide
}

// Covering returns the entries of a list that apply to a topic.
func Covering(list []ACL, topic string) []ACL {
	var some []ACL
	for _, a := range list {
		if a.covers(topic) {
			some = append(some, a)
		}
	}
	return some
}

// Beyond returns the entries of a topic's lock that some Patterns do not replace.
func Beyond(patterns, lock []ACL, topic string) []ACL {
	patterns = Covering(patterns, topic)
	return slices.DeleteFunc(lock, func(a ACL) bool {
		return a.IsWriteLock(topic) && slices.ContainsFunc(patterns, func(wide ACL) bool { return wide.Principal == a.Principal })
	})
}

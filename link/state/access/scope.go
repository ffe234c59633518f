package access

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/aclhost"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// The types of resources that have names.
const (
	Topic         = "TOPIC"
	Group         = "GROUP"
	Transactional = "TRANSACTIONAL_ID"
)

// Other values in ACLs.
const (
	cluster   = "CLUSTER"
	allow     = "ALLOW"
	deny      = "DENY"
	all       = "ALL"
	read      = "READ"
	describe  = "DESCRIBE"
	anyHost   = "*"
	everybody = "User:*"
)

// operations has what ALL stands for.
var operations = map[string][]string{
	Topic:         {read, "WRITE", "CREATE", "DELETE", "ALTER", describe, "DESCRIBE_CONFIGS", "ALTER_CONFIGS"},
	Group:         {read, "DELETE", describe, "DESCRIBE_CONFIGS", "ALTER_CONFIGS"},
	Transactional: {"WRITE", describe},
}

// implied has the operation that an ALLOW of another one includes.
var implied = map[string]string{read: describe, "WRITE": describe, "DELETE": describe, "ALTER": describe, "ALTER_CONFIGS": "DESCRIBE_CONFIGS"}

// Names has names of resources by their type.
type Names map[string][]string

// scope is the resources that an entry applies to. The name * is the empty prefix.
type scope struct {
	kind, name string
	isPrefix   bool
}

var theCluster = named(cluster, "kafka-cluster")

func named(kind, name string) scope { return scope{kind, name, false} }
func every(kind string) scope       { return scope{kind, "", true} }

func scopeOf(a aclplan.ACL) scope {
	if a.PatternType == "LITERAL" && a.Resource == "*" {
		return every(a.ResourceType)
	}
	return scope{a.ResourceType, a.Resource, a.PatternType == "PREFIXED"}
}

func (s scope) isEvery() bool { return s == every(s.kind) }

func (s scope) includes(other scope) bool {
	return s == other || s.kind == other.kind && s.isPrefix && strings.HasPrefix(other.name, s.name)
}

// common returns the resources that are in both scopes.
func (s scope) common(other scope) (_ scope, exist bool) {
	if s.includes(other) {
		return other, true
	}
	return s, other.includes(s)
}

// around yields the scopes that include s, the widest first.
func (s scope) around() iter.Seq[scope] {
	return func(yield func(scope) bool) {
		for n := range len(s.name) + 1 {
			if !yield(scope{s.kind, s.name[:n], true}) {
				return
			}
		}
		if !s.isPrefix {
			yield(s)
		}
	}
}

// of returns an entry like a for this scope.
func (s scope) of(a aclplan.ACL) aclplan.ACL {
	a.ResourceType, a.Resource, a.PatternType = s.kind, s.name, "LITERAL"
	if s.isEvery() {
		a.Resource = "*"
	} else if s.isPrefix {
		a.PatternType = "PREFIXED"
	}
	return a
}

func (s scope) entry(permission, principal, operation string) aclplan.ACL {
	return s.of(aclplan.ACL{Permission: permission, Principal: principal, Operation: operation, Host: anyHost})
}

// compareScopes puts a scope directly before those that it includes.
func compareScopes(a, b scope) int {
	switch by := cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.name, b.name)); {
	case by != 0, a == b:
		return by
	case a.isPrefix:
		return -1
	}
	return 1
}

// scopes is sorted.
type scopes []scope

func sorted(lists ...[]scope) scopes {
	list := slices.Concat(lists...)
	slices.SortFunc(list, compareScopes)
	return slices.Compact(list)
}

// scopes leaves out the names that no entry can have for itself. One for a group named * would apply to all groups.
func (n Names) scopes() scopes {
	var list []scope
	for kind, names := range n {
		for _, name := range names {
			if name != "" && name != "*" {
				list = append(list, named(kind, name))
			}
		}
	}
	return sorted(list)
}

func (list scopes) has(s scope) bool {
	_, is := slices.BinarySearchFunc(list, s, compareScopes)
	return is
}

// within returns a part of the list itself.
func (list scopes) within(s scope) scopes {
	from, _ := slices.BinarySearchFunc(list, s, compareScopes)
	to := from
	for to < len(list) && s.includes(list[to]) {
		to++
	}
	return list[from:to:to]
}

// entries is a set of ACLs.
type entries map[aclplan.ACL]bool

func setOf(lists ...[]aclplan.ACL) entries { return aclplan.ACLSet(slices.Concat(lists...), true) }

// including yields the entries that allow or deny a's principal at least the same as a.
func (set entries) including(a aclplan.ACL) iter.Seq[aclplan.ACL] {
	return func(yield func(aclplan.ACL) bool) {
		for s := range scopeOf(a).around() {
			wide := s.of(a)
			for _, wide.Operation = range []string{a.Operation, all} {
				if set[wide] && !yield(wide) {
					return
				}
			}
		}
	}
}

func (set entries) includes(a aclplan.ACL) bool {
	for range set.including(a) {
		return true
	}
	return false
}

// Includes returns a test of whether an entry is a part of one in a list.
func Includes(list []aclplan.ACL) func(aclplan.ACL) bool { return setOf(list).includes }

func (set entries) list() []aclplan.ACL {
	return slices.SortedFunc(maps.Keys(set), func(a, b aclplan.ACL) int {
		return cmp.Or(compareScopes(scopeOf(a), scopeOf(b)), cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Operation, b.Operation),
			cmp.Compare(a.Permission, b.Permission), cmp.Compare(a.Host, b.Host))
	})
}

// index has entries by their scope.
type index map[scope][]aclplan.ACL

func indexOf(list []aclplan.ACL) index {
	x := index{}
	for _, a := range list {
		x[scopeOf(a)] = append(x[scopeOf(a)], a)
	}
	return x
}

// on returns the entries that apply to all of a scope.
func (x index) on(s scope) (list []aclplan.ACL) {
	for wide := range s.around() {
		list = append(list, x[wide]...)
	}
	return list
}

// allows is Kafka's authorizer for a scope that has entries. It takes each host for that of the principal.
func (x index) allows(principal, operation string, s scope) (is bool) {
	for _, a := range x.on(s) {
		switch {
		case a.Principal != principal && a.Principal != everybody, aclhost.IsUnmatched(a.Host):
		case !a.Denies():
			is = is || grants(a, operation)
		case a.Operation == operation, a.Operation == all:
			return false
		}
	}
	return is
}

func grants(a aclplan.ACL, operation string) bool {
	return a.Operation == operation || a.Operation == all || implied[a.Operation] == operation
}

// limit returns the part of a DENY that is an exception to an ALLOW.
func limit(d, a aclplan.ACL) (part aclplan.ACL, is bool) {
	meet := func(one, other, wildcard string) bool { return one == other || one == wildcard || other == wildcard }
	s, overlap := scopeOf(d).common(scopeOf(a))
	sameClient := meet(d.Principal, a.Principal, everybody) && aclhost.Overlap(d.Host, a.Host)
	if d.Principal == everybody {
		d.Principal = a.Principal
	}
	return s.of(d), overlap && sameClient && (d.Operation == all || grants(a, d.Operation))
}

// limitsAllow reports whether d is a DENY that makes an exception to the ALLOW a.
func limitsAllow(d, a aclplan.ACL) bool {
	_, limits := limit(d, a)
	return limits && d.Denies() && !a.Denies()
}

func forEverybody(a aclplan.ACL) aclplan.ACL {
	a.Principal = everybody
	return a
}

package aclplan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/aclhost"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
)

// ACL is an access control list entry, with Kafka's values (TOPIC, PREFIXED, READ, ALLOW).
type ACL struct {
	ResourceType, Resource, PatternType string
	Principal, Host                     string
	Operation, Permission               string
}

// String formats the entry for messages.
func (a ACL) String() string {
	return fmt.Sprintf("%s %s %s on %s %s %s from %s", a.Permission, a.Principal, a.Operation, a.PatternType, a.ResourceType,
		a.Resource, a.Host)
}

// HasNetwork reports whether the host is a network, such as 10.0.0.0/8.
func (a ACL) HasNetwork() bool { return aclhost.IsNetwork(a.Host) }

// known reports whether this version knows all values of the entry. A newer Kafka can have others.
func (a ACL) known() bool {
	return !slices.ContainsFunc([]string{a.ResourceType, a.PatternType, a.Operation, a.Permission}, func(word string) bool {
		return strings.HasPrefix(word, kafka.UnknownACLOperation)
	})
}

// mayDenyAnything reports whether an entry is a DENY with a pattern that this version cannot match.
func (a ACL) mayDenyAnything() bool {
	return a.Denies() && a.PatternType != aclLiteral && a.PatternType != aclPrefixed
}

func (a ACL) mayBeLimitedBy(deny ACL) bool {
	sameUser := a.Principal == deny.Principal || a.Principal == everybody || deny.Principal == everybody
	return !a.Denies() && a.ResourceType == deny.ResourceType && sameUser
}

// Values in ACLs.
const (
	aclTopic    = "TOPIC"
	aclGroup    = "GROUP"
	aclDeny     = "DENY"
	aclEvery    = "*"
	aclLiteral  = "LITERAL"
	aclPrefixed = "PREFIXED"
)

// ACLFacts has the ACLs of the source and of this cluster.
type ACLFacts struct {
	Source      []ACL
	FromHere    func(ACL) bool // reports whether the source copied this entry from this cluster; nil: none
	Match       func(ACL) bool // acl.filters, applied to the names on the source
	OfTopics    bool           // they have topicFilters, so an entry that they do not match can be copied in part
	Copied      []ACL          // the entries of this cluster that this link copied
	Others      []ACL          // all other entries of this cluster
	TopicPrefix string         // prefix of the link
	GroupPrefix string         // the same if the link also prefixes groups, otherwise ""
	// Orphans are the mirror topics whose source is gone. Removed has the entries that the link has deleted shortly before.
	Orphans []string
	Removed []ACL
}

// ACLChange creates or deletes an entry.
type ACLChange struct {
	ACL    ACL
	Remove bool
}

// SyncACLs returns the changes in a safe order: no ALLOW is in effect without its DENY. First it deletes ALLOWs, then creates DENYs, then
// creates ALLOWs, and deletes DENYs last. It deletes only entries that this link copied, while the filters match them. All other entries
// on this cluster stay. Entries that the source copied from this cluster are not copied back. Otherwise, two links in opposite directions
// would keep an entry that was deleted where it was created. With a prefix, names are changed. An ALLOW for all resources (`*`) is then
// reported and not copied, because it would also apply to regular topics of this cluster. A DENY for all becomes one for the prefix, because
// the copied ALLOWs need it. Entries with unknown values are reported too.
func SyncACLs(f ACLFacts) (changes []ACLChange, problems []mirror.Problem) {
	want := map[ACL]bool{}
	unclear := slices.DeleteFunc(slices.Clone(f.Source), func(a ACL) bool { return !a.mayDenyAnything() })
	for _, a := range f.Selected() {
		if i := slices.IndexFunc(unclear, a.mayBeLimitedBy); i >= 0 && a.known() {
			problems = append(problems, mirror.Problem{Code: string(mirror.InvalidRequest), Text: fmt.Sprintf("not copied: %s. This version of hawser "+
				"cannot tell whether %s limits it. Replace that by a LITERAL or PREFIXED entry", a, unclear[i])})
			continue
		}
		if !a.known() {
			problems = append(problems, mirror.Problem{Code: string(mirror.InvalidRequest),
				Text: fmt.Sprintf("not copied, because this version of hawser does not support its values: %s", a)})
			continue
		}
		here, ok := f.rename(a)
		if !ok {
			problems = append(problems, mirror.Problem{Code: string(mirror.InvalidRequest), Text: fmt.Sprintf("not copied over a link with a prefix: %s", a)})
			continue
		}
		want[here] = true
	}
	for _, a := range f.lastDenies(want) {
		want[a] = true
	}
	have := map[ACL]bool{}
	for _, a := range f.Others {
		have[a] = true
	}
	for _, a := range f.Copied {
		have[a] = true
		if !want[a] && f.Match(f.Unname(a)) {
			changes = append(changes, ACLChange{a, true})
		}
	}
	for a := range want {
		if !have[a] {
			changes = append(changes, ACLChange{a, false})
		}
	}
	sortChanges(changes)
	return changes, problems
}

// NextACLs returns the first of some changes that can be made in one request. They are all creations or all deletions.
func NextACLs(changes []ACLChange) (list []ACL) {
	for _, c := range changes {
		if rank(c) != rank(changes[0]) {
			break
		}
		list = append(list, c.ACL)
	}
	return list
}

func sortChanges(changes []ACLChange) {
	slices.SortFunc(changes, func(a, b ACLChange) int {
		x, y := a.ACL, b.ACL
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(x.ResourceType, y.ResourceType), cmp.Compare(x.Resource, y.Resource),
			cmp.Compare(x.PatternType, y.PatternType), cmp.Compare(x.Principal, y.Principal), cmp.Compare(x.Host, y.Host),
			cmp.Compare(x.Operation, y.Operation), cmp.Compare(x.Permission, y.Permission))
	})
}

// Removes reports whether a change deletes an entry.
func Removes(changes []ACLChange) bool { return Removals(changes) > 0 }

// Removals counts the changes that delete an entry.
func Removals(changes []ACLChange) (n int) {
	for _, c := range changes {
		if c.Remove {
			n++
		}
	}
	return n
}

// Held returns how many copied entries a link has after the changes. now is their current number.
func Held(now int, changes []ACLChange) int {
	for _, c := range changes {
		if c.Remove {
			now--
		} else {
			now++
		}
	}
	return now
}

func rank(c ACLChange) int {
	switch deny := c.ACL.Permission == aclDeny; {
	case c.Remove && !deny:
		return 0
	case !c.Remove && deny:
		return 1
	case !c.Remove:
		return 2
	default:
		return 3
	}
}

func (f ACLFacts) prefixFor(a ACL) string {
	switch a.ResourceType {
	case aclTopic:
		return f.TopicPrefix
	case aclGroup:
		return f.GroupPrefix
	}
	return ""
}

// rename returns the entry with the names on this cluster. It returns false if that is not possible with a prefix.
func (f ACLFacts) rename(a ACL) (ACL, bool) {
	prefix := f.prefixFor(a)
	if prefix == "" {
		return a, true
	}
	if a.Resource == aclEvery && a.PatternType == aclLiteral && a.Permission == aclDeny {
		a.Resource, a.PatternType = prefix, aclPrefixed
		return a, true
	}
	if a.Resource == aclEvery || a.PatternType != aclLiteral && a.PatternType != aclPrefixed {
		return a, false
	}
	a.Resource = prefix + a.Resource
	return a, true
}

// Unname is the inverse of rename. An entry that was copied before groups got the prefix already has its name on the source.
func (f ACLFacts) Unname(a ACL) ACL {
	a.Resource = strings.TrimPrefix(a.Resource, f.prefixFor(a))
	if a.Resource == "" {
		a.Resource, a.PatternType = aclEvery, aclLiteral
	}
	return a
}

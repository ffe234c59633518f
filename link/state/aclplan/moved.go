package aclplan

import (
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// MovedFacts has the topics of a link and what uses them, under the names of this cluster.
type MovedFacts struct {
	Topics map[string]bool // true for those that have moved here for good
	Groups map[string]offsetplan.GroupUse
	// GroupsUnknown says that Groups is incomplete.
	GroupsUnknown bool
	ACLs          []ACL
}

// Moved is what lives on this cluster although its link still follows the source (rule G7). In the zero value, nothing does.
type Moved struct {
	topics, groups sides
	groupsUnknown  bool
	principals     map[string]bool
	everybody      bool // no ACL tells who uses the moved topics
}

// sides has sorted names.
type sides struct{ moved, staying []string }

func sidesOf(moved map[string]bool) (s sides) {
	for _, name := range slices.Sorted(maps.Keys(moved)) {
		if moved[name] {
			s.moved = append(s.moved, name)
		} else {
			s.staying = append(s.staying, name)
		}
	}
	return s
}

func (a ACL) forAll() bool { return a.Resource == aclEvery && a.PatternType == aclLiteral }

func (a ACL) matchesAny(sorted []string) bool {
	i, is := slices.BinarySearch(sorted, a.Resource)
	return is || a.forAll() && len(sorted) > 0 || a.PatternType == aclPrefixed && i < len(sorted) && strings.HasPrefix(sorted[i], a.Resource)
}

// FindMoved returns what has moved. A group has if it reads a moved topic, or has continued here on a mirror topic. A principal has if it is
// allowed something that concerns only moved topics or groups.
func FindMoved(f MovedFacts) Moved {
	groups := map[string]bool{}
	for name, use := range f.Groups {
		for _, topic := range use.Topics {
			if moved, ofLink := f.Topics[topic]; ofLink {
				groups[name] = groups[name] || moved || use.Continues(topic)
			}
		}
	}
	m := Moved{topics: sidesOf(f.Topics), groups: sidesOf(groups), groupsUnknown: f.GroupsUnknown, principals: map[string]bool{}}
	m.everybody = len(f.ACLs) == 0 && len(m.topics.moved) > 0
	for _, a := range f.ACLs {
		if !a.Denies() && m.Owns(a) {
			m.principals[a.Principal] = true
		}
	}
	return m
}

// Group reports whether a group has moved.
func (m Moved) Group(name string) bool {
	_, is := slices.BinarySearch(m.groups.moved, name)
	return is || m.groupsUnknown
}

// User reports whether a user works on this cluster.
func (m Moved) User(name string) bool {
	return name != "" && (m.everybody || m.principals["User:"+name])
}

// Owns reports whether an entry concerns only what has moved. Nothing shows where a transactional ID is used, so it goes with its principal.
func (m Moved) Owns(a ACL) bool {
	switch {
	case a.ResourceType == aclTopic, a.ResourceType == aclGroup && a.forAll(): // the source can get new groups while it has topics
		return a.matchesAny(m.topics.moved) && !a.matchesAny(m.topics.staying)
	case a.ResourceType == aclGroup:
		return m.groupsUnknown || a.matchesAny(m.groups.moved) && !a.matchesAny(m.groups.staying)
	}
	return (a.ResourceType == "TRANSACTIONAL_ID" || a.Operation == "IDEMPOTENT_WRITE") && m.principals[a.Principal]
}

// AllowsFor returns the ALLOWs that apply to a topic, or to some sorted groups.
func AllowsFor(list []ACL, topic string, groups []string) (found []ACL) {
	for _, a := range list {
		if !a.Denies() && (a.ResourceType == aclTopic && a.matchesAny([]string{topic}) || a.ResourceType == aclGroup && a.matchesAny(groups)) {
			found = append(found, a)
		}
	}
	return found
}

// Spare returns facts with which SyncACLs leaves out those of its changes that concern only what has moved.
func (m Moved) Spare(f ACLFacts, changes []ACLChange) ACLFacts {
	var granted []ACL
	for _, c := range changes {
		if !c.Remove && !c.ACL.Denies() && !m.Owns(c.ACL) {
			granted = append(granted, c.ACL)
		}
	}
	spared := map[ACL]bool{}
	for _, c := range changes {
		a := c.ACL
		switch {
		case !m.Owns(a), plant.On("moved-team-locked-out"):
		case c.Remove:
			spared[a] = true
		case a.ResourceType != aclTopic && a.ResourceType != aclGroup: // its principal may need it on both clusters
		default:
			spared[a] = !slices.ContainsFunc(granted, a.limits)
		}
	}
	if f.OfTopics { // a spared entry must not be divided
		f.Source, f.OfTopics = f.Selected(), false
	}
	match := f.Match
	f.Match = func(a ACL) bool {
		here, _ := f.rename(a)
		return match(a) && !spared[here]
	}
	return f
}

// limits reports whether an entry is the exception to a wider ALLOW, which must not arrive without it.
func (a ACL) limits(allow ACL) bool {
	concerns := a.Principal == allow.Principal || allow.Principal == everybody || a.Principal == everybody
	return a.Denies() && concerns && a.ResourceType == allow.ResourceType && allow.matchesAny([]string{a.Resource})
}

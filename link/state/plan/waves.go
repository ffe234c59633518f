package plan

import (
	"slices"
)

// Applications move to the target of a push one by one, while other topics are still copied. This file keeps what has moved undisturbed.

// Locked is a topic of the target that applications must not use yet.
type Locked struct {
	Topic     string
	Principal string // of the push, which the lock lets in
	Unread    bool   // it can have fillers
}

// Denies returns the DENYs without which an ALLOW would open the topic. It returns false if none can keep the topic closed.
func (l Locked) Denies(allow ACL) (denies []ACL, possible bool) {
	for _, operation := range []string{aclWrite, aclRead} {
		harmless := operation == aclRead && !l.Unread
		if !allow.lets(operation, l.Topic) || harmless || allow.Principal == l.Principal {
			continue
		}
		// An entry for only this operation and topic is of no use before the topic opens.
		if allow.Principal == everybody || allow == allow.only(l.Topic) && allow.Operation == operation {
			return nil, false
		}
		denies = append(denies, ACL{ResourceType: aclTopic, Resource: l.Topic, PatternType: aclLiteral, Principal: allow.Principal, Host: aclEvery,
			Operation: operation, Permission: aclDeny})
	}
	return denies, true
}

// only returns the entry for one topic.
func (a ACL) only(topic string) ACL {
	a.Resource, a.PatternType = topic, aclLiteral
	return a
}

// PushedACLs has the ACLs of both clusters of a link that pushes.
type PushedACLs struct {
	ACLFacts
	Locked []Locked
	Open   []string // topics whose push is complete
	// Unfinished says that a move has topics left, so that it may have to lock new ones. Moved is what belongs to its target already.
	Unfinished bool
	Moved      Moved
	// OfMove says that the link is the target of a move. A topic follows its source until it is in Moved.
	OfMove bool
}

// Changes returns what the target gets, in a safe order. An ALLOW waits until the target has the DENYs that keep each locked topic closed.
// Meanwhile, each open topic that it covers has a literal entry, which goes only after the target has the ALLOW itself.
func (f PushedACLs) Changes() []ACLChange {
	exists, copied := ACLSet(f.Copied, true), ACLSet(f.Copied, true)
	for _, a := range f.Others {
		exists[a] = true
	}
	wanted, replaced := map[ACL]bool{}, map[ACL]bool{}
	var waiting []ACL
	for _, a := range f.narrowed(exists) {
		if copied[a] || !f.opens(a, exists) {
			wanted[a] = true
		}
		if !exists[a] {
			waiting = append(waiting, a)
		}
		for _, literal := range a.StandIns(f.Open) {
			if exists[a] {
				replaced[literal] = true
			} else if !wanted[a] {
				wanted[literal] = true
			}
		}
	}
	for _, a := range f.Copied {
		isTheTargets := a.isLiteralAllow() && !f.OfMove && slices.Contains(f.Open, a.Resource)
		if !replaced[a] && (isTheTargets || a.isLiteralAllow() && slices.ContainsFunc(waiting, a.standsInFor)) {
			wanted[a] = true // applications have moved, also if the original or the push was deleted since
		}
	}
	for _, a := range f.Copied {
		if !wanted[a] && !replaced[a] {
			f.preserve(a, wanted, exists)
		}
	}
	next := ACLFacts{Copied: f.Copied, Others: f.Others, Match: func(a ACL) bool { return wanted[a] || replaced[a] || f.Match(a) }}
	for a := range wanted {
		next.Source = append(next.Source, a)
	}
	changes, _ := SyncACLs(next) // this cluster has no values that it does not know
	return f.spareMoved(changes)
}

func (f PushedACLs) opens(a ACL, exists map[ACL]bool) bool {
	anybodyWrites := a.Principal == everybody && a.lets(aclWrite, a.Resource)
	if f.Unfinished && anybodyWrites && (a.PatternType != aclLiteral || !slices.Contains(f.Open, a.Resource)) {
		return true
	}
	for _, l := range f.Locked {
		denies, possible := l.Denies(a)
		for _, deny := range denies {
			possible = possible && exists[deny]
		}
		if !possible {
			return true
		}
	}
	return false
}

func (a ACL) isLiteralAllow() bool {
	return a.Permission == aclAllow && a.ResourceType == aclTopic && a.PatternType == aclLiteral
}

func (a ACL) standsInFor(pattern ACL) bool {
	return pattern.covers(a.Resource) && pattern.only(a.Resource) == a
}

// StandIns returns the literal entries that an ALLOW with a pattern has for some topics.
func (a ACL) StandIns(topics []string) (list []ACL) {
	for _, topic := range topics {
		if a.Permission == aclAllow && a.covers(topic) && a != a.only(topic) {
			list = append(list, a.only(topic))
		}
	}
	return list
}

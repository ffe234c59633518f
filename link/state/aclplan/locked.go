package aclplan

import "slices"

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
		if allow.Principal == everybody || allow == allow.Only(l.Topic) && allow.Operation == operation {
			return nil, false
		}
		denies = append(denies, ACL{ResourceType: aclTopic, Resource: l.Topic, PatternType: aclLiteral, Principal: allow.Principal, Host: aclEvery,
			Operation: operation, Permission: aclDeny})
	}
	return denies, true
}

// Only returns the entry for one topic.
func (a ACL) Only(topic string) ACL {
	a.Resource, a.PatternType = topic, aclLiteral
	return a
}

// DeniesFor returns the DENYs that can keep applications from a topic.
func DeniesFor(list []ACL, topic string) []ACL {
	return slices.DeleteFunc(slices.Clone(list), func(a ACL) bool {
		return !a.Denies() || !a.covers(topic) || !slices.Contains([]string{aclWrite, aclRead, aclAll}, a.Operation)
	})
}

// ReadAll returns the entry with which a lock lets consumers into a topic that will be open to everybody.
func ReadAll(topic string) ACL {
	return ACL{ResourceType: aclTopic, Resource: topic, PatternType: aclLiteral, Principal: everybody, Host: aclEvery, Operation: aclRead,
		Permission: aclAllow}
}

// AccessNote says how the ACLs or quotas of a move's target differ from those of its source. It is a finding of the link's check.
type AccessNote struct {
	Code, Subject, Text, Fix string
	IsError                  bool `json:",omitempty"`
}

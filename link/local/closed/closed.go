// Package closed decides what a caller without a credential may not use, because a link stores a login. The Kafka listeners, the HTTP port and
// the metrics all ask it, in addition to the ACLs. It has no clock and no I/O.
//
// A link with a login can read and change another cluster, and its copies have records that this cluster got only with that login. So the
// link is closed, and so are its copies, and the groups that read only those. A topic that is live on this cluster is no copy. It is as open as
// any other topic here, so that a failover never locks its applications out.
package closed

import (
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// degree says how much of a link or a topic is closed.
type degree int8

const (
	open degree = iota
	// readable is for copies that anybody may read, but not change. A link has it if it reads its source without a login, and stores one only
	// for its commands or for a schema registry.
	readable
	hidden
)

// Set has what is closed in one image of the metadata. A nil Set closes nothing, and stands for a caller with a credential.
type Set struct {
	img      *meta.Image
	opened   config.AnonymousTopics
	topicsOf func(group string) []string
	links    map[kafka.TopicID]degree // without the open ones
	deleted  map[kafka.TopicID]deletedLink
	// hasLeftovers reports whether a deleted link has left a closed topic. It looks at all topics, so it runs only if somebody asks.
	hasLeftovers func() bool
}

// Of returns what is closed. topicsOf returns the topics on which a group has offsets.
func Of(img *meta.Image, opened config.AnonymousTopics, topicsOf func(group string) []string) *Set {
	s := &Set{img: img, opened: opened, topicsOf: topicsOf, links: map[kafka.TopicID]degree{}, deleted: deletedLinks(img)}
	for _, link := range img.Links {
		own := degreeOf(link)
		if own == open {
			continue
		}
		// The two links of a move or a pair act together, so a login of one closes both.
		for _, one := range []*meta.Link{link, stored.TargetOf(img, link.ID), stored.MoveOver(img, link.ID)} {
			if one != nil {
				s.links[one.ID] = max(s.links[one.ID], own)
			}
		}
	}
	s.hasLeftovers = sync.OnceValue(func() bool { return len(s.deletedWithTopics()) > 0 })
	return s
}

func degreeOf(link *meta.Link) degree {
	configs := settings.All(link)
	if config.LogsIn(configs) {
		return hidden
	}
	for name := range link.Secrets {
		if settings.IsLogin(name) && config.HasLogin(settings.Login(link, name)) {
			return readable
		}
	}
	if config.HasLogin(configs) {
		return readable
	}
	return open
}

// Any reports whether anything is closed.
func (s *Set) Any() bool { return s != nil && (len(s.links) > 0 || s.hasLeftovers()) }

// Link reports whether the link with this name is closed.
func (s *Set) Link(name string) bool { return s != nil && s.LinkID(s.img.LinkIDs[name]) }

// LinkID is Link for an ID.
func (s *Set) LinkID(id kafka.TopicID) bool { return s != nil && s.links[id] != open }

// IsOpenLink reports whether a link with this name exists, and is not closed.
func (s *Set) IsOpenLink(name string) bool {
	return s != nil && s.img.LinkByName(name) != nil && !s.Link(name)
}

// LinkTo reports whether a closed link leads to a cluster.
func (s *Set) LinkTo(cluster string) bool {
	if s == nil {
		return false
	}
	for id := range s.links {
		if s.img.Links[id].RemoteClusterID == cluster {
			return true
		}
	}
	return false
}

// LinkOf reports whether a command for a mirror topic could use a closed link. For a topic without a link, hawser would choose one.
func (s *Set) LinkOf(topic string) bool {
	if !s.Any() {
		return false
	}
	rec := s.img.Mirrors[s.img.TopicIDs[topic]]
	return rec == nil || s.LinkID(rec.Link) || s.topic(topic) != open
}

// Denies reports whether an operation on a resource is closed.
func (s *Set) Denies(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	if s == nil || len(s.links)+len(s.deleted) == 0 {
		return false
	}
	changes := op == kmsg.ACLOperationAlter || op == kmsg.ACLOperationAlterConfigs || op == kmsg.ACLOperationDelete
	switch {
	case kind == kmsg.ACLResourceTypeCluster:
		// With these, a caller could give itself a user, open topics with a config, or act as a broker.
		return (changes || op == kmsg.ACLOperationClusterAction) && s.Any()
	case kind == kmsg.ACLResourceTypeGroup:
		return s.hidesGroup(name)
	case kind != kmsg.ACLResourceTypeTopic:
		return false
	case isOfCoordinator(name): // it has the offsets of the closed groups too
		return op != kmsg.ACLOperationDescribe && op != kmsg.ACLOperationDescribeConfigs && s.Any()
	}
	closure := s.topic(name)
	return closure == hidden || closure == readable && changes
}

func isOfCoordinator(topic string) bool {
	return topic == kafka.ConsumerOffsetsTopic || topic == kafka.TransactionStateTopic || topic == kafka.ShareStateTopic
}

// Hides reports whether even the name of a topic is closed.
func (s *Set) Hides(topic string) bool {
	return s.Denies(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, topic)
}

// hidesGroup spares a group that has offsets on any other topic, because its members may have failed over already. A filter of a link cannot
// decide this: that of a standby matches all groups, also those that only read open topics.
func (s *Set) hidesGroup(id string) bool {
	if !s.Any() {
		return false
	}
	topics := s.topicsOf(id)
	return len(topics) > 0 && !slices.ContainsFunc(topics, func(topic string) bool { return !s.Hides(topic) })
}

func (s *Set) topic(name string) degree {
	id, isCopy := s.copyOver(name)
	if !isCopy {
		return open
	}
	closure, linkName := s.links[id], ""
	if link := s.img.Links[id]; link != nil {
		linkName = link.Name
	}
	if d, isDeleted := s.deleted[id]; isDeleted { // its deletion may still be running
		closure, linkName = hidden, d.name
	}
	if closure == hidden && s.opened.Opens(linkName, name, meta.IsOwnTopic(name)) {
		return readable
	}
	return closure
}

// copyOver returns the link over which a topic has got its records, unless the topic is live on this cluster. That link can be deleted.
func (s *Set) copyOver(name string) (link kafka.TopicID, isCopy bool) {
	if owner, is := stored.OwnerOf(name); is {
		return owner, true
	}
	topic := s.img.TopicByName(name)
	switch {
	case topic == nil:
		return link, false
	case topic.Aside != nil:
		return topic.Aside.Link, true
	case meta.IsQuarantine(name):
		return s.linkOfOriginal(name)
	}
	if deleted, is := s.leftBy(topic, true); is {
		return deleted, true
	}
	rec := s.img.Mirrors[topic.ID]
	if rec == nil || isLiveHere(rec) {
		return link, false
	}
	return rec.Link, true
}

// linkOfOriginal is for a quarantine topic that a failback or a restore has written. Its record names no link.
func (s *Set) linkOfOriginal(quarantine string) (link kafka.TopicID, is bool) {
	name, _ := s.img.OriginalOf(quarantine)
	original := s.img.TopicByName(name)
	if original == nil {
		// Nothing says any more where the records came from, so any link may have brought them.
		for id, closure := range s.links {
			if closure == hidden {
				return id, true
			}
		}
		return link, false
	}
	if rec := s.img.Mirrors[original.ID]; rec != nil {
		return rec.Link, true
	}
	return s.leftBy(original, false)
}

// isLiveHere includes a live topic that a reversal has frozen, because the other cluster still has to read its last records.
func isLiveHere(rec *meta.Mirror) bool {
	switch stored.NewMirror(rec, nil).State {
	case mirror.Stopped:
		return rec.Move == nil
	case mirror.PendingMirror, mirror.HandedOver, mirror.Reopening:
		return true
	default:
		return false
	}
}

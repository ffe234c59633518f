package closed

import (
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// This file has the two facts that the records of links cannot tell. Both are entries of meta.Image.Configs, which brokers of every release
// keep without reading them.

const (
	// deletedEntity has the links that were deleted while their copies were hidden. A key is the ID of a link. Its value is a time in Unix ms,
	// the ID of its source cluster, and its name, with blanks between them.
	deletedEntity = "closed:deleted-links"
	// sinceEntity has the key sinceKey, with the time in Unix ms at which a release that closes links first ran on this cluster.
	sinceEntity, sinceKey = "closed:since", "ms"
)

// deletedLink keeps the copies of a link closed after its deletion. Otherwise, the end of a move would hand all its records to anybody.
type deletedLink struct {
	cluster string
	name    string // the topics that were opened for this name stay open
	// stoppedMs is set for a standby and for a migration, whose applications do not use its mirror topics. A topic that has stopped since then
	// was stopped by the deletion, and is a copy although it accepts writes. It is 0 for other links.
	stoppedMs int64
}

func (d deletedLink) String() string {
	return strconv.FormatInt(d.stoppedMs, 10) + " " + d.cluster + " " + d.name
}

func deletedLinks(img *meta.Image) map[kafka.TopicID]deletedLink {
	all := map[kafka.TopicID]deletedLink{}
	for key, value := range img.Configs[deletedEntity] {
		ms, rest, _ := strings.Cut(value, " ")
		cluster, name, _ := strings.Cut(rest, " ")
		stoppedMs, _ := strconv.ParseInt(ms, 10, 64) // String has written it
		if id, err := kafka.ParseTopicID(key); err == nil {
			all[id] = deletedLink{cluster, name, stoppedMs}
		}
	}
	return all
}

// leftBy returns the deleted link that had a topic as its mirror topic. With onlyCopies, a topic that had become live here does not count.
func (s *Set) leftBy(topic *meta.Topic, onlyCopies bool) (link kafka.TopicID, is bool) {
	for id, d := range s.deleted {
		rec := s.img.Mirrors[topic.ID]
		if rec == nil {
			rec = s.img.HistoryOf(topic, d.cluster).Mirror
		} else if rec.Link != id && !s.isOpenLinkTo(rec.Link, d.cluster) {
			continue
		}
		if rec == nil || stored.NewMirror(rec, nil).State.Live() {
			continue
		}
		stoppedByDeletion := d.stoppedMs > 0 && rec.Link == id && rec.StateMs >= d.stoppedMs
		if !onlyCopies || rec.Move != nil || stoppedByDeletion {
			return id, true
		}
	}
	return link, false
}

// isOpenLinkTo is for a new link, which takes over the topics that a deleted link to the same cluster has left. That must not open them.
func (s *Set) isOpenLinkTo(id kafka.TopicID, cluster string) bool {
	link := s.img.Links[id]
	return link != nil && link.RemoteClusterID == cluster && !s.LinkID(id)
}

// deletedWithTopics returns the deleted links of which a copy or a quarantine topic is left.
func (s *Set) deletedWithTopics() map[kafka.TopicID]bool {
	found := map[kafka.TopicID]bool{}
	if len(s.deleted) == 0 {
		return found
	}
	for name := range s.img.TopicIDs {
		id, isCopy := s.copyOver(name)
		if _, isDeleted := s.deleted[id]; isCopy && isDeleted {
			found[id] = true
		}
	}
	return found
}

// Deleting returns what to store before a link is deleted, so that its copies stay closed. It drops the links that have left nothing.
func Deleting(img *meta.Image, link *meta.Link, nowMs int64) []meta.Change {
	s := Of(img, nil, nil)
	if _, isStored := s.deleted[link.ID]; isStored || s.links[link.ID] != hidden {
		return nil
	}
	own := deletedLink{cluster: link.RemoteClusterID, name: link.Name}
	isStandbyOrMigration := settings.Protecting(link) || slices.Contains([]string{api.PurposeStandby, api.PurposeMigration}, settings.PurposeOf(link).Name)
	if isStandbyOrMigration {
		own.stoppedMs = nowMs
	}
	next, hasTopics := map[string]string{link.ID.String(): own.String()}, s.deletedWithTopics()
	for id, d := range s.deleted {
		if hasTopics[id] || img.Links[id] != nil {
			next[id.String()] = d.String()
		}
	}
	return []meta.Change{meta.PutConfigs(deletedEntity, next)}
}

// FirstStart returns what to store when a broker starts. Only the first start of a release that closes links stores anything.
func FirstStart(img *meta.Image, nowMs int64) []meta.Change {
	if img.Configs[sinceEntity] != nil {
		return nil
	}
	return []meta.Change{meta.PutConfigs(sinceEntity, map[string]string{sinceKey: strconv.FormatInt(nowMs, 10)})}
}

// ByUpgrade reports whether a link is closed, and was created by a release that did not close it. Scripts for it may lack a credential.
func (s *Set) ByUpgrade(link *meta.Link) bool {
	if !s.LinkID(link.ID) {
		return false
	}
	sinceMs, err := strconv.ParseInt(s.img.Configs[sinceEntity][sinceKey], 10, 64)
	return err != nil || link.CreatedMs < sinceMs
}

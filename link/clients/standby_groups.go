package clients

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Suppose that the group billing runs on Kafka, and one instance starts with the address of the hawser that stands by. It would process each
// record a second time, and its membership would stop the sync of the group's offsets. So a standby takes no new member of such a group,
// and no commit from outside it (rule B11). In a migration, consumers may move first, and a sharing link is there to be read.

// StandsByFor returns the name of the link that keeps new consumers out of a group, or "". topicsOf is CopiedTopics for that group, and is called
// only if a link stands by.
func StandsByFor(img *meta.Image, id string, topicsOf func() map[string]bool) string {
	for _, link := range img.Links {
		standsBy := settings.PurposeOf(link).Name == api.PurposeStandby && !stored.StepOf(img, link.ID).Open()
		if !standsBy || !syncsGroup(link, id) {
			continue
		}
		if hasOnlyCopies(img, link.ID, topicsOf()) && !hasLiveTopic(img, link.ID) {
			return link.Name
		}
	}
	return ""
}

func syncsGroup(link *meta.Link, id string) bool {
	set := settings.OffsetsOf(link)
	name, hasPrefix := strings.CutPrefix(id, set.GroupPrefix)
	return set.Wanted() && hasPrefix && set.Filters.MatchLocal(name)
}

// CopiedTopics returns the topics on which a group has offsets, and for each whether a link has written the first ones.
func CopiedTopics(use group.Use) map[string]bool {
	isCopied := map[string]bool{}
	for _, topic := range use.Topics {
		isCopied[topic] = true
	}
	for _, own := range use.Own {
		isCopied[own.Topic] = isCopied[own.Topic] && own.Base != kafka.NoOffset
	}
	return isCopied
}

// hasOnlyCopies reports whether a group has offsets only on the mirror topics of a link, and has got some of those from the source. The filter of
// a standby matches all groups, also one that exists only here.
func hasOnlyCopies(img *meta.Image, link kafka.TopicID, topics map[string]bool) bool {
	hasCopied := false
	for topic, isCopied := range topics {
		if img.TopicByName(topic) == nil {
			continue
		}
		if rec := img.Mirrors[img.TopicIDs[topic]]; rec == nil || rec.Link != link {
			return false
		}
		hasCopied = hasCopied || isCopied
	}
	return hasCopied
}

// hasLiveTopic reports whether a topic of a link has failed over by itself, or is being promoted. Any group may have to read that topic here.
func hasLiveTopic(img *meta.Image, link kafka.TopicID) bool {
	return slices.ContainsFunc(stored.Mirrors(img, link), func(m stored.Mirror) bool { return !m.State.Steady() || m.State == mirror.PendingStopped })
}

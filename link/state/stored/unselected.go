package stored

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// A reversed pair mirrors all that its filters select on the live Kafka. Two kinds of topics there must never reach the other Kafka (rule B12):
// those that the standby had of its own, and the copies of topics that the switch has left out.

// CodeOwnTopic is the finding for a topic that only the standby has. Whoever acknowledges it takes the topic into the link at the next switch.
const CodeOwnTopic = "STANDBY_OWN_TOPIC"

// OwnTopics lists the topics that the typed target of a pair keeps for itself. acknowledged has the entries of check.acknowledged.
func OwnTopics(link *meta.Link, acknowledged []string) []string {
	if link == nil || link.Pair == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(link.Pair.OwnTopics), func(name string) bool { return topicplan.Acknowledges(acknowledged, CodeOwnTopic, name) })
}

// LeftOnStandby lists the topics that applications use on the Kafka that stands by, sorted.
func LeftOnStandby(link *meta.Link) []string {
	if link == nil || link.Pair == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(link.Pair.Left))
}

// Unselected lists the topics of its source that a link leaves out beside its filters.
func Unselected(link *meta.Link, acknowledged []string) []string {
	if link.Swapped {
		return append(LeftOnStandby(link), OwnTopics(link, acknowledged)...)
	}
	return LeftOnStandby(link)
}

package stored

import (
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// StaysOnSource reports whether a source topic is never fenced or switched: a topicplan.ServiceTopic, or the storage of the registry that the link
// syncs. If the sync is turned off during an outage, that holds until the failback has ended.
func StaysOnSource(img *meta.Image, id kafka.TopicID, topic string) bool {
	link := img.Links[id]
	if link == nil || link.Schemas == nil || !slices.Contains(link.Schemas.Topics, topic) {
		return topicplan.ServiceTopic(topic)
	}
	if config.Link.Values(link.Configs).Bool("schema.sync.enable") {
		return true
	}
	step := StepOf(img, id)
	wasLeft := func(m Mirror) bool {
		return m.Rec.SourceTopic == topic && m.State.Live() && img.FailbackOf(m.Topic.ID) == nil
	}
	return link.Schemas.Phase != "" && (step == pushplan.StepHere || step.Returns()) && slices.ContainsFunc(Mirrors(img, id), wasLeft)
}

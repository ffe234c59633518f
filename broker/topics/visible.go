package topics

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// Visible is Topics without the topics of hidden links. The Kafka listeners, REST and the metrics find topics only through it, so no request of a
// user reaches a hidden one.
type Visible struct{ *Topics }

func (v Visible) hides(topic *meta.Topic) bool {
	return topic != nil && stored.IsHiddenTopic(v.env.Metadata.Image(), topic.ID)
}

func (v Visible) unlessHidden(topic *meta.Topic) *meta.Topic {
	if v.hides(topic) {
		return nil
	}
	return topic
}

// ByName implements handler.Topics.
func (v Visible) ByName(name string) *meta.Topic { return v.unlessHidden(v.Topics.ByName(name)) }

// ByID implements handler.Topics.
func (v Visible) ByID(id kafka.TopicID) *meta.Topic { return v.unlessHidden(v.Topics.ByID(id)) }

// All implements handler.Topics.
func (v Visible) All() []*meta.Topic { return slices.DeleteFunc(v.Topics.All(), v.hides) }

// Partition is Topics.Partition.
func (v Visible) Partition(tp kafka.TopicPartition) (*partition.Partition, error) {
	if v.ByName(tp.Topic) == nil {
		return nil, kafka.UnknownTopicOrPartition
	}
	return v.Topics.Partition(tp)
}

package leaders

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
)

// Writer is a producer that a partition of a topic knows.
type Writer struct {
	Topic    string
	Producer kafka.ProducerID
}

type writersAsked struct {
	Topics    []string
	Producers []kafka.ProducerID // sorted
}

// WritersCall is the part of Writers on one broker.
var WritersCall = Call[*local.Broker, writersAsked, []Writer]{Name: "writers",
	Here: func(_ context.Context, b *local.Broker, in writersAsked) ([]Writer, error) {
		img := b.Metadata.Image()
		found := map[Writer]bool{}
		for _, name := range in.Topics {
			topic := img.TopicByName(name)
			for n := int32(0); topic != nil && n < topic.Partitions; n++ {
				in.find(found, name, b.Partitions.Mirror(kafka.PartitionID{Topic: topic.ID, Partition: n}))
			}
		}
		return slices.Collect(maps.Keys(found)), nil
	}}

func (in writersAsked) find(found map[Writer]bool, topic string, p local.MirrorPartition) {
	if p == nil || p.Err() != nil {
		return
	}
	for _, producer := range p.Producers() {
		if _, is := slices.BinarySearch(in.Producers, producer.ID); is {
			found[Writer{topic, producer.ID}] = true
		}
	}
}

// Writers finds the topics to which some producers have written, in any order. With an error, some can be missing.
func Writers(ctx context.Context, b *local.Broker, topics []string, producers []kafka.ProducerID) (all []Writer, _ error) {
	if len(producers) == 0 {
		return nil, nil
	}
	lists, err := WritersCall.All(ctx, b, writersAsked{topics, slices.Sorted(slices.Values(producers))})
	for _, list := range lists {
		all = append(all, list...)
	}
	return all, err
}

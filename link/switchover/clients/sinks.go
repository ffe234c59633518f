package clients

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/apps"
)

// SinksCall asks the transaction coordinator of a broker for Flink's sinks.
var SinksCall = leaders.Call[*local.Broker, leaders.None, apps.Sinks]{Name: "clients.sinks",
	Here: func(_ context.Context, b *local.Broker, _ leaders.None) (apps.Sinks, error) {
		if b.Sinks == nil {
			return nil, nil
		}
		return b.Sinks()
	}}

type writersAsked struct {
	Topics []string
	Names  map[kafka.ProducerID]string
}

// WritersCall returns the names of those producers that have written to a broker's partitions of some topics.
var WritersCall = leaders.Call[*local.Broker, writersAsked, []string]{Name: "clients.writers",
	Here: func(_ context.Context, b *local.Broker, in writersAsked) (names []string, _ error) {
		img := b.Metadata.Image()
		for _, name := range in.Topics {
			topic := img.TopicByName(name)
			for n := int32(0); topic != nil && n < topic.Partitions; n++ {
				if p := b.Partitions.Mirror(kafka.PartitionID{Topic: topic.ID, Partition: n}); p != nil && p.Err() == nil {
					names = in.addWriters(names, p)
				}
			}
		}
		return names, nil
	}}

func (in writersAsked) addWriters(names []string, p local.MirrorPartition) []string {
	for _, producer := range p.Producers() {
		if name, is := in.Names[producer.ID]; is && !slices.Contains(names, printable(name)) {
			names = append(names, printable(name))
		}
	}
	return names
}

// PendingSinks returns the prefixes of the Flink sinks whose last checkpoint has a transaction in these topics, sorted. With an error, some can
// be missing.
func PendingSinks(ctx context.Context, b *local.Broker, topics []string) ([]string, error) {
	shares, incomplete := SinksCall.All(ctx, b, leaders.None{})
	all := apps.Sinks{}
	for _, share := range shares {
		for prefix, subtasks := range share {
			for number, one := range subtasks {
				all.Add(prefix, number, one)
			}
		}
	}
	pending := all.Pending()
	if len(pending) == 0 {
		return nil, incomplete
	}
	lists, err := WritersCall.All(ctx, b, writersAsked{topics, pending})
	var names []string
	for _, list := range lists {
		names = append(names, list...)
	}
	slices.Sort(names)
	return slices.Compact(names), cmp.Or(incomplete, err)
}

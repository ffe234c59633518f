package leaders

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Range selects partitions of a topic. End is exclusive.
type Range struct {
	Topic      kafka.TopicID
	First, End int32
}

// Whole selects all partitions of a topic.
func Whole(topic *meta.Topic) []Range { return []Range{{Topic: topic.ID, End: topic.Partitions}} }

// Of selects all partitions of mirror topics.
func Of(mirrors ...stored.Mirror) []Range {
	list := make([]Range, len(mirrors))
	for i, m := range mirrors {
		list[i] = Range{Topic: m.Topic.ID, End: m.Topic.Partitions}
	}
	return list
}

// Parts has a value for each partition whose leader has answered, by topic and partition number.
type Parts[V any] map[kafka.TopicID]map[int32]V

// Every reports whether all partitions of a topic have a value, and each of them passes the test.
func (ps Parts[V]) Every(topic *meta.Topic, test func(V) bool) bool {
	for p := range topic.Partitions {
		if v, known := ps[topic.ID][p]; !known || !test(v) {
			return false
		}
	}
	return true
}

// Complete reports whether all partitions of a topic have a value.
func (ps Parts[V]) Complete(topic *meta.Topic) bool {
	return ps.Every(topic, func(V) bool { return true })
}

// Led is a partition that is open on this broker.
type Led struct {
	ID kafka.PartitionID
	local.MirrorPartition
}

// Query is a call that each broker runs for the partitions that it leads.
type Query[S Site, In, V any] struct {
	Name string // as in Call
	// Here returns a value for each partition in led, in the same order. It also runs on brokers that lead none of them.
	Here func(ctx context.Context, site S, led []Led, in In) ([]V, error)
}

type selection[In any] struct {
	Ranges []Range
	In     In
}

// Ask runs the query on all brokers. It returns the values that it got, and an error unless all brokers and all partitions have answered. A
// partition that moves at this moment is open on no broker.
func (q Query[S, In, V]) Ask(ctx context.Context, site S, ranges []Range, in In) (Parts[V], error) {
	if len(ranges) == 0 {
		return nil, nil
	}
	answers, err := q.call().All(ctx, site, selection[In]{ranges, in})
	all := Parts[V]{}
	for _, answer := range answers {
		for topic, values := range answer {
			if all[topic] == nil {
				all[topic] = values
			} else {
				maps.Copy(all[topic], values)
			}
		}
	}
	b, _ := site.Site()
	return all, cmp.Or(err, missing(b, all, ranges))
}

// Await is Ask, but waits a short time for partitions that move.
func (q Query[S, In, V]) Await(ctx context.Context, site S, ranges []Range, in In) (all Parts[V], err error) {
	b, _ := site.Site()
	err = whileMoving(ctx, b, func() error {
		all, err = q.Ask(ctx, site, ranges, in)
		return err
	})
	return all, err
}

func missing[V any](b *local.Broker, all Parts[V], ranges []Range) error {
	for _, r := range ranges {
		for p := r.First; p < r.End; p++ {
			if _, known := all[r.Topic][p]; known || plant.On("moving-partition-skipped") {
				continue
			}
			switch img := b.Metadata.Image(); {
			case img.Topics[r.Topic] != nil:
				return errNoLeader(img.Topics[r.Topic].Name, p)
			case img.Partitions[r.Topic] != nil: // the copy of a topic has no name
				return errNoLeader(r.Topic.String(), p)
			}
			return kafka.Errorf(kafka.UnknownTopicID, "The topic with ID %s was deleted.", r.Topic) // so nobody waits for its leader
		}
	}
	return nil
}

func errNoLeader(topic string, partition int32) error {
	return unavailable{kafka.Errorf(kafka.LeaderNotAvailable, "Partition %d of topic '%s' has no leader at the moment.", partition, topic)}
}

func (q Query[S, In, V]) call() Call[S, selection[In], Parts[V]] {
	return Call[S, selection[In], Parts[V]]{Name: q.Name, Here: q.here}
}

func (q Query[S, In, V]) name() string { return q.Name }

func (q Query[S, In, V]) answer(ctx context.Context, site S, in json.RawMessage) (any, error) {
	return q.call().answer(ctx, site, in)
}

func (q Query[S, In, V]) here(ctx context.Context, site S, asked selection[In]) (Parts[V], error) {
	b, _ := site.Site()
	led := make([]Led, 0, min(Count(asked.Ranges), 1<<16)) // the ranges can be from another broker
	for _, r := range asked.Ranges {
		for p := r.First; p < r.End; p++ {
			id := kafka.PartitionID{Topic: r.Topic, Partition: p}
			if part := b.Partitions.Mirror(id); part != nil {
				led = append(led, Led{id, part})
			}
		}
	}
	values, err := q.Here(ctx, site, led, asked.In)
	if err != nil {
		return nil, err
	}
	answer := Parts[V]{}
	for i, l := range led {
		if b.Cluster != nil && b.Partitions.Mirror(l.ID) != l.MirrorPartition {
			continue // it has left meanwhile, so Here may have missed it
		}
		if answer[l.ID.Topic] == nil {
			answer[l.ID.Topic] = map[int32]V{}
		}
		answer[l.ID.Topic][l.ID.Partition] = values[i]
	}
	return answer, nil
}

// Count returns the number of partitions in the ranges.
func Count(ranges []Range) (n int) {
	for _, r := range ranges {
		n += int(max(r.End-r.First, 0))
	}
	return n
}

// Each returns a value for each partition.
func Each[V any](led []Led, value func(Led) V) []V {
	values := make([]V, len(led))
	for i, l := range led {
		values[i] = value(l)
	}
	return values
}

// None is the input or the result of a call that has none.
type None = struct{}

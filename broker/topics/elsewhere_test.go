package topics

import (
	"errors"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// TestAPartitionOnAnotherBrokerIsNotUnknown: groups would lose their offsets and transactions their markers.
func TestAPartitionOnAnotherBrokerIsNotUnknown(t *testing.T) {
	t.Parallel()
	metadata, err := meta.Open(t.Context(), meta.Config{Dir: t.TempDir(), NodeID: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer metadata.Close()
	err = metadata.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) {
		return []meta.Change{meta.PutTopic(&meta.Topic{ID: kafka.NewTopicID(), Name: "t", Partitions: 1})}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	owner := partition.NewOwner(partition.Config{}, nil, metadata) // has no partitions
	defer owner.Close()
	topics := New(Env{Metadata: metadata, Partitions: owner})
	if _, end, ok := topics.Bounds(kafka.TopicPartition{Topic: "t"}); !ok || end != kafka.NoOffset {
		t.Errorf("its bounds are known (%v): end %d; want an end that is not known", ok, end)
	}
	if _, err := topics.Partition(kafka.TopicPartition{Topic: "t"}); !errors.Is(err, kafka.NotLeaderForPartition) {
		t.Errorf("the partition: %v", err)
	}
	for _, tp := range []kafka.TopicPartition{{Topic: "t", Partition: 1}, {Topic: "u"}} {
		if _, _, ok := topics.Bounds(tp); ok {
			t.Errorf("%s has bounds, and does not exist", tp)
		}
		if _, err := topics.Partition(tp); !errors.Is(err, kafka.UnknownTopicOrPartition) {
			t.Errorf("%s, which does not exist: %v", tp, err)
		}
	}
}

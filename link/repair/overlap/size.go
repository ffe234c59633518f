package overlap

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// sizeOf estimates the bytes of some tails on the standby, from the first records of the longest one. A Kafka tells the size of its logs only to
// a user with rights on the whole cluster.
func (w work) sizeOf(ctx context.Context, t standbyTopic, tails []meta.Tail) (int64, error) {
	var longest meta.Tail
	var offsets kafka.Offset
	for _, tail := range tails {
		offsets += tail.End - tail.From
		if tail.End-tail.From > longest.End-longest.From {
			longest = tail
		}
	}
	if offsets == 0 {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	remote, err := w.standby.Partition(ctx, kafka.TopicPartition{Topic: t.name, Partition: longest.Partition}, t.ID, true)
	if err != nil {
		return 0, err
	}
	defer remote.Close()
	read, _, err := remote.Fetch(longest.From, kafka.ReadUncommitted)
	if err != nil {
		return 0, fmt.Errorf("read the size of the standby's records: %w", err)
	}
	return int64(bytesPerOffset(read, longest) * float64(offsets)), nil
}

func bytesPerOffset(read batch.Batches, of meta.Tail) float64 {
	bytes, next := 0, of.From
	for b, err := range read.All() {
		if err != nil || b.BaseOffset() >= of.End { // Kafka can cut the last batch short
			break
		}
		bytes, next = bytes+len(b), b.NextOffset()
	}
	return float64(bytes) / float64(max(next-of.From, 1))
}

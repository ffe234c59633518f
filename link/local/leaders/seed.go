package leaders

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/partition"
)

// The gap of a table ends with a copy of its last record. A spare hawser has not fetched any, so it gives a new mirror partition the standby's.

var seedQuery = Query[*local.Broker, map[int32]batch.Batch, None]{"partitions.seed",
	func(ctx context.Context, _ *local.Broker, led []Led, first map[int32]batch.Batch) ([]None, error) {
		for _, l := range led {
			b, at := first[l.ID.Partition], l.Offsets()
			if b == nil || at.LogEnd != b.BaseOffset() {
				continue
			}
			p, err := l.Log()
			if err == nil {
				err = p.AppendMirrored(ctx, partition.Mirrored{Generation: at.Generation, FetchedAt: at.LogEnd, Batches: batch.Batches(b)})
			}
			if err == nil {
				err = p.WaitSynced(ctx, b.NextOffset())
			}
			if err != nil {
				return nil, fmt.Errorf("store the last record of partition %d: %w", l.ID.Partition, err)
			}
		}
		return make([]None, len(led)), nil
	}}

// Seed appends one batch to each mirror partition that ends just before it.
func Seed(ctx context.Context, b *local.Broker, topic kafka.TopicID, partitions int32, first map[int32]batch.Batch) error {
	if len(first) == 0 {
		return nil
	}
	_, err := seedQuery.Await(ctx, b, []Range{{Topic: topic, End: partitions}}, first)
	return err
}

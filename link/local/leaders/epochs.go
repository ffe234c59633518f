package leaders

import (
	"context"

	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/position"
)

// datedMax is of how many of its last epochs a partition reads the first batch.
const datedMax = 8

var epochsQuery = Query[*local.Broker, None, []position.Epoch]{"partitions.dated-epochs",
	func(_ context.Context, _ *local.Broker, led []Led, _ None) ([][]position.Epoch, error) {
		return Each(led, datedEpochs), nil
	}}

func datedEpochs(l Led) []position.Epoch {
	starts := l.Epochs()
	list := make([]position.Epoch, len(starts))
	log, offline := l.Log()
	for i, start := range starts {
		list[i].EpochStart = start
		if offline != nil || i < len(starts)-datedMax {
			continue
		}
		if first, err := log.HeaderAt(start.Start); err == nil && first != nil && first.BaseOffset() <= start.Start { // otherwise, it was compacted
			list[i].FirstMs = first.MaxTimestamp()
		}
	}
	return list
}

// Epochs returns the leader epochs of partitions, as seen now. The error says why some are missing.
func Epochs(ctx context.Context, b *local.Broker, ranges []Range) (Parts[[]position.Epoch], error) {
	found, err := epochsQuery.Ask(ctx, b, ranges, None{})
	nowMs := b.Now().UnixMilli()
	for _, parts := range found {
		for _, list := range parts {
			for i := range list {
				list[i].SeenMs = nowMs
			}
		}
	}
	return found, err
}

package replay

import (
	"context"
	"errors"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/stored"
)

var errFound = errors.New("found")

// writtenQuery asks whether clients have written to partitions since their failover.
var writtenQuery = leaders.Query[*local.Broker, leaders.None, bool]{Name: "replay.written",
	Here: func(_ context.Context, b *local.Broker, led []leaders.Led, _ leaders.None) ([]bool, error) {
		list := make([]bool, len(led))
		img := b.Metadata.Image()
		for i, l := range led {
			log, err := l.Log()
			if err != nil {
				return nil, err
			}
			states, at := img.Partitions[l.ID.Topic], log.Offsets()
			if states == nil || states.List[l.ID.Partition].Stop == nil {
				return nil, kafka.LeaderNotAvailable
			}
			stop := states.List[l.ID.Partition].Stop
			err = log.ScanHeaders(max(stop.Offset, at.BufferStart()), at.LogEnd, func(b batch.Batch) error {
				if b.IsControl() || b.Count() == 0 || writtenWith(b, repairEpoch) {
					return nil
				}
				return errFound
			})
			if err != nil && !errors.Is(err, errFound) {
				return nil, err
			}
			list[i] = err != nil || at.LogStart > max(stop.Offset, stop.GapEnd) // retention has removed some
		}
		return list, nil
	}}

// WrittenByClients lists those of some STOPPED topics that have got other records since their failover than those of a repair. It also lists
// those that have got partitions, because such a partition has no stop point to compare with, and cannot mirror the source as it is.
func WrittenByClients(ctx context.Context, b *local.Broker, mirrors []stored.Mirror) (topics []string, _ error) {
	found, err := writtenQuery.Await(ctx, b, leaders.Of(slices.DeleteFunc(slices.Clone(mirrors), hasAddedPartitions)...), leaders.None{})
	for _, m := range mirrors {
		if hasAddedPartitions(m) || !found.Every(m.Topic, func(written bool) bool { return !written }) {
			topics = append(topics, m.Topic.Name)
		}
	}
	return topics, err
}

// hasAddedPartitions reports whether a topic has more partitions than when its mirroring stopped.
func hasAddedPartitions(m stored.Mirror) bool {
	atStop := len(m.Rec.LastSourceFetchOffset)
	return atStop > 0 && int(m.Topic.Partitions) > atStop
}

package leaders

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Full returns those of some mirror topics that cannot catch up with their source, because a partition has no room in the buffer.
func Full(ctx context.Context, b *local.Broker, mirrors ...stored.Mirror) (full []stored.Mirror) {
	states, _ := States(ctx, b, Of(mirrors...)) // the caller asks again
	for _, m := range mirrors {
		for _, s := range states[m.Topic.ID] {
			if s.IsFull {
				full = append(full, m)
				break
			}
		}
	}
	return full
}

var keepWholeQuery = Query[*local.Broker, time.Duration, None]{"partitions.keep-whole",
	func(_ context.Context, _ *local.Broker, led []Led, d time.Duration) ([]None, error) {
		return Each(led, func(l Led) (none None) {
			if p, err := l.Log(); err == nil {
				p.KeepWhole(d, math.MaxInt64)
			}
			return none
		}), nil
	}}

// KeepWhole lets mirror topics take more than their share of the buffer for a while, and keeps them from freeing records.
func KeepWhole(ctx context.Context, b *local.Broker, mirrors []stored.Mirror, d time.Duration) {
	_, _ = keepWholeQuery.Ask(ctx, b, Of(mirrors...), d) // the caller's next request asks again
}

// entriesAtOnce is how many partitions store their entries together.
const entriesAtOnce = 64

var freedFromQuery = Query[*local.Broker, []kafka.Offset, None]{"partitions.freed-from",
	func(ctx context.Context, _ *local.Broker, led []Led, starts []kafka.Offset) ([]None, error) {
		return make([]None, len(led)), parallel.All(entriesAtOnce, led, func(_ int, l Led) error {
			p, err := l.Log()
			if err != nil || int(l.ID.Partition) >= len(starts) {
				return err
			}
			return p.SetFreedFrom(ctx, starts[l.ID.Partition])
		})
	}}

// SetFreedFrom is partition.Partition.SetFreedFrom for all partitions of a topic.
func SetFreedFrom(ctx context.Context, b *local.Broker, topic *meta.Topic, starts []kafka.Offset) error {
	_, err := freedFromQuery.Await(ctx, b, Whole(topic), starts)
	return err
}

// GiveUpFreed moves the log starts of a topic to its buffer starts, as if the source had deleted the freed records.
func GiveUpFreed(ctx context.Context, b *local.Broker, topic *meta.Topic) error {
	return SetFreedFrom(ctx, b, topic, slices.Repeat([]kafka.Offset{math.MaxInt64}, int(topic.Partitions)))
}

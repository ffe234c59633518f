package clients

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/stored"
)

// Only a connector that has lately stored a position can be ahead, so the newest records of each partition are enough. An emergency waits for this.
const (
	connectorOffsets = 1000
	connectorsMax    = 100 // of a partition
	connectorBatch   = 8 << 20
)

// ConnectorsQuery finds the source connectors that have stored positions in partitions.
var ConnectorsQuery = leaders.Query[*local.Broker, leaders.None, []string]{Name: "clients.connectors",
	Here: func(ctx context.Context, _ *local.Broker, led []leaders.Led, _ leaders.None) ([][]string, error) {
		return leaders.Each(led, func(l leaders.Led) []string {
			at := l.Offsets()
			if l.Err() != nil || ctx.Err() != nil || at.BufferStart() >= at.HighWatermark {
				return nil
			}
			batches, _ := l.Batches(max(at.BufferStart(), at.HighWatermark-connectorOffsets)) // the check reports a partition that cannot be read
			return connectorsIn(batches)
		}), nil
	}}

func connectorsIn(batches batch.Batches) []string {
	names := map[string]bool{}
	for b, err := range batches.All() {
		if err != nil {
			break
		}
		for r, err := range b.Records(connectorBatch) {
			if err != nil || b.IsControl() || len(names) >= connectorsMax {
				break
			}
			if name, is := apps.ConnectorOf(r.Key); is && r.Value != nil {
				names[name] = true
			}
		}
	}
	return slices.Collect(maps.Keys(names))
}

// Connectors returns those of some mirror topics, sorted. With an error, it has those of the brokers that have answered.
func Connectors(ctx context.Context, b *local.Broker, mirrors []stored.Mirror) (names []string, _ error) {
	found, err := ConnectorsQuery.Ask(ctx, b, leaders.Of(mirrors...), leaders.None{})
	for _, parts := range found {
		names = append(names, slices.Concat(slices.Collect(maps.Values(parts))...)...)
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

package window

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A failover must know which commits the source had made by some time, by the clock of this cluster (rule B2), and which transactions it had
// ended. Checkpoints say that only every few seconds. So the leader of each partition of the copied internal topics also notes in memory when it
// has seen that partition grow.

const (
	// arrivalsEvery is the shortest time between two notes of a partition. It keeps those of arrivalsFor before its newest one, because
	// checkpoints are exact enough for a partition that lags by more.
	arrivalsEvery = 250 * time.Millisecond
	arrivalsFor   = 15 * time.Second
)

// arrival says that a partition had all offsets below end at a time.
type arrival struct {
	atMs        int64
	end         kafka.Offset
	truncations int64
}

type arrivals struct {
	mu    sync.Mutex
	parts map[kafka.PartitionID][]arrival // oldest first
}

// NoteArrivals looks at the partitions of the copied internal topics that this broker leads. Each broker calls it about once a second.
func (k *Keeper) NoteArrivals(img *meta.Image) {
	a := &k.arrivals
	a.mu.Lock()
	defer a.mu.Unlock()
	parts := make(map[kafka.PartitionID][]arrival, len(a.parts))
	for _, kind := range []string{stored.Offsets, stored.Transactions} {
		m, exists := stored.Hidden(img, kind, k.Link)
		if !exists {
			continue
		}
		for n := range m.Topic.Partitions {
			id := kafka.PartitionID{Topic: m.Topic.ID, Partition: n}
			p, err := leaders.Led{ID: id, MirrorPartition: k.Broker.Partitions.Mirror(id)}.Log()
			if err != nil {
				continue
			}
			now := arrival{truncations: p.Entry().Truncations, end: p.Offsets().HighWatermark}
			now.atMs = k.Broker.Now().UnixMilli() // after the offset, so that the time is never too early
			parts[id] = withArrival(a.parts[id], now)
		}
	}
	a.parts = parts
}

func withArrival(list []arrival, now arrival) []arrival {
	if len(list) == 0 {
		return []arrival{now}
	}
	switch last := list[len(list)-1]; {
	case last.truncations != now.truncations:
		return []arrival{now}
	case last.end == now.end, now.atMs-last.atMs < arrivalsEvery.Milliseconds():
		return list
	}
	isOld := func(one arrival) bool { return now.atMs-one.atMs > arrivalsFor.Milliseconds() }
	return append(slices.DeleteFunc(list, isOld), now)
}

var arrivedQuery = leaders.Query[*Keeper, int64, kafka.Offset]{Name: "window.arrived",
	Here: func(_ context.Context, k *Keeper, led []leaders.Led, byMs int64) ([]kafka.Offset, error) {
		a := &k.arrivals
		a.mu.Lock()
		defer a.mu.Unlock()
		return leaders.Each(led, func(l leaders.Led) kafka.Offset {
			p, err := l.Log()
			if err != nil {
				return 0
			}
			for _, one := range slices.Backward(a.parts[l.ID]) {
				if one.atMs <= byMs && one.truncations == p.Entry().Truncations {
					return one.end
				}
			}
			return 0
		}), nil
	}}

// Arrived returns, for each partition of a copied internal topic, an offset below which it had all records at a time. That is 0 where the leader does
// not know.
func (k *Keeper) Arrived(ctx context.Context, log stored.Mirror, byMs int64) []kafka.Offset {
	found, _ := arrivedQuery.Ask(ctx, k, leaders.Of(log), byMs) // a leader that does not answer counts as one that does not know
	ends := make([]kafka.Offset, log.Topic.Partitions)
	for n := range ends {
		ends[n] = found[log.Topic.ID][int32(n)]
	}
	return ends
}

package broker

import (
	"context"
	"sync"

	"github.com/hawserio/hawser/cluster/nearby"
	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/store/object"
)

// startNearby lets consumers read in their rack. It returns nil with embedded storage. Call stop before the Kafka listeners shut down,
// or they wait for the calls of other brokers.
func (b *Broker) startNearby() (near *handler.Nearby, stop func() error) {
	if b.view == nil {
		return nil, func() error { return nil }
	}
	ctx, cancel := context.WithCancel(context.Background())
	st, rack := b.store.(*object.Store), b.values.Text("broker.rack")
	near = &handler.Nearby{Leader: nearby.NewLeader(b.servedPartition, st, ctx.Done()), Reader: nearby.NewReader(b.view, rack, b.peers.Call, st)}
	b.calls[nearby.CallLocate] = peers.On(near.Leader.Locate)
	b.calls[nearby.CallChanges] = peers.On(near.Leader.Changes)
	var running sync.WaitGroup
	running.Go(func() { near.Leader.Run(ctx, b.owner.RaiseEpochs) })
	if rack != "" {
		running.Go(func() { near.Reader.Run(ctx) })
	}
	return near, func() error { cancel(); running.Wait(); return nil }
}

package broker

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/broker/topics"
	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
)

// linkCluster is how links use the other brokers. It is nil with embedded storage.
func (b *Broker) linkCluster() link.Cluster {
	if b.mover == nil {
		return nil
	}
	return linkCluster{b, &topics.Locks{}}
}

type linkCluster struct {
	b     *Broker
	locks *topics.Locks
}

// Self implements link.Cluster.
func (c linkCluster) Self() int32 { return c.b.cfg.NodeID }

// Others implements link.Cluster.
func (c linkCluster) Others() []int32 { return c.b.router.Others() }

// Alive implements link.Cluster.
func (c linkCluster) Alive() bool { return c.b.meta.Registration().Alive() }

// Leader implements link.Cluster.
func (c linkCluster) Leader(id kafka.PartitionID) (node int32, ok bool) {
	node, _, ok = c.b.view.Leader(id)
	return node, ok
}

// Coordinator implements link.Cluster.
func (c linkCluster) Coordinator(group string) (partition, node int32) {
	partition = kafka.PartitionFor(group, c.b.topics.OffsetsPartitions())
	if c.b.topics.ByName(kafka.ConsumerOffsetsTopic) == nil {
		return partition, -1
	}
	return partition, c.b.router.CoordinatorOf(group)
}

// Prepare implements link.Cluster.
func (c linkCluster) Prepare(ctx context.Context) error {
	if _, err := c.b.topics.Group(ctx, ""); err != nil {
		return fmt.Errorf("create the topic whose leaders coordinate links: %w", err)
	}
	return nil
}

// Served implements link.Cluster. An offline partition counts, because it must not block a failover.
func (c linkCluster) Served(name string) []int32 {
	served := c.b.groups.Served()
	switch name {
	case kafka.TransactionStateTopic:
		served = c.b.txns.Served()
	case kafka.ShareStateTopic:
		served = c.b.shares.Store.Served()
	}
	for topic, n := c.b.topics.ByName(name), int32(0); topic != nil && n < topic.Partitions; n++ {
		if p := (local.Owned{Owner: c.b.owner}).Mirror(kafka.PartitionID{Topic: topic.ID, Partition: n}); p != nil && p.Err() != nil {
			served = append(served, n)
		}
	}
	return served
}

// Lock implements link.Cluster.
func (c linkCluster) Lock(ids []kafka.TopicID) (unlock func()) {
	var unlocks []func()
	for _, id := range slices.SortedFunc(slices.Values(ids), func(a, b kafka.TopicID) int { return slices.Compare(a[:], b[:]) }) {
		unlocks = append(unlocks, c.locks.Lock(id))
	}
	return func() {
		for _, unlock := range unlocks {
			unlock()
		}
	}
}

// PlaceBeside implements link.Cluster.
func (c linkCluster) PlaceBeside(ctx context.Context, topic, other kafka.TopicID) error {
	to := map[kafka.PartitionID]int32{}
	for found, n := c.b.topics.ByID(topic), int32(0); found != nil && n < found.Partitions; n++ {
		if node, ok := c.Leader(kafka.PartitionID{Topic: other, Partition: n}); ok {
			to[kafka.PartitionID{Topic: topic, Partition: n}] = node
		}
	}
	return c.b.mover.Move(ctx, to)
}

const callLinkStep = "links.step"

// linkStep is a call of package leaders between brokers, or its result.
type linkStep[T any] struct {
	Name     string        `json:",omitempty"`
	Link     kafka.TopicID `json:",omitzero"`
	Revision int64         // of the sender's metadata
	Value    T
}

// Call implements link.Cluster.
func (c linkCluster) Call(ctx context.Context, node int32, name string, link kafka.TopicID, in, out any) error {
	ctx, cancel := routing.WithDefaultTimeout(ctx, routing.CallTime)
	defer cancel()
	result := linkStep[any]{Value: out}
	if err := c.b.peers.Call(ctx, node, callLinkStep, linkStep[any]{name, link, c.b.meta.Image().Changed, in}, &result); err != nil {
		return err
	}
	_, err := c.b.router.AwaitMetadata(ctx, result.Revision)
	return err
}

// linkSteps answers linkCluster.Call.
func (b *Broker) linkSteps() peers.Method {
	steps := b.links.Calls()
	return peers.On(func(ctx context.Context, asked linkStep[json.RawMessage]) (result linkStep[any], err error) {
		step := steps[asked.Name]
		if step == nil {
			return result, kafka.Errorf(kafka.BrokerNotAvailable, "The version of broker %d does not know %s. Upgrade it.", b.cfg.NodeID, asked.Name)
		}
		if _, err := b.router.AwaitMetadata(ctx, asked.Revision); err != nil {
			return result, kafka.Errorf(kafka.BrokerNotAvailable, "Broker %d does not have the newest metadata yet.", b.cfg.NodeID)
		}
		result.Value, err = step(ctx, asked.Link, asked.Value)
		result.Revision = b.meta.Image().Changed
		return result, cmp.Or(leaders.CheckAlive(linkCluster{b: b}), err)
	})
}

// coordinateLinks gives this broker its share of the work that one broker does for each link.
func (b *Broker) coordinateLinks(ctx context.Context) error {
	if b.mover == nil {
		return nil
	}
	if len(b.meta.Image().Links) > 0 { // they may come from a data directory without consumer groups
		if err := (linkCluster{b: b}).Prepare(ctx); err != nil {
			return err
		}
	}
	return b.coordinate(ctx, kafka.ConsumerOffsetsTopic, b.links)
}

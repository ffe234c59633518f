package local

import (
	"context"
	"errors"

	"github.com/hawserio/hawser/kafka"
)

// Cluster is what links use of the brokers of this cluster.
type Cluster interface {
	Self() int32     // this broker's ID
	Others() []int32 // the other live brokers
	// Alive reports whether it is certain that no other broker has taken over the partitions of this one.
	Alive() bool
	// Leader returns the live broker that leads a partition.
	Leader(id kafka.PartitionID) (node int32, ok bool)
	// Coordinator returns the partition of __consumer_offsets that a group belongs to, and the broker that leads it: -1 while it is moving. A
	// link is coordinated where a group with its ID would be.
	Coordinator(group string) (partition, node int32)
	// Prepare makes it possible to coordinate links, before there is one.
	Prepare(ctx context.Context) error
	// Served lists the partitions of an internal topic whose groups or transactions this broker has loaded, or that are offline here.
	Served(topic string) []int32
	// Call has another broker answer a call of package leaders. That broker first waits for the metadata that this one has. Call returns when
	// this broker has the metadata that the other one had at the end.
	Call(ctx context.Context, node int32, name string, link kafka.TopicID, in, out any) error
	// Lock keeps other calls on this broker from changing these topics.
	Lock(topics []kafka.TopicID) (unlock func())
	// PlaceBeside begins to move each partition of a topic to the leader of the same partition of another topic.
	PlaceBeside(ctx context.Context, topic, other kafka.TopicID) error
}

// Site implements leaders.Site.
func (b *Broker) Site() (*Broker, kafka.TopicID) { return b, kafka.TopicID{} }

// Others lists the other live brokers.
func (b *Broker) Others() []int32 {
	if b.Cluster == nil {
		return nil
	}
	return b.Cluster.Others()
}

// IDBeside returns an ID with which a new link always has the same coordinator as another one. The hash of the ID chooses that.
func (b *Broker) IDBeside(link kafka.TopicID) (kafka.TopicID, error) {
	const tries = 1 << 20
	if b.Cluster == nil {
		return b.NewID(), nil
	}
	want, _ := b.Cluster.Coordinator(link.String())
	for range tries {
		id := b.NewID()
		if partition, _ := b.Cluster.Coordinator(id.String()); partition == want {
			return id, nil
		}
	}
	return kafka.TopicID{}, errors.New("no ID was found for a new link")
}

package broker

import (
	"context"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/hawserio/hawser/cluster"
	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// OpenAloud is openAloud.
var OpenAloud = openAloud

// Slowly returns a config whose start pauses after each step.
func (cfg Config) Slowly() Config {
	cfg.stepDelay = 50 * time.Millisecond
	return cfg
}

// MakesBackups reports whether this broker is in charge of the scheduled backups.
func (b *Broker) MakesBackups() bool { return b.backups.InCharge() }

// KeepsOffsets reports whether the offsets of a group on a topic cannot expire now.
func (b *Broker) KeepsOffsets(group, topic string) bool { return b.offsetsUnsynced(group, topic) }

// Watch is the watch of the broker's metadata.
func (b *Broker) Watch(ctx context.Context, fn func(old, new *meta.Image)) { b.meta.Watch(ctx, fn) }

// Members lists the brokers that this one knows.
func (b *Broker) Members() []meta.Member { return b.meta.Members() }

// SampleTrends stores a sample for the graphs.
func (b *Broker) SampleTrends(at time.Time) error { return b.trends.Load().Take(at) }

// PeersOfItself connects the broker to itself, as another broker with the same settings would.
func (b *Broker) PeersOfItself() *peers.Peers {
	self := cluster.Broker{ID: b.cfg.NodeID}
	for _, l := range b.listening {
		host, port, err := net.SplitHostPort(b.ListenerAddress(l.Name))
		number, _ := strconv.ParseInt(port, 10, 32)
		if err == nil {
			self.Listeners = append(self.Listeners, cluster.Listener{Name: l.Name, Host: host, Port: int32(number)})
		}
	}
	return b.newPeers(&cluster.Alone{Broker: self, Image: b.meta.Image})
}

// Metadata is the broker's metadata.
func (b *Broker) Metadata() *meta.Meta { return b.meta }

// Move begins to move partitions to other brokers.
func (b *Broker) Move(ctx context.Context, to map[kafka.PartitionID]int32) error {
	return b.mover.Move(ctx, to)
}

// IsOpen reports whether a partition is open on this broker.
func (b *Broker) IsOpen(id kafka.PartitionID) bool { return b.owner.Get(id) != nil }

// Left waits as a broker does that stops.
func (b *Broker) Left(ctx context.Context) error { return b.mover.Left(ctx) }

// SetReady changes what Ready returns.
func (b *Broker) SetReady(ready bool) { b.ready.Store(ready) }

// BlockMover keeps the loop that moves partitions busy with a new topic, until release is called.
func (b *Broker) BlockMover(t *testing.T) (release func()) {
	t.Helper()
	topic, locks := &meta.Topic{ID: kafka.NewTopicID(), Name: "held", Partitions: 1, ReplicationFactor: 1}, &b.topics.Opening
	release = sync.OnceFunc(locks.Lock(topic.ID))
	t.Cleanup(release)
	err := b.meta.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) {
		states := &meta.Partitions{Topic: topic.ID, List: []meta.Partition{{Role: meta.RoleOpen}}}
		return []meta.Change{meta.PutTopic(topic), meta.PutPartitions(states)}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	eventually.True(t, "the loop waits to open the topic", func() bool { return locks.Users(topic.ID) > 1 })
	return release
}

// WouldGuardREST reports whether REST would need a login if the broker started now with this listener.
func (b *Broker) WouldGuardREST(l handler.Listener) bool {
	return b.restAccess([]handler.Listener{l}) != nil
}

// Directories lists the directories in the store.
func (b *Broker) Directories() []kafka.PartitionID {
	ids, _ := b.store.Partitions() // the test fails without them
	return ids
}

// Image returns the metadata.
func (b *Broker) Image() *meta.Image { return b.meta.Image() }

// CloseLinks stops the work of all links.
func (b *Broker) CloseLinks() { b.links.Close() }

// ForgetFirstStart leaves the metadata as the previous release would have stored it.
func (b *Broker) ForgetFirstStart(ctx context.Context) error {
	return b.meta.Update(ctx, func(*meta.Image) ([]meta.Change, error) {
		return []meta.Change{meta.PutConfigs("closed:since", nil)}, nil
	})
}

// OwnerClientID is the Kafka client ID that the holder of the token gets.
func (b *Broker) OwnerClientID() string { return owner{b}.Credentials().KafkaClientID }

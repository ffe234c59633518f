// Package txn implements producer ids and transactions. Request handlers call it, and partitions ask it to confirm transactional
// appends. It does not depend on connections, and uses consumer groups only to end their part of a transaction.
//
// The state of a transactional id is a record in the transaction state topic, in Kafka's format. A request is decided from the state
// in memory, and its record is appended. Only appended records change the memory, with the same code that reads the topic at a
// start. Markers are written only after their decision is synced.
package txn

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Config has the broker configs of the coordinator.
type Config struct {
	MaxTimeout   time.Duration // transaction.max.timeout.ms; zero: 15 minutes
	IDExpiration time.Duration // transactional.id.expiration.ms; 0: ids never expire
	Logger       *slog.Logger
}

// Offsets has the part of the group coordinator in transactions. *group.Coordinator implements it.
type Offsets interface {
	// TxnOffsetCommit stores offsets that wait for the marker.
	TxnOffsetCommit(ctx context.Context, rq *kmsg.TxnOffsetCommitRequest) *kmsg.TxnOffsetCommitResponse
	// WriteMarker ends the transaction of the producer in partition n of the offsets topic. It returns when that is durable.
	WriteMarker(ctx context.Context, n int32, id kafka.ProducerID, epoch int16, marker batch.Marker, coordinatorEpoch int32) error
}

// Peers sends requests to other brokers. *peers.Peers implements it.
type Peers interface {
	// WriteMarkers has a broker write markers to partitions that it leads.
	WriteMarkers(ctx context.Context, node int32, m peers.Marker, partitions []kafka.TopicPartition) ([]kafka.ErrorCode, error)
	// AddPartitions asks the coordinator of a transactional ID.
	AddPartitions(ctx context.Context, node int32, a peers.Addition) ([]kafka.ErrorCode, error)
}

// Env is what the coordinator needs from the broker.
type Env struct {
	// Limits returns the present times and sizes, which replace those of the start. It can be nil.
	Limits func() *Config
	// StatePartition returns partition n of the transaction state topic, and creates it if necessary.
	StatePartition func(ctx context.Context, n int32) (*partition.Partition, error)
	// StatePartitions returns the current or future number of partitions of the transaction state topic.
	StatePartitions func() int32
	// TopicID returns the id of a topic, false if it does not exist.
	TopicID func(name string) (kafka.TopicID, bool)
	// Partition finds a partition by its topic's name. The error is UnknownTopicOrPartition only if the cluster has no such partition, and
	// retriable if it is not open on this broker. It must be able to find all of them before Load is called.
	Partition func(tp kafka.TopicPartition) (*partition.Partition, error)
	Offsets   Offsets
	// OffsetsPartition returns the partition of the offsets topic for a group. In a cluster, it creates the topic if necessary, because no
	// broker could write a marker to it otherwise.
	OffsetsPartition func(ctx context.Context, group string) (int32, error)
	IDs              *IDs
	// RaiseIDs makes sure that producer ids up to seen are not used again (rule P3). It is called after the state was read, with the
	// highest id that begins with IDPrefix. nil: not needed.
	RaiseIDs func(ctx context.Context, seen kafka.ProducerID) error
	IDPrefix uint32
	// Elsewhere returns the broker that leads a partition, if it is not this one; -1 if no live broker does. nil: this broker leads all.
	Elsewhere func(tp kafka.TopicPartition) (node int32, elsewhere bool)
	// Peers reaches the other brokers. It is needed with Elsewhere.
	Peers Peers
	// InOrder says that the appends to all partitions of this broker become durable in their order. Then a write here need not wait for
	// the state that it follows from.
	InOrder bool
	// Alive is as in package coordinator.
	Alive func() bool
	// Stalled reports whether the store of this broker makes nothing durable. It can be nil.
	Stalled func() bool
	// Refuse returns an error if no transaction can use the partition now, because it is about to become read-only (rule R5); nil:
	// always allowed.
	Refuse func(tp kafka.TopicPartition) error
	// Mirrored lets producers of another cluster continue; nil: they are refused like all unknown producers.
	Mirrored Mirrored
}

// New returns a coordinator that serves no transactional ids yet. Load serves all of them, and Take those of one partition of the state
// topic.
func New(cfg Config, env Env) *Coordinator {
	return newCoordinator(cfg, env, backend{
		open: func(ctx context.Context, n int32) (coordinator.Log, error) {
			p, err := env.StatePartition(ctx, n)
			if err != nil {
				return nil, err
			}
			return coordinator.LogOf(p), nil
		},
		admit: func(tp kafka.TopicPartition) error {
			p, err := env.Partition(tp)
			if errors.Is(err, kafka.NotLeaderForPartition) && env.Elsewhere != nil {
				return nil // its leader checks it when the producer writes
			}
			if err != nil {
				return err
			}
			if p.Offsets().Role != meta.RoleOpen {
				return kafka.Errorf(kafka.InvalidRequest, "Cannot append records to read-only mirror topic '%s'", tp.Topic)
			}
			return nil
		},
		mark: func(ctx context.Context, tp kafka.TopicPartition, m marking) (func(context.Context) error, error) {
			p, err := env.Partition(tp)
			if err != nil {
				return nil, err
			}
			appended, err := p.AppendMarker(ctx, m.id, m.epoch, m.marker, m.coordinator)
			if err != nil {
				return nil, err
			}
			return func(ctx context.Context) error { return p.WaitSynced(ctx, appended.Next) }, nil
		},
	})
}

func (c *Coordinator) config() *Config {
	if c.env.Limits == nil {
		return &c.cfg
	}
	return c.env.Limits()
}

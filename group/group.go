// Package group implements groups: the members of consumer, share and streams groups, and committed offsets, stored in an internal compacted topic. Request
// handlers call it, and the offset sync of links writes synced offsets. It does not depend on connections.
package group

import (
	"context"
	"log/slog"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Config has the broker configs of the coordinator.
type Config struct {
	SessionMin, SessionMax time.Duration // group.min/max.session.timeout.ms
	InitialDelay           time.Duration // group.initial.rebalance.delay.ms
	MaxSize                int           // group.max.size
	OffsetsRetention       time.Duration // offsets.retention.minutes
	OffsetsCheck           time.Duration // offsets.retention.check.interval.ms; 0: its default
	MetadataMaxBytes       int           // offset.metadata.max.bytes
	ConsumerMaxSize        int           // group.consumer.max.size; no limit where zero
	ShareMaxSize           int           // group.share.max.size; no limit where zero
	StreamsMaxSize         int           // group.streams.max.size; no limit where zero
	Migration              Migration     // group.consumer.migration.policy; bidirectional where empty
	ClassicOnly            bool          // group.coordinator.rebalance.protocols does not list the consumer protocol
	NoStreams              bool          // it does not list the streams protocol
	Logger                 *slog.Logger
}

// Env is what the coordinator needs from the broker.
type Env struct {
	// Limits returns the present times and sizes, which replace those of the start. It can be nil.
	Limits func() *Config
	// Alive is as in package coordinator.
	Alive func() bool
	// OffsetsPartition returns partition n of the offsets topic, and creates it if necessary.
	OffsetsPartition func(ctx context.Context, n int32) (*partition.Partition, error)
	// OffsetsPartitions returns the current or future number of partitions of the offsets topic.
	OffsetsPartitions func() int32
	// Bounds returns the log start and high watermark of a partition, false if it does not exist. The end is NoOffset if the
	// partition is offline or on another broker. Its committed offsets then stay unchanged.
	Bounds func(tp kafka.TopicPartition) (start, end kafka.Offset, ok bool)
	// Mirrored reports whether the topic is a mirror topic that follows its source. For such a topic, OffsetFetch returns at most the high watermark,
	// so that a consumer does not skip records after a failover. For others, it returns the committed offset, as in Kafka. With nil, there are no
	// mirror topics.
	Mirrored func(topic string) bool
	// SkipGaps raises the offsets of an OffsetFetch that are in the gap of a failover. No lock is held. It may be nil.
	SkipGaps func(ctx context.Context, topics []kmsg.OffsetFetchResponseGroupTopic)
	// Unsynced reports whether a link syncs the offsets of a group on a topic, but cannot now. They do not expire meanwhile. It may be nil.
	Unsynced func(group, topic string) bool
	// Marks reports whether a commit on a topic is stored as Own. It may be nil.
	Marks func(topic string) bool
	// TopicID returns the current id of a topic, so that the commits of a deleted topic do not apply to a new topic with its name.
	TopicID func(name string) (kafka.TopicID, bool)
	// Refuse returns the reason why nobody can commit on the partition now (rules T8, R8, F5). nil if there is no such check.
	Refuse func(tp kafka.TopicPartition, transactional bool) error
	// ConfirmTxn asks the transaction coordinator whether a partition of the offsets topic is part of the producer's ongoing transaction
	// (rule P2). nil: no offsets can be committed in transactions.
	ConfirmTxn func(ctx context.Context, transactionalID string, tp kafka.TopicPartition, id kafka.ProducerID, epoch int16) error
	// Image returns the topics for groups of the consumer protocol (KIP-848). nil: there are none.
	Image func() *meta.Image
	// EpochsHiddenSince returns the Unix time in ms since which consumers get a topic without leader epochs, or 0. It may be nil.
	EpochsHiddenSince func(topic string) int64
	// MayDescribe reports whether the client may see a topic that matches its regular expression; nil: always.
	MayDescribe func(from Client, topic string) bool
	// Configs returns the configs that apply to a group. It is called for each heartbeat; nil: the defaults.
	Configs func(group string) config.Values
	// DeleteShareState deletes the delivery state of a share group that is being deleted. It is called as in WhileEmpty, and may be nil.
	DeleteShareState func(ctx context.Context, group string) error
}

// Client is the sender of a request.
type Client struct {
	ID, Host  string
	Principal string
	// Librdkafka says that the client has named this library, and FranzGo that one.
	Librdkafka, FranzGo bool
	// Link is the link that moves the client between two clusters, or zero. Leaving says that it is about to.
	Link    kafka.TopicID
	Leaving bool
}

// New returns a coordinator that serves no groups yet. Load serves all of them, and Take those of one partition of the offsets topic.
func New(cfg Config, env Env) *Coordinator {
	return newCoordinator(cfg, env, func(ctx context.Context, n int32) (coordinator.Log, error) {
		p, err := env.OffsetsPartition(ctx, n)
		if err != nil {
			return nil, err
		}
		return coordinator.LogOf(p), nil
	})
}

// Synced is an offset that a link syncs from its source.
type Synced struct {
	TopicPartition kafka.TopicPartition
	Offset         kafka.Offset
	Metadata       string
}

func (c *Coordinator) config() *Config {
	if c.env.Limits == nil {
		return &c.cfg
	}
	return c.env.Limits()
}

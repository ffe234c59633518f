package broker

import (
	"context"
	"time"

	"github.com/hawserio/hawser/broker/topics"
	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

func (b *Broker) openPartitions(ctx context.Context) error {
	cluster := b.meta.Image().Cluster
	b.owner = partition.NewOwner(b.cfg.clone.configure(partition.Config{
		ClusterID:         cluster.ID,
		ProducerPrefix:    cluster.ProducerPrefix,
		SyncDelay:         max(b.values.Millis("hawser.sync.delay.ms"), time.Microsecond), // 0 would select the default
		SyncBytes:         b.values.Int("hawser.sync.bytes"),
		UnsyncedMax:       b.values.Int("hawser.unsynced.max.bytes"),
		FlushInterval:     b.values.Millis("hawser.store.flush.interval.ms"),
		MarkDelay:         time.Second,
		Unsafe:            !b.values.Bool("hawser.sync.enable"),
		Refuse:            b.refuseAppend,
		Gap:               func(topic kafka.TopicID) int64 { return stored.Gap(b.meta.Image(), topic) },
		GapMax:            func(topic kafka.TopicID) int64 { return link.GapMax(b.meta.Image(), topic) },
		RepeatsLastRecord: func(topic kafka.TopicID) bool { return link.OpensAsTable(b.meta.Image(), topic) },
		GapRules:          func() map[kafka.TopicID]partition.GapRule { return link.GapRules(b.meta.Image()) },
		Hold:              func(topic kafka.TopicID) retain.Hold { return link.CompactionHold(b.meta.Image(), topic) },
		Unpushed:          func(id kafka.PartitionID) kafka.Offset { return stored.Unpushed(b.meta.Image(), id) },
		SourceRetains:     func(topic kafka.TopicID) bool { return link.SourceRetains(b.meta.Image(), topic) },
		BeginsLate:        func(topic kafka.TopicID) bool { return stored.BeginsAtSeam(b.meta.Image().Mirrors[topic]) },
		Kept:              b.kept,
		Purged:            b.purged,
		Spared:            b.spared,
		NotesPurges:       b.notesPurges,
		Commits:           func(id kafka.PartitionID) []kafka.ProducerID { return stored.Commits(b.meta.Image(), id) },
		Source:            func(id kafka.PartitionID) (kafka.Offset, float32) { return b.links.SourceAt(id) },
		CaughtUp:          func(id kafka.PartitionID) time.Time { return b.links.CaughtUp(id) },
		Life:              b.life(),
		Logger:            b.log,
		Events:            b.events,
	}), b.store, b.meta)
	b.onClose(b.owner.Close)
	if b.bucket != nil {
		b.background(b.owner.KeepResting)
	}
	b.topics = topics.New(b.topicsEnv())
	open := b.topics.OpenAll
	if b.life() != 0 {
		open = b.openMoves
	}
	if err := open(ctx); err != nil {
		return err
	}
	return b.raiseProducerIDs(ctx)
}

// keepBuffers must be called before a link fetches.
func (b *Broker) keepBuffers(ctx context.Context) {
	b.background(b.owner.KeepBuffers(ctx, partition.Buffers{
		Limit:    func() int64 { return (&configs{b}).values().Int("hawser.buffer.bytes") },
		Compared: func(id kafka.PartitionID) (kafka.Offset, bool) { return link.Compared(b.meta.Image(), id) },
		CaughtUp: b.links.LastComplete,
		MayFree:  b.meta.RequireUpgraded,
	}))
	b.background(func(ctx context.Context) { b.meta.Watch(ctx, func(_, _ *meta.Image) { b.owner.NoteCompared() }) })
}

// notesPurges implements partition.Config.NotesPurges. It leaves out Kafka Streams, which purges twice a minute, and only what it has read.
func (b *Broker) notesPurges(topic kafka.TopicID) bool {
	m := b.meta.Image().Mirrors[topic]
	return m != nil && !loss.Purges(m.SourceTopic) && b.meta.RequireUpgraded(context.Background()) == nil
}

// raiseProducerIDs keeps ids from being handed out again that a log already
// holds: metadata may have been restored from an older copy (rule P3).
func (b *Broker) raiseProducerIDs(ctx context.Context) error {
	highest := b.owner.HighestProducerID()
	if highest == kafka.NoProducerID {
		return nil
	}
	return b.meta.RaiseProducerIDs(ctx, highest)
}

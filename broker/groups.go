package broker

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/clients"
)

func (b *Broker) groupConfig(v config.Values) group.Config {
	return group.Config{
		SessionMin:       v.Millis("group.min.session.timeout.ms"),
		SessionMax:       v.Millis("group.max.session.timeout.ms"),
		InitialDelay:     v.Millis("group.initial.rebalance.delay.ms"),
		MaxSize:          int(v.Int("group.max.size")),
		OffsetsCheck:     min(time.Duration(v.Int("offsets.retention.check.interval.ms")), math.MaxInt64/time.Millisecond) * time.Millisecond,
		OffsetsRetention: min(time.Duration(v.Int("offsets.retention.minutes")), math.MaxInt64/time.Minute) * time.Minute,
		MetadataMaxBytes: int(v.Int("offset.metadata.max.bytes")),
		ConsumerMaxSize:  int(v.Int("group.consumer.max.size")),
		ShareMaxSize:     int(v.Int("group.share.max.size")),
		StreamsMaxSize:   int(v.Int("group.streams.max.size")),
		NoStreams:        !slices.Contains(v.List("group.coordinator.rebalance.protocols"), "streams"),
		Migration:        group.Migration(strings.ToLower(v.Text("group.consumer.migration.policy"))),
		ClassicOnly:      !slices.Contains(v.List("group.coordinator.rebalance.protocols"), "consumer"),
		Logger:           b.log,
	}
}

func (b *Broker) openGroups(ctx context.Context) error {
	b.groups = group.New(b.static().groups, group.Env{
		Limits:            func() *group.Config { return &b.static().groups },
		Alive:             b.alive(),
		DeleteShareState:  func(ctx context.Context, id string) error { return b.shares.States.Delete(ctx, id, nil) },
		OffsetsPartition:  b.topics.OffsetsPartition,
		OffsetsPartitions: b.topics.OffsetsPartitions,
		Bounds:            b.topics.Bounds,
		Mirrored:          b.topics.Mirrored,
		SkipGaps:          b.skipGaps,
		Marks:             clients.Marks(b.meta),
		Unsynced:          b.offsetsUnsynced,
		TopicID:           b.topics.IDOf,
		ConfirmTxn:        b.confirmTxn,
		Refuse:            b.topics.RefuseCommit,
		Image:             b.meta.Image,
		EpochsHiddenSince: b.epochsHiddenSince,
		MayDescribe:       b.mayDescribe,
		Configs:           b.groupConfigs,
	})
	b.onClose(func() error { b.groups.Close(); return nil })
	load := b.groups.Load
	if b.mover != nil {
		load = func(ctx context.Context) error { return b.coordinate(ctx, kafka.ConsumerOffsetsTopic, b.groups) }
	}
	if err := load(ctx); err != nil {
		return fmt.Errorf("load consumer groups: %w", err)
	}
	return nil
}

// offsetsUnsynced keeps offsets from expiring. Groups are loaded before the links run, and until then nobody knows which offsets they sync.
func (b *Broker) offsetsUnsynced(group, topic string) bool {
	return !b.ready.Load() || b.meta.Image().Restore.Keeps(time.Now) || b.links.CannotSync(group, topic)
}

// standsByFor is handler.Deps.StandsByFor. A group that another broker coordinates has no offsets here, and its member is sent there.
func (b *Broker) standsByFor(ctx context.Context, id string, isShare bool) string {
	return clients.StandsByFor(b.meta.Image(), id, func() map[string]bool {
		if !isShare {
			return clients.CopiedTopics(b.groups.Uses([]string{id})[id])
		}
		topics, _ := b.shares.States.Copied(ctx, id) // without its states, the group cannot fetch either
		return topics
	})
}

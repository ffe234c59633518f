package broker

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/hawserio/hawser/broker/restored"
	"github.com/hawserio/hawser/cluster/recovery"
	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/rest/api"
)

func (b *Broker) restored() restored.Cluster {
	return restored.Cluster{Metadata: b.meta, Now: time.Now,
		Defaults: func() map[string]string { return config.TopicDefaults((&configs{b}).Broker()) }}
}

// startRestored logs what waits after a restore. A start from a copy has no other report.
func (b *Broker) startRestored(ctx context.Context) error {
	c := b.restored()
	if err := c.Start(ctx); err != nil {
		return fmt.Errorf("store what waits after the restore: %w", err)
	}
	if summary := c.Summary(); summary != "" {
		status := c.Status()
		b.log.Warn(summary, "waiting", strings.Join(api.RestoreMessages(status.Waiting), "; "),
			"deleted_again", strings.Join(api.RestoreMessages(status.Expiring), "; "))
	}
	return nil
}

// reviewRestore adds to the report of a command what the restored brokers will show.
func reviewRestore(report recovery.Report, settings map[string]string) recovery.Report {
	if img := report.Image; img != nil && img.Restore != nil {
		report.Waiting = api.RestoreMessages(restored.Waiting(img))
		if !img.Restore.Started {
			static := config.Standby{File: settings, Taken: img.Configs[takenEntity]}.Static()
			report.Expiring = api.RestoreMessages(restored.Expiring(img, config.TopicDefaults(img.Configs[""], static), time.Now()))
		}
	}
	return report
}

// kept implements partition.Config.Kept.
func (b *Broker) kept(id kafka.PartitionID) (partition.Kept, bool) {
	img := b.meta.Image()
	if img.Restore.Keeps(time.Now) && img.Topics[id.Topic] != nil && !kafka.IsInternal(img.Topics[id.Topic].Name) {
		return partition.Kept{}, true
	}
	return window.Kept(img, id, time.Now)
}

// refuseAppend implements partition.Config.Refuse.
func (b *Broker) refuseAppend(topic kafka.TopicID) error {
	img := b.meta.Image()
	if rec := img.Mirrors[topic]; rec != nil && stored.NewMirror(rec, nil).State.Follows() && b.bound.Load() != nil { // then b.links is set
		b.links.NoteRefusedWrite(rec)
	}
	return cmp.Or(restored.RefuseWrite(img, topic), b.topics.RefuseAppend(topic))
}

// purged implements partition.Config.Purged.
func (b *Broker) purged(id kafka.PartitionID, sourceStart kafka.Offset) kafka.Offset {
	return window.Purged(b.meta.Image(), id, sourceStart)
}

// spared implements partition.Config.Spared.
func (b *Broker) spared(topic kafka.TopicID) (retain.Spared, bool) {
	return window.Spared(b.meta.Image(), topic, time.Now())
}

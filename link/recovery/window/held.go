package window

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A topic gets the configs of its source at once. This file has the limits that protect its records from them (rules K1 and K8).

// BeginToHold turns these limits on, if the link keeps deleted records. It must precede each change of a mirror topic's configs. The limits stay
// on, so that a later change of the link's configs frees nothing at once.
func BeginToHold(ctx context.Context, b *local.Broker, id kafka.TopicID) error {
	isDue := func(link *meta.Link) bool {
		return link != nil && !link.HoldsRecords && settings.KeepsDeleted(link) > 0
	}
	if !isDue(b.Metadata.Image().Links[id]) {
		return nil
	}
	return b.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if !isDue(img.Links[id]) {
			return nil, nil
		}
		next := *img.Links[id]
		next.HoldsRecords = true
		return []meta.Change{meta.PutLink(&next)}, nil
	})
}

func heldConfigs(img *meta.Image, rec *meta.Mirror) map[string]string {
	topic := img.Topics[rec.Topic]
	if len(rec.Replaced) == 0 || topic == nil {
		return nil
	}
	return stored.Configs{Set: topic.Configs, Replaced: rec.Replaced}.Held()
}

// holdsCleaner reports whether a mirror topic must remove nothing by itself. A shorter retention needs no such limit where only the log start of
// the source removes records.
func holdsCleaner(img *meta.Image, rec *meta.Mirror) bool {
	held := heldConfigs(img, rec)
	return compactsMore(held) || len(held) > 0 && !configplan.FollowsLogStart(settings.SyncedConfigs(img.Links[rec.Link]))
}

func compactsMore(held map[string]string) bool {
	for name, old := range held {
		if name == "cleanup.policy" && !configplan.Compacts(old) || name == "delete.retention.ms" || name == "min.compaction.lag.ms" {
			return true
		}
	}
	return false
}

// Purged implements partition.Config.Purged.
func Purged(img *meta.Image, id kafka.PartitionID, sourceStart kafka.Offset) (below kafka.Offset) {
	rec, entries := img.Mirrors[id.Topic], img.Partitions[id.Topic]
	linkHolds := rec != nil && img.Links[rec.Link] != nil && img.Links[rec.Link].HoldsRecords
	switch {
	case !linkHolds || stored.Recovers(img, rec) || plant.On("purged-records-return"):
		return 0
	case stored.AsOfMs(rec) != 0:
		if parts := rec.Rewind.Parts; int(id.Partition) < len(parts) {
			return parts[id.Partition].Start
		}
		return 0
	case rec.Spared != nil && entries != nil && int(id.Partition) < len(entries.List): // after a restart, the partition does not know it
		return max(sourceStart, meta.MarkedOffset(rec.Spared.Starts, id.Partition, entries.List[id.Partition].Truncations))
	}
	return sourceStart
}

// Spared implements partition.Config.Spared. The time begins again at the stop, so each deletion gets at least its whole hold.
func Spared(img *meta.Image, topic kafka.TopicID, now time.Time) (spared retain.Spared, is bool) {
	rec := img.Mirrors[topic]
	if rec == nil || img.Links[rec.Link] == nil || !img.Links[rec.Link].HoldsRecords {
		return spared, false
	}
	if rec.State == mirror.Stopped.String() && now.Sub(time.UnixMilli(rec.StateMs)) >= settings.KeepsDeleted(img.Links[rec.Link]) {
		return spared, false
	}
	held := heldConfigs(img, rec)
	number := func(name string) *int64 {
		if n, err := strconv.ParseInt(strings.TrimSpace(held[name]), 10, 64); err == nil {
			return &n
		}
		return nil
	}
	policy, changed := held["cleanup.policy"]
	return retain.Spared{NoDelete: changed && !strings.Contains(policy, "delete"), NoCompact: compactsMore(held),
		RetentionMs: number("retention.ms"), RetentionBytes: number("retention.bytes")}, true
}

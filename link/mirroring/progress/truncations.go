package progress

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// truncations is where mirror partitions were truncated. Committed offsets above that point are not valid any more: the records that they
// follow are gone, and consumers would skip others once the mirror partition has grown again.
type truncations struct {
	unsaved atomic.Int64 // see Unsaved

	mu   sync.Mutex
	list map[kafka.TopicPartition]kafka.Offset // guarded by mu: those that committed offsets are not lowered to yet
}

func (t *truncations) add(tp kafka.TopicPartition, to kafka.Offset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, is := t.list[tp]; !is || to < known {
		t.list[tp] = to
	}
}

func (t *truncations) take() map[kafka.TopicPartition]kafka.Offset {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := maps.Clone(t.list)
	clear(t.list)
	return list
}

// Unsaved counts the offsets that this broker has removed without a copy since its start, because the source had lost them.
func (f *Partitions) Unsaved() int64 { return f.truncations.unsaved.Load() }

// Truncated is called when the records of a partition from an offset on are removed or unknown.
func (f *Partitions) Truncated(partition kafka.TopicPartition, end kafka.Offset) {
	f.truncations.add(partition, end)
	f.link.Wake()
}

// truncationsRecalled is the time before the last shutdown whose truncations lower committed offsets again, because a crash may have prevented it. Doing it
// twice makes consumers read some records again, and never makes them skip any.
const truncationsRecalled = 10 * time.Minute

// recallTruncations notes the truncations whose committed offsets may not have been lowered before a restart or a move. It skips those
// after which the partition has accepted writes: groups may have continued for days since, and the RPO file does not show that time.
func (f *Partitions) recallTruncations(id kafka.PartitionID, tp kafka.TopicPartition, entry meta.Partition, cluster string) {
	for _, cut := range entry.Cuts {
		if cut.Replaced {
			continue // a failback sets the groups first
		}
		// A truncation removes the lineage from its offset on, so such an entry is newer.
		stopped := slices.ContainsFunc(entry.Lineage, func(l meta.Lineage) bool { return l.Cluster == cluster && l.Start >= cut.Offset })
		if !stopped && f.lastRun(id).Sub(time.UnixMilli(cut.AtMs)) < truncationsRecalled {
			f.truncations.add(tp, cut.Offset)
		}
	}
}

// lastRun is when the last run of the broker ended, as far as the RPO file knows. The broker may have been down for long since.
func (f *Partitions) lastRun(id kafka.PartitionID) time.Time {
	now := f.broker.Now()
	if f.rpoFile == nil {
		return now
	}
	if list := f.rpoFile.Last(id); len(list) > 0 {
		return moment(list[0].At, now)
	}
	return now
}

// LowerOffsets lowers committed offsets that lie above truncations. If that fails, the next call tries again.
func (f *Partitions) LowerOffsets(ctx context.Context) {
	list := f.truncations.take()
	if len(list) == 0 {
		return
	}
	img := f.broker.Metadata.Image()
	byTopic := map[string][]kafka.Offset{}
	for tp, to := range list {
		topic := img.Topics[img.TopicIDs[tp.Topic]]
		if topic == nil || tp.Partition >= topic.Partitions {
			continue
		}
		if byTopic[tp.Topic] == nil {
			byTopic[tp.Topic] = slices.Repeat([]kafka.Offset{math.MaxInt64}, int(topic.Partitions))
		}
		byTopic[tp.Topic][tp.Partition] = to
	}
	for topic, ends := range byTopic {
		id := img.TopicIDs[topic]
		lowered, err := leaders.Clamp(ctx, f.broker, stored.Mirror{Rec: img.Mirrors[id], Topic: img.Topics[id]}, ends)
		if err != nil {
			f.broker.Logger.Warn("cannot lower committed offsets after a truncation yet", "link", f.name, "topic", topic, "error", err)
			for p, to := range ends {
				if to != math.MaxInt64 {
					f.truncations.add(kafka.TopicPartition{Topic: topic, Partition: int32(p)}, to)
				}
			}
			continue
		}
		if lowered > 0 {
			f.broker.Logger.Warn("committed offsets lowered after a truncation", "link", f.name, "topic", topic, "offsets", lowered)
		}
	}
}

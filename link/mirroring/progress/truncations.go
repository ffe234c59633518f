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

	lowering sync.Mutex                        // held from take until the offsets are lowered
	done     map[kafka.TopicID]map[int32]int64 // guarded by lowering: values for meta.Mirror.Lowered that are not stored yet

	mu   sync.Mutex
	list map[kafka.TopicPartition]truncation // guarded by mu: those that committed offsets are not lowered to yet
}

// truncation has the lowest end of a partition's pending truncations, and the value of meta.Partition.Truncations after the last one.
type truncation struct {
	to     kafka.Offset
	number int64
}

func (t *truncations) add(tp kafka.TopicPartition, one truncation) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, is := t.list[tp]; is {
		one = truncation{min(one.to, known.to), max(one.number, known.number)}
	}
	t.list[tp] = one
}

func (t *truncations) take() map[kafka.TopicPartition]truncation {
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
	f.noteTruncation(partition, end)
	f.link.Wake()
}

// noteTruncation is called when the partition has stored its cut.
func (f *Partitions) noteTruncation(tp kafka.TopicPartition, end kafka.Offset) {
	img, one := f.broker.Metadata.Image(), truncation{to: end}
	if entries := img.Partitions[img.TopicIDs[tp.Topic]]; entries != nil && int(tp.Partition) < len(entries.List) {
		one.number = entries.List[tp.Partition].Truncations
	}
	f.truncations.add(tp, one)
}

// truncationsRecalled is the time before the last shutdown whose truncations lower committed offsets again, unless that is stored as done.
// Doing it twice makes consumers read some records again, and never makes them skip any.
const truncationsRecalled = 10 * time.Minute

// recallTruncations notes the truncations whose committed offsets may not have been lowered before a restart or a move. It skips those
// after which the partition has accepted writes: groups may have continued for days since, and the RPO file does not show that time.
func (f *Partitions) recallTruncations(img *meta.Image, id kafka.PartitionID, tp kafka.TopicPartition, entry meta.Partition) {
	var lowered int64
	if rec := img.Mirrors[id.Topic]; rec != nil {
		lowered = rec.Lowered[id.Partition]
	}
	for i, cut := range entry.Cuts {
		number := entry.Truncations - int64(len(entry.Cuts)-1-i)
		if lowered > 0 && number <= lowered {
			continue
		}
		if cut.Replaced {
			continue // a failback sets the groups first
		}
		// A truncation removes the lineage from its offset on, so such an entry is newer.
		stopped := slices.ContainsFunc(entry.Lineage, func(l meta.Lineage) bool { return l.Cluster == img.Cluster.ID && l.Start >= cut.Offset })
		if !stopped && f.lastRun(id).Sub(time.UnixMilli(cut.AtMs)) < truncationsRecalled {
			f.truncations.add(tp, truncation{cut.Offset, number})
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
	f.lower(ctx)
	t := &f.truncations
	t.lowering.Lock()
	done := t.done
	t.done = nil
	t.lowering.Unlock()
	f.storeLowered(ctx, done)
}

// lower also waits for another call that has taken truncations.
func (f *Partitions) lower(ctx context.Context) {
	f.truncations.lowering.Lock()
	defer f.truncations.lowering.Unlock()
	list := f.truncations.take()
	if len(list) == 0 {
		return
	}
	img := f.broker.Metadata.Image()
	byTopic := map[string][]kafka.Offset{}
	for tp, one := range list {
		topic := img.Topics[img.TopicIDs[tp.Topic]]
		if topic == nil || tp.Partition >= topic.Partitions {
			continue
		}
		if byTopic[tp.Topic] == nil {
			byTopic[tp.Topic] = slices.Repeat([]kafka.Offset{math.MaxInt64}, int(topic.Partitions))
		}
		byTopic[tp.Topic][tp.Partition] = one.to
	}
	var clamps []*leaders.Clamping
	for topic, ends := range byTopic {
		id := img.TopicIDs[topic]
		clamps = append(clamps, &leaders.Clamping{Mirror: stored.Mirror{Rec: img.Mirrors[id], Topic: img.Topics[id]}, Ends: ends})
	}
	leaders.ClampAll(ctx, f.broker, clamps)
	for _, c := range clamps {
		topic := c.Mirror.Topic
		for p := range topic.Partitions {
			tp := kafka.TopicPartition{Topic: topic.Name, Partition: p}
			if one, is := list[tp]; is && c.Err != nil {
				f.truncations.add(tp, one)
			} else if one.number > 0 {
				f.truncations.noteDone(topic.ID, p, one.number)
			}
		}
		if c.Err != nil {
			f.broker.Logger.Warn("cannot lower committed offsets after a truncation yet", "link", f.name, "topic", topic.Name, "error", c.Err)
		} else if c.Lowered > 0 {
			f.broker.Logger.Warn("committed offsets lowered after a truncation", "link", f.name, "topic", topic.Name, "offsets", c.Lowered)
		}
	}
}

// noteDone needs the lock lowering.
func (t *truncations) noteDone(topic kafka.TopicID, partition int32, number int64) {
	if t.done == nil {
		t.done = map[kafka.TopicID]map[int32]int64{}
	}
	if t.done[topic] == nil {
		t.done[topic] = map[int32]int64{}
	}
	t.done[topic][partition] = number
}

// storeLowered keeps a restart from sending back the groups that have read on since. A failure only allows that.
func (f *Partitions) storeLowered(ctx context.Context, done map[kafka.TopicID]map[int32]int64) {
	for topics := range slices.Chunk(slices.Collect(maps.Keys(done)), stored.BatchMax) {
		err := f.broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			for _, topic := range topics {
				if rec := img.Mirrors[topic]; rec != nil {
					changes = append(changes, meta.PutMirror(withLowered(*rec, done[topic])))
				}
			}
			return changes, nil
		})
		if err != nil {
			f.broker.Logger.Debug("cannot store that committed offsets were lowered", "link", f.name, "error", err)
		}
	}
}

func withLowered(rec meta.Mirror, numbers map[int32]int64) *meta.Mirror {
	all := maps.Clone(numbers)
	for p, number := range rec.Lowered {
		all[p] = max(all[p], number)
	}
	rec.Lowered = all
	return &rec
}

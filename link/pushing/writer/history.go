package writer

import (
	"hash/maphash"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// The mirror topic of a move deletes only what its source has deleted. So the target lacks history if its log begins later, unless the source's
// present retention, or compaction, may remove those records too.

// history is a pass over the records that only the target has deleted.
type history struct {
	of             historyRange
	from, next     kafka.Offset
	records, bytes int64
	values         map[uint64]kafka.Offset // of a table: those that no later record replaces, by the hash of their key
}

type historyRange struct {
	home    kafka.TopicID
	below   kafka.Offset
	isTable bool
}

// lacking is at most how many of them the target should have.
type lacking struct {
	records int64
	first   kafka.Offset
}

// findLacking is not done if the round's time ends first.
func (r *round) findLacking() (none lacking, done bool, _ error) {
	// A standby follows the purges of Kafka Streams at once, while the mirror topic keeps those records for the recovery window.
	if stored.PolicyOf(r.rec).Final && loss.Purges(r.rec.Target.Name) {
		return none, true, nil
	}
	shared, done, err := r.sharedStart()
	at, keeps, h := r.log.Offsets(), r.retention(), &r.history
	if !done || shared.Local <= at.BufferStart() || plant.On("missing-history-unseen") {
		return none, done, err
	}
	of := historyRange{r.log.Entry().Home, min(shared.Local, at.LastStable), configplan.Compacts(keeps.Policy)}
	kept, err := r.keptFrom(keeps, of.below)
	if err != nil || kept == kafka.NoOffset {
		*h = history{}
		return none, err == nil, err
	}
	if h.of != of || kept < h.from || h.next < at.FreedTo {
		*h = history{of: of, from: kept, next: kept, values: map[uint64]kafka.Offset{}}
	}
	if done, err := r.readHistory(at.LastStable); !done {
		return none, false, err
	}
	if keeps.Bytes >= 0 && r.bytesThere(at.LastStable) >= keeps.Bytes {
		return none, true, nil
	}
	found := lacking{min(h.records, int64(of.below-kept)), kept}
	for _, offset := range h.values {
		if offset >= kept {
			found.records++
		}
	}
	return found, true, nil
}

// keptFrom returns the first committed record below an offset that is too young for the retention, or NoOffset.
func (r *round) keptFrom(keeps moveplan.Retention, below kafka.Offset) (kafka.Offset, error) {
	from := r.log.Offsets().BufferStart()
	if now := r.leader.Broker.Now().UnixMilli(); keeps.Ms >= 0 && keeps.Ms < now {
		young, err := r.log.SearchBelow(now-keeps.Ms, below)
		if err != nil || young.Offset == kafka.NoOffset {
			return kafka.NoOffset, err
		}
		from = max(from, young.Offset)
	}
	return ours(r.ctx, r.wholeLog(), from, below).First()
}

// readHistory continues the pass. For a table, it reads on to the end, until each value is replaced.
func (r *round) readHistory(end kafka.Offset) (done bool, err error) {
	h := &r.history
	isDone := func() bool { return h.next >= h.of.below && len(h.values) == 0 || h.next >= end }
	if isDone() {
		return true, nil
	}
	rest, more := ours(r.ctx, r.log, h.next, end), true
	err = rest.Batches(func(b batch.Batch) (bool, error) {
		if b.NextOffset() <= h.of.below {
			h.bytes += int64(len(b))
		}
		if !h.of.isTable {
			h.records += min(int64(b.Count()), int64(max(min(b.NextOffset(), h.of.below)-max(b.BaseOffset(), h.next), 0)))
		} else if err := rest.Records(b, h.note); err != nil {
			return false, err
		}
		h.next = b.NextOffset()
		more = !isDone() && !r.enough()
		return more, nil
	})
	if err == nil && more {
		h.next = end
	}
	return err == nil && isDone(), err
}

func (h *history) note(record batch.Record) {
	switch hash := maphash.Bytes(keySeed, record.Key); {
	case record.Key == nil:
	case record.Value == nil || record.Offset >= h.of.below:
		delete(h.values, hash)
	case len(h.values) < keysAtOnce:
		h.values[hash] = record.Offset
	default:
		h.records++
	}
}

// bytesThere estimates generously what the remaining records take on the target, where each hole has a marker and splits a batch.
func (r *round) bytesThere(end kafka.Offset) int64 {
	h, id, logs := &r.history, kafka.PartitionID{Topic: r.rec.Topic, Partition: r.partition}, r.leader.Broker.Partitions
	bytes := min(logs.Tail(id, h.of.below), logs.Tail(id, h.from)-h.bytes) // it counts whole segments
	holes := holesIn(r.ctx, r.wholeLog(), h.of.below, end)
	return bytes + bytes/10 + holes.Runs*batch.HeaderSize + holes.Empty*pushplan.MarkerBytes
}

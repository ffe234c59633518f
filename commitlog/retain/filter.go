package retain

import (
	"cmp"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// Aborted is an aborted transaction.
type Aborted struct {
	Producer kafka.ProducerID
	First    kafka.Offset // of its first record, inclusive
	Last     kafka.Offset // of its marker, inclusive
}

// Last is the last batch of a producer in the log.
type Last struct {
	Offset kafka.Offset // last offset of its last batch with a sequence number, NoOffset for none
	Epoch  int16
}

// Facts is what a compaction must know about its log.
type Facts struct {
	// Aborted has the aborted transactions that may still have records, in any order. Their markers stay, because readers still get
	// the transaction and need its end.
	Aborted []Aborted
	// Producers has the producers in the producer state of the log. Their last batches stay, possibly without records.
	Producers         map[kafka.ProducerID]Last
	NowMs             int64
	DeleteRetentionMs int64
	KeyBytes          int64 // memory for keys
	PlainMax          int   // maximum decompressed size of a batch; larger batches stay unchanged
}

// Filter decides which records of a log stay. First, it reads the keys of the dirty part. Then it gets every batch of the log once,
// in order.
type Filter struct {
	facts   Facts
	keys    *Keys
	from    kafka.Offset // the range of the learned keys is [from, to)
	to      kafka.Offset
	aborted map[kafka.ProducerID][]Aborted    // by First
	markers map[kafka.Offset]bool             // markers of aborted transactions
	seen    map[kafka.ProducerID]bool         // a batch of its open transaction was seen
	open    map[kafka.ProducerID]kafka.Offset // transactions without a marker in the learned part, with their end if they are known to be aborted
	scratch []batch.Record

	// Unreadable is the number of batches that stay unchanged because their records cannot be read.
	Unreadable int
	// Removed counts records.
	Removed int64
}

// NewFilter returns a filter that learns keys from offset from on (inclusive).
func NewFilter(facts Facts, from kafka.Offset) *Filter {
	f := &Filter{
		facts: facts, keys: NewKeys(facts.KeyBytes), from: from, to: from,
		aborted: map[kafka.ProducerID][]Aborted{}, markers: map[kafka.Offset]bool{}, seen: map[kafka.ProducerID]bool{},
		open: map[kafka.ProducerID]kafka.Offset{},
	}
	for _, a := range facts.Aborted {
		f.aborted[a.Producer] = append(f.aborted[a.Producer], a)
		f.markers[a.Last] = true
	}
	for _, list := range f.aborted {
		slices.SortFunc(list, func(a, b Aborted) int { return cmp.Compare(a.First, b.First) })
	}
	return f
}

// Learn adds the keys of the next batch of the dirty part. It returns false and adds nothing if there is no memory for them. The
// compaction then ends before this batch.
func (f *Filter) Learn(b batch.Batch) bool {
	if !b.IsControl() && !f.isAborted(b) && b.Count() > 0 {
		if f.keys.Len() > 0 && !f.keys.Room(int(b.Count())) {
			return false
		}
		records, ok := f.records(b)
		if !ok {
			f.Unreadable++
		}
		for _, r := range records {
			if r.Key != nil && r.Offset >= f.from {
				f.keys.Put(r.Key, r.Offset)
			}
		}
	}
	switch {
	case b.IsControl():
		delete(f.open, b.ProducerID())
	case b.IsTransactional() && b.Count() > 0:
		f.open[b.ProducerID()] = kafka.NoOffset
		if a, is := f.abortedOf(b); is {
			f.open[b.ProducerID()] = a.Last
		}
	}
	f.to = b.NextOffset()
	return true
}

// Undecided returns the producers whose transactions reach past To, so a later part of the log decides about their records. The
// value is the offset (inclusive) where the transaction was aborted by a marker or a gap, or NoOffset if its marker must still be
// found. The caller owns the map.
func (f *Filter) Undecided() map[kafka.ProducerID]kafka.Offset { return maps.Clone(f.open) }

// To is the exclusive end of the learned part. Nothing at or above it is changed or used as a newer value.
func (f *Filter) To() kafka.Offset { return f.to }

// records returns all records of a batch. ok is false if they cannot be read.
func (f *Filter) records(b batch.Batch) (records []batch.Record, ok bool) {
	f.scratch = f.scratch[:0]
	for r, err := range b.Records(f.facts.PlainMax) {
		if err != nil {
			return nil, false
		}
		f.scratch = append(f.scratch, r)
	}
	return f.scratch, true
}

// isAborted reports whether the batch belongs to an aborted transaction.
func (f *Filter) isAborted(b batch.Batch) bool {
	_, is := f.abortedOf(b)
	return is
}

// abortedOf returns the aborted transaction of a batch.
func (f *Filter) abortedOf(b batch.Batch) (a Aborted, is bool) {
	if !b.IsTransactional() || b.IsControl() {
		return a, false
	}
	list := f.aborted[b.ProducerID()]
	i, found := slices.BinarySearchFunc(list, b.BaseOffset(), func(a Aborted, at kafka.Offset) int { return cmp.Compare(a.First, at) })
	if !found {
		i--
	}
	// A batch past the end belongs to the remaining part of a transaction that a gap in the mirror interrupted. A later compaction
	// decides about it.
	if i < 0 || b.LastOffset() > list[i].Last {
		return a, false
	}
	return list[i], true
}

// Place is the position of a batch in the new segments.
type Place int

const (
	Inside Place = iota
	// EndsSegment is the last batch of a new segment. It stays, possibly without records, so that the segment ends at the same
	// offset.
	EndsSegment
)

// Batch returns what remains of the next batch: the batch unchanged, one with fewer records, or nil. The rules are the same as in
// Kafka (LogCleaner, KIP-534). The result is valid until the next call.
func (f *Filter) Batch(b batch.Batch, place Place) (batch.Batch, error) {
	if b.BaseOffset() >= f.to {
		return b, nil
	}
	if b.IsControl() {
		return f.marker(b, place)
	}
	// An empty batch that only ends a segment opens no transaction, so it needs no marker.
	if b.IsTransactional() && (b.Count() > 0 || f.isLastOfProducer(b)) {
		f.seen[b.ProducerID()] = true
	}
	if f.isAborted(b) {
		return f.emptied(b, place)
	}
	records, ok := f.records(b)
	if !ok {
		f.Unreadable++
		return b, nil
	}
	kept, tombstones := f.keep(b, records)
	if len(kept) == 0 {
		return f.emptied(b, place)
	}
	f.count(b, len(kept))
	horizon := b.DeleteHorizon()
	if tombstones && horizon == batch.NoHorizon {
		horizon = f.horizon()
	}
	if len(kept) == int(b.Count()) && horizon == b.DeleteHorizon() {
		return b, nil
	}
	return b.Rebuild(kept, horizon)
}

// horizon returns the delete horizon for a batch that has none. If delete.retention.ms is so large that the sum overflows, the batch
// gets none, as in Kafka.
func (f *Filter) horizon() int64 {
	return max(f.facts.NowMs+f.facts.DeleteRetentionMs, batch.NoHorizon)
}

// expired reports whether the delete horizon of the batch has passed.
func (f *Filter) expired(b batch.Batch) bool {
	return b.DeleteHorizon() != batch.NoHorizon && b.DeleteHorizon() <= f.facts.NowMs
}

func (f *Filter) count(b batch.Batch, kept int) {
	f.Removed += int64(b.Count()) - int64(kept)
}

// keep returns the remaining records, in the memory of records, and whether one of them is a tombstone.
func (f *Filter) keep(b batch.Batch, records []batch.Record) (kept []batch.Record, tombstones bool) {
	expired := f.expired(b)
	kept = records[:0]
	for _, r := range records {
		switch {
		case r.Key == nil: // Kafka's cleaner also removes records without a key
			continue
		case f.keys.Newest(r.Key) > r.Offset:
			continue
		case r.Value == nil && (expired || plant.On("tombstones-early")):
			continue
		}
		tombstones = tombstones || r.Value == nil
		kept = append(kept, r)
	}
	return kept, tombstones
}

// marker decides about a control batch. It is removed when no batch of its transaction is left and delete.retention.ms have passed
// since then.
func (f *Filter) marker(b batch.Batch, place Place) (batch.Batch, error) {
	open := f.seen[b.ProducerID()]
	delete(f.seen, b.ProducerID())
	switch {
	case b.Count() == 0:
		return f.emptied(b, place)
	case open || f.markers[b.BaseOffset()]:
		return b, nil
	case f.expired(b):
		return f.emptied(b, place)
	case b.DeleteHorizon() != batch.NoHorizon:
		return b, nil
	}
	records, ok := f.records(b)
	if !ok || len(records) == 0 {
		f.Unreadable++
		return b, nil
	}
	return b.Rebuild(records, f.horizon())
}

// emptied returns a batch without its records. It returns nil unless the batch must stay for its producer or as the end of a
// segment.
func (f *Filter) emptied(b batch.Batch, place Place) (batch.Batch, error) {
	f.count(b, 0)
	if place != EndsSegment && !f.isLastOfProducer(b) {
		return nil, nil
	}
	if b.Count() == 0 {
		return b, nil
	}
	return b.Rebuild(nil, batch.NoHorizon)
}

func (f *Filter) isLastOfProducer(b batch.Batch) bool {
	last, known := f.facts.Producers[b.ProducerID()]
	switch {
	case !known || b.ProducerID() < 0:
		return false
	case last.Offset != kafka.NoOffset:
		return b.LastOffset() == last.Offset
	}
	return b.IsControl() && b.ProducerEpoch() == last.Epoch
}

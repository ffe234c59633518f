package guard

import (
	"context"
	"errors"
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/partition"
)

// The log start of a compacted topic moves when a cleaner drops its first segments, and also when the policy was 'delete' for a moment. The
// offsets look the same, so the records decide: a cleaner never removes the last value of a key (rule L2).

const (
	// keysAtOnce limits the keys that one reading of a log looks for. They need about 4 MiB.
	keysAtOnce = 100_000
	// searchMax limits the search in one partition. What it has not cleared by then waits like any other deletion, and the next one continues.
	searchMax = 10 * time.Second
	// searchAgain is the pause after a search that has used up its time.
	searchAgain = 10 * time.Minute
	pageBytes   = 1 << 20
)

var errBehind = errors.New("the mirror may still lack the newer values of the deleted records")

// search is what a leader remembers of a compacted partition, so that it does not read the log for each survey.
type search struct {
	generation int64
	sourceEnd  kafka.Offset // when the deletion was found
	value      kafka.Offset // of a deleted record that is the last value of its key, or NoOffset
	notBefore  time.Time
}

// cleanedTo returns how far the records from one offset to another, exclusive, are those that compaction removes anyway.
func (g *Guard) cleanedTo(ctx context.Context, id kafka.PartitionID, p *partition.Partition, from, to, sourceEnd kafka.Offset) (kafka.Offset, error) {
	at := p.Offsets()
	g.mu.Lock()
	s, known := g.searches[id]
	g.mu.Unlock()
	if !known || s.generation != at.Generation {
		s = search{generation: at.Generation, sourceEnd: sourceEnd, value: kafka.NoOffset}
	}
	defer func() { g.remember(id, s, from < to) }()
	switch {
	case s.value >= from, g.Broker.Now().Before(s.notBefore):
		return from, nil
	case at.HighWatermark < min(s.sourceEnd, sourceEnd):
		return from, errBehind
	}
	bounded, cancel := context.WithTimeout(ctx, searchMax)
	defer cancel()
	for from < to {
		value, next, err := findValue(bounded, committed(p, from, at.LastStable), to)
		switch {
		case err != nil && bounded.Err() == nil:
			return from, err
		case err != nil:
			s.notBefore = g.Broker.Now().Add(searchAgain)
			return from, nil // in doubt, the records stay, and the status says so
		case value != kafka.NoOffset:
			s.value = value
			return from, nil
		}
		from = next
	}
	return to, nil
}

func (g *Guard) remember(id kafka.PartitionID, s search, open bool) {
	img := g.Broker.Metadata.Image()
	g.mu.Lock()
	defer g.mu.Unlock()
	if _, known := g.searches[id]; !known {
		maps.DeleteFunc(g.searches, func(other kafka.PartitionID, _ search) bool { return img.Mirrors[other.Topic] == nil })
	}
	g.searches[id] = s
	if !open {
		delete(g.searches, id)
	}
}

// findValue looks among the first records of a log, below an offset, for one that is the last value of its key. It returns NoOffset if there
// is none up to next.
func findValue(ctx context.Context, log compare.Range, below kafka.Offset) (value, next kafka.Offset, _ error) {
	seed, values := maphash.MakeSeed(), map[uint64]kafka.Offset{}
	err := log.Batches(func(b batch.Batch) (bool, error) {
		err := log.Records(b, func(r batch.Record) {
			switch key := maphash.Bytes(seed, r.Key); {
			case r.Key == nil:
			case r.Offset < below && r.Value != nil:
				values[key] = r.Offset
			default:
				delete(values, key)
			}
		})
		if len(values) >= keysAtOnce {
			below = min(below, b.NextOffset())
		}
		return b.NextOffset() < below || len(values) > 0, errors.Join(err, ctx.Err())
	})
	if len(values) == 0 {
		return kafka.NoOffset, below, err
	}
	return slices.Max(slices.Collect(maps.Values(values))), below, err
}

func committed(p *partition.Partition, from, to kafka.Offset) compare.Range {
	return compare.Range{From: from, To: to, Read: func(at kafka.Offset) (compare.Page, error) {
		read, err := p.Read(partition.Read{From: at, MaxBytes: pageBytes, AtLeastOne: true, ToEnd: true, Isolation: kafka.ReadCommitted,
			CurrentEpoch: kafka.NoEpoch, LastEpoch: kafka.NoEpoch})
		if err != nil {
			return compare.Page{}, err
		}
		defer read.Slice.Close()
		var batches batch.Batches
		if read.Slice.Length > 0 {
			if batches, err = read.Slice.Bytes(); err != nil {
				return compare.Page{}, err
			}
		}
		return compare.Committed(batches, read.Aborted, at)
	}}
}

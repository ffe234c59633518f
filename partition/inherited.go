package partition

import (
	"bytes"
	"math"
	"slices"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// Inherited is the beginning of a log that another cluster has. The partition of a clone has only the records from Base on, and shows the
// earlier ones as its own. It must not be compacted: removing a tombstone would bring back an inherited value.
type Inherited struct {
	Start, Base kafka.Offset       // the offsets of the inherited records; Base is exclusive.
	Epochs      []kafka.EpochStart // of these records
	// Read returns batches below Base from an offset on, at least one if there are any. The caller owns them.
	Read func(from kafka.Offset, maxBytes int, isolation kafka.Isolation) (batch.Batches, []kafka.Aborted, error)
	// Search is SearchBelow for Base.
	Search func(ms int64) (commitlog.TimedOffset, error)
}

// Inherit puts records in front of a log that starts at in.Base.
func (p *Partition) Inherit(in Inherited) { p.inherited.Store(&in) }

// inheritedStart returns the log start that readers see.
func (p *Partition) inheritedStart(own kafka.Offset) kafka.Offset {
	if in := p.inherited.Load(); in != nil && own <= in.Base {
		return in.Start
	}
	return own
}

// disinherit hides the inherited records below an offset. It needs the transition lock.
func (p *Partition) disinherit(to kafka.Offset) {
	if in := p.inherited.Load(); in != nil && to > in.Start {
		next := *in
		next.Start = min(to, in.Base)
		p.Inherit(next)
	}
}

// readInherited answers a read below the log. If there is nothing to inherit, it returns where the log must be read instead.
func (p *Partition) readInherited(r Read, answer *Answer) (from kafka.Offset, done bool, _ error) {
	in := p.inherited.Load()
	if in == nil || r.From >= in.Base {
		return r.From, false, nil
	}
	if r.MaxBytes < batch.HeaderSize && !r.AtLeastOne {
		return 0, true, nil
	}
	batches, aborted, err := in.Read(r.From, r.MaxBytes, r.Isolation)
	if err != nil || len(batches) == 0 {
		return in.Base, err != nil, err
	}
	if len(batches) <= r.MaxBytes || r.AtLeastOne {
		answer.Slice = commitlog.Slice{File: inMemory{bytes.NewReader(batches)}, Length: int64(len(batches))}
		answer.Aborted = append(answer.Aborted, aborted...)
	}
	return 0, true, nil
}

// allEpochs returns the epoch cache together with the inherited epochs.
func (p *Partition) allEpochs() []kafka.EpochStart {
	own, in := p.log.Epochs(), p.inherited.Load()
	if in == nil {
		return own
	}
	return slices.CompactFunc(slices.Concat(in.Epochs, own), func(a, b kafka.EpochStart) bool { return a.Epoch == b.Epoch })
}

// inheritedEpoch returns the epoch of an inherited record.
func (p *Partition) inheritedEpoch(offset kafka.Offset) (kafka.LeaderEpoch, bool) {
	if in := p.inherited.Load(); in != nil && offset < in.Base {
		for _, e := range slices.Backward(in.Epochs) {
			if e.Start <= offset {
				return e.Epoch, true
			}
		}
	}
	return kafka.NoEpoch, false
}

// Largest makes a search return the record with the largest timestamp.
const Largest = math.MinInt64

// SearchBelow returns the first record below an offset whose timestamp is at least ms, or the one for Largest.
func (p *Partition) SearchBelow(ms int64, below kafka.Offset) (commitlog.TimedOffset, error) {
	return p.searchLog(ms, 0, below)
}

func (p *Partition) searchLog(ms int64, from, below kafka.Offset) (commitlog.TimedOffset, error) {
	if ms == Largest {
		return p.log.MaxTimestampFrom(from, below)
	}
	return p.log.OffsetForTimeFrom(ms, from, below)
}

// search is SearchBelow from an offset on, and includes inherited records.
func (p *Partition) search(ms int64, from, below kafka.Offset) (commitlog.TimedOffset, error) {
	own, err := p.searchLog(ms, from, below)
	in := p.inherited.Load()
	if in == nil || err != nil || in.Start == in.Base {
		return own, err
	}
	earlier, err := in.Search(ms)
	if err != nil || earlier.Offset == kafka.NoOffset || ms == Largest && own.Timestamp > earlier.Timestamp {
		return own, err
	}
	earlier.Offset = max(earlier.Offset, in.Start) // a consumer that starts there misses nothing
	return earlier, nil
}

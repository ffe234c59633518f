package writer

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/recovery/stranded"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// What the source has lost or committed just before the stop point.

// noting remembers the header of the fetched batch that has an offset.
type noting struct {
	source.Partition
	at     kafka.Offset
	header batch.Batch
}

func (n *noting) Fetch(from kafka.Offset, isolation kafka.Isolation) (batch.Batches, []kafka.Aborted, error) {
	read, aborted, err := n.Partition.Fetch(from, isolation)
	for b, damage := range read.All() {
		if damage == nil && b.BaseOffset() <= n.at && n.at < b.NextOffset() {
			n.header = slices.Clone(b[:batch.HeaderSize])
		}
	}
	return read, aborted, err
}

// findLost finds the mirrored batches that the source no longer has (rule F14). last is its last batch below the stop point, or nil.
func (s *surveyor) findLost(last batch.Batch) error {
	f := &s.found
	f.Lost = max(f.Stop-f.Target.End, 0)
	if last == nil {
		return nil
	}
	if !pushplan.Pushed(last) {
		// The comparison cannot tell a new record in a hole from one that compaction has removed, or from a transaction that has committed.
		// It sees neither markers nor aborted records.
		at := min(last.LastOffset(), f.Stop-1)
		doubted := f.Lost > 0 || f.Committed != kafka.NoOffset || at < last.LastOffset() || last.IsTransactional() && at >= max(f.Start, f.CleanedTo)
		if doubted && last.LeaderEpoch() != s.epochAt(at) {
			f.Diverged = fmt.Sprintf("the source has lost offset %d, which was mirrored, and has used it again", at)
		}
		return nil
	}
	own, err := s.log.HeaderAt(last.LastOffset())
	if err != nil {
		return errcode.Local(err)
	}
	sameBytes := own != nil && own.CRC() == last.CRC()
	cleaned := s.Compacted && (own == nil || own.BaseOffset() > last.LastOffset() || pushplan.Pushed(own))
	if (sameBytes || cleaned) && last.LeaderEpoch() == s.epochAt(last.LastOffset()) {
		return nil // it is from an earlier outage
	}
	from, err := stranded.PushedFrom(s.remote, max(f.Start, f.Target.Start), min(last.NextOffset(), f.Stop))
	f.Lost = f.Stop - from
	return err
}

func (s *surveyor) epochAt(offset kafka.Offset) kafka.LeaderEpoch {
	epoch := kafka.NoEpoch
	for _, e := range s.log.Epochs() {
		if e.Start <= offset {
			epoch = e.Epoch
		}
	}
	return epoch
}

// findCommitted lowers Committed to the first batch of its transactions. In a compacted topic, the cleaner of this cluster may have removed the
// aborted records, so only the source's log tells which transactions were open at the stop. Both clusters have the offsets from shared to to.
func (s *surveyor) findCommitted(shared, to kafka.Offset) error {
	f := &s.found
	if !s.Compacted || to < f.Stop || f.Target.Stable == f.Stop || f.Committed == kafka.NoOffset && f.CleanedTo <= f.Checked {
		return nil
	}
	open, err := s.openAtStop(shared)
	if err != nil || len(open) == 0 {
		return err
	}
	return theirs(s.remote, f.Target.Start, slices.Min(slices.Collect(maps.Values(open))), to).Batches(func(b batch.Batch) (bool, error) {
		if !open.Has(b) {
			return true, nil
		}
		// A failover can keep a transaction whose marker it lacks.
		if first, err := ours(s.ctx, s.log, b.BaseOffset(), b.NextOffset()).First(); err != nil || first != kafka.NoOffset {
			return true, err
		}
		if f.Committed == kafka.NoOffset || b.BaseOffset() < f.Committed {
			f.Committed = b.BaseOffset()
			f.Checked = min(f.Checked, f.Committed)
		}
		return false, nil
	})
}

// openAtStop reads the source's log before the stop point, further back until it has the beginning of each open transaction.
func (s *surveyor) openAtStop(start kafka.Offset) (compare.Open, error) {
	const backLeast, backMax = 1 << 10, 1 << 19
	stop := s.found.Stop
	for back := kafka.Offset(backLeast); ; back *= 8 {
		from := max(min(stop-back, s.found.Checked), start)
		open, begun := compare.Open{}, map[kafka.ProducerID]bool{}
		for at := from; at < stop; {
			read, err := fetchWhole(s.remote, at)
			if err != nil {
				return nil, err
			}
			at++ // also if the response is for an earlier offset
			for b, err := range read.All() {
				if err != nil {
					return nil, err
				}
				at = max(at, b.NextOffset())
				if b.BaseOffset() < stop {
					open.Add(b)
					begun[b.ProducerID()] = begun[b.ProducerID()] || b.IsControl() || b.BaseSequence() == 0
				}
			}
		}
		partial := slices.ContainsFunc(slices.Collect(maps.Keys(open)), func(id kafka.ProducerID) bool { return !begun[id] })
		if !partial || from == start || back >= backMax {
			return open, nil
		}
	}
}

// findQuiet finds the end of the last record before the gap. A group that has read it commits that offset, and not the one after the markers.
func (s *surveyor) findQuiet() error {
	const back = 1 << 10
	f := &s.found
	if len(f.Unmirrored.Producers) == 0 {
		return nil
	}
	aborted, err := s.firstAborted()
	if err != nil {
		return errcode.Local(err)
	}
	f.Quiet = max(min(aborted, f.Tail)-back, f.Start)
	if s.gap > f.Stop {
		f.Quiet = max(s.gap-back, f.Start)
	}
	return ours(s.ctx, s.log, f.Quiet, f.Own).Offsets(func(_, to kafka.Offset) bool {
		f.Quiet = to
		return true
	})
}

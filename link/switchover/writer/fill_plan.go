package writer

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
)

// While segment.ms is 1, each batch can begin a segment, and so can each marker: it has the time of the broker, and beginning a segment
// can take longer than that. segmentsMax limits them for one try in a partition, because a Kafka with too many segments runs out of files and memory maps.
const segmentsMax = 256

// planFill chooses up to where a partition gets fillers: where the timestamps of its last batches are first reached.
func (s *surveyor) planFill() (part plan.FillPart, err error) {
	at := s.log.Offsets()
	var last []int64
	for back := kafka.Offset(2 * plan.RollTries); ; back *= 16 {
		from := max(at.LastStable-back, at.LogStart)
		last = nil
		err := ours(s.ctx, s.log, from, at.LastStable).Batches(func(b batch.Batch) (bool, error) {
			last = append(last[max(len(last)-plan.RollTries+1, 0):], b.MaxTimestamp())
			return true, nil
		})
		if err != nil {
			return part, err
		}
		if len(last) == plan.RollTries || from == at.LogStart || back > 1<<20 {
			break
		}
	}
	for ; len(last) > 0 && part.To == 0 && err == nil; last = last[1:] {
		part, err = s.fillBefore(slices.Min(last), at.LogStart, at.LastStable)
	}
	return part, err
}

// fillBefore plans fillers below the first record that is about as new as ms. It returns the zero value if there can be none.
func (s *surveyor) fillBefore(ms int64, start, stable kafka.Offset) (plan.FillPart, error) {
	// The search also finds markers and aborted records. Theirs can be much newer than the timestamps of the records after them.
	first, err := s.log.SearchBelow(ms-plan.RollAge+1, stable)
	if err != nil || ms < plan.RollAge || first.Offset == kafka.NoOffset {
		return plan.FillPart{}, err
	}
	part, rest := plan.FillPart{To: kafka.NoOffset, Ms: ms}, ours(s.ctx, s.log, first.Offset, stable)
	err = rest.Batches(func(b batch.Batch) (bool, error) {
		if b.MaxTimestamp() <= ms-plan.RollAge {
			return true, nil
		}
		err := rest.Records(b, func(record batch.Record) {
			if part.To == kafka.NoOffset && record.Timestamp > ms-plan.RollAge {
				part.To = record.Offset
			}
		})
		return part.To == kafka.NoOffset, err
	})
	if err == nil && part.To > start {
		part.Rolled, err = nextRoll(s.ctx, s.log, part.To, ms)
	}
	if err != nil || part.Rolled == 0 {
		return plan.FillPart{}, err
	}
	return part, nil
}

// nextRoll returns the end of the first batch from an offset on that has a record as new as ms. It returns 0 if none is near enough.
func nextRoll(ctx context.Context, l log, from kafka.Offset, ms int64) (end kafka.Offset, _ error) {
	rest, next, segments, rolls := ours(ctx, l, from, l.Offsets().LastStable), from, 0, false
	err := rest.Batches(func(b batch.Batch) (bool, error) {
		segments++
		err := rest.Records(b, func(record batch.Record) {
			segments += int(min(record.Offset-next, segmentsMax))
			next, rolls = record.Offset+1, rolls || record.Timestamp >= ms
		})
		end = b.NextOffset()
		return !rolls && segments <= segmentsMax, err
	})
	if err != nil || !rolls || segments > segmentsMax {
		return 0, err
	}
	return end, nil
}

// findSpare notes where another try would end, once the writer has compared this one.
func (r *round) findSpare() (err error) {
	r.Spare = 0
	if stored.FillStep(r.rec) == plan.Rolling && r.filled.To > 0 {
		r.Spare, err = nextRoll(r.ctx, r.log, r.filled.Rolled, r.filled.Ms)
	}
	return err
}

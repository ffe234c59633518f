package writer

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// While segment.ms is 1, each batch can begin a segment, and so can each marker: it has the time of the broker, and beginning a segment
// can take longer than that. segmentsMax limits them for one try in a partition, because a Kafka with too many segments runs out of files and memory maps.
const segmentsMax = 256

// fewMarkers is how many holes may follow the fillers. To fill more than that, a partition gives up its spare tries.
const fewMarkers = pushplan.MarkersAtOnce

// table is a compacted partition of this cluster, or of the source in the plan of a move.
type table struct {
	compare.Range
	// search returns the first offset with at least a timestamp, or NoOffset. It may also find markers and aborted records.
	search func(ms int64) (kafka.Offset, error)
	enough func() bool // ends the reading of all batches
	pushplan.FillLimits
}

func (t table) from(at kafka.Offset) compare.Range {
	return compare.Range{From: max(at, t.From), To: t.To, Read: t.Read}
}

// unfilled estimates the holes that get markers.
func (t table) unfilled(part pushplan.FillPart) pushplan.HoleCount {
	return sample(t.from(part.To)).HoleCount
}

// planFill chooses up to where a partition gets fillers: where the timestamps of its last batches are first reached.
func (t table) planFill() (pushplan.FillPart, error) {
	best, isGood, err := t.planByLastBatches()
	if err != nil || isGood {
		return best, err
	}
	return t.extend(best)
}

// planByLastBatches also reports whether only a few holes follow the fillers.
func (t table) planByLastBatches() (best pushplan.FillPart, isGood bool, _ error) {
	last, err := t.lastTimes()
	if err != nil {
		return best, false, err
	}
	for i := range last {
		last[i] = min(last[i], t.CleanableMs)
	}
	slices.Sort(last)
	for _, ms := range slices.Compact(last) {
		part, err := t.fillBefore(pushplan.FillEnd{Ms: ms})
		if err != nil {
			return best, false, err
		}
		if part.To <= best.To {
			continue
		}
		best = part
		if t.unfilled(best).Empty <= fewMarkers {
			return best, true, nil
		}
	}
	return best, false, nil
}

// lastTimes returns the timestamps of the last batches.
func (t table) lastTimes() (last []int64, _ error) {
	for back := kafka.Offset(2 * pushplan.RollTries); ; back *= 16 {
		last = nil
		err := t.from(t.To - back).Batches(func(b batch.Batch) (bool, error) {
			last = append(last[max(len(last)-pushplan.RollTries+1, 0):], b.MaxTimestamp())
			return true, nil
		})
		isFar := t.To-back <= t.From || back > 1<<20
		if err != nil || len(last) == pushplan.RollTries || isFar {
			return last, err
		}
	}
}

// extend looks for a later end in all batches that follow. The last ones are late, or an earlier one is ahead of its time.
func (t table) extend(best pushplan.FillPart) (pushplan.FillPart, error) {
	ends := pushplan.FillEnds{FillLimits: t.FillLimits, After: best}
	err := t.from(best.To).Batches(func(b batch.Batch) (bool, error) {
		return ends.Add(b.BaseOffset(), b.MaxTimestamp()) && !t.enough(), nil
	})
	if err != nil {
		return best, err
	}
	if best, err = t.latest(best, ends.Newest); err != nil || t.unfilled(best).Empty <= fewMarkers {
		return best, err
	}
	return t.latest(best, ends.Passing)
}

// latest returns the plan for the last of some ends that is possible, if that is better.
func (t table) latest(best pushplan.FillPart, ends []pushplan.FillEnd) (pushplan.FillPart, error) {
	for _, end := range slices.Backward(ends) {
		if part, err := t.fillBefore(end); err != nil || part.To > best.To {
			return part, err
		}
	}
	return best, nil
}

// fillBefore plans fillers below the first record that is about as new as an end. It returns the zero value if there can be none.
func (t table) fillBefore(end pushplan.FillEnd) (none pushplan.FillPart, err error) {
	part, older := pushplan.FillPart{To: kafka.NoOffset, Ms: end.Ms, Ahead: end.From > 0}, end.Ms-pushplan.RollAge
	if end.Ms < pushplan.RollAge {
		return none, nil
	}
	if !part.Ahead {
		if end.From, err = t.search(older + 1); err != nil || end.From == kafka.NoOffset {
			return none, err
		}
	}
	rest := t.from(end.From)
	err = rest.Batches(func(b batch.Batch) (bool, error) {
		if b.MaxTimestamp() <= older { // a marker can be much newer than the records after it
			return true, nil
		}
		err := rest.Records(b, func(record batch.Record) {
			if part.To == kafka.NoOffset && record.Timestamp > older {
				part.To = record.Offset
			}
		})
		return part.To == kafka.NoOffset, err
	})
	if err == nil && part.To > t.From {
		part.Rolled, err = nextRoll(t.from(part.To), end.Ms)
	}
	if err != nil || part.Rolled == 0 {
		return none, err
	}
	return part, nil
}

// nextRoll returns the end of the first batch of a range that has a record as new as ms. It returns 0 if none is near enough.
func nextRoll(rest compare.Range, ms int64) (end kafka.Offset, _ error) {
	next, segments, rolls := rest.From, 0, false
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
	if stored.FillStep(r.rec) == pushplan.Rolling && r.filled.To > 0 {
		r.Spare, err = nextRoll(ours(r.ctx, r.log, r.filled.Rolled, r.log.Offsets().LastStable), r.filled.Ms)
	}
	return err
}

// mayRaiseFill reports whether the fillers of the push can still get a later end (rule U6).
func (r *round) mayRaiseFill() bool {
	return stored.FillStep(r.rec) == pushplan.Filling && r.rec.Merge.Fill.Rises
}

// findLaterFill proposes such an end, once the writer has compared all up to the present one. No earlier record is as new as the present end, so
// the freed ones need not be read for an end that is at least as new.
func (r *round) findLaterFill() error {
	if !r.mayRaiseFill() {
		return nil
	}
	at := r.log.Offsets()
	later, _, err := tableOf(r.ctx, r.log, max(r.filled.To, at.BufferStart()), r.leader.fillLimits(r.rec.Topic)).planByLastBatches()
	if err != nil {
		return err
	}
	r.LaterFill, r.FillSearchedTo = pushplan.FillPart{}, at.HighWatermark
	if later.To > r.filled.To && later.Ms >= r.filled.Ms && !r.filled.Ahead {
		r.LaterFill = later
	}
	return nil
}

// tableOf returns a partition of this cluster from an offset on.
func tableOf(ctx context.Context, l log, from kafka.Offset, limits pushplan.FillLimits) table {
	stable := l.Offsets().LastStable
	return table{Range: ours(ctx, l, from, stable), FillLimits: limits, search: func(ms int64) (kafka.Offset, error) {
		found, err := l.SearchBelow(ms, stable)
		return found.Offset, err
	}}
}

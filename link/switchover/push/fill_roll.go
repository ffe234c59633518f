package push

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/meta"
)

// The cleaner leaves the newest segment alone. So a record after the fillers must begin a new one, and only a newer timestamp does that.

const (
	// While segment.ms is 1, each batch can begin a segment, and so can each markersInSegment markers. segmentsMax limits that for one try in a
	// partition, because a Kafka with too many segments runs out of files and memory maps. rollsMax limits the repeated tries.
	segmentsMax, markersInSegment, rollsMax = 256, 128, 8
)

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
			segments += int((record.Offset - next + markersInSegment - 1) / markersInSegment)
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
	if fillStep(r.rec) == plan.Rolling && r.filled.To > 0 {
		r.Spare, err = nextRoll(r.ctx, r.log, r.filled.Rolled, r.filled.Ms)
	}
	return err
}

// checkRolls returns the jobs that may leave their step. One that has lost segment.ms since it was set may have its last fillers in the newest
// segment. Kafka does not tell, so it sets the config again and writes its next batches.
func (r *Runner) checkRolls(ctx context.Context, target source.Target, jobs []*job) ([]*job, error) {
	rolled := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return j.fillStep() != plan.Rolling })
	if len(rolled) == 0 {
		return jobs, nil
	}
	if kept, err := keepsSealing(ctx, target, rolled...); kept || err != nil {
		return jobs, err
	}
	return r.filter(ctx, jobs, func(j *job) (bool, error) {
		if !slices.Contains(rolled, j) {
			return true, nil
		}
		if kept, err := keepsSealing(ctx, target, j); kept || err != nil {
			return kept, err
		}
		return r.rollAgain(ctx, j)
	}), nil
}

// keepsSealing reports whether all brokers of the target still have the configs of the step SEALING.
func keepsSealing(ctx context.Context, target source.Target, jobs ...*job) (bool, error) {
	want := map[string]map[string]*string{}
	for _, j := range jobs {
		for name, value := range plan.FillConfigs(plan.Sealing, nil) {
			want[j.Target.Name] = with(want[j.Target.Name], name, &value)
		}
	}
	return target.Settled(ctx, want, nil)
}

// rollAgain stores another try, or reports that none is left. The reset can have come after the last one, so the cleaning may still succeed.
func (r *Runner) rollAgain(ctx context.Context, j *job) (noneLeft bool, _ error) {
	spares := map[int]kafka.Offset{}
	for p, part := range j.Merge.Fill.Parts {
		now := j.live.parts[int32(p)]
		if !now.Known || now.Problem.Code != "" {
			return false, nil
		}
		if now.Spare > part.Rolled && j.live.rolls < rollsMax {
			spares[p] = now.Spare
		}
	}
	j.live.rolls, j.live.settledAt, r.busy = j.live.rolls+1, time.Time{}, true
	err := r.advance(ctx, []*job{j}, "", func(j *job, rec *meta.Push) {
		rec.Warnings = withNew(rec.Warnings, []string{resetWarning("segment.ms")})
		if len(spares) == 0 || fillStep(rec) != plan.Rolling {
			return
		}
		storeProgress(j, rec)
		changeFill(rec, func(fill *meta.PushFill) {
			fill.Step = string(plan.Sealing)
			for p, end := range spares {
				fill.Parts[p].Rolled = max(fill.Parts[p].Rolled, end)
			}
		})
	})
	return len(spares) == 0 && err == nil, err
}

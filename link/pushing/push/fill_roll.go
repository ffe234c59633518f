package push

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The cleaner leaves the newest segment alone. So a record after the fillers must begin a new one, and only a newer timestamp does that.

// rollsMax limits the repeated tries.
const rollsMax = 8

// checkRolls returns the jobs that may leave their step. One that has lost segment.ms since it was set may have its last fillers in the newest
// segment. Kafka does not tell, so it sets the config again and writes its next batches.
func (r *filler) checkRolls(ctx context.Context, target source.Target, jobs []*job) ([]*job, error) {
	rolled := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return j.fillStep() != pushplan.Rolling })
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
		for name, value := range pushplan.FillConfigs(pushplan.Sealing, nil) {
			want[j.Target.Name] = with(want[j.Target.Name], name, &value)
		}
	}
	return target.Settled(ctx, want, nil)
}

// rollAgain stores another try, or reports that none is left. The reset can have come after the last one, so the cleaning may still succeed.
func (r *filler) rollAgain(ctx context.Context, j *job) (noneLeft bool, _ error) {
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
	err := r.amend(ctx, []*job{j}, func(j *job, rec *meta.Push) {
		rec.Warnings = withNew(rec.Warnings, []string{resetWarning(rec, "segment.ms")})
		if len(spares) == 0 || stored.FillStep(rec) != pushplan.Rolling {
			return
		}
		storeProgress(j, rec)
		changeFill(rec, func(fill *meta.PushFill) {
			fill.Step = string(pushplan.Sealing)
			for p, end := range spares {
				fill.Parts[p].Rolled = max(fill.Parts[p].Rolled, end)
			}
		})
	})
	return len(spares) == 0 && err == nil, err
}

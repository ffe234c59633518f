package readiness

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/switching"
)

// A gap should last for gapSeconds at the rate of the busiest partition. A fix suggests one for suggestedSeconds, so that it stays sufficient.
const gapSeconds, suggestedSeconds = 10, 30

func (f *findings) gap(here Here, there There) {
	if here.HasNoGapConfig {
		return
	}
	var rate int64
	var busiest string
	for _, topic := range slices.Sorted(maps.Keys(there.Traffic)) {
		for _, p := range there.Traffic[topic] {
			if p.OffsetsPerSecond > rate {
				rate, busiest = p.OffsetsPerSecond, topic
			}
		}
	}
	const step = 10_000
	enough := min((rate*suggestedSeconds+step-1)/step*step, config.OffsetGapMax)
	name := "failover.offset.gap"
	if here.SizesGaps {
		name = "failover.offset.gap.max"
	}
	fix := func(gap int64) switching.Advice { return here.set(name, fmt.Sprint(gap)) }
	switch {
	case here.OffsetGap == 0 && len(here.Mirrors) > 0:
		f.advise(Warning, "NO_OFFSET_GAP", "", fix(max(enough, 10_000)),
			"If the source has records that were not mirrored, a failback cannot keep both them and the offsets.")
	case here.OffsetGap < min(rate*gapSeconds, enough):
		f.advise(Warning, "OFFSET_GAP_TOO_SMALL", "", fix(enough), "A partition of '%s' gets %d offsets per second, which uses up the gap of %d in "+
			"%.1f s. If the source is further ahead when it fails, a failback cannot keep both its records and the offsets.",
			busiest, rate, here.OffsetGap, float64(here.OffsetGap)/float64(rate))
	}
}

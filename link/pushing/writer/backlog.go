package writer

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/partition"
)

// backlogSamples is how many partitions with transactions a broker reads to estimate their holes. It chooses those with the most offsets.
const backlogSamples = 16

// BacklogQuery estimates what partitions have got since their failover. It does not need the source.
var BacklogQuery = leaders.Query[*Leader, leaders.None, pushplan.Backlog]{Name: "push.backlog",
	Here: func(ctx context.Context, _ *Leader, led []leaders.Led, _ leaders.None) ([]pushplan.Backlog, error) {
		type sample struct {
			log      log
			from, to kafka.Offset
			found    *pushplan.Backlog
		}
		var samples []sample
		list := make([]pushplan.Backlog, len(led))
		for i, part := range led {
			l, err := logOf(part.MirrorPartition)
			if err != nil {
				return nil, err
			}
			at := l.Offsets()
			from, mirrored := at.LogStart, kafka.Offset(0)
			if stop := l.Entry().Stop; stop != nil {
				from = max(from, stop.Offset, stop.GapEnd)
				mirrored = max(stop.Offset-at.LogStart, 0)
			}
			if from >= at.LogEnd {
				continue
			}
			list[i].Bytes = int64(float64(at.Size) * float64(at.LogEnd-from) / float64(at.LogEnd-from+mirrored))
			if l.CleanedTo() > from || slices.ContainsFunc(l.Producers(), partition.Producer.Transactional) {
				samples = append(samples, sample{l, from, at.LastStable, &list[i]})
			}
		}
		slices.SortStableFunc(samples, func(a, b sample) int { return cmp.Compare(b.to-b.from, a.to-a.from) })
		for _, s := range samples[:min(len(samples), backlogSamples)] {
			s.found.Holes = holesIn(ctx, s.log, s.from, s.to).Runs
		}
		return list, ctx.Err()
	}}

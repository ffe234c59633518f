package fetcher

import (
	"errors"
	"fmt"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/partition"
)

const (
	// epochsInGap limits how many epochs are searched in one gap.
	epochsInGap = 64
	// refineTries is how often the source is asked if it does not respond.
	refineTries = 5
	// gapsMost limits the number of gaps in one append for which the source is asked, and refinesMost the number of appends that
	// wait for it. A source can send a new epoch in each batch. All other epochs keep the start that the mirror has seen.
	gapsMost    = 64
	refinesMost = 256
)

// epochGap is a gap in the mirror, followed by a batch with a new leader epoch. Compaction may have removed the first records of
// this epoch. On the source, it then began earlier, and other epochs can be completely in the gap.
type epochGap struct {
	epoch kafka.LeaderEpoch
	from  kafka.Offset // end of the batch before the gap
	base  kafka.Offset // base offset of the first batch of the epoch
}

// epochGaps finds these gaps in the batches of an append at the requested offset.
func (q *part) epochGaps(whole batch.Batches, last batch.Batch) []epochGap {
	known, at := kafka.NoEpoch, q.asked.offset
	if q.last.known && q.last.end == at && q.last.generation == q.asked.generation {
		known = q.last.epoch
		if known == last.LeaderEpoch() {
			return nil
		}
	}
	var gaps []epochGap
	for b, err := range whole.All() {
		if err != nil {
			return gaps
		}
		if epoch := b.LeaderEpoch(); epoch != known {
			if b.BaseOffset() > at && len(gaps) < gapsMost {
				gaps = append(gaps, epochGap{epoch, at, b.BaseOffset()})
			}
			known = epoch
		}
		at = b.NextOffset()
	}
	return gaps
}

// refine asks the source where the epochs after the gaps began, and tells the mirror. OffsetForLeaderEpoch then returns the same on
// both clusters. It runs beside the loops. If the source does not respond, only this refinement is missing.
func (p *Pool) refine(q *part, generation int64, gaps []epochGap) {
	if len(gaps) == 0 {
		return
	}
	if p.refining.Add(1) > refinesMost {
		p.refining.Add(-1)
		return
	}
	p.wg.Go(func() {
		defer p.refining.Add(-1)
		for _, gap := range gaps {
			starts := q.askStarts(gap)
			if len(starts) == 0 {
				continue
			}
			err := q.target(func() error { return q.Target.RefineEpochs(generation, starts) })
			if errors.Is(err, partition.ErrStale) || q.ctx.Err() != nil {
				return // the mirror has changed
			}
		}
	})
}

// askStarts returns where the epochs in the gap began on the source, rising, with the epoch after the gap last. It returns none if
// the mirror is already right, or if the source does not respond.
func (q *part) askStarts(gap epochGap) []kafka.EpochStart {
	for try := range refineTries {
		if try > 0 {
			if !backoff.Sleep(q.ctx, q.pool.cfg.Load().Backoff<<(try-1)) {
				return nil
			}
		}
		// Take a slot for one try only, because repairs of other partitions are more urgent.
		select {
		case q.pool.repair <- struct{}{}:
		case <-q.ctx.Done():
			return nil
		}
		starts, err := q.startsIn(gap)
		<-q.pool.repair
		if err == nil {
			return starts
		}
	}
	return nil
}

// startsIn asks for the end of the epoch before the one after the gap. This is the start of the next epoch. It repeats that until
// it reaches the gap.
func (q *part) startsIn(gap epochGap) ([]kafka.EpochStart, error) {
	before := kafka.NoEpoch // last epoch of the mirror before the gap
	for _, e := range q.Target.Epochs() {
		switch {
		case e.Epoch < gap.epoch:
			before = e.Epoch
		case e.Epoch == gap.epoch && e.Start != gap.base:
			return nil, nil // the epoch began earlier, or was refined already
		}
	}
	var starts []kafka.EpochStart
	next, limit := gap.epoch, gap.base
	for range epochsInGap {
		epoch, end, err := q.pool.src.EpochEnd(q.ctx, q.Source, q.leader.Load().Epoch, next-1)
		if err != nil {
			return nil, fmt.Errorf("ask where epoch %d began: %w", next, err)
		}
		if epoch < before || epoch < 0 || epoch >= next || end < gap.from || end > limit {
			break // another history
		}
		starts = append([]kafka.EpochStart{{Epoch: next, Start: end}}, starts...)
		if epoch == before || end == gap.from {
			break
		}
		next, limit = epoch, end-1
	}
	if len(starts) == 1 && starts[0].Start == gap.base {
		return nil, nil
	}
	return starts, nil
}

package writer

import (
	"cmp"
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
)

// sampledOffsets is how many offsets a sample has at most. It also ends with the first page of the standby.
const sampledOffsets = 1000

// SamplePair compares a few records that both Kafkas of a pair should have. choose gets the range that both logs cover, and returns where to begin.
// In the result, Ours is the live Kafka.
func (l *Leader) SamplePair(ctx context.Context, live source.Target, id kafka.PartitionID, choose func(from, to kafka.Offset) kafka.Offset) (
	none compare.Agreement, _ error) {
	c, err := l.openPair(ctx, live, id)
	if err != nil {
		return none, err
	}
	defer c.close()
	if err := cmp.Or(c.standby.look(), c.live.look()); err != nil {
		return none, err
	}
	start, end := max(c.live.Start, c.standby.Start), min(c.live.Stable, c.standby.Stable)
	if start >= end {
		return none, nil
	}
	c.from = min(max(choose(start, end), start), end)
	c.to = min(c.from+sampledOffsets, end)
	hasPage := false
	c.standby.afterRead = func(int) error {
		hasPage = true
		return nil
	}
	// Only the whole rest of a table could show that compaction does not explain a missing record.
	mayLack := func(kind compare.Mismatch, at kafka.Offset) bool {
		return c.isTable || at < c.expired || c.kept.explains(kind, at)
	}
	v := compare.Visible{Ours: c.records(&c.live, c.from, c.to), Theirs: c.records(&c.standby, c.from, c.to), Accept: mayLack,
		Enough: func() bool { return hasPage }}
	return v.Run()
}

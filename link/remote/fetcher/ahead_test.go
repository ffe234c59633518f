package fetcher_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/test/stubtest"
)

// refusing is a mirror partition that refuses its first append of more than 1 MiB.
type refusing struct {
	*stubtest.Target
	refused atomic.Bool
}

func (r *refusing) AppendMirrored(ctx context.Context, m partition.Mirrored) error {
	if len(m.Batches) > 1<<20 && r.refused.CompareAndSwap(false, true) {
		return partition.ErrStale
	}
	return r.Target.AppendMirrored(ctx, m)
}

// TestFetchAheadReturnsToTheEndAfterAFailedAppend: otherwise, the rest of the backlog is fetched and dropped.
func TestFetchAheadReturnsToTheEndAfterAFailedAppend(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const records, perResponse = 32, 5
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		for range records {
			b.stub.Partition(zero).Produce(1, strings.Repeat("x", 250<<10))
		}
		target := &refusing{Target: stubtest.NewTarget(0)}
		b.hook(perResponse*256<<10, func(_ context.Context, wanted []fetcher.Want, _ fetcher.Ask) {
			if end := target.Offsets().LogEnd; len(wanted) > 0 && wanted[0].Offset > end+perResponse {
				t.Errorf("fetch at %d while the mirror ends at %d", wanted[0].Offset, end)
			}
		})
		b.pool.Assign([]fetcher.Assignment{{Source: zero, SourceID: topicID, Mirror: zero, Target: target}})
		b.reach(target.Target, records)
		b.same(target.Target, zero)
		if !target.refused.Load() {
			t.Error("no append was refused")
		}
	})
}

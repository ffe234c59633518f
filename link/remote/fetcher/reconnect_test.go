package fetcher_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/fetchplan"
)

// TestLastBatchIsComparedAfterAnIdleConnection checks rule E6 for a source that is restored from a snapshot while the loop waits, as for a disk.
func TestLastBatchIsComparedAfterAnIdleConnection(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const idle = time.Second // the minimum
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		p := b.stub.Partition(zero)
		p.Produce(10, "v")
		p.Produce(5, "lost")
		b.cluster = b.dial(source.Config{IdleTimeout: idle})
		restore := sync.OnceFunc(func() {
			b.stub.Broker(1).HangUp()
			p.Cut(10)
			p.Produce(5, "other")
			p.Produce(5, "other")
			<-time.NewTimer(idle + idle/10).C
		})
		b.hook(1<<20, func(_ context.Context, wanted []fetcher.Want, _ fetcher.Ask) {
			if len(wanted) > 0 && wanted[0].Offset == 15 {
				restore()
			}
		})
		target := b.mirror(topicID, zero)[0]
		eventually.True(t, "the mirror fails or grows", func() bool {
			return b.pool.Status(zero).Fault == fetchplan.Truncated || target.Offsets().LogEnd > 15
		})
		if end := target.Offsets().LogEnd; end != 15 {
			t.Errorf("the mirror continued to %d behind records that the source does not have", end)
		}
	})
}

package fetcher_test

import (
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/test/stubtest"
)

// TestEachRecordIsMuchLargerThanTheLast checks a series of growing batches, each of which needs a larger request. Between two
// tries, the last batch of the mirror is read again. It is large too, but does not show the size of the next one.
func TestEachRecordIsMuchLargerThanTheLast(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, func(cfg *fetcher.Config) { cfg.PartitionMax, cfg.ResponseMax = 256<<10, 512<<10 })
		b.stub.Create("t", topicID, 1)
		for _, size := range []int{3, 10, 25} {
			b.stub.Partition(zero).Produce(1, strings.Repeat("x", size<<20))
		}
		target := b.mirror(topicID, zero)[0]
		b.reach(target, 3)
		b.same(target, zero)
		if n := b.stub.Broker(1).Accepted(); n > 8 {
			t.Errorf("%d connections for three records", n)
		}
	})
}

// TestStalledMirrorShowsAFault uses a connection that delivers small responses, and loses the next batch each time.
func TestStalledMirrorShowsAFault(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		b.stub.Partition(zero).Produce(1, "small")
		cluster := b.dial(source.Config{RequestTimeout: 300 * time.Millisecond})
		pool := fetcher.New(cluster, fetcher.Config{MaxWait: 100 * time.Millisecond, Backoff: 100 * time.Millisecond}, b.note)
		t.Cleanup(pool.Close)
		target := stubtest.NewTarget(0)
		pool.Assign([]fetcher.Assignment{{Source: zero, SourceID: topicID, Mirror: zero, Target: target}})
		b.reach(target, 1)
		b.stub.Broker(1).Swallow(100 << 10)
		b.stub.Partition(zero).Produce(1, strings.Repeat("x", 200<<10))
		fault, at := b.await(fetcher.Failed, 0)
		if fault.Fault != fetchplan.SourceUnreachable {
			t.Errorf("fault is %v", fault)
		}
		// The fault stays while the record is missing, although other fetches succeed.
		pause := time.NewTimer(time.Second)
		<-pause.C
		if s := pool.Status(zero); s.Fault != fetchplan.SourceUnreachable || s.LagRecords != 1 {
			t.Errorf("status is %+v", s)
		}
		b.stub.Broker(1).Swallow(0)
		b.reach(target, 2)
		b.await(fetcher.Healed, at)
	})
}

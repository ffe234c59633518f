package partition

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
	"github.com/hawserio/hawser/store/storetest"
)

// TestTakeoverReadsLittle stops a broker while it writes, and counts the bytes that the next leader reads from the bucket before it
// is ready.
func TestTakeoverReadsLittle(t *testing.T) {
	tier.Long(t, "it needs much CPU time")
	for _, c := range []struct {
		name                      string
		partitions, batches, size int
		most                      int64 // bytes read, in whole blocks. How the records fall into blocks differs in each run
	}{
		{"busy", 4, 120, 500_000, 24 << 20},
		{"small batches", 4, 200, 50_000, 12 << 20},
		{"many", 1000, 10, 500, 40 << 20},
		{"quiet", 100, 10, 5000, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			cloud := storetest.NewCloud()
			open := func(node string, life layout.Life) *object.Store {
				st, err := object.Open(t.Context(), object.Config{Stream: node, Life: life, Interval: 20 * time.Millisecond, CacheDir: t.TempDir()}, cloud, cloud)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = st.Close() })
				return st
			}
			first := open("1", 1)
			b := newBedOver(t, meta.RoleOpen, c.partitions, first)
			b.cfg.Log.SegmentBytes = 1 << 30
			b.Configure(b.topic.ID, b.cfg)
			value := strings.Repeat("x", c.size)
			var producers sync.WaitGroup
			for n := range c.partitions {
				producers.Go(func() {
					for i := range c.batches {
						b.produce(int32(n), made{id: ownID(int64(n + 1)), sequence: int32(i), values: []string{value}})
					}
				})
			}
			producers.Wait()
			if c.name == "quiet" {
				eventually.True(t, "all partitions rest", func() bool {
					b.restQuiet()
					return !slices.ContainsFunc(b.all(nil), func(p *Partition) bool { return p.rest.owed })
				})
				for _, p := range b.all(nil) {
					b.must(p.log.Settle())
				}
			}
			next := open("2", 2)
			var requests atomic.Int64
			cloud.SetFault(func(string, string) storetest.Fault {
				requests.Add(1)
				time.Sleep(10 * time.Millisecond)
				return storetest.NoFault
			})
			begun := time.Now()
			from, err := next.Sealed(t.Context(), "1", 3)
			b.must(err)
			var ids []kafka.PartitionID
			for n := range c.partitions {
				ids = append(ids, kafka.PartitionID{Topic: b.topic.ID, Partition: int32(n)})
			}
			b.must(next.Adopt(t.Context(), from, ids))
			adopted := time.Since(begun)
			old := b.Owner
			b.store = next
			b.open()
			cloud.SetFault(nil)
			if last, err := b.p(0).LastBatch(); err != nil || last.BaseSequence() != int32(c.batches-1) || len(b.p(0).Producers()) != 1 {
				t.Fatalf("the last batch is %v, and the producers are %v: %v", last, b.p(0).Producers(), err)
			}
			stats := next.Stats()
			t.Logf("adopted in %v, served in %v; %d requests, %.1f MiB read", adopted, time.Since(begun), requests.Load(), float64(stats.ReadBytes)/(1<<20))
			if stats.ReadBytes > c.most {
				t.Errorf("%d bytes were read, %d expected at most", stats.ReadBytes, c.most)
			}
			for n := range c.partitions {
				if end := b.p(int32(n)).Offsets().HighWatermark; end != kafka.Offset(c.batches) {
					t.Fatalf("partition %d ends at %d: %+v, %v", n, end, b.p(int32(n)).Offsets(), b.p(int32(n)).Err())
				}
			}
			_ = old.Close()
		})
	}
}

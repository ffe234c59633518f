package partition

import (
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/storetest"
)

// delayedCloud takes so long for a PUT, and 2 ms for other requests, such as those to etcd.
func delayedCloud(put time.Duration) *storetest.Cloud {
	cloud := storetest.NewCloud()
	cloud.SetFault(func(op, _ string) storetest.Fault {
		if op == "put" {
			time.Sleep(put)
		} else {
			time.Sleep(2 * time.Millisecond)
		}
		return storetest.NoFault
	})
	return cloud
}

// meanWait keeps so many batches of 16 KB in flight to one partition, on a fake clock. etcd has no budget to speak of.
func meanWait(t *testing.T, cfg object.Config, inFlight int) (mean time.Duration, stats object.Stats) {
	const each = 60
	bubble.Alone(t, func(t *testing.T) {
		cloud := delayedCloud(40 * time.Millisecond)
		cfg.Stream, cfg.Life, cfg.CacheDir = "1", 1, t.TempDir()
		cfg.Fast.Connect = func(string) (object.FastBucket, error) { return delayedCloud(5 * time.Millisecond), nil }
		st, err := object.Open(t.Context(), cfg, cloud, cloud)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = st.Close() })
		if cfg.FastAcks {
			st.SetNoteRate(1)
		}
		b := newBedOver(t, meta.RoleOpen, 1, st)
		b.cfg.Log.SegmentBytes = 1 << 30
		b.Configure(b.topic.ID, b.cfg)
		one := made{values: []string{strings.Repeat("x", 16_000)}}
		b.produce(0, one)
		var waited atomic.Int64
		var writers sync.WaitGroup
		for n := range inFlight {
			writers.Go(func() {
				rng := rand.New(rand.NewPCG(1, uint64(n)))
				for range each {
					time.Sleep(time.Duration(rng.IntN(1e6))) // at the same instant, all would share an upload
					begun := time.Now()
					b.produce(0, one)
					waited.Add(int64(time.Since(begun)))
				}
			})
		}
		writers.Wait()
		mean = time.Duration(waited.Load() / int64(inFlight*each))
		stats = st.Stats()
	})
	return mean, stats
}

func TestWritesInFlightDoNotWaitForEachOther(t *testing.T) {
	for name, c := range map[string]struct {
		cfg  object.Config
		most time.Duration // for one write
	}{
		"flushes":                {object.Config{Interval: 5 * time.Millisecond}, 45 * time.Millisecond},
		"notes in the bucket":    {object.Config{FastAcks: true}, 45 * time.Millisecond},
		"notes in a fast bucket": {object.Config{FastAcks: true, Fast: object.FastBuckets{URL: "fast"}}, 10 * time.Millisecond},
	} {
		one, _ := meanWait(t, c.cfg, 1)
		five, stats := meanWait(t, c.cfg, 5)
		t.Logf("%s: one waits %v, five wait %v. Notes: %d bytes in etcd, %d in objects", name, one, five, stats.NotedBytes, stats.NoteObjectBytes)
		if one > c.most || five > one*13/10 || stats.NotedBytes > stats.NoteObjectBytes/50 {
			t.Errorf("%s: want at most %v, 1.3 times as long, and 2 %% in etcd", name, c.most)
		}
	}
}

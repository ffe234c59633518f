package object_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/storetest"
)

// slowRuns takes 2 s for each merged object, and checks how many bytes of them are on their way.
type slowRuns struct {
	object.Bucket
	t     *testing.T
	most  int64
	bytes atomic.Int64
}

func (b *slowRuns) Put(ctx context.Context, key string, body []byte) error {
	if strings.HasPrefix(key, "run/") {
		defer b.bytes.Add(-int64(len(body)))
		if now := b.bytes.Add(int64(len(body))); now > b.most {
			b.t.Errorf("merges hold %d bytes", now)
		}
		time.Sleep(2 * time.Second)
	}
	return b.Bucket.Put(ctx, key, body)
}

func TestMergesStayWithinTheirMemory(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const memory, writes = 64 << 10, 100
		cloud := storetest.NewCloud()
		cfg := object.Config{Stream: "1", Life: 1, CacheDir: t.TempDir(), Interval: time.Millisecond, MergeMemory: memory}
		st, err := object.Open(t.Context(), cfg, &slowRuns{Bucket: cloud, t: t, most: memory + 100}, cloud) // with the footers
		check(t, err)
		defer st.Close()
		text := strings.Repeat("x", 5000)
		for range writes {
			write(t, st, partition(1), text)
		}
		time.Sleep(time.Minute)
		if runs := count(cloud, "run/"); runs != writes/(memory/len(text)) {
			t.Errorf("%d objects were merged", runs)
		}
		holds(t, st, partition(1), strings.Repeat(text, writes))
	})
}

func TestMergesThatAreDueRunTogether(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cloud := storetest.NewCloud()
		cfg := object.Config{Stream: "1", Life: 1, CacheDir: t.TempDir(), Interval: time.Microsecond}
		st, err := object.Open(t.Context(), cfg, &slowRuns{Bucket: cloud, t: t, most: 1 << 20}, cloud)
		check(t, err)
		defer st.Close()
		const writes = 1100 // more objects than one merge takes
		for range writes {
			write(t, st, partition(1), "x")
		}
		time.Sleep(4 * time.Second)
		if runs := count(cloud, "run/"); runs != 2 {
			t.Errorf("%d merges have ended in the time of one", runs)
		}
		holds(t, st, partition(1), strings.Repeat("x", writes))
	})
}

func TestMergesGiveWayToMovesForAWhile(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cloud := storetest.NewCloud()
		st, err := object.Open(t.Context(), object.Config{Stream: "1", Life: 1, CacheDir: t.TempDir()}, cloud, cloud)
		check(t, err)
		defer st.Close()
		st.Hurry()
		for range 100 {
			write(t, st, partition(1), "x")
		}
		for _, want := range []int{0, 1} {
			time.Sleep(20 * time.Second)
			if runs := count(cloud, "run/"); runs != want {
				t.Errorf("%d merges, want %d", runs, want)
			}
		}
	})
}

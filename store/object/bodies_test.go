package object_test

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
	"github.com/hawserio/hawser/store/storetest"
)

func newLogFile(t *testing.T, st *object.Store, partition int32) (store.Dir, store.File) {
	dir, err := st.Dir(kafka.PartitionID{Topic: kafka.TopicID{1}, Partition: partition})
	check(t, err)
	file, err := dir.Create("a.log")
	check(t, err)
	return dir, file
}

// memoryWatcher counts the uploads of large bodies, by their memory.
type memoryWatcher struct {
	object.Bucket
	mu   sync.Mutex
	seen map[*byte]int
}

func (b *memoryWatcher) Put(ctx context.Context, key string, body []byte) error {
	if len(body) > 256<<10 {
		b.mu.Lock()
		b.seen[&body[0]]++
		b.mu.Unlock()
	}
	return b.Bucket.Put(ctx, key, body)
}

func TestFlushesShareMemoryButNoBytes(t *testing.T) {
	t.Parallel()
	cloud := storetest.NewCloud()
	bucket := &memoryWatcher{Bucket: cloud, seen: map[*byte]int{}}
	st, err := object.Open(t.Context(), object.Config{Stream: "1", Life: layout.Life(lives.Add(1)), Interval: time.Millisecond, CacheDir: t.TempDir(),
		Bytes: 512 << 10, Memory: 4 << 20, FastAcks: true, UpkeepInterval: time.Hour}, bucket, cloud)
	check(t, err)
	defer st.Close()
	st.SetNoteRate(1 << 30)
	var contents [3][]byte
	var writers sync.WaitGroup
	for p := range contents {
		dir, file := newLogFile(t, st, int32(p))
		contents[p] = make([]byte, 8<<20)
		_, _ = rand.NewChaCha8([32]byte{byte(p)}).Read(contents[p])
		writers.Go(func() {
			for part := range slices.Chunk(contents[p], 50_000+p*300_000) {
				at, got := file.Size(), make([]byte, len(part))
				failed := file.Append(part)
				_, err := file.ReadAt(got, at)
				if err = errors.Join(failed, err, dir.(store.Quick).SettleQuickly(nil)); err != nil || !bytes.Equal(got, part) {
					t.Errorf("partition %d has other bytes at %d: %v", p, at, err)
				}
			}
		})
	}
	writers.Wait()
	st.Kill()
	next := open(t, cloud)
	for p, want := range contents {
		if got, err := next.Existing(kafka.PartitionID{Topic: kafka.TopicID{1}, Partition: int32(p)}).ReadFile("a.log"); !bytes.Equal(got, want) {
			t.Errorf("partition %d has %d other bytes after a kill: %v", p, len(got), err)
		}
	}
	bucket.mu.Lock()
	defer bucket.mu.Unlock()
	if slices.Max(slices.Collect(maps.Values(bucket.seen))) < 2 {
		t.Errorf("each of %d flushes had new memory", len(bucket.seen))
	}
}

func TestABacklogIsCachedOnlyIfItWillBeRead(t *testing.T) {
	t.Parallel()
	cloud := storetest.NewCloud()
	st, err := object.OpenSteps(t.Context(), object.Config{Stream: "1", Life: layout.Life(lives.Add(1)), CacheDir: t.TempDir()}, cloud, cloud, nil)
	check(t, err)
	defer st.Kill()
	dir, backlog := newLogFile(t, st, 0)
	_, live := newLogFile(t, st, 1)
	content := bytes.Repeat([]byte("12345"), 1<<20)
	caches := func(when string, mebibytes int64, appends int) {
		t.Helper()
		before := st.Stats().CacheBytes
		for part := range slices.Chunk(content, len(content)/appends) {
			check(t, backlog.(store.Cold).AppendCold(part))
		}
		check(t, dir.Settle())
		if got := (st.Stats().CacheBytes - before) >> 20; got != mebibytes {
			t.Errorf("%s, the cache gets %d MiB, want %d", when, got, mebibytes)
		}
	}
	caches("alone", 0, 1)
	check(t, live.Append([]byte("a producer's record")))
	caches("beside a producer", 1, 1)
	caches("before a merge", 5, 100)
	got := make([]byte, len(content))
	if _, err := backlog.ReadAt(got, 0); err != nil || !bytes.Equal(got, content) {
		t.Errorf("the bucket has other bytes: %v", err)
	}
	caches("with a consumer", 5, 1)
}

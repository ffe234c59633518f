package object_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
	"github.com/hawserio/hawser/store/storetest"
)

// coldStore has text in partition 1 of the bucket, and an empty cache of at most this many bytes.
func coldStore(t *testing.T, text string, most int64) (st *object.Store, cacheDir string) {
	t.Helper()
	cloud := storetest.NewCloud()
	writer := open(t, cloud)
	write(t, writer, partition(1), text)
	check(t, writer.Close())
	cacheDir = t.TempDir()
	st, err := object.Open(t.Context(), object.Config{Stream: "1", Life: layout.Life(lives.Add(1)), Interval: time.Millisecond, CacheDir: cacheDir,
		CacheMax: most}, cloud, cloud)
	check(t, err)
	t.Cleanup(func() { _ = st.Close() })
	return st, cacheDir
}

func TestTheCacheStaysWithinItsLimit(t *testing.T) {
	const most = 3 << 20
	text := strings.Repeat("0123456789", 600_000)
	st, cacheDir := coldStore(t, text, most)
	holds(t, st, partition(1), text)
	write(t, st, partition(2), text)
	holds(t, st, partition(2), text)
	check(t, st.Close())
	files, err := os.ReadDir(cacheDir)
	check(t, err)
	var size int64
	for _, file := range files {
		info, err := file.Info()
		check(t, err)
		size += info.Size()
	}
	if size == 0 || size > most {
		t.Errorf("the cache has %d bytes, and its limit is %d", size, most)
	}
}

func TestOnlySequentialReadsFetchAhead(t *testing.T) {
	text := strings.Repeat("0123456789", 400_000)
	st, _ := coldStore(t, text, 1<<30)
	dir, err := st.Dir(partition(1))
	check(t, err)
	f, err := dir.Open("a.log")
	check(t, err)
	defer f.Close()
	const step = 64 << 10
	read := func(at int64) {
		t.Helper()
		got := make([]byte, step)
		if _, err := f.ReadAt(got, at); err != nil || string(got) != text[at:at+step] {
			t.Fatalf("read at %d: %.20q, %v", at, got, err)
		}
	}
	before := st.Stats().Misses
	read(step)
	if n := st.Stats().Misses - before; n != 1 {
		t.Errorf("a single read fetched %d blocks", n)
	}
	_, err = f.ReadAt(make([]byte, 100), 0) // as a log does to find a batch
	check(t, err)
	read(2 * step)
	eventually.True(t, "the rest of the file is fetched", func() bool { return st.Stats().CacheBytes >= int64(len(text)) })
}

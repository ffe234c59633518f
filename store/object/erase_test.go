package object_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
	"github.com/hawserio/hawser/store/storetest"
)

// The deleted bytes share an object with those of two other partitions, one of which has moved. docs/buckets.md promises this time.
func TestDeletedRecordsLeaveTheBucketAndTheCachesInTime(t *testing.T) {
	t.Parallel()
	const every = time.Hour
	synctest.Test(t, func(t *testing.T) {
		cloud, caches := storetest.NewCloud(), t.TempDir()
		start := func(node string) *object.Store {
			st, err := object.Open(t.Context(), object.Config{Stream: node, Life: layout.Life(lives.Add(1)), CacheDir: filepath.Join(caches, node),
				EraseEvery: every, UpkeepInterval: 10 * time.Second}, cloud, cloud)
			check(t, err)
			t.Cleanup(func() { _ = st.Close() })
			return st
		}
		a, b := start("1"), start("2")
		time.Sleep(time.Minute) // the first passes are over
		for n, text := range []string{"personal data", "stays", "moves"} {
			dir, err := a.NewDir(partition(int32(n)))
			check(t, err)
			f, err := dir.Create("a.log")
			check(t, err)
			check(t, f.Append([]byte(text)))
			check(t, f.Close())
		}
		moved := []kafka.PartitionID{partition(2)}
		left, err := a.HandOver(t.Context(), moved)
		check(t, err)
		check(t, b.Adopt(t.Context(), left, moved))
		check(t, a.Drop(t.Context(), moved))
		holds(t, b, partition(2), "moves")
		check(t, a.Remove(partition(0)))

		time.Sleep(every + 45*time.Minute)
		for _, key := range cloud.Keys() {
			if body, _ := cloud.Get(t.Context(), key, 0, 1<<20); bytes.Contains(body, []byte("personal")) {
				t.Errorf("object %s still has the record", key)
			}
		}
		files, err := filepath.Glob(filepath.Join(caches, "*", "*"))
		check(t, err)
		for _, file := range files {
			if body, _ := os.ReadFile(file); bytes.Contains(body, []byte("personal")) {
				t.Errorf("%s still has the record", file)
			}
		}
		holds(t, a, partition(1), "stays")
		holds(t, b, partition(2), "moves")
		uploads := a.Stats().Uploads
		time.Sleep(3 * every)
		if a.Stats().Uploads != uploads {
			t.Error("objects without deleted bytes are written again")
		}
	})
}

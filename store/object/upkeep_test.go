package object_test

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
	"github.com/hawserio/hawser/store/storetest"
)

// openSteps opens a store without background work.
func openSteps(t *testing.T, cloud *storetest.Cloud, node, cache string) *object.Store {
	t.Helper()
	st, err := object.OpenSteps(t.Context(), object.Config{Stream: node, Life: layout.Life(lives.Add(1)), CacheDir: cache}, cloud, cloud, rand.Text)
	check(t, err)
	t.Cleanup(st.Kill)
	return st
}

// writeMany writes enough small objects for a merge, and returns the content of the file.
func writeMany(t *testing.T, st *object.Store) string {
	t.Helper()
	const text, times = "a record;", 40
	for range times {
		write(t, st, partition(1), text)
	}
	return strings.Repeat(text, times)
}

func TestAMergeCopiesNoDamageFromTheCache(t *testing.T) {
	cloud, cache := storetest.NewCloud(), t.TempDir()
	st := openSteps(t, cloud, "1", cache)
	text := writeMany(t, st)
	files, err := filepath.Glob(filepath.Join(cache, "*"))
	check(t, err)
	for _, file := range files {
		content, err := os.ReadFile(file)
		check(t, err)
		content[0] ^= 1
		check(t, os.WriteFile(file, content, 0o600))
	}
	check(t, st.Merge(t.Context(), (*layout.Tree).PlanMerge))
	write(t, st, partition(1), "commits the merge")
	holds(t, open(t, cloud), partition(1), text+"commits the merge")
}

// count returns how many objects have keys with this prefix.
func count(cloud *storetest.Cloud, prefix string) (n int) {
	for _, key := range cloud.Keys() {
		if strings.HasPrefix(key, prefix) {
			n++
		}
	}
	return n
}

func TestAMergeIsNotRepeatedBeforeItsCommit(t *testing.T) {
	cloud := storetest.NewCloud()
	st := openSteps(t, cloud, "1", t.TempDir())
	for want := 1; want <= 2; want++ {
		writeMany(t, st)
		for range 3 {
			check(t, st.Merge(t.Context(), (*layout.Tree).PlanMerge))
		}
		if got := count(cloud, "run/"); got != want {
			t.Fatalf("%d merged objects were uploaded, want %d", got, want)
		}
	}
}

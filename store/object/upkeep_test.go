package object_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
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
	large := strings.Repeat("in several blocks;", 150_000)
	dir, err := st.Dir(partition(1))
	check(t, err)
	check(t, dir.WriteAtomic("before it in the object", make([]byte, 5000)))
	write(t, st, partition(1), large)
	text := large + writeMany(t, st)
	files, err := filepath.Glob(filepath.Join(cache, "*"))
	check(t, err)
	for _, file := range files {
		content, err := os.ReadFile(file)
		check(t, err)
		content[0] ^= 1
		check(t, os.WriteFile(file, content, 0o600))
	}
	check(t, st.Merge(t.Context(), func(tree *layout.Tree) (all []layout.ObjectID) {
		for id := layout.ObjectID(1); id < tree.NextObject; id++ {
			all = append(all, id)
		}
		return all
	}))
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

func TestAQuietBrokerDeletesTheObjectsOfARemovedPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cloud := storetest.NewCloud()
		write(t, openSteps(t, cloud, "1", t.TempDir()), partition(1), "of an earlier life")
		st, err := object.Open(t.Context(), object.Config{Stream: "1", Life: layout.Life(lives.Add(1)), CacheDir: t.TempDir()}, cloud, cloud)
		check(t, err)
		defer st.Close()
		write(t, st, partition(1), "of this life")
		check(t, st.Remove(partition(1)))
		time.Sleep(2 * time.Hour)
		if count(cloud, "wal/") > 0 {
			t.Errorf("after 2 hours, the bucket has %v", cloud.Keys())
		}
		uploads := st.Stats().Uploads
		time.Sleep(time.Hour)
		if more := st.Stats().Uploads - uploads; more > 0 {
			t.Errorf("%d uploads without a change", more)
		}
	})
}

func TestARetiredJournalWithoutPartitionsKeepsNoObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cloud := storetest.NewCloud()
		a, b := openSteps(t, cloud, "1", t.TempDir()), openSteps(t, cloud, "2", t.TempDir())
		write(t, a, partition(1), "a record")
		check(t, a.Drop(t.Context(), []kafka.PartitionID{partition(1)}))
		a.Kill()
		check(t, b.Retire(t.Context(), "1", layout.Life(lives.Add(1))))
		check(t, b.Sweep(t.Context()))
		time.Sleep(time.Hour)
		check(t, b.Delete(t.Context()))
		if count(cloud, "wal/") > 0 {
			t.Errorf("the bucket has %v", cloud.Keys())
		}
	})
}

// throttledBucket deletes objects one by one, as S3 does, and refuses every tenth request.
type throttledBucket struct {
	object.Bucket
	requests atomic.Int64
}

func (b *throttledBucket) Delete(ctx context.Context, keys ...string) error {
	for _, key := range keys {
		if b.requests.Add(1)%10 == 0 {
			return errors.New("503 slow down")
		}
		if err := b.Bucket.Delete(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

func TestDeletionContinuesWhereItFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cloud := storetest.NewCloud()
		st, err := object.Open(t.Context(), object.Config{Life: 1, CacheDir: t.TempDir(), ImageFlushes: 1}, &throttledBucket{Bucket: cloud}, cloud)
		check(t, err)
		defer st.Close()
		writeMany(t, st)
		check(t, st.Remove(partition(1)))
		time.Sleep(time.Hour)
		if n := count(cloud, "wal/"); n > 0 {
			t.Errorf("%d objects are left", n)
		}
	})
}

func TestAnImageWhoseUploadSeemedToFailIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cloud := storetest.NewCloud()
		st := openSteps(t, cloud, "1", t.TempDir())
		write(t, st, partition(1), "a record")
		cloud.SetFault(func(string, string) storetest.Fault { return storetest.AnswerLost })
		if st.WriteImage(t.Context()) == nil {
			t.Fatal("the upload did not fail")
		}
		cloud.SetFault(nil)
		check(t, st.Sweep(t.Context()))
		time.Sleep(time.Hour)
		check(t, st.Delete(t.Context()))
		if count(cloud, "image/") != 2 { // an image and its twin
			t.Errorf("the bucket has %v", cloud.Keys())
		}
	})
}

// fullBucket lists objects that it does not have.
type fullBucket struct {
	object.Bucket
	listed []object.Info
}

func (b *fullBucket) List(context.Context, string, string) ([]object.Info, error) {
	return b.listed, nil
}

// Each commit needs a lock that a sweep holds. A deleted topic of 1 TB has about this many objects.
func TestASweepOfManyObjectsIsQuick(t *testing.T) {
	cloud := storetest.NewCloud()
	bucket := &fullBucket{Bucket: cloud}
	st, err := object.OpenSteps(t.Context(), object.Config{Life: 2, CacheDir: t.TempDir()}, bucket, cloud, rand.Text)
	check(t, err)
	defer st.Kill()
	for i := range 80_000 {
		key := layout.RunKey(1, fmt.Sprintf("%026d", i))
		bucket.listed = append(bucket.listed, object.Info{Key: key})
		st.Share(key)
	}
	begun := cpuTime(t)
	check(t, st.Sweep(t.Context()))
	if took := cpuTime(t) - begun; took > 5*time.Second {
		tier.TooSlow(t, "the sweep took %v of CPU time", took)
	}
}

// cpuTime returns the CPU time that this process has used. Other programs do not increase it.
func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano())
}

// lateBucket runs a function before it lists objects.
type lateBucket struct {
	object.Bucket
	before func()
}

func (b *lateBucket) Page(ctx context.Context, after string, most int) ([]object.Info, error) {
	if b.before != nil {
		b.before()
	}
	return b.Bucket.Page(ctx, after, most)
}

func TestASweepKeepsTheObjectsOfABrokerThatStartsMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cloud := storetest.NewCloud()
		bucket := &lateBucket{Bucket: cloud}
		cfg := object.Config{Stream: "1", Life: layout.Life(lives.Add(1)), CacheDir: t.TempDir()}
		st, err := object.OpenSteps(t.Context(), cfg, bucket, cloud, rand.Text)
		check(t, err)
		defer st.Kill()
		bucket.before = func() { write(t, openSteps(t, cloud, "2", t.TempDir()), partition(1), "a record") }
		check(t, st.Sweep(t.Context()))
		time.Sleep(time.Hour)
		check(t, st.Delete(t.Context()))
		holds(t, openSteps(t, cloud, "2", t.TempDir()), partition(1), "a record")
	})
}

func TestABrokerThatRestartsOftenDeletesUnusedObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cloud := storetest.NewCloud()
		for run := range 2 {
			st, err := object.Open(t.Context(), object.Config{Stream: "1", Life: layout.Life(lives.Add(1)), CacheDir: t.TempDir()}, cloud, cloud)
			check(t, err)
			time.Sleep(25 * time.Minute)
			if run == 0 {
				write(t, st, partition(1), "a record")
				check(t, st.Remove(partition(1)))
			}
			check(t, st.Close())
		}
		if count(cloud, "wal/") > 0 {
			t.Errorf("the bucket has %v", cloud.Keys())
		}
	})
}

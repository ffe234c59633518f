package object_test

import (
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"runtime/debug"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
	"github.com/hawserio/hawser/store/storetest"
)

func TestScatteredObjectsAreSortedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cloud := storetest.NewCloud()
		st, err := object.Open(t.Context(), object.Config{Stream: "1", Life: layout.Life(lives.Add(1)), CacheDir: t.TempDir()}.Limit(100, 3), cloud, cloud)
		check(t, err)
		defer st.Close()
		want := make([]string, 5)
		for i := range 20 {
			text := fmt.Sprint(i, ";")
			write(t, st, partition(int32(i%len(want))), text)
			want[i%len(want)] += text
		}
		for i := range 10 { // of a life that has ended
			check(t, cloud.Put(t.Context(), layout.RunKey(1<<40, fmt.Sprint(i)), []byte("unused")))
		}
		time.Sleep(time.Hour)
		uploads := st.Stats().Uploads
		time.Sleep(time.Hour)
		if st.Stats().Uploads != uploads {
			t.Error("sorted objects are written again")
		}
		if keys := strings.Join(cloud.Keys(), " "); !strings.Contains(keys, "sorted-") || count(cloud, "wal/") > 11 || strings.Contains(keys, "run/0000010") {
			t.Errorf("the bucket has %s", keys)
		}
		next := open(t, cloud)
		for p, text := range want {
			holds(t, next, partition(int32(p)), text)
		}
	})
}

// syntheticTree is the tree of a broker after it has written so many bytes to all its partitions evenly, in batches of 16 KiB. The merges are
// assumed, and the sorts are planned as in a broker.
func syntheticTree(t *testing.T, ids []kafka.PartitionID, bytes int64) *layout.Tree {
	const segment, batch, indexEvery = 1 << 30, 16 << 10, 12
	tree, each := layout.NewTree(), int64(layout.RunBytes/len(ids))
	add := func(name func(layout.Life, string) string, size int64) layout.ObjectID {
		id := tree.NextObject
		tree.AddObject(id, name(1, fmt.Sprintf("%d-%020d%s", ids[0].Partition, id, synthetic)), size)
		return id
	}
	do := func(e layout.Entry, data []byte, object layout.ObjectID, at *int64) {
		data = tree.Prepare(&e, data)
		if len(data) > 0 {
			e.At, e.Len, *at = *at, int64(len(data)), *at+int64(len(data))
		}
		check(t, tree.Apply(&e, object))
	}
	records, files := make([]byte, each), map[kafka.PartitionID][3]layout.NodeID{}
	for run := range bytes / layout.RunBytes {
		object, at := add(layout.RunKey, 0), int64(0)
		for _, id := range ids {
			if run%(segment/each) == 0 {
				files[id] = [3]layout.NodeID{tree.NextNode, tree.NextNode + 1, tree.NextNode + 2}
				do(layout.Entry{Op: layout.OpMakeDir, Dir: id}, nil, 0, &at)
				for _, suffix := range []string{"log", "index", "timeindex"} {
					do(layout.Entry{Op: layout.OpWrite, Dir: id, Name: fmt.Sprintf("%020d.%s", run, suffix)}, nil, 0, &at)
				}
			}
			do(layout.Entry{Op: layout.OpAppend, Node: files[id][0]}, records, object, &at)
			if entries := indexEvery * each / batch; run%indexEvery == 0 {
				do(layout.Entry{Op: layout.OpNear, Node: files[id][1]}, records[:entries*8], object, &at)
				do(layout.Entry{Op: layout.OpNear, Node: files[id][2]}, records[:entries*12], object, &at)
			}
		}
		tree.Object(object).Size = at
		if run%64 != 63 {
			continue
		}
		for plan := tree.PlanSort(1, layout.SortAbove); plan != nil; plan = tree.PlanSort(1, layout.SortAbove) {
			for moves, size := tree.NextRun(plan); size > 0; moves, size = tree.NextRun(plan) {
				to := add(layout.Level(1).Key, size)
				for i := range moves {
					moves[i].To = to
				}
				layout.SortMoves(moves)
				check(t, tree.Apply(&layout.Entry{Op: layout.OpMove, Moves: moves}, 0))
			}
			tree.EndSort(plan)
			for _, id := range tree.Unused() {
				tree.Forget(id)
			}
		}
	}
	return tree
}

// synthetic ends the key of an object that consists of zeros, and is not stored.
const synthetic = "-zeros"

// distantBucket takes as long as S3, and keeps no merged objects.
type distantBucket struct{ object.Bucket }

func (b distantBucket) Put(ctx context.Context, key string, body []byte) error {
	time.Sleep(40*time.Millisecond + time.Duration(len(body))*10)
	if strings.HasPrefix(key, "run/") { // 100 MB/s
		return nil
	}
	return b.Bucket.Put(ctx, key, body)
}

func (b distantBucket) Get(ctx context.Context, key string, from, n int64) ([]byte, error) {
	time.Sleep(20*time.Millisecond + time.Duration(n)*10)
	if strings.HasSuffix(key, synthetic) {
		return make([]byte, n), nil
	}
	return b.Bucket.Get(ctx, key, from, n)
}

// peakMemory samples what the process has taken from the system, until the result is called.
func peakMemory() func() (megabytes uint64) {
	debug.FreeOSMemory()
	var peak uint64
	var sampling sync.WaitGroup
	var done atomic.Bool
	sampling.Go(func() {
		for now := new(runtime.MemStats); !done.Load(); time.Sleep(100 * time.Millisecond) {
			runtime.ReadMemStats(now)
			peak = max(peak, now.Sys-now.HeapReleased)
		}
	})
	return func() uint64 { done.Store(true); sampling.Wait(); return peak / 1e6 }
}

// longestPause appends to a partition every millisecond, until the result is called.
func longestPause(t *testing.T, st *object.Store, id kafka.PartitionID) func() time.Duration {
	write(t, st, id, "first")
	f, err := st.Existing(id).Open("a.log")
	check(t, err)
	var longest time.Duration
	var writing sync.WaitGroup
	var done atomic.Bool
	writing.Go(func() {
		for ; !done.Load(); time.Sleep(time.Millisecond) {
			begun := time.Now()
			if err := f.Append([]byte("x")); err != nil {
				t.Error(err)
				return
			}
			longest = max(longest, time.Since(begun))
		}
	})
	return func() time.Duration { done.Store(true); writing.Wait(); return longest }
}

// takeOverIndex lets two stores with such an index take over from a third one, after each has written an image and swept the bucket.
func takeOverIndex(t *testing.T, bytes int64) (takeover, pause time.Duration, megabytes uint64) {
	cloud, ids := storetest.NewCloud(), make([][]kafka.PartitionID, 3)
	for p := range int32(1000) {
		ids[p%3] = append(ids[p%3], partition(p))
	}
	for n := range ids {
		tree := syntheticTree(t, ids[n], bytes/3)
		at, err := object.Rebuilt{Life: 1, Tree: tree}.Commit(t.Context(), cloud)
		check(t, err)
		t.Logf("broker %d: %d objects, an image of %.1f MB", n, tree.Objects(), float64(at.Image.Size)/1e6)
		w := layout.Writer{Stream: strconv.Itoa(n), Life: layout.Life(lives.Add(2))}
		before, err := cloud.Take(t.Context(), w)
		check(t, err)
		check(t, cloud.Begin(t.Context(), w, at.Image, before))
	}
	peak := peakMemory()
	var stores []*object.Store
	for n := range ids {
		st, err := object.Open(t.Context(), object.Config{Stream: strconv.Itoa(n), Life: layout.Life(lives.Add(1)), CacheDir: t.TempDir()}, distantBucket{cloud}, cloud)
		check(t, err)
		defer st.Close()
		stores = append(stores, st)
	}
	var pauses []func() time.Duration
	for n, st := range stores[:2] {
		pauses = append(pauses, longestPause(t, st, partition(int32(1000+n))))
		check(t, st.WriteImage(t.Context()))
	}
	stores[2].Kill()
	begun, before := time.Now(), layout.Life(lives.Add(1))
	var taking sync.WaitGroup
	for n, st := range stores[:2] {
		taking.Go(func() {
			defer st.Hurry()()
			from, err := st.Sealed(t.Context(), "2", before)
			if err == nil {
				err = st.Adopt(t.Context(), from, slices.DeleteFunc(slices.Clone(ids[2]), func(id kafka.PartitionID) bool { return int(id.Partition)%2 == n }))
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	taking.Wait()
	takeover = time.Since(begun)
	for _, st := range stores[:2] {
		check(t, st.WriteImage(t.Context()))
	}
	return takeover, max(pauses[0](), pauses[1]()), peak()
}

// TestAnIndexOfTenTerabytes runs the stores of three brokers with 1,000 partitions in one process.
func TestAnIndexOfTenTerabytes(t *testing.T) {
	tier.Bench(t)
	empty, _, _ := takeOverIndex(t, 3*layout.RunBytes)
	takeover, pause, megabytes := takeOverIndex(t, 10e12)
	t.Logf("takeover %v (empty: %v), longest pause %v, %d MB for three brokers", takeover, empty, pause, megabytes)
	if takeover > empty+3*time.Second || pause > 50*time.Millisecond || megabytes > 3000 {
		tier.TooSlow(t, "the goals are 3 s more, 50 ms, and 1 GB for each broker")
	}
}

// unusedObjects is a bucket with many more objects of an ended life. It lists them as S3 does, and counts their deletions.
type unusedObjects struct {
	object.Bucket
	listing *object.Remote
	deleted atomic.Int64
}

func (b *unusedObjects) Page(ctx context.Context, after string, most int) ([]object.Info, error) {
	return b.listing.Page(ctx, after, most)
}

func (b *unusedObjects) Delete(ctx context.Context, keys ...string) error {
	if strings.HasSuffix(keys[0], synthetic) {
		b.deleted.Add(1)
		return nil
	}
	return b.Bucket.Delete(ctx, keys...)
}

func serveListing(t *testing.T, objects int) *object.Remote {
	s3 := storetest.StartS3(t)
	key := func(n int) string { return layout.RunKey(1<<40, fmt.Sprintf("%020d%s", n, synthetic)) }
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		most, err := strconv.Atoi(query.Get("max-keys"))
		if err != nil {
			s3.ServeHTTP(w, r)
			return
		}
		var page struct {
			XMLName  xml.Name `xml:"ListBucketResult"`
			Contents []struct{ Key string }
		}
		prefix := query.Get("prefix")
		first := sort.Search(objects, func(n int) bool { return prefix+key(n) > query.Get("start-after") })
		for n := first; n < min(first+most, objects); n++ {
			page.Contents = append(page.Contents, struct{ Key string }{prefix + key(n)})
		}
		_ = xml.NewEncoder(w).Encode(page) // the client notices a failure
	}))
	t.Cleanup(server.Close)
	at, err := object.ParseLocation(s3.URL + "&endpoint=" + server.URL)
	check(t, err)
	listing, err := object.Connect(t.Context(), at)
	check(t, err)
	return listing
}

func TestASweepOfMillionsOfObjectsFinishes(t *testing.T) {
	tier.Bench(t)
	const objects = 5_000_000
	cloud := storetest.NewCloud()
	bucket, begun, peak := &unusedObjects{Bucket: cloud, listing: serveListing(t, objects)}, time.Now(), peakMemory()
	st, err := object.Open(t.Context(), object.Config{Stream: "1", Life: layout.Life(lives.Add(1)), CacheDir: t.TempDir(),
		DeleteDelay: time.Millisecond, UpkeepInterval: time.Millisecond}, bucket, cloud)
	check(t, err)
	defer st.Close()
	eventually.Within(t, 20*time.Minute, "all objects are deleted", func() (bool, any) { return bucket.deleted.Load() >= objects, st.Troubles() })
	t.Logf("%v, %d MB", time.Since(begun), peak())
}

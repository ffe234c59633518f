package layout

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
)

// growingTree is the tree of a broker whose partitions get batches at random. It takes merges as given, and plans sorts as a broker does.
type growingTree struct {
	*Tree
	t             *testing.T
	logs, indexes []*Node
	budget        int64
	written       [LastLevel + 1]int64 // bytes
}

// newGrowingTree gives each partition the small files of a real one, at their average sizes.
func newGrowingTree(t *testing.T, partitions int, budget int64) *growingTree {
	g := &growingTree{Tree: NewTree(), t: t, budget: budget}
	for p := range int32(partitions) {
		dir := kafka.PartitionID{Partition: p}
		g.apply(Entry{Op: OpMakeDir, Dir: dir})
		file := func(kind string, size int) *Node {
			name := fmt.Sprintf("%020d.%s", g.NextNode, kind)
			g.apply(Entry{Op: OpWrite, Dir: dir, Name: name, Node: g.NextNode, Inline: make([]byte, size)})
			return g.Lookup(dir, name)
		}
		g.logs = append(g.logs, file("log", 0))
		g.indexes = append(g.indexes, file("index", TailMax/2), file("timeindex", TailMax/2))
		for range 3 {
			file("snapshot", 1250) // 64 fingerprints and a producer
			file("state", 150)
		}
	}
	return g
}

func (g *growingTree) apply(e Entry) {
	if err := g.Apply(&e, 0); err != nil {
		g.t.Fatal(err)
	}
}

func (g *growingTree) add(level Level, size int64) ObjectID {
	g.AddObject(g.NextObject, level.Key(1, fmt.Sprintf("%026d%s", g.NextObject, Guarded)), size)
	g.written[level] += size
	return g.NextObject - 1
}

// write adds runs of a level that have so many bytes of each log.
func (g *growingTree) write(level Level, bytes func(partition int) int64) {
	var object ObjectID
	at := int64(RunBytes)
	for p, log := range g.logs {
		n := bytes(p)
		if at+n > RunBytes {
			object = g.add(level, RunBytes)
			at = 0
		}
		if n == 0 {
			continue
		}
		if spill := int64(170 << 20); (log.Size()+n)/spill > log.Size()/spill { // the tail of one of its indexes is full
			g.Grow(g.indexes[2*p+int(log.Size()/spill%2)], Extent{Object: object, At: RunBytes + at, Len: TailMax})
		}
		g.Grow(log, Extent{Object: object, At: at, Len: n})
		at += n
	}
}

func (g *growingTree) merge(rng *rand.Rand, batch int64) {
	got := make([]int64, len(g.logs))
	for range RunBytes / batch {
		got[rng.IntN(len(got))] += batch
	}
	g.write(0, func(p int) int64 { return got[p] })
}

func (g *growingTree) sort(to Level) bool {
	plan := g.PlanSort(to, g.budget)
	if plan == nil {
		return false
	}
	for moves, size := g.NextRun(plan); size > 0; moves, size = g.NextRun(plan) {
		object := g.add(to, size)
		for i := range moves {
			moves[i].To = object
		}
		SortMoves(moves)
		g.apply(Entry{Op: OpMove, Moves: moves})
	}
	g.EndSort(plan)
	for _, id := range g.Unused() {
		g.Forget(id)
	}
	return true
}

// grow plans all second sorts, but only some first ones: they are all alike, and take most of the time. The others get the average result.
// In the end, a first sort is about to begin.
func (g *growingTree) grow(batch, bytes int64, firstSorts int) {
	rng := rand.New(rand.NewPCG(1, 1))
	sorts := int64(0)
	for sorts < int64(firstSorts) && g.written[0] < bytes {
		g.merge(rng, batch)
		if g.sort(1) {
			sorts++
			g.sort(2)
		}
	}
	each := g.written[1] / sorts
	for have := g.written[0]; have < bytes; have += each {
		g.write(1, func(int) int64 { return each / int64(len(g.logs)) })
		g.sort(2)
	}
	for range each / RunBytes {
		g.merge(rng, batch)
	}
}

func (g *growingTree) extents() (n int) {
	g.each(func(file *Node) { n += len(file.Extents) })
	return n
}

func TestASecondSortJoinsTheResultsOfFirstOnes(t *testing.T) {
	const partitions, budget = 400, 4000 // a first sort has 10 runs, and so 1.6 MB of each partition
	g := newGrowingTree(t, partitions, budget)
	g.grow(16<<10, 100e9, 1000)
	once := int(g.written[1] / (10 * RunBytes) * partitions)
	if g.extents() > once/2 || g.written[2] > g.written[1] {
		t.Errorf("%d extents, and %d with one sort. The levels have written %v bytes", g.extents(), once, g.written)
	}
}

func heapMB() int {
	var now runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&now)
	return int(now.HeapAlloc / 1e6)
}

// TestAnIndexOfTenThousandPartitions counts both trees of a broker, and as much again for Go's garbage.
func TestAnIndexOfTenThousandPartitions(t *testing.T) {
	tier.Bench(t)
	for _, batch := range []int64{16 << 10, 4 << 10} {
		t.Run(fmt.Sprint(batch), func(t *testing.T) {
			before := heapMB()
			g := newGrowingTree(t, 10_000, SortAbove)
			g.grow(batch, 6.7e12, tier.Size("HAWSER_FIRST_SORTS", 3, 3))
			g.IndexKeys()
			image := g.Encode()
			imageMB := len(image) / 1e6
			kept, err := DecodeTree(image)
			if err != nil {
				t.Fatal(err)
			}
			kept.ShareBytes(g.Tree)
			need := 2 * (heapMB() - before)
			t.Logf("batches of %d bytes: %d extents in %d objects, an image of %d MB, %d MB of memory", batch, g.extents(), kept.Objects(), imageMB, need)
			if need > 500 {
				t.Errorf("want at most 500 MB")
			}
		})
	}
}

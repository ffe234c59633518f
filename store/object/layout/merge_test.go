package layout

import (
	"syscall"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
)

func TestOnlyObjectsThatAreCostlyToReadAreMerged(t *testing.T) {
	for name, c := range map[string]struct {
		object, batch       int
		partitions, deleted int32
		merged              bool
	}{
		"large batches":                       {object: 8 << 20, batch: 1 << 20, partitions: 4},
		"small batches of one partition":      {object: 8 << 20, batch: 16 << 10, partitions: 1},
		"small batches of several partitions": {object: 8 << 20, batch: 16 << 10, partitions: 4, merged: true},
		"small objects":                       {object: 1 << 20, batch: 1 << 20, partitions: 1, merged: true},
		"half of the partitions are deleted":  {object: 8 << 20, batch: 1 << 20, partitions: 4, deleted: 2, merged: true},
	} {
		tree := NewTree()
		apply := func(e Entry, object ObjectID) {
			if err := tree.Apply(&e, object); err != nil {
				t.Fatal(err)
			}
		}
		var files []*Node
		for p := range c.partitions {
			dir := kafka.PartitionID{Partition: p}
			apply(Entry{Op: OpMakeDir, Dir: dir}, 0)
			apply(Entry{Op: OpWrite, Dir: dir, Name: "log", Node: tree.NextNode}, 0)
			files = append(files, tree.Lookup(dir, "log"))
		}
		for range mergeAtOnce {
			id := tree.NextObject
			tree.AddObject(id, "flush", int64(c.object))
			for i := range c.object / c.batch {
				tree.Grow(files[i%len(files)], Extent{Object: id, At: int64(i * c.batch), Len: int64(c.batch)})
			}
		}
		for p := range c.deleted {
			apply(Entry{Op: OpRemoveDir, Dir: kafka.PartitionID{Partition: p}}, 0)
		}
		restarted, err := DecodeTree(tree.Encode())
		if err != nil {
			t.Fatal(err)
		}
		if before, after := tree.PlanMerge() != nil, restarted.PlanMerge() != nil; before != c.merged || after != c.merged {
			t.Errorf("%s: merged %v, and after a restart %v", name, before, after)
		}
	}
}

// All reads and writes of a broker wait while a merge is applied. Each small produce request can be an extent of its own.
func TestAMergeOfManyExtentsIsAppliedQuickly(t *testing.T) {
	const extents, size = 200_000, 100
	tree := NewTree()
	for _, e := range []Entry{{Op: OpMakeDir}, {Op: OpWrite, Name: "log", Node: 1}} {
		if err := tree.Apply(&e, 0); err != nil {
			t.Fatal(err)
		}
	}
	file := tree.Lookup(kafka.PartitionID{}, "log")
	for id := range ObjectID(3) {
		tree.AddObject(id+1, "object", extents*size)
	}
	for i := range int64(extents) {
		tree.Grow(file, Extent{Object: ObjectID(2 - i%2), At: i * size, Len: size})
	}
	moves, _ := tree.Copies([]ObjectID{1, 2}, 3)
	begun := cpuTime(t)
	if err := tree.Apply(&Entry{Op: OpMove, Moves: moves}, 0); err != nil {
		t.Fatal(err)
	}
	if took := cpuTime(t) - begun; took > 5*time.Second {
		tier.TooSlow(t, "the merge took %v of CPU time", took)
	}
	if want := (Extent{Object: 3, Len: extents * size}); len(file.Extents) != 1 || file.Extents[0] != want {
		t.Errorf("the file has %d extents, the first is %+v", len(file.Extents), file.Extents[0])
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

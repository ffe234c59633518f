package layout

import (
	"slices"
	"strings"
)

// A merged object has an extent of every busy partition, so the tree would grow with the bytes times the partitions. A sort reads many
// objects and writes as many, each with long extents of a few files.
const (
	// SortAbove is the weight of the scattered objects in a tree, above which they are sorted. It takes about 8 MB of memory.
	SortAbove = 250_000
	// objectWeight is what an object takes in memory and in an image, in extents.
	objectWeight = 8
	// denseBytes is the number of bytes for each unit of weight from which a sort gains too little.
	denseBytes = 2 << 20
	// A sort takes sortPerDir bytes for each directory, and at least sortLeast.
	sortPerDir = 16 << 20
	sortLeast  = 2 << 30
)

// Level is how often the bytes of an object were sorted. With thousands of partitions, the first sort has only a few batches of each, so a
// second one joins the results of many.
type Level int

// LastLevel is never sorted again.
const LastLevel Level = 2

// levelPrefixes begin the names of runs, so that every journal knows their level. Versions with only one sort leave both kinds alone.
var levelPrefixes = [LastLevel + 1]string{"", "sorted-", "sorted-again-"}

// Key names a run of this level.
func (l Level) Key(life Life, random string) string { return RunKey(life, levelPrefixes[l]+random) }

func (o *Object) level() Level {
	name := o.Key[strings.LastIndexByte(o.Key, '/')+1:]
	level := LastLevel
	for !strings.HasPrefix(name, levelPrefixes[level]) {
		level--
	}
	return level
}

func (o *Object) weight() int64 { return int64(o.extents) + objectWeight }

func (o *Object) isScattered() bool {
	return o.Live > 0 && o.Size > 0 && !o.damaged && !o.reserved && o.Live/o.weight() < denseBytes
}

// Sort is a plan to copy the used bytes of some objects into runs, in the order of their files.
type Sort struct {
	objects []ObjectID
	moves   []Move // that are left
}

// PlanSort returns nil unless the scattered objects of the level below to weigh more than the budget, or twice that for a second sort. It
// takes the newest ones, because retention deletes the others first. Merges leave them alone until EndSort.
func (t *Tree) PlanSort(to Level, budget int64) *Sort {
	budget *= int64(to)
	var scattered []ObjectID
	var weight int64
	for id, o := range t.objects {
		if o.isScattered() && o.level() == to-1 {
			scattered, weight = append(scattered, id), weight+o.weight()
		}
	}
	if weight <= budget {
		return nil
	}
	slices.Sort(scattered)
	s, bytes := new(Sort), max(sortLeast, sortPerDir*int64(len(t.dirs)))
	for _, id := range slices.Backward(scattered) {
		o := t.objects[id]
		s.objects, o.reserved = append(s.objects, id), true
		bytes, budget = bytes-o.Live, budget-o.weight()
		if bytes <= 0 || budget <= 0 {
			break
		}
	}
	s.moves, _ = t.Copies(s.objects, 0)
	return s
}

// NextRun returns the copies for the next object of a sort, and its size, which is 0 at the end. It leaves out files and objects that are gone.
func (t *Tree) NextRun(s *Sort) (moves []Move, size int64) {
	for ; len(s.moves) > 0 && (size == 0 || size+s.moves[0].Len <= t.RunLimit); s.moves = s.moves[1:] {
		m := s.moves[0]
		if o := t.objects[m.From]; o != nil && o.Live > 0 && !o.damaged && t.nodes[m.Node] != nil {
			m.ToAt = size
			moves, size = append(moves, m), size+m.Len
		}
	}
	return moves, size
}

// EndSort lets merges take what a sort has left.
func (t *Tree) EndSort(s *Sort) { t.Reserve(s.objects, false) }

package layout

import (
	"cmp"
	"slices"
)

// Limits of merges, in bytes.
const (
	// RunBytes is how large merged objects become, at most by one file's part.
	RunBytes = 64 << 20
	// mergeAtOnce is how many objects of a size class are merged, and mergeMost how many at most.
	mergeAtOnce = 32
	mergeMost   = 1024
	// An object of at least largeObject that consists mostly of extents of at least LongExtent is cheap to read as it is.
	largeObject = 4 << 20
	LongExtent  = 256 << 10
)

// PlanMerge picks objects to merge, nil for none now: many that are of about one size, so that each byte is copied a few times at most,
// or large ones that are mostly unused.
func (t *Tree) PlanMerge() []ObjectID {
	classes := map[int][]ObjectID{}
	var sparse []ObjectID
	var sparseLive int64
	for id, o := range t.objects {
		switch {
		case o.Live == 0 || o.Size == 0 || o.damaged || o.reserved || o.readsWell():
		case o.Live < t.RunLimit/2 && o.Size < t.RunLimit:
			class := 0
			for size := o.Live; size > 256<<10; size /= 8 {
				class++
			}
			classes[class] = append(classes[class], id)
		case o.Live < o.Size/2:
			sparse, sparseLive = append(sparse, id), sparseLive+o.Live
		}
	}
	for class := range 4 {
		list := classes[class]
		if len(list) < mergeAtOnce && t.live(list) < t.RunLimit {
			continue
		}
		return t.oldest(list)
	}
	if sparseLive >= t.RunLimit/2 {
		return t.oldest(sparse)
	}
	return nil
}

// Reserve keeps objects out of other plans, or ends that.
func (t *Tree) Reserve(objects []ObjectID, reserved bool) {
	for _, id := range objects {
		if o := t.objects[id]; o != nil {
			o.reserved = reserved
		}
	}
}

// readsWell reports whether a merge would gain too little to upload the bytes a second time.
func (o *Object) readsWell() bool { return ReadsWell(o.Size, o.long) }

// ReadsWell reports whether merges leave out an object of this size that has so many bytes in long extents.
func ReadsWell(size, long int64) bool { return size >= largeObject && long >= size/4*3 }

func (t *Tree) live(list []ObjectID) (sum int64) {
	for _, id := range list {
		sum += t.objects[id].Live
	}
	return sum
}

// oldest takes objects that fill a run.
func (t *Tree) oldest(list []ObjectID) []ObjectID {
	slices.Sort(list)
	var sum int64
	for i, id := range list {
		sum += t.objects[id].Live
		if sum > t.RunLimit || i >= mergeMost {
			return list[:max(i, 1)]
		}
	}
	return list
}

// Copies lists where the used bytes of objects are, in the order in which a merged object should hold them: by directory, file and offset.
// The places in the new object are filled in.
func (t *Tree) Copies(objects []ObjectID, to ObjectID) (moves []Move, size int64) {
	wanted, oldest := make(map[ObjectID]bool, len(objects)), t.NextObject
	for _, id := range objects {
		wanted[id], oldest = true, min(oldest, id)
	}
	t.each(func(n *Node) {
		for _, e := range n.Extents {
			if e.Object >= oldest && wanted[e.Object] {
				moves = append(moves, Move{Node: n.ID, From: e.Object, At: e.At, Len: e.Len, To: to, ToAt: size})
				size += e.Len
			}
		}
	})
	return moves, size
}

// SortMoves puts moves in the order that an entry needs.
func SortMoves(moves []Move) {
	slices.SortStableFunc(moves, func(a, b Move) int { return cmp.Compare(a.Node, b.Node) })
}

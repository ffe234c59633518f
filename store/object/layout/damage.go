package layout

import "github.com/hawserio/hawser/kafka"

// Holes are the blocks of an object that cannot be read.
type Holes struct {
	All    bool
	Blocks map[int64]bool
}

// Span is the bytes of a file from From (inclusive) to To (exclusive).
type Span struct{ From, To int64 }

// Lost lists the bytes of a file that are in the holes of objects, in order. holes has them by key.
func (t *Tree) Lost(n *Node, holes map[string]Holes) (lost []Span) {
	for _, e := range n.Extents {
		o := t.objects[e.Object]
		if o == nil {
			continue
		}
		h, damaged := holes[o.Key]
		for block := e.At / BlockBytes; damaged && block*BlockBytes < e.At+e.Len; block++ {
			if !h.All && !h.Blocks[block] {
				continue
			}
			from, to := e.Start+max(block*BlockBytes-e.At, 0), e.Start+min((block+1)*BlockBytes-e.At, e.Len)
			if last := len(lost) - 1; last >= 0 && lost[last].To == from {
				lost[last].To = to
				continue
			}
			lost = append(lost, Span{from, to})
		}
	}
	return lost
}

// DamagedFile is a file with bytes in the holes of an object.
type DamagedFile struct {
	Dir  kafka.PartitionID
	Name string
	Lost []Span
}

// Damaged lists the files that have lost bytes, by the key of the object. It reads the tree once.
func (t *Tree) Damaged(holes map[string]Holes) map[string][]DamagedFile {
	keys := map[ObjectID]string{}
	for id, o := range t.objects {
		if _, damaged := holes[o.Key]; damaged {
			keys[id] = o.Key
		}
	}
	files := map[string][]DamagedFile{}
	for dir, names := range t.dirs {
		for name, n := range names {
			parts := map[string][]Extent{}
			for _, e := range n.Extents {
				if key, damaged := keys[e.Object]; damaged {
					parts[key] = append(parts[key], e)
				}
			}
			for key, extents := range parts {
				if lost := t.Lost(&Node{Extents: extents}, holes); lost != nil {
					files[key] = append(files[key], DamagedFile{dir, name, lost})
				}
			}
		}
	}
	return files
}

// Used returns the sizes of the complete objects that files need, by key.
func (t *Tree) Used() map[string]int64 {
	sizes := make(map[string]int64, len(t.objects))
	for _, o := range t.objects {
		if o.Live > 0 && o.Size > 0 {
			sizes[o.Key] = o.Size
		}
	}
	return sizes
}

// MarkDamaged keeps damaged objects out of merges, which would fail again and again. All others are merged.
func (t *Tree) MarkDamaged(holes map[string]Holes) {
	for _, o := range t.objects {
		_, o.damaged = holes[o.Key]
	}
}

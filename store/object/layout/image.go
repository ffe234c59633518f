package layout

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// Encode is the image of a tree: all files and the objects that they need.
func (t *Tree) Encode() []byte {
	used := map[ObjectID]Object{}
	for id, o := range t.objects {
		if o.Live > 0 {
			used[id] = *o
		}
	}
	return t.encode(t.Dirs(), used)
}

// EncodePart is the image of some directories. It leaves out those that do not exist.
func (t *Tree) EncodePart(ids []kafka.PartitionID) []byte {
	ids = slices.DeleteFunc(slices.Clone(ids), func(id kafka.PartitionID) bool { return !t.HasDir(id) })
	used := map[ObjectID]Object{}
	part := Tree{NextNode: t.NextNode, NextObject: t.NextObject, dirs: t.dirs}
	for _, id := range ids {
		for _, n := range t.dirs[id] {
			for _, e := range n.Extents {
				used[e.Object] = *t.objects[e.Object]
			}
		}
	}
	return part.encode(ids, used)
}

func (t *Tree) encode(ids []kafka.PartitionID, used map[ObjectID]Object) []byte {
	b := binary.AppendUvarint(nil, entryVersion)
	b = appendNumbers(b, int64(t.NextNode), int64(t.NextObject))
	b = appendObjects(b, used)
	ids = slices.SortedFunc(slices.Values(ids), compareIDs)
	b = appendNumbers(b, int64(len(ids)))
	for _, id := range ids {
		b = appendDir(appendID(b, id), t.dirs[id])
	}
	b = appendNumbers(b, int64(len(t.aside)))
	for _, where := range slices.Sorted(maps.Keys(t.aside)) {
		b = appendDir(appendText(b, where), t.aside[where])
	}
	return b
}

func appendObjects(b []byte, objects map[ObjectID]Object) []byte {
	b = appendNumbers(b, int64(len(objects)))
	for _, id := range slices.Sorted(maps.Keys(objects)) {
		b = appendNumbers(b, int64(id), objects[id].Size)
		b = appendText(b, objects[id].Key)
	}
	return b
}

func appendDir(b []byte, dir map[string]*Node) []byte {
	b = appendNumbers(b, int64(len(dir)))
	for _, name := range slices.Sorted(maps.Keys(dir)) {
		n := dir[name]
		b = appendText(b, name)
		b = appendNumbers(b, int64(n.ID))
		b = appendText(b, string(n.Inline))
		b = appendNumbers(b, int64(len(n.Extents)))
		for _, e := range n.Extents {
			b = appendNumbers(b, int64(e.Object), e.At, e.Len)
		}
		b = appendText(b, string(n.Tail))
	}
	return b
}

// DecodeTree reads an image.
func DecodeTree(b []byte) (*Tree, error) {
	r := &reader{rest: b}
	r.version()
	t := NewTree()
	nextNode, nextObject := NodeID(r.number()), ObjectID(r.number())
	for id, o := range r.objects() {
		t.AddObject(id, o.Key, o.Size)
	}
	for range r.count(17) {
		id := r.id()
		t.dirs[id] = r.dir(t)
	}
	for range r.count(1) {
		where := r.text()
		t.aside[where] = r.dir(t)
	}
	t.NextNode, t.NextObject = max(t.NextNode, nextNode), max(t.NextObject, nextObject)
	if r.bad || len(r.rest) > 0 {
		return nil, fmt.Errorf("read the image of the store: %w", errDamaged)
	}
	return t, nil
}

func (r *reader) objects() map[ObjectID]Object {
	n := r.count(3)
	objects := make(map[ObjectID]Object, n)
	for range n {
		id := ObjectID(r.number())
		size := r.number()
		objects[id] = Object{Key: r.text(), Size: size}
	}
	return objects
}

// dir reads a directory into a tree that has its objects.
func (r *reader) dir(t *Tree) map[string]*Node {
	dir := r.files()
	for _, n := range dir {
		n.links, t.nodes[n.ID], t.NextNode = 1, n, max(t.NextNode, n.ID+1)
		for _, e := range n.Extents {
			r.bad = !t.count(e, 1) || r.bad
		}
	}
	return dir
}

// files reads what appendDir wrote.
func (r *reader) files() map[string]*Node {
	count := r.count(5)
	files := make(map[string]*Node, count)
	for range count {
		name := r.text()
		n := &Node{ID: NodeID(r.number()), Inline: []byte(r.text())}
		extents := r.count(3)
		n.Extents = make([]Extent, 0, extents)
		for range extents {
			n.Extents = append(n.Extents, Extent{Start: n.Size(), Object: ObjectID(r.number()), At: r.number(), Len: r.number()})
		}
		n.Tail = []byte(r.text())
		files[name] = n
	}
	return files
}

// ShareBytes lets a copy of a tree use the same memory for keys, names and small files, which never change.
func (t *Tree) ShareBytes(original *Tree) {
	for id, n := range t.nodes {
		n.Inline = original.nodes[id].Inline
		n.Tail = original.nodes[id].Tail
	}
	for id, o := range t.objects {
		o.Key = original.objects[id].Key
	}
	for id, dir := range t.dirs {
		shared := make(map[string]*Node, len(dir))
		for name := range original.dirs[id] {
			shared[name] = dir[name]
		}
		t.dirs[id] = shared
	}
}

// Replay makes the changes of a flush that was committed as ref.
func (t *Tree) Replay(f *Flush, ref Ref) error {
	t.AddObject(f.Object, ref.Key, ref.Size)
	for id, o := range f.Others {
		t.AddObject(id, o.Key, o.Size)
	}
	for i := range f.Entries {
		if err := t.Apply(&f.Entries[i], f.Object); err != nil {
			return err
		}
	}
	return nil
}

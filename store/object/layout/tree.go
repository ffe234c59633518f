// Package layout decides which bytes of which objects make up the files of a store. It keeps the tree of directories and files,
// applies the entries of the journal to it, encodes both, and plans which objects to merge. Package store/object carries out what it
// decides; package storetest crashes stores that are built on it. It does no I/O.
package layout

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// Life is one run of a broker that writes to the bucket. A later run has a higher number.
type Life int64

// Ref names an object that was committed, and the part of it that is needed to find everything else.
type Ref struct {
	Key  string `json:"key"`
	Size int64  `json:"size"` // of the object, in bytes
	// At and Len are where the entries of a flush are in its object. An image is read whole.
	At  int64 `json:"at,omitempty"`
	Len int64 `json:"len,omitempty"`
	// CRC is the CRC-32C of these bytes.
	CRC uint32 `json:"crc"`
}

// ObjectID numbers an object in a tree. Numbers are never used again.
type ObjectID uint64

// NodeID numbers a file's content in a tree. Numbers are never used again.
type NodeID uint64

// Extent is a part of a file that lies in one object.
type Extent struct {
	Start  int64 // where it begins in the file, in bytes
	Object ObjectID
	At     int64 // where it begins in the object, in bytes
	Len    int64 // in bytes
}

// end is where the extent ends in the file, exclusive.
func (e Extent) end() int64 { return e.Start + e.Len }

// Node is the content of a file: a few bytes that are kept with the tree, then extents, then a few bytes again. Its bytes never change, but
// a file may grow.
type Node struct {
	ID      NodeID
	Inline  []byte
	Extents []Extent // in order, without gaps
	Tail    []byte
	links   int // names that mean it, and open files
}

// Size is the length of the content, in bytes.
func (n *Node) Size() int64 { return n.TailAt() + int64(len(n.Tail)) }

// TailAt is where the tail begins in the file, in bytes.
func (n *Node) TailAt() int64 {
	if len(n.Extents) == 0 {
		return int64(len(n.Inline))
	}
	return n.Extents[len(n.Extents)-1].end()
}

// Find returns copies of the extents that hold bytes of [from, to).
func (n *Node) Find(from, to int64) []Extent {
	i, _ := slices.BinarySearchFunc(n.Extents, from, func(e Extent, at int64) int {
		if e.end() <= at {
			return -1
		}
		return 1
	})
	k := i
	for k < len(n.Extents) && n.Extents[k].Start < to {
		k++
	}
	return slices.Clone(n.Extents[i:k])
}

// Object is an object that holds bytes of files.
type Object struct {
	Key      string
	Size     int64 // in bytes; 0 while it is being written
	Live     int64 // bytes of it that files consist of; shared bytes count for each file
	long     int64 // the part of Live that is in extents of at least LongExtent
	extents  int32 // that lie in it. With the flags, it fills one word, which saves a quarter of the memory
	damaged  bool  // it cannot be merged. This is not stored
	reserved bool  // a merge or a sort is about to replace it. This is not stored
	// Shared says that another journal may refer to the object, too. It is not stored: a later life takes every object for shared.
	Shared bool
}

// Tree is all directories and files of a store.
type Tree struct {
	dirs    map[kafka.PartitionID]map[string]*Node
	aside   map[string]map[string]*Node // directories that were set aside, by their new names
	nodes   map[NodeID]*Node
	objects map[ObjectID]*Object
	byKey   map[string]ObjectID // nil until IndexKeys
	// NextNode and NextObject are the next free numbers.
	NextNode   NodeID
	NextObject ObjectID
	// RunLimit is the size of the objects that merges and sorts plan, in bytes. It is not stored.
	RunLimit int64
}

// NewTree is an empty tree.
func NewTree() *Tree {
	return &Tree{
		dirs: map[kafka.PartitionID]map[string]*Node{}, aside: map[string]map[string]*Node{},
		nodes: map[NodeID]*Node{}, objects: map[ObjectID]*Object{}, NextNode: 1, NextObject: 1, RunLimit: RunBytes,
	}
}

// Dirs lists the directories, in no order.
func (t *Tree) Dirs() []kafka.PartitionID { return slices.Collect(maps.Keys(t.dirs)) }

// HasDir reports whether there is such a directory.
func (t *Tree) HasDir(id kafka.PartitionID) bool { return t.dirs[id] != nil }

// HasAside reports whether a directory was set aside under this name.
func (t *Tree) HasAside(name string) bool { return t.aside[name] != nil }

// Lookup finds the content that a name means, nil for none.
func (t *Tree) Lookup(id kafka.PartitionID, name string) *Node { return t.dirs[id][name] }

// Names lists the names of a directory, sorted.
func (t *Tree) Names(id kafka.PartitionID) []string { return slices.Sorted(maps.Keys(t.dirs[id])) }

// Object finds an object, nil if the tree does not know it.
func (t *Tree) Object(id ObjectID) *Object { return t.objects[id] }

// AddObject makes an object known, before an entry refers to it.
func (t *Tree) AddObject(id ObjectID, key string, size int64) {
	t.NextObject = max(t.NextObject, id+1)
	if t.byKey != nil && key != "" {
		t.byKey[key] = id
	}
	if o := t.objects[id]; o != nil {
		o.Key, o.Size = key, size
		return
	}
	t.objects[id] = &Object{Key: key, Size: size}
}

// Unused lists the objects that no file needs.
func (t *Tree) Unused() []ObjectID {
	var list []ObjectID
	for id, o := range t.objects {
		if o.Live == 0 {
			list = append(list, id)
		}
	}
	slices.Sort(list)
	return list
}

// Forget drops an object that no file needs.
func (t *Tree) Forget(id ObjectID) {
	if o := t.objects[id]; o != nil && o.Live == 0 {
		delete(t.objects, id)
		if t.byKey[o.Key] == id {
			delete(t.byKey, o.Key)
		}
	}
}

// TailMax is how many bytes at the end of a file are kept with the tree, so that whoever opens it need not read objects for them.
const TailMax = 4 << 10

// errUnknown says that an entry names something that is not there: the journal is not what was written.
var errUnknown = errors.New("the journal refers to something that does not exist")

// Apply makes the change that an entry describes. The data of the entry is in the given object.
func (t *Tree) Apply(e *Entry, object ObjectID) error {
	dir := t.dirs[e.Dir]
	if dir == nil && e.Op.inDir() {
		return nil // the directory was removed while somebody still had it open
	}
	switch e.Op {
	case OpMakeDir:
		if dir == nil {
			t.dirs[e.Dir] = map[string]*Node{}
		}
	case OpRemoveDir:
		t.drop(dir)
		delete(t.dirs, e.Dir)
	case OpSetAside:
		if dir != nil {
			t.aside[e.To] = dir
			delete(t.dirs, e.Dir)
		}
	case OpWrite:
		n := t.node(e.Node)
		n.Inline = e.Inline
		t.link(dir, e.Name, n)
		if e.Len > 0 {
			t.Grow(n, Extent{Object: object, At: e.At, Len: e.Len})
		}
	case OpAppend, OpSpill, OpNear:
		if n := t.nodes[e.Node]; n != nil { // else nobody can find it any more
			t.extend(n, e, object)
		}
	case OpRename:
		n := dir[e.Name]
		if n == nil {
			return fmt.Errorf("%w: rename %s", errUnknown, e.Name)
		}
		n.links++ // it must not be dropped on the way
		t.unlink(dir, e.Name)
		t.link(dir, e.To, n)
		n.links--
	case OpRemove:
		t.unlink(dir, e.Name)
	case OpPrefix:
		return t.prefix(dir, e)
	case OpMove:
		t.move(e)
	case OpAdopt:
		return t.adopt(e.Listings)
	default:
		return fmt.Errorf("%w: operation %d", errUnknown, e.Op)
	}
	return nil
}

// extend adds what an entry says to a file.
func (t *Tree) extend(n *Node, e *Entry, object ObjectID) {
	if e.Op == OpNear {
		if len(e.tail) != len(n.Tail)+len(e.Inline) || !bytes.HasPrefix(e.tail, n.Tail) {
			e.tail = slices.Concat(n.Tail, e.Inline) // readers may have the old one
		}
		n.Tail = e.tail
		return
	}
	if e.Op == OpSpill {
		n.Tail = nil
	}
	t.Grow(n, Extent{Object: object, At: e.At, Len: e.Len})
}

// Prepare gives an entry the number that it needs, and decides where its data is kept. It returns what is to be stored in the object.
func (t *Tree) Prepare(e *Entry, data []byte) []byte {
	switch e.Op {
	case OpWrite, OpPrefix:
		e.Node = t.NextNode
	case OpAppend, OpNear:
		n := t.nodes[e.Node]
		if n == nil {
			return data
		}
		if e.Op == OpNear && len(n.Tail)+len(data) <= TailMax {
			e.Inline = slices.Clone(data)
			return nil
		}
		e.Op = OpAppend
		if len(n.Tail) > 0 {
			e.Op = OpSpill
			return slices.Concat(n.Tail, data)
		}
	}
	return data
}

// node makes a new node.
func (t *Tree) node(id NodeID) *Node {
	n := &Node{ID: id}
	t.nodes[id] = n
	t.NextNode = max(t.NextNode, id+1)
	return n
}

// link makes a name mean n, and nothing else.
func (t *Tree) link(dir map[string]*Node, name string, n *Node) {
	n.links++
	t.unlink(dir, name)
	dir[name] = n
}

// Retain keeps the content of an open file when its last name goes. It is called on the tree that files are read from.
func (t *Tree) Retain(n *Node) { n.links++ }

// Release ends a Retain.
func (t *Tree) Release(n *Node) { t.release(n) }

func (t *Tree) unlink(dir map[string]*Node, name string) {
	if n := dir[name]; n != nil {
		delete(dir, name)
		t.release(n)
	}
}

func (t *Tree) release(n *Node) {
	n.links--
	if n.links > 0 {
		return
	}
	delete(t.nodes, n.ID)
	for _, e := range n.Extents {
		t.count(e, -1)
	}
}

func (t *Tree) drop(dir map[string]*Node) {
	for _, name := range slices.Collect(maps.Keys(dir)) {
		t.unlink(dir, name)
	}
}

// count notes that an extent is used once more, or once less. It reports whether the tree knows its object.
func (t *Tree) count(e Extent, sign int64) bool {
	o := t.objects[e.Object]
	if o != nil {
		o.Live, o.extents = o.Live+sign*e.Len, o.extents+int32(sign)
		if e.Len >= LongExtent {
			o.long += sign * e.Len
		}
	}
	return o != nil
}

// Grow appends an extent to a file.
func (t *Tree) Grow(n *Node, e Extent) {
	e.Start = n.Size()
	if n.links == 0 {
		n.Extents = join(n.Extents, e)
		return
	}
	t.count(e, 1)
	n.Extents = t.joinCounted(n.Extents, e)
}

// joinCounted is join for extents that are counted. Two short ones can become a long one.
func (t *Tree) joinCounted(list []Extent, e Extent) []Extent {
	joined := join(list, e)
	if len(joined) == len(list) {
		both := joined[len(joined)-1]
		t.count(Extent{Object: e.Object, Len: both.Len - e.Len}, -1)
		t.count(e, -1)
		t.count(both, 1)
	}
	return joined
}

// join appends an extent, as a part of the last one if it continues it.
func join(list []Extent, e Extent) []Extent {
	if k := len(list); k > 0 {
		last := &list[k-1]
		if last.Object == e.Object && last.At+last.Len == e.At {
			last.Len += e.Len
			return list
		}
	}
	if len(list) == cap(list) {
		list = withRoom(list)
	}
	return append(list, e)
}

// withRoom copies a list, with room for a few more extents. append would double it, and extents take most of a tree's memory.
func withRoom(list []Extent) []Extent { return append(make([]Extent, 0, roomFor(len(list))), list...) }

func roomFor(extents int) int { return extents + extents/8 + 1 }

// prefix makes a new file of the first bytes of another.
func (t *Tree) prefix(dir map[string]*Node, e *Entry) error {
	from := dir[e.Name]
	if from == nil || from.Size() < e.Len {
		return fmt.Errorf("%w: the first %d bytes of %s", errUnknown, e.Len, e.Name)
	}
	n := t.node(e.Node)
	n.Inline = from.Inline[:min(int64(len(from.Inline)), e.Len)]
	n.links++
	for _, x := range from.Extents {
		if x.Start >= e.Len {
			break
		}
		x.Len = min(x.Len, e.Len-x.Start)
		t.Grow(n, x)
	}
	if at := from.TailAt(); at < e.Len {
		n.Tail = from.Tail[: e.Len-at : e.Len-at]
	}
	t.link(dir, e.To, n)
	n.links--
	return nil
}

// move has files use the bytes' new places. Files that were changed since the move was planned keep the old places where they
// must; the old object is then needed a little longer.
func (t *Tree) move(e *Entry) {
	for i := 0; i < len(e.Moves); {
		k := i
		for k < len(e.Moves) && e.Moves[k].Node == e.Moves[i].Node {
			k++
		}
		if n := t.nodes[e.Moves[i].Node]; n != nil {
			t.moveNode(n, e.Moves[i:k])
		}
		i = k
	}
}

func (t *Tree) moveNode(n *Node, moves []Move) {
	// A file can have many thousands of extents, and the whole store waits.
	byPlace := func(a, b Move) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.At, b.At)) }
	moves = slices.SortedFunc(slices.Values(moves), byPlace)
	first := slices.IndexFunc(n.Extents, func(x Extent) bool { return moves[0].From <= x.Object && x.Object <= moves[len(moves)-1].From })
	if first < 0 {
		return
	}
	moved := n.Extents[:first] // in place, because the list only gets shorter
	for _, x := range n.Extents[first:] {
		i, found := slices.BinarySearchFunc(moves, Move{From: x.Object, At: x.At}, byPlace)
		if !found {
			i = max(i-1, 0)
		}
		if m := moves[i]; m.From == x.Object && m.At <= x.At && x.At+x.Len <= m.At+m.Len {
			t.count(x, -1)
			x.Object, x.At = m.To, m.ToAt+x.At-m.At
			t.count(x, 1)
		}
		moved = t.joinCounted(moved, x)
	}
	if cap(moved) > roomFor(len(moved))+8 {
		moved = withRoom(moved)
	}
	n.Extents = moved
}

// each calls f for every file, in the order of directories and names.
func (t *Tree) each(f func(*Node)) {
	ids := t.Dirs()
	slices.SortFunc(ids, compareIDs)
	for _, id := range ids {
		for _, name := range t.Names(id) {
			f(t.dirs[id][name])
		}
	}
	for _, where := range slices.Sorted(maps.Keys(t.aside)) {
		dir := t.aside[where]
		for _, name := range slices.Sorted(maps.Keys(dir)) {
			f(dir[name])
		}
	}
}

func compareIDs(a, b kafka.PartitionID) int {
	return cmp.Or(slices.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Partition, b.Partition))
}

// Keys adds the keys of all objects that the tree knows.
func (t *Tree) Keys(to map[string]bool) {
	for _, o := range t.objects {
		to[o.Key] = true
	}
}

// Objects is how many objects the tree knows.
func (t *Tree) Objects() int { return len(t.objects) }

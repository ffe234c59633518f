package layout

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// book is a tree with the bytes of its objects, and what each file should hold.
type book struct {
	*testing.T
	rng     *rand.Rand
	tree    *Tree
	objects map[ObjectID][]byte
	want    map[string]string // by directory and name
	flush   *Flush
}

func newBook(t *testing.T, seed uint64) *book {
	return &book{T: t, rng: rand.New(rand.NewPCG(seed, 5)), tree: NewTree(), objects: map[ObjectID][]byte{}, want: map[string]string{}}
}

func (b *book) begin() {
	b.flush = &Flush{Object: b.tree.NextObject, Others: map[ObjectID]Object{}}
	b.tree.AddObject(b.flush.Object, "", 0)
}

func (b *book) apply(e Entry, text string) {
	if data := b.tree.Prepare(&e, []byte(text)); len(data) > 0 {
		object := b.objects[b.flush.Object]
		e.At, e.Len = int64(len(object)), int64(len(data))
		b.objects[b.flush.Object] = append(object, data...)
	}
	if err := b.tree.Apply(&e, b.flush.Object); err != nil {
		b.Fatal(err)
	}
	b.flush.Entries = append(b.flush.Entries, e)
}

func (b *book) text(most int) string {
	return strings.Repeat(fmt.Sprint(b.rng.IntN(10)), 1+b.rng.IntN(most))
}

func (b *book) step() {
	id := kafka.PartitionID{Partition: int32(b.rng.IntN(3))}
	name, other := string(rune('a'+b.rng.IntN(4))), string(rune('a'+b.rng.IntN(4)))
	if !b.tree.HasDir(id) {
		b.apply(Entry{Op: OpMakeDir, Dir: id}, "")
		return
	}
	key := func(name string) string { return fmt.Sprint(id.Partition, name) }
	n := b.tree.Lookup(id, name)
	switch pick := b.rng.IntN(20); {
	case n == nil || pick < 2:
		text := b.text(30)
		b.apply(Entry{Op: OpWrite, Dir: id, Name: name, Inline: []byte("head")}, text)
		b.want[key(name)] = "head" + text
	case pick < 8:
		text := b.text(30)
		b.apply(Entry{Op: OpAppend, Node: n.ID}, text)
		b.want[key(name)] += text
	case pick < 12:
		text := b.text(TailMax / 2)
		b.apply(Entry{Op: OpNear, Node: n.ID}, text)
		b.want[key(name)] += text
	case pick < 14:
		size := b.rng.Int64N(n.Size() + 1)
		b.apply(Entry{Op: OpPrefix, Dir: id, Name: name, To: other, Len: size}, "")
		b.want[key(other)] = b.want[key(name)][:size]
	case pick < 16 && name != other:
		b.apply(Entry{Op: OpRename, Dir: id, Name: name, To: other}, "")
		b.want[key(other)] = b.want[key(name)]
		delete(b.want, key(name))
	case pick < 18:
		b.apply(Entry{Op: OpRemove, Dir: id, Name: name}, "")
		delete(b.want, key(name))
	case pick == 19 && b.rng.IntN(4) == 0:
		b.apply(Entry{Op: OpRemoveDir, Dir: id}, "")
		for _, name := range []string{"a", "b", "c", "d"} {
			delete(b.want, key(name))
		}
	}
}

// merge plans on an older tree, as the store does, and moves the bytes now.
func (b *book) merge(planned *Tree) {
	var some []ObjectID
	for id, o := range planned.objects {
		if o.Live > 0 && b.rng.IntN(2) == 0 {
			some = append(some, id)
		}
	}
	slices.Sort(some)
	to := b.tree.NextObject
	moves, size := planned.Copies(some, to)
	if size == 0 {
		return
	}
	for _, m := range moves {
		b.objects[to] = append(b.objects[to], b.objects[m.From][m.At:m.At+m.Len]...)
	}
	SortMoves(moves)
	b.tree.AddObject(to, "run", size)
	b.flush.Others[to] = Object{Key: "run", Size: size}
	b.apply(Entry{Op: OpMove, Moves: moves}, "")
}

// check compares a tree's files with what they should hold, using only objects that the tree says are used.
func (b *book) check(t *Tree) {
	b.Helper()
	files := 0
	for _, id := range t.Dirs() {
		for _, name := range t.Names(id) {
			files++
			n := t.Lookup(id, name)
			content := slices.Clone(n.Inline)
			for _, e := range n.Find(0, n.Size()) {
				if t.Object(e.Object).Live == 0 {
					b.Fatalf("object %d is in use and counted as unused", e.Object)
				}
				content = append(content, b.objects[e.Object][e.At:e.At+e.Len]...)
			}
			content = append(content, n.Tail...)
			if want := b.want[fmt.Sprint(id.Partition, name)]; string(content) != want || n.Size() != int64(len(want)) {
				b.Fatalf("%s of partition %d holds %q, want %q", name, id.Partition, content, want)
			}
		}
	}
	if files != len(b.want) {
		b.Fatalf("there are %d files, want %d", files, len(b.want))
	}
}

// TestReplayGivesTheSameFiles makes random changes and merges, and replays their entries on another tree, which is sometimes read from its image.
func TestReplayGivesTheSameFiles(t *testing.T) {
	for seed := range uint64(300) {
		b := newBook(t, seed)
		kept := NewTree()
		for range 30 {
			b.begin()
			for range b.rng.IntN(12) {
				b.step()
			}
			if b.rng.IntN(3) == 0 {
				b.merge(kept)
			}
			again, err := DecodeFlush(b.flush.Encode(nil))
			if err == nil {
				err = kept.Replay(again, Ref{Key: "wal", Size: int64(len(b.objects[b.flush.Object]))})
			}
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			if b.rng.IntN(5) == 0 {
				if kept, err = DecodeTree(kept.Encode()); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
			b.check(b.tree)
			b.check(kept)
			for _, id := range kept.Unused() {
				if b.tree.Object(id).Live > 0 {
					t.Fatalf("seed %d: object %d is unused after a replay and used before", seed, id)
				}
			}
		}
	}
}

// FuzzDecode reads what nobody wrote: it must end in an error, or in a tree that can be written again.
func FuzzDecode(f *testing.F) {
	b := newBook(&testing.T{}, 1)
	b.begin()
	for range 40 {
		b.step()
	}
	f.Add(b.tree.Encode())
	f.Add(b.flush.Encode(nil))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if tree, err := DecodeTree(raw); err == nil {
			if _, err := DecodeTree(tree.Encode()); err != nil {
				t.Errorf("an image that was read cannot be read again: %v", err)
			}
		}
		if flush, err := DecodeFlush(raw); err == nil {
			_ = NewTree().Replay(flush, Ref{Key: "k"}) // an error is right where it refers to files that are not there
		}
	})
}

func TestFlushesAreClosedInTime(t *testing.T) {
	pace := Pace{Interval: 250 * time.Millisecond, Bytes: 1000, Rest: 10 * time.Second}
	for name, c := range map[string]struct {
		now  Filling
		want time.Duration
	}{
		"nothing to do":             {Filling{Awaited: true}, -1},
		"the first after a rest":    {Filling{Changes: 1, Awaited: true, Since: time.Second}, 0},
		"soon after another":        {Filling{Changes: 1, Awaited: true, Since: 100 * time.Millisecond}, 150 * time.Millisecond},
		"full":                      {Filling{Changes: 1, Bytes: 1000}, 0},
		"half full and growing":     {Filling{Changes: 1, Awaited: true, ForClient: true, Bytes: 500, Quiet: time.Millisecond}, 9 * time.Millisecond},
		"half full and stalled":     {Filling{Changes: 1, Awaited: true, ForClient: true, Bytes: 500, Quiet: stallTime}, 0},
		"the rest of a burst":       {Filling{Changes: 1, Awaited: true, ForClient: true, Bytes: 1, AfterFull: true, Quiet: stallTime}, 0},
		"a backlog without room":    {Filling{Changes: 1, Awaited: true, Bytes: 500, Backlog: true, Quiet: time.Second}, stallTime},
		"a backlog that stalls":     {Filling{Changes: 1, Awaited: true, Bytes: 500, Backlog: true, Quiet: stallTime, Alone: stallTime}, 0},
		"little of a backlog":       {Filling{Changes: 1, Awaited: true, Bytes: 1, Backlog: true, AfterFull: true, Quiet: stallTime, Alone: stallTime}, pace.Interval},
		"a client beside a backlog": {Filling{Changes: 1, Awaited: true, ForClient: true, Bytes: 500, Backlog: true, Since: pace.Interval}, 0},
		"a backlog and a slow PUT":  {Filling{Changes: 1, Awaited: true, Bytes: 500, Backlog: true, Since: time.Second}, stallTime},
		"the end of a copy":         {Filling{Changes: 1, Awaited: true, Bytes: 1, AfterFull: true, Quiet: stallTime, Alone: stallTime}, pace.Interval},
		"small and stalled":         {Filling{Changes: 1, Awaited: true, ForClient: true, Bytes: 499, Quiet: stallTime}, 250 * time.Millisecond},
		"nobody waits for it":       {Filling{Changes: 1, Age: 4 * time.Second, Since: time.Hour}, 6 * time.Second},
		"nobody waited for it long": {Filling{Changes: 1, Age: 11 * time.Second}, 0},
	} {
		if got := pace.Due(c.now); got != c.want {
			t.Errorf("%s: due in %v, want %v", name, got, c.want)
		}
	}
}

func TestHistoryThatTheLedgerLacksIsSeen(t *testing.T) {
	known := map[string]Committed{"1": {Life: 7, Covered: 10, Flushes: make([]Ref, 2)}, "2": {Life: 9}}
	key := func(stream string, life Life, n, committed uint64) string {
		return FlushKey(Writer{stream, life}, n, committed, "x")
	}
	for key, ok := range map[string]bool{
		key("1", 7, 12, 11): true, key("1", 7, 14, 12): true, key("1", 6, 99, 98): true, key("2", 9, 1, 0): true, "wal/other": true,
		key("1", 7, 14, 13): false, key("1", 8, 1, 0): false, key("2", 9, 2, 1): false, key("3", 5, 1, 0): false,
	} {
		if err := CheckHistory(known, []string{key}); (err == nil) != ok {
			t.Errorf("%s: %v", key, err)
		}
	}
}

package storetest

import (
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
)

// Journal is an in-memory store whose changes are entries of one ordered journal, as in store/object. A crash keeps a prefix of
// the journal, with at least all changes before the last Settle.
type Journal struct {
	*object.Files
	log *journalLog
}

var _ store.Store = (*Journal)(nil)

// journalLog implements object.Log. The bytes of all files are in one object.
type journalLog struct {
	mu   sync.Mutex
	live *layout.Tree
	kept *layout.Tree // without the changes in todo
	todo []layout.Entry
	done uint64 // number of the changes before todo
	data []byte // only grows, so a crashed copy can share it
	hook func(Op) error
}

const journalObject = layout.ObjectID(1)

// NewJournal returns an empty store.
func NewJournal() *Journal {
	l := &journalLog{live: layout.NewTree(), kept: layout.NewTree()}
	for _, t := range []*layout.Tree{l.live, l.kept} {
		t.AddObject(journalObject, "memory", 0)
	}
	return &Journal{object.NewFiles(l), l}
}

// Hook calls h before each operation that changes something, as in Memory.
func (j *Journal) Hook(h func(Op) error) {
	j.log.mu.Lock()
	defer j.log.mu.Unlock()
	j.log.hook = h
}

// Crash returns the store as another process finds it.
func (j *Journal) Crash(seed uint64) *Journal {
	l := j.log
	l.mu.Lock()
	defer l.mu.Unlock()
	kept := copyTree(l.kept)
	done := rand.New(rand.NewPCG(seed, 3)).IntN(len(l.todo) + 1)
	for i := range l.todo[:done] {
		apply(kept, &l.todo[i])
	}
	after := &journalLog{live: kept, kept: copyTree(kept), data: l.data[:len(l.data):len(l.data)]}
	return &Journal{object.NewFiles(after), after}
}

// copyTree copies a tree through its encoded image.
func copyTree(t *layout.Tree) *layout.Tree {
	same, err := layout.DecodeTree(t.Encode())
	if err != nil {
		panic(err)
	}
	same.AddObject(journalObject, "memory", 0)
	return same
}

func apply(t *layout.Tree, e *layout.Entry) {
	if err := t.Apply(e, journalObject); err != nil {
		panic(err)
	}
}

// Close does nothing.
func (j *Journal) Close() error { return nil }

var opKinds = map[layout.Op]string{layout.OpMakeDir: "mkdir", layout.OpRemoveDir: "rmdir", layout.OpSetAside: "aside", layout.OpWrite: "atomic",
	layout.OpAppend: "append", layout.OpNear: "append", layout.OpRename: "rename", layout.OpRemove: "remove", layout.OpPrefix: "copy"}

// Do makes a change, after the hook.
func (l *journalLog) Do(e *layout.Entry, data []byte, check func(*layout.Tree) error) error {
	l.mu.Lock()
	hook := l.hook
	l.mu.Unlock()
	if hook != nil {
		op := Op{opKinds[e.Op], e.Dir, e.Name}
		if err := hook(op); err != nil {
			return &opError{op, err}
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if check != nil {
		if err := check(l.live); err != nil {
			return err
		}
	}
	data = l.live.Prepare(e, data)
	if len(data) > 0 {
		e.At, e.Len = int64(len(l.data)), int64(len(data))
		l.data = append(l.data, data...)
	}
	apply(l.live, e)
	l.todo = append(l.todo, *e)
	return nil
}

// View calls look with the tree.
func (l *journalLog) View(look func(*layout.Tree)) { l.Change(look) }

// Change calls f with the tree when a file is opened or closed.
func (l *journalLog) Change(f func(*layout.Tree)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(l.live)
}

// Read reads from memory.
func (l *journalLog) Read(_ *object.File, e layout.Extent, from int64, p []byte) error {
	l.mu.Lock()
	data := l.data
	l.mu.Unlock()
	copy(p, data[e.At+from:e.At+e.Len])
	return nil
}

// Ahead does nothing, because everything is in memory.
func (l *journalLog) Ahead([]layout.Extent) {}

// Settle makes all changes durable.
func (l *journalLog) Settle(id kafka.PartitionID) error {
	l.mu.Lock()
	hook, waiting := l.hook, len(l.todo)
	l.mu.Unlock()
	if hook != nil && waiting > 0 {
		if err := hook(Op{Kind: "settle", Dir: id}); err != nil {
			return fmt.Errorf("settle: %w", err)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.todo {
		apply(l.kept, &l.todo[i])
	}
	l.done += uint64(len(l.todo))
	l.todo = nil
	return nil
}

// SettleQuickly implements object.Log.
func (l *journalLog) SettleQuickly(id kafka.PartitionID, _ func(uint64)) error { return l.Settle(id) }

// Expedite implements object.Log. Only Settle makes changes durable here.
func (l *journalLog) Expedite(kafka.PartitionID) {}

// ChangesIn implements object.Log.
func (l *journalLog) ChangesIn(kafka.PartitionID) (last, durable uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.done + uint64(len(l.todo)), l.done
}

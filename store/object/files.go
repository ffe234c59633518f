// Package object keeps the files of partitions as parts of objects in a bucket of S3, Azure or Google. Every change of a file or directory
// is an entry of one ordered journal. Package layout decides what the files consist of; this package does the I/O. Package broker
// opens the store; commitlog writes to it as it does to a disk.
package object

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object/layout"
)

// Log has the tree of files and the journal of its changes.
type Log interface {
	// Do makes a change atomically, unless check rejects it. It stores data, completes the entry, and applies it to the trees and the
	// journal. The caller can reuse data afterwards.
	Do(e *layout.Entry, data []byte, check func(*layout.Tree) error) error
	// View passes the tree to look, which must not change or keep it.
	View(look func(*layout.Tree))
	// Change is View for changes that do not belong in the journal, such as open files.
	Change(func(*layout.Tree))
	// Read fills p with bytes of an extent, starting from bytes after its start.
	Read(f *File, e layout.Extent, from int64, p []byte) error
	// Ahead announces which extents will probably be read next.
	Ahead(extents []layout.Extent)
	// Settle waits until all changes to a directory are durable.
	Settle(id kafka.PartitionID) error
	// Expedite and SettleQuickly are store.Quick for a directory.
	Expedite(id kafka.PartitionID)
	SettleQuickly(id kafka.PartitionID, progress func(durable uint64)) error
	// ChangesIn is store.Numbered for a directory.
	ChangesIn(id kafka.PartitionID) (last, durable uint64)
}

// inlineMax is the maximum size of a file that is stored in the tree, so that opening thousands of partitions does not read an
// object for each.
const inlineMax = 4 << 10

// Files shows a Log as the directories and files of a store.
type Files struct {
	log Log

	mu   sync.Mutex
	made map[kafka.PartitionID]bool // directories that may not be durable yet; guarded by mu
}

// NewFiles returns the files of a log.
func NewFiles(log Log) *Files { return &Files{log: log, made: map[kafka.PartitionID]bool{}} }

// Partitions lists the directories.
func (s *Files) Partitions() (ids []kafka.PartitionID, err error) {
	s.log.View(func(t *layout.Tree) { ids = t.Dirs() })
	return ids, nil
}

// Dir opens a directory. If it does not exist, Dir creates it durably.
func (s *Files) Dir(id kafka.PartitionID) (store.Dir, error) {
	dir, err := s.NewDir(id)
	if err == nil {
		err = s.log.Settle(id)
	}
	return dir, err
}

// NewDir opens a directory. A new one is durable after its next Settle, or after SyncNames.
func (s *Files) NewDir(id kafka.PartitionID) (store.Dir, error) {
	exists := false
	s.log.View(func(t *layout.Tree) { exists = t.HasDir(id) })
	if !exists {
		if err := s.log.Do(&layout.Entry{Op: layout.OpMakeDir, Dir: id}, nil, nil); err != nil {
			return nil, fmt.Errorf("create partition directory: %w", err)
		}
		s.mu.Lock()
		s.made[id] = true
		s.mu.Unlock()
	}
	return &fileDir{s.log, id}, nil
}

// Existing opens a directory without creating it. Changes have no effect if it does not exist.
func (s *Files) Existing(id kafka.PartitionID) store.Dir { return &fileDir{s.log, id} }

// SyncNames makes all new directories durable together.
func (s *Files) SyncNames() error {
	s.mu.Lock()
	made := slices.Collect(maps.Keys(s.made))
	s.mu.Unlock()
	for _, id := range made {
		if err := s.log.Settle(id); err != nil {
			return fmt.Errorf("create partition directories: %w", err)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range made {
		delete(s.made, id)
	}
	return nil
}

// Remove durably deletes a directory.
func (s *Files) Remove(id kafka.PartitionID) error {
	exists := false
	s.log.View(func(t *layout.Tree) { exists = t.HasDir(id) })
	if !exists {
		return nil
	}
	err := s.log.Do(&layout.Entry{Op: layout.OpRemoveDir, Dir: id}, nil, nil)
	if err == nil {
		err = s.log.Settle(id)
	}
	if err != nil {
		return fmt.Errorf("remove partition directory: %w", err)
	}
	return nil
}

// SetAside durably renames a directory.
func (s *Files) SetAside(id kafka.PartitionID) (where string, err error) {
	s.log.View(func(t *layout.Tree) {
		where = "set-aside/" + id.String()
		for n := 1; t.HasAside(where); n++ {
			where = fmt.Sprintf("set-aside/%s.%d", id, n)
		}
	})
	err = s.log.Do(&layout.Entry{Op: layout.OpSetAside, Dir: id, To: where}, nil, func(t *layout.Tree) error {
		if !t.HasDir(id) {
			return store.ErrNotExist
		}
		return nil
	})
	if err == nil {
		err = s.log.Settle(id)
	}
	if err != nil {
		return "", fmt.Errorf("move partition directory aside: %w", err)
	}
	return where, nil
}

var (
	_ store.Distant = (*fileDir)(nil)
	_ store.Quick   = (*fileDir)(nil)
)

// fileDir is a directory.
type fileDir struct {
	log Log
	id  kafka.PartitionID
}

// rereadMax limits how much a new leader must read of a busy partition.
const rereadMax = 256 << 10

// RereadMax implements store.Distant.
func (d *fileDir) RereadMax() int64 { return rereadMax }

// Changes implements store.Numbered.
func (d *fileDir) Changes() (last, durable uint64) { return d.log.ChangesIn(d.id) }

// SettleQuickly implements store.Quick.
func (d *fileDir) SettleQuickly(progress func(uint64)) error {
	return d.log.SettleQuickly(d.id, progress)
}

// Expedite implements store.Quick.
func (d *fileDir) Expedite() { d.log.Expedite(d.id) }

func (d *fileDir) Settle() error { return d.log.Settle(d.id) }

// SyncDir does nothing: changes become durable in order, with the next Settle.
func (d *fileDir) SyncDir() error { return nil }

func (d *fileDir) List() (infos []store.Info, err error) {
	d.log.View(func(t *layout.Tree) {
		for _, name := range t.Names(d.id) {
			infos = append(infos, store.Info{Name: name, Size: t.Lookup(d.id, name).Size()})
		}
	})
	return infos, nil
}

// exists checks that there is a file with this name.
func (d *fileDir) exists(t *layout.Tree, name string) error {
	if t.Lookup(d.id, name) == nil {
		return fmt.Errorf("%s: %w", name, store.ErrNotExist)
	}
	return nil
}

// free checks that there is no file with this name.
func (d *fileDir) free(t *layout.Tree, name string) error {
	if t.Lookup(d.id, name) != nil {
		return fmt.Errorf("%s: %w", name, store.ErrExist)
	}
	return nil
}

func (d *fileDir) Create(name string) (store.File, error) {
	err := d.log.Do(&layout.Entry{Op: layout.OpWrite, Dir: d.id, Name: name}, nil, func(t *layout.Tree) error { return d.free(t, name) })
	if err != nil {
		return nil, err
	}
	return d.Open(name)
}

func (d *fileDir) Open(name string) (store.File, error) {
	f, err := d.open(name)
	if err != nil {
		return nil, err
	}
	return f, nil
}

func (d *fileDir) open(name string) (f *File, err error) {
	d.log.Change(func(t *layout.Tree) {
		if err = d.exists(t, name); err == nil {
			f = &File{log: d.log, node: t.Lookup(d.id, name), dir: d.id, name: name}
			t.Retain(f.node)
		}
	})
	return f, err
}

func (d *fileDir) ReadFile(name string) ([]byte, error) {
	f, err := d.open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it reports nothing
	content := make([]byte, f.Size())
	if _, err := f.ReadAt(content, 0); err != nil && len(content) > 0 {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return content, nil
}

func (d *fileDir) WriteAtomic(name string, content []byte) error {
	e := &layout.Entry{Op: layout.OpWrite, Dir: d.id, Name: name}
	if len(content) <= inlineMax {
		e.Inline, content = slices.Clone(content), nil
	}
	return d.log.Do(e, content, nil)
}

func (d *fileDir) WriteHint(name string, content []byte) error { return d.WriteAtomic(name, content) }

func (d *fileDir) Cut(name string, size int64) error {
	return d.log.Do(&layout.Entry{Op: layout.OpPrefix, Dir: d.id, Name: name, To: name, Len: size}, nil, func(t *layout.Tree) error {
		if err := d.exists(t, name); err != nil {
			return err
		}
		if have := t.Lookup(d.id, name).Size(); have < size {
			return fmt.Errorf("%s has %d bytes, not %d", name, have, size)
		}
		return nil
	})
}

func (d *fileDir) Rename(from, to string) error {
	return d.log.Do(&layout.Entry{Op: layout.OpRename, Dir: d.id, Name: from, To: to}, nil,
		func(t *layout.Tree) error { return d.exists(t, from) })
}

func (d *fileDir) Remove(name string) error {
	exists := false
	d.log.View(func(t *layout.Tree) { exists = t.Lookup(d.id, name) != nil })
	if !exists {
		return nil
	}
	return d.log.Do(&layout.Entry{Op: layout.OpRemove, Dir: d.id, Name: name}, nil, nil)
}

// File is an open file.
type File struct {
	log  Log
	node *layout.Node
	dir  kafka.PartitionID
	name string // its name when it was opened
	once sync.Once
	runs runs
}

// errMoved means that the bytes were moved to another object after the extents were looked up.
var errMoved = errors.New("the bytes are in another object now")

// ReadAt reads from memory, the cache or the bucket.
func (f *File) ReadAt(p []byte, at int64) (n int, err error) {
	for range 3 {
		if n, err = f.readAt(p, at); !errors.Is(err, errMoved) && !errors.Is(err, ErrNoObject) {
			break
		}
	}
	return n, err
}

func (f *File) readAt(p []byte, at int64) (int, error) {
	var inline, tail []byte
	var extents []layout.Extent
	var size int64
	f.log.View(func(*layout.Tree) {
		inline, tail, size = f.node.Inline, f.node.Tail, f.node.Size()
		extents = f.node.Find(at, at+int64(len(p)))
	})
	if at >= size {
		return 0, io.EOF
	}
	want := p[:min(int64(len(p)), size-at)]
	f.readAhead(at, int64(len(want)))
	done := 0
	if at < int64(len(inline)) {
		done = copy(want, inline[at:])
	}
	for _, e := range extents {
		from := at + int64(done) - e.Start
		n := min(len(want)-done, int(e.Len-from))
		if err := f.log.Read(f, e, from, want[done:done+n]); err != nil {
			return done, fmt.Errorf("read %s at %d: %w", f.name, at, err)
		}
		done += n
	}
	if done < len(want) {
		done += copy(want[done:], tail[at+int64(done)-(size-int64(len(tail))):])
	}
	if done < len(p) {
		return done, io.EOF
	}
	return done, nil
}

// Append adds bytes to the journal.
func (f *File) Append(p []byte) error { return f.append(p, false) }

// AppendCold implements store.Cold. The bytes are still cached for a consumer that reads the file.
func (f *File) AppendCold(p []byte) error { return f.append(p, !f.runs.active()) }

func (f *File) append(p []byte, cold bool) error {
	if len(p) == 0 {
		return nil
	}
	return f.log.Do(&layout.Entry{Op: layout.OpAppend, Cold: cold, Dir: f.dir, Name: f.name, Node: f.node.ID}, p, nil)
}

// AppendNear implements store.Near. The bytes are stored in the tree until there are too many.
func (f *File) AppendNear(p []byte) error {
	if len(p) == 0 {
		return nil
	}
	return f.log.Do(&layout.Entry{Op: layout.OpNear, Dir: f.dir, Name: f.name, Node: f.node.ID}, p, nil)
}

// Sync does nothing: changes become durable in order, with the next Settle.
func (f *File) Sync() error { return nil }

// StartWriteback does nothing, because the journal is uploaded continuously.
func (f *File) StartWriteback(int64, int64) {}

// Uncache does nothing, because the size of the cache is limited.
func (f *File) Uncache(int64, int64) {}

// Size returns the length in bytes.
func (f *File) Size() (size int64) {
	f.log.View(func(*layout.Tree) { size = f.node.Size() })
	return size
}

// OSFile returns nil, because there is no file on a disk.
func (f *File) OSFile() *os.File { return nil }

// Close releases the content.
func (f *File) Close() error {
	f.once.Do(func() { f.log.Change(func(t *layout.Tree) { t.Release(f.node) }) })
	return nil
}

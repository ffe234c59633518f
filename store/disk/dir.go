package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/store"
)

// node is an open file. Guarded by Store.mu.
type node struct {
	handles int
	path    string // its current name, "" after it was removed
	// moved is set before its name can belong to other bytes. It then stays out of the journal. It needs no lock.
	moved atomic.Bool
}

// Dir is the directory of one partition.
type Dir struct {
	store *Store
	path  string
}

var _ store.Dir = (*Dir)(nil)

// join returns the path of a name. Only hawser chooses the names, so a separator in a name is a bug.
func (d *Dir) join(name string) string {
	if name == "" || strings.ContainsRune(name, filepath.Separator) {
		panic(fmt.Sprintf("BUG: %q is no file name", name))
	}
	return filepath.Join(d.path, name)
}

// List returns the names and sizes, sorted by name.
func (d *Dir) List() ([]store.Info, error) {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return nil, fmt.Errorf("list partition directory: %w", notExist(err))
	}
	infos := make([]store.Info, 0, len(entries))
	for _, entry := range entries {
		if entry.IsDir() || strings.HasSuffix(entry.Name(), tempSuffix) {
			continue
		}
		info, err := entry.Info()
		if errors.Is(err, os.ErrNotExist) {
			continue // removed meanwhile
		}
		if err != nil {
			return nil, fmt.Errorf("list partition directory: %w", err)
		}
		infos = append(infos, store.Info{Name: entry.Name(), Size: info.Size()})
	}
	return infos, nil
}

// Create creates an empty file.
func (d *Dir) Create(name string) (store.File, error) {
	d.store.changing.RLock()
	defer d.store.changing.RUnlock()
	if err := d.cancelVanished(d.join(name)); err != nil {
		return nil, fmt.Errorf("create file: %w", err)
	}
	return d.open(name, os.O_RDWR|os.O_CREATE|os.O_EXCL)
}

// cancelVanished keeps a replay from writing the bytes of a file that somebody has removed by hand into its successor.
func (d *Dir) cancelVanished(path string) error {
	if len(d.store.journal.holders([]string{journalName(path)})) == 0 {
		return nil
	}
	if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := errors.Join(d.SyncDir(), syncDir(d.store.root)); err != nil {
		return err
	}
	return d.store.journal.cancel(d.store.holders([]string{path}))
}

// Open opens a file.
func (d *Dir) Open(name string) (store.File, error) { return d.open(name, os.O_RDWR) }

func (d *Dir) open(name string, flags int) (store.File, error) {
	path := d.join(name)
	// Register the path before the file is opened, so that a Cut in between sees it.
	n := d.store.retain(path)
	f, err := os.OpenFile(path, flags, 0o644)
	if err != nil {
		d.store.release(n)
		return nil, fmt.Errorf("open file: %w", notExist(err))
	}
	info, err := f.Stat()
	if err != nil {
		d.store.release(n)
		return nil, errors.Join(fmt.Errorf("open file: %w", err), f.Close())
	}
	file := &File{f: f, store: d.store, path: path, name: journalName(path), node: n, alone: true}
	file.size.Store(info.Size())
	file.syncedTo = info.Size()
	return file, nil
}

func (s *Store) retain(path string) *node {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.nodes[path]
	if n == nil {
		n = &node{path: path}
		s.nodes[path] = n
	}
	n.handles++
	return n
}

func (s *Store) release(n *node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.handles--
	if n.handles == 0 && n.path != "" {
		delete(s.nodes, n.path)
	}
}

// nameless separates the open files at a path from this name. It needs mu.
func (s *Store) nameless(path string) {
	if n := s.nodes[path]; n != nil {
		n.path = ""
		n.moved.Store(true)
		delete(s.nodes, path)
	}
}

// journalName returns the path of a partition's file below the root.
func journalName(path string) string {
	dir := path[:strings.LastIndexByte(path, filepath.Separator)]
	return path[strings.LastIndexByte(dir, filepath.Separator)+1:]
}

// holders keeps the files at these paths from adding to the journal, and returns those that it has bytes of.
func (s *Store) holders(paths []string) []*File {
	names := make([]string, len(paths))
	s.mu.Lock()
	for i, path := range paths {
		names[i] = journalName(path)
		if n := s.nodes[path]; n != nil {
			n.moved.Store(true)
		}
	}
	s.mu.Unlock()
	return s.journal.holders(names)
}

// leaveJournal must succeed before files are cut, replaced, moved or removed. Otherwise, a replay would bring their bytes back. They are
// synced first, because a crash can come before that change.
func (s *Store) leaveJournal(paths ...string) error {
	files := s.holders(paths)
	for _, f := range files {
		if plant.On("journal-canceled-early") {
			break
		}
		if err := f.flush(); err != nil {
			return err
		}
	}
	return s.journal.cancel(files)
}

// ReadFile returns the content of a small file.
func (d *Dir) ReadFile(name string) ([]byte, error) {
	content, err := os.ReadFile(d.join(name))
	if err != nil {
		return nil, fmt.Errorf("read file: %w", notExist(err))
	}
	return content, nil
}

// WriteAtomic replaces the content of a small file.
func (d *Dir) WriteAtomic(name string, content []byte) error {
	d.store.changing.RLock()
	defer d.store.changing.RUnlock()
	path := d.join(name)
	if err := d.store.leaveJournal(path); err != nil {
		return fmt.Errorf("replace file: %w", err)
	}
	return errors.Join(WriteAtomic(path, content), d.store.hints.part(path))
}

// WriteAtomic durably replaces the content of a small file outside of partitions.
func WriteAtomic(path string, content []byte) error {
	err := writeTemp(path, func(f *os.File) error {
		_, err := f.Write(content)
		return err
	})
	if err != nil {
		return fmt.Errorf("replace file: %w", err)
	}
	return nil
}

// TempName is the name of the file that WriteAtomic leaves if it is interrupted. The next call replaces it.
func TempName(name string) string { return name + tempSuffix }

// Remove deletes a file, so that a power failure does not bring it back.
func Remove(path string) error {
	if err := os.Remove(path); err != nil {
		return err
	}
	return syncDir(filepath.Dir(path))
}

// writeTemp writes a temporary file, syncs it, and renames it to path.
func writeTemp(path string, fill func(*os.File) error) error {
	temp := TempName(path)
	f, err := os.OpenFile(temp, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return notExist(err)
	}
	err = fill(f)
	if err == nil {
		err = syncAll(f)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(temp))
	}
	if err := os.Rename(temp, path); err != nil {
		return err
	}
	return syncDir(filepath.Dir(path))
}

// WriteHint overwrites one sector in place.
func (d *Dir) WriteHint(name string, content []byte) error {
	d.store.changing.RLock()
	defer d.store.changing.RUnlock()
	if len(content) > store.HintMax {
		panic(fmt.Sprintf("BUG: hint %s has %d bytes", name, len(content)))
	}
	path := d.join(name)
	f, seen := d.store.hints.take(path)
	if f == nil {
		var err error
		if f, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o644); err != nil {
			return fmt.Errorf("write hint: %w", notExist(err))
		}
	}
	if _, err := f.WriteAt(content, 0); err != nil {
		return errors.Join(fmt.Errorf("write hint: %w", err), f.Close())
	}
	if err := d.store.hints.keep(path, f, seen); err != nil {
		return fmt.Errorf("write hint: %w", err)
	}
	return nil
}

// Cut truncates a file: in place if nobody uses it, otherwise by replacing it with a shorter copy.
func (d *Dir) Cut(name string, size int64) error {
	d.store.changing.RLock()
	defer d.store.changing.RUnlock()
	path := d.join(name)
	info, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("truncate file: %w", notExist(err))
	}
	if info.Size() < size {
		return fmt.Errorf("truncate file: %s has %d bytes, not %d", name, info.Size(), size)
	}
	// A crash can have left the copy of an earlier Cut, which can be as large as a segment.
	if err := os.Remove(TempName(path)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("truncate file: %w", err)
	}
	if err := d.store.leaveJournal(path); err != nil {
		return fmt.Errorf("truncate file: %w", err)
	}
	done, err := d.truncateUnused(path, size)
	if err == nil && !done {
		if err = truncateByCopy(path, size); err == nil {
			d.store.mu.Lock()
			d.store.nameless(path)
			d.store.mu.Unlock()
			err = d.store.hints.part(path)
		}
	}
	if err != nil {
		return fmt.Errorf("truncate file: %w", err)
	}
	return nil
}

// truncateUnused truncates a file in place, unless somebody has it open, or a snapshot or a socket refers to its bytes. It waits for the disk
// without mu, because a failover truncates thousands of files.
func (d *Dir) truncateUnused(path string, size int64) (done bool, err error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return false, err
	}
	if pageInUse(f, size) {
		err = syncData(f) // the page may only be dirty
	}
	if err == nil {
		done, err = d.truncateOpen(f, size)
	}
	if done && err == nil {
		err = syncAll(f)
	}
	return done, errors.Join(err, f.Close())
}

func (d *Dir) truncateOpen(f *os.File, size int64) (done bool, err error) {
	d.store.mu.Lock()
	defer d.store.mu.Unlock() // so that nobody opens it between the check and the truncation
	if d.store.nodes[f.Name()] != nil || isInSnapshot(f.Name()) {
		return false, nil
	}
	// After sendfile, a socket refers to the pages of the file until the bytes are delivered. A truncation writes zeros into the page
	// where it cuts, and the consumer would get them (rule T9). That is still better than a full volume.
	if pageInUse(f, size) && d.RoomForCopy(size) == nil {
		return false, nil
	}
	return true, f.Truncate(size)
}

func truncateByCopy(path string, size int64) error {
	source, err := os.Open(path)
	if err != nil {
		return err
	}
	defer source.Close()
	return writeTemp(path, func(f *os.File) error {
		_, err := f.ReadFrom(io.LimitReader(source, size))
		return err
	})
}

// Rename renames a file, and replaces a file that has the new name.
func (d *Dir) Rename(from, to string) error {
	d.store.changing.RLock()
	defer d.store.changing.RUnlock()
	source, target := d.join(from), d.join(to)
	if err := d.store.leaveJournal(source, target); err != nil {
		return fmt.Errorf("rename file: %w", err)
	}
	d.store.mu.Lock()
	defer d.store.mu.Unlock()
	if err := os.Rename(source, target); err != nil {
		return fmt.Errorf("rename file: %w", notExist(err))
	}
	d.store.nameless(target)
	if err := errors.Join(d.store.hints.part(source), d.store.hints.part(target)); err != nil {
		return fmt.Errorf("rename file: %w", err)
	}
	if n := d.store.nodes[source]; n != nil {
		n.path = target
		n.moved.Store(true)
		d.store.nodes[target] = n
		delete(d.store.nodes, source)
	}
	return nil
}

// Remove deletes a file.
func (d *Dir) Remove(name string) error {
	d.store.changing.RLock()
	defer d.store.changing.RUnlock()
	path := d.join(name)
	if err := d.store.leaveJournal(path); err != nil {
		return fmt.Errorf("remove file: %w", err)
	}
	d.store.mu.Lock()
	defer d.store.mu.Unlock()
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("remove file: %w", err)
	}
	d.store.nameless(path)
	if err := d.store.hints.part(path); err != nil {
		return fmt.Errorf("remove file: %w", err)
	}
	return nil
}

// SyncDir makes names durable.
func (d *Dir) SyncDir() error { return syncDir(d.path) }

// Settle does nothing, because every change is durable when its call returns.
func (d *Dir) Settle() error { return nil }

func syncDir(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("sync directory: %w", notExist(err))
	}
	if err := errors.Join(syncAll(f), f.Close()); err != nil {
		return fmt.Errorf("sync directory: %w", err)
	}
	return nil
}

// notExist adds the error of package store to an error of the system.
func notExist(err error) error {
	switch {
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("%w: %w", store.ErrNotExist, err)
	case errors.Is(err, os.ErrExist):
		return fmt.Errorf("%w: %w", store.ErrExist, err)
	}
	return err
}

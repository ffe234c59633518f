// Package disk stores partitions in a directory of the local file system. Each partition has its own directory, named <topic
// id>-<partition>. broker creates the store, and commitlog and partition use it through package store. It does not depend on
// batches and offsets.
//
// The bytes of a file are durable after fdatasync, and its name after fsync of the directory. A file is replaced by writing,
// syncing and renaming a new one, and fsync of the directory. Small appends of all files share the syncs of one journal.
package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

const (
	lockName     = "lock"
	setAsideName = "set-aside"
	// removedSuffix marks a directory that is being removed.
	removedSuffix = ".removed"
	tempSuffix    = ".tmp"
)

// Store is a directory of partitions. Its methods can be called concurrently.
type Store struct {
	root    string
	lock    *Lock
	journal *journal
	// uncanceled has the files of removed directories that the journal still has bytes of, by the path of the directory.
	uncanceled sync.Map

	room  atomic.Int64 // bytes that Room can grant without asking the system
	space func(dir string) (total, free int64, err error)
	names func(dir string) (total, free int64, err error) // number of files that the volume can have in total, and how many more

	made        atomic.Int64 // directories created since Open
	namesMu     sync.Mutex
	namesSynced int64 // number of these directories with durable names; guarded by namesMu

	// changing is held for reading during each change of a file or a name, and for writing during a snapshot. It is locked before mu.
	changing sync.RWMutex

	mu sync.Mutex
	// nodes has an entry for each open path, so Cut knows whether a file is in use. Guarded by mu.
	nodes map[string]*node
	hints *hints
}

var (
	_ store.Store    = (*Store)(nil)
	_ store.DirMaker = (*Store)(nil)
)

// Open opens or creates the directory, and locks it, so that no other process can use it. It returns an error for a directory
// that a newer version has written.
func Open(root string) (*Store, error) {
	if err := os.MkdirAll(root, 0o755); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	lock, err := LockFile(filepath.Join(root, lockName))
	if err != nil {
		if errors.Is(err, syscall.EWOULDBLOCK) {
			err = fmt.Errorf("%w. Another hawser probably uses this directory. Stop it, or use another directory", err)
		}
		return nil, fmt.Errorf("lock data directory %s: %w", root, err)
	}
	s := &Store{root: root, lock: lock, space: volumeSpace, names: volumeNames, nodes: map[string]*node{}, hints: newHints()}
	if err := s.recover(); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	s.journal.keepUp()
	return s, nil
}

// recover finishes what a crash has interrupted.
func (s *Store) recover() error {
	format, err := readFormat(s.root)
	if err != nil {
		return err
	}
	// A killed process may have changed names that are not durable yet. From now on, they count as durable.
	if err := syncDir(s.root); err != nil {
		return err
	}
	if err := s.finishRemovals(); err != nil {
		return err
	}
	s.journal, err = openJournal(s, format)
	return err
}

// finishRemovals finishes removals that a crash interrupted.
func (s *Store) finishRemovals() error {
	entries, err := os.ReadDir(s.root)
	if err != nil {
		return fmt.Errorf("list data directory: %w", err)
	}
	for _, entry := range entries {
		if entry.IsDir() && strings.HasSuffix(entry.Name(), removedSuffix) {
			if err := os.RemoveAll(filepath.Join(s.root, entry.Name())); err != nil {
				return fmt.Errorf("finish removal: %w", err)
			}
		}
	}
	return nil
}

// Partitions lists the partition directories.
func (s *Store) Partitions() ([]kafka.PartitionID, error) {
	entries, err := os.ReadDir(s.root)
	if err != nil {
		return nil, fmt.Errorf("list partitions: %w", err)
	}
	var ids []kafka.PartitionID
	for _, entry := range entries {
		if id, ok := parseName(entry.Name()); ok && entry.IsDir() {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

// parseName parses the name of a directory. The topic id can contain hyphens too.
func parseName(name string) (kafka.PartitionID, bool) {
	dash := strings.LastIndexByte(name, '-')
	if dash < 0 {
		return kafka.PartitionID{}, false
	}
	topic, err := kafka.ParseTopicID(name[:dash])
	if err != nil {
		return kafka.PartitionID{}, false
	}
	partition, err := strconv.ParseInt(name[dash+1:], 10, 32)
	id := kafka.PartitionID{Topic: topic, Partition: int32(partition)}
	return id, err == nil && partition >= 0 && id.String() == name
}

func (s *Store) path(id kafka.PartitionID) string { return filepath.Join(s.root, id.String()) }

// Dir opens or creates the directory of a partition.
func (s *Store) Dir(id kafka.PartitionID) (store.Dir, error) {
	dir, err := s.dir(id)
	if err == nil {
		err = s.SyncNames()
	}
	if err != nil {
		return nil, fmt.Errorf("create partition directory: %w", err)
	}
	return dir, nil
}

// NewDir is like Dir, but does not sync the name. SyncNames does that for many directories together.
func (s *Store) NewDir(id kafka.PartitionID) (store.Dir, error) {
	dir, err := s.dir(id)
	if err != nil {
		return nil, fmt.Errorf("create partition directory: %w", err)
	}
	return dir, nil
}

// SyncNames makes the names of partition directories durable. It does nothing if no directory was created.
func (s *Store) SyncNames() error {
	s.namesMu.Lock()
	defer s.namesMu.Unlock()
	made := s.made.Load()
	if made == s.namesSynced {
		return nil
	}
	if err := syncDir(s.root); err != nil {
		return err
	}
	s.namesSynced = made
	return nil
}

func (s *Store) dir(id kafka.PartitionID) (*Dir, error) {
	s.changing.RLock()
	defer s.changing.RUnlock()
	path := s.path(id)
	if err := s.cancelRemoved(path); err != nil {
		return nil, err
	}
	err := os.Mkdir(path, 0o755)
	if err != nil && !errors.Is(err, os.ErrExist) {
		return nil, err
	}
	if err == nil {
		s.made.Add(1)
	}
	return &Dir{store: s, path: path}, nil
}

// Remove deletes the directory of a partition. It first renames the directory, so that a crash leaves no incomplete partition.
func (s *Store) Remove(id kafka.PartitionID) error {
	s.changing.RLock()
	defer s.changing.RUnlock()
	path := s.path(id)
	gone := path + removedSuffix
	if err := s.cancelRemoved(path); err != nil {
		return fmt.Errorf("remove partition directory: %w", err)
	}
	if err := os.RemoveAll(gone); err != nil {
		return fmt.Errorf("remove partition directory: %w", err)
	}
	files, err := s.forget(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = s.leaveJournal(files...)
	}
	if err == nil || errors.Is(err, store.ErrFailed) { // a partition whose sync has failed can still be deleted
		err = os.Rename(path, gone)
	}
	if held := s.holders(files); err == nil && len(held) > 0 {
		s.uncanceled.Store(path, held)
		err = s.cancelRemoved(path)
	}
	if err = errors.Join(err, s.hints.partAll(files)); err != nil {
		return fmt.Errorf("remove partition directory: %w", err)
	}
	if err := syncDir(s.root); err != nil {
		return fmt.Errorf("remove partition directory: %w", err)
	}
	if err := os.RemoveAll(gone); err != nil {
		return fmt.Errorf("remove partition directory: %w", err)
	}
	return nil
}

// cancelRemoved must succeed before the name of a directory is used again. If its files could not be synced, the journal has the only
// copy of their bytes, and keeps it until the removal is durable.
func (s *Store) cancelRemoved(path string) error {
	files, is := s.uncanceled.Load(path)
	if !is {
		return nil
	}
	if err := syncDir(s.root); err != nil {
		return err
	}
	if err := s.journal.cancel(files.([]*File)); err != nil {
		return err
	}
	s.uncanceled.Delete(path)
	return nil
}

// SetAside moves the directory of a partition to set-aside/.
func (s *Store) SetAside(id kafka.PartitionID) (string, error) {
	s.changing.RLock()
	defer s.changing.RUnlock()
	aside := filepath.Join(s.root, setAsideName)
	if err := os.MkdirAll(aside, 0o755); err != nil {
		return "", fmt.Errorf("move partition directory aside: %w", err)
	}
	where, err := freeName(filepath.Join(aside, id.String()))
	if err != nil {
		return "", fmt.Errorf("move partition directory aside: %w", err)
	}
	files, err := s.forget(s.path(id))
	if err == nil {
		err = s.leaveJournal(files...)
	}
	if err == nil {
		err = os.Rename(s.path(id), where)
	}
	if err = errors.Join(err, s.hints.partAll(files)); err != nil {
		return "", fmt.Errorf("move partition directory aside: %w", notExist(err))
	}
	if err := errors.Join(syncDir(aside), syncDir(s.root)); err != nil {
		return "", fmt.Errorf("move partition directory aside: %w", err)
	}
	return where, nil
}

// freeName returns a path that does not exist.
func freeName(path string) (string, error) {
	for n := range 10_000 {
		candidate := path
		if n > 0 {
			candidate = fmt.Sprintf("%s.%d", path, n)
		}
		if _, err := os.Lstat(candidate); errors.Is(err, os.ErrNotExist) {
			return candidate, nil
		}
	}
	return "", fmt.Errorf("%s: %w ten thousand times over", path, store.ErrExist)
}

// forget separates the open files of a directory from their names, and returns their paths. It lists the directory, because a
// search in all open files would take too long if many directories are removed.
func (s *Store) forget(dir string) (files []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		s.nameless(path)
		files = append(files, path)
	}
	return files, nil
}

// Close empties the journal into the files, closes the open hint files and unlocks the directory.
func (s *Store) Close() error {
	if err := errors.Join(s.journal.close(), s.hints.close(), s.lock.Close()); err != nil {
		return fmt.Errorf("close data directory: %w", err)
	}
	return nil
}

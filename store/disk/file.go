package disk

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/store"
)

// sharedMost is the number of bytes in one sync from which a file syncs itself, so that bulk data is written only once.
const sharedMost = 128 << 10

// SharedBelow makes the store a store.Sharer.
func (s *Store) SharedBelow() int64 { return sharedMost }

// File is an open file.
type File struct {
	f      *os.File
	store  *Store
	path   string // the path at opening, for errors
	name   string // in the journal
	node   *node
	size   atomic.Int64
	failed atomic.Bool // a write or sync failed, so the file accepts no more writes
	// inDoubt is set after a failed sync. The system reports the error only once, and may have dropped the bytes.
	inDoubt atomic.Bool

	syncing sync.Mutex // held during a sync, so that a second one cannot succeed on bytes that the first one has lost

	mu sync.Mutex // guards the following fields
	// alone says that the next sync must be the file's own. So is the first one: the journal lacks what a killed process has written, and
	// files that are synced only once gain nothing from it.
	alone    bool
	round    *round // has its last append to the journal; nil if the file has synced that itself
	syncedTo int64  // its size when the last Sync began
}

var _ store.File = (*File)(nil)

// ReadAt reads below Size.
func (f *File) ReadAt(p []byte, at int64) (int, error) { return f.f.ReadAt(p, at) }

// Append writes at the end, with one system call.
func (f *File) Append(p []byte) error {
	f.store.changing.RLock()
	defer f.store.changing.RUnlock()
	if f.failed.Load() {
		return fmt.Errorf("append to %s: %w", f.path, store.ErrFailed)
	}
	size := f.size.Load()
	if _, err := writeAt(f.f, p, size); err != nil {
		f.failed.Store(true)
		return fmt.Errorf("append: %w", err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	end := f.size.Add(int64(len(p)))
	f.alone = f.alone || end-f.syncedTo >= sharedMost
	if f.alone || len(p) == 0 {
		return nil
	}
	if r := f.store.journal.add(f, size, p); r != nil {
		f.round = r
	} else {
		f.alone = true
	}
	return nil
}

// Sync makes the bytes durable, in the file or in the journal. After a failed sync, the file stays failed.
func (f *File) Sync() error {
	f.syncing.Lock()
	defer f.syncing.Unlock()
	if f.failed.Load() {
		return fmt.Errorf("sync %s: %w", f.path, store.ErrFailed)
	}
	f.mu.Lock()
	alone, r := f.alone, f.round
	f.alone = f.Size()-f.syncedTo >= sharedMost // the next one is probably large too
	f.syncedTo = f.Size()
	f.mu.Unlock()
	if !alone && (r == nil || f.store.journal.await(r)) {
		return nil
	}
	return f.syncItself()
}

// flush makes the bytes that the journal has durable in the file.
func (f *File) flush() error {
	f.syncing.Lock()
	defer f.syncing.Unlock()
	if f.inDoubt.Load() && !plant.On("journal-trusts-failed-file") {
		return fmt.Errorf("sync %s: %w", f.path, store.ErrFailed)
	}
	f.mu.Lock()
	r := f.round
	f.mu.Unlock()
	if r == nil {
		return nil
	}
	return f.syncItself()
}

// syncItself needs syncing.
func (f *File) syncItself() error {
	f.mu.Lock()
	f.round = nil
	f.mu.Unlock()
	if err := syncData(f.f); err != nil {
		f.inDoubt.Store(true)
		f.failed.Store(true)
		return fmt.Errorf("sync %s: %w: %w", f.path, store.ErrFailed, err)
	}
	return nil
}

// StartWriteback makes the system start to write the bytes.
func (f *File) StartWriteback(from, to int64) { startWriteback(f.f, from, to) }

// Uncache removes bytes from the page cache of the system. Bytes that are not written yet stay there.
func (f *File) Uncache(from, to int64) { uncache(f.f, from, to) }

// Size is the end of the file.
func (f *File) Size() int64 { return f.size.Load() }

// OSFile is the file itself.
func (f *File) OSFile() *os.File { return f.f }

// Close first syncs the bytes that only the journal has, because the system can forget a failed write of a file that nobody has open.
func (f *File) Close() error {
	var err error
	if !f.inDoubt.Load() {
		err = f.flush()
	}
	f.store.release(f.node)
	if err := errors.Join(err, f.f.Close()); err != nil {
		return fmt.Errorf("close file: %w", err)
	}
	return nil
}

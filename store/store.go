// Package store defines where the bytes of segments are stored: the interface that commitlog writes to, and its contract. Package
// disk stores them in a directory. Package storetest has an in-memory store that simulates crashes, one that behaves like an object
// store, and the tests that every store must pass. The package knows nothing about batches and offsets.
//
// The contract in short: appended bytes can be read immediately, but survive a crash only after Sync and then Settle have returned.
// A new or changed file name survives a crash after SyncDir and Settle have returned. Nothing is rewritten in place, so a reader
// with an open File sees the same bytes until it closes the file, whatever happens to its name. An object store can do the same,
// because the synced bytes of a File are a sequence of complete objects.
package store

import (
	"errors"
	"io"
	"os"
	"syscall"

	"github.com/hawserio/hawser/kafka"
)

// Errors that callers distinguish with errors.Is.
var (
	ErrNotExist = errors.New("does not exist")
	ErrExist    = errors.New("exists already")
	// ErrFailed means that an earlier Sync failed. It is then unknown what the file contains on disk, and another fsync does not
	// report the error again. So the writer must stop this partition, and open it again to recover it.
	ErrFailed = errors.New("an earlier write or sync failed")
	// ErrSuperseded means that another broker has taken over the store. This broker must stop.
	ErrSuperseded = errors.New("another broker has taken over the data")
	// ErrAway means that the bucket or the disk does not respond at the moment.
	ErrAway = errors.New("the store does not respond")
	// ErrNoRoom means that only the reserved space of the volume is left. Nothing was written.
	ErrNoRoom = errors.New("no space for more records")
)

// Lacks reports whether an operation failed because space, files or descriptors are missing, or because the store does not respond.
// The same operation can succeed later.
func Lacks(err error) bool {
	for _, want := range []error{ErrNoRoom, ErrAway, syscall.ENOSPC, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE} {
		if errors.Is(err, want) {
			return true
		}
	}
	return false
}

// Roomer is a Store that knows how much free space its volume has.
type Roomer interface {
	// Room returns ErrNoRoom if n more bytes of records would use the space that is reserved for finishing transactions, deleting
	// data and failing over (rule D8). It is fast enough to call before each append. The result can be wrong by a few MiB.
	Room(n int64) error
}

// Spacer is a Roomer that can say how much room it has.
type Spacer interface {
	// FreeBytes returns the free space without the reserved part.
	FreeBytes() (bytes int64, isKnown bool)
}

// Reserver is a Roomer that lets a failover use a part of the reserved space.
type Reserver interface {
	// RoomInReserve returns ErrNoRoom if n more bytes do not fit into that part.
	RoomInReserve(n int64) error
}

// CopyRoomer is a Dir that knows how much free space its volume has.
type CopyRoomer interface {
	// RoomForCopy returns ErrNoRoom if there is no space for n more bytes of a file that will replace others. Such a file can use a
	// part of the reserved space, because it frees space afterwards.
	RoomForCopy(n int64) error
}

// Filer is a Store that knows how many more files this process can open.
type Filer interface {
	// OneMoreFile returns ErrNoRoom if another long-lived file would use the descriptors that are reserved for syncs, new segments
	// and failovers. It is called before the first append to a log.
	OneMoreFile() error
}

// Batcher is a Store that can do many simultaneous changes for the price of one.
type Batcher interface {
	// AtOnce returns how many partitions should be synced, opened or removed in parallel.
	AtOnce() int
}

// AtOnce returns how many partitions to process in parallel. few is the value for a disk.
func AtOnce(st Store, few int) int {
	if b, ok := st.(Batcher); ok {
		return max(few, b.AtOnce())
	}
	return few
}

// Sharer is a Store whose small syncs wait for the same write, however many they are.
type Sharer interface {
	// SharedBelow returns the bytes from which a sync is not small.
	SharedBelow() int64
}

// Distant is a Dir that is read over a network, where small writes cost almost nothing.
type Distant interface {
	// RereadMax returns how many bytes of a log should be read again, at most, when it is opened after a crash.
	RereadMax() int64
}

// RereadMax returns how many bytes of a log may be without the checkpoint that avoids reading them again. near is the value for a
// disk.
func RereadMax(d Dir, near int64) int64 {
	if far, ok := d.(Distant); ok {
		return min(near, far.RereadMax())
	}
	return near
}

// Numbered is a Dir whose changes become durable in the order of their numbers, also while nobody waits in Settle.
type Numbered interface {
	// Changes returns a number that covers all changes so far, and the number up to which changes are durable.
	Changes() (last, durable uint64)
}

// Quick is a Dir with a faster place for changes, which has little room and holds them until Settle would return.
type Quick interface {
	// Expedite begins to make the changes so far durable, because a client waits for them. It does not wait.
	Expedite()
	// SettleQuickly is Settle for such changes. While it waits, it tells progress, unless that is nil, up to which number changes are
	// durable (see Numbered).
	SettleQuickly(progress func(durable uint64)) error
}

// Near is a File that can keep a few bytes at its end where they can be read without delay.
type Near interface {
	// AppendNear is Append for bytes that must be read before a log can be used.
	AppendNear(p []byte) error
}

// AppendNear appends bytes that must be read before a log can be used.
func AppendNear(f File, p []byte) error {
	if n, ok := f.(Near); ok {
		return n.AppendNear(p)
	}
	return f.Append(p)
}

// Cold is a File that caches what is appended, unless it is told in advance.
type Cold interface {
	// AppendCold is Append for bytes that probably nobody reads soon.
	AppendCold(p []byte) error
}

// DirMaker is a Store that can create many directories for the price of one.
type DirMaker interface {
	// NewDir is Dir, but a directory that it creates can be lost in a crash until SyncNames has returned.
	NewDir(kafka.PartitionID) (Dir, error)
	SyncNames() error
}

// Reader lists the directories of a store that no broker uses. It changes nothing.
type Reader interface {
	Partitions() ([]kafka.PartitionID, error)
	List(kafka.PartitionID) ([]Info, error)
	// Open opens a file for reading.
	Open(id kafka.PartitionID, name string) (ReadCloser, error)
	Close() error
}

// ReadCloser is a file that is only read.
type ReadCloser interface {
	io.ReaderAt
	io.Closer
}

// Store contains the directories of partitions, and those of topics that were set aside.
type Store interface {
	// Partitions lists all partition directories, in any order.
	Partitions() ([]kafka.PartitionID, error)
	// Dir opens the directory of a partition. If it does not exist, Dir creates it durably.
	Dir(kafka.PartitionID) (Dir, error)
	// Remove deletes the directory of a partition with its contents. A missing directory is not an error. Open Files can still be
	// read.
	Remove(kafka.PartitionID) error
	// SetAside moves the directory of a partition to a place where an operator can examine it, and returns that place (rule D7).
	SetAside(kafka.PartitionID) (where string, err error)
	// Close releases the resources of the store. The callers close their open Files.
	Close() error
}

// Dir is the directory of one partition: a flat list of files.
type Dir interface {
	// List returns the names and sizes, sorted by name. It omits temporary files of WriteAtomic.
	List() ([]Info, error)
	// Create creates an empty file to append to. It returns ErrExist if the name is in use. If another file had the name, SyncDir
	// must come before any Append that follows a Sync. The same holds after Rename.
	Create(name string) (File, error)
	// Open opens a file for reading, and for appending if the caller is the only writer. It can return ErrNotExist.
	Open(name string) (File, error)
	// ReadFile returns the content of a small file, or ErrNotExist.
	ReadFile(name string) ([]byte, error)
	// WriteAtomic replaces the content of a small file. After a crash, the file has the old or the new content. If WriteAtomic
	// returned nil, it has the new content.
	WriteAtomic(name string, content []byte) error
	// Cut durably shortens a file. If the file is open somewhere, Cut replaces it with a shorter copy, so those readers keep the
	// old bytes (rule T9).
	Cut(name string, size int64) error
	// WriteHint replaces the content of a small file (at most HintMax bytes) without waiting for the disk. After a crash, the file
	// has any of its earlier contents, usually the last one, or is missing. Use it for data that may be outdated.
	WriteHint(name string, content []byte) error
	// Rename atomically moves a file, and replaces a file that has the new name. It is durable after SyncDir.
	Rename(from, to string) error
	// Remove deletes a file. It is durable after SyncDir. A missing file is not an error. Open Files can still be read.
	Remove(name string) error
	// SyncDir makes all earlier creations, renames and deletions durable.
	SyncDir() error
	// Settle waits until all changes to the directory and its files are durable. On a disk, each change is durable when its call
	// returns, so Settle does nothing. In other stores, Sync, SyncDir and the other calls only define the order: after a crash, a
	// change exists only together with all earlier ones. Settle returns ErrSuperseded if another broker has taken over the store.
	Settle() error
}

// HintMax limits WriteHint to one disk sector, in bytes, so that the content is never half old and half new.
const HintMax = 512

// Info is the name of a file and its size in bytes, including bytes that are not synced.
type Info struct {
	Name string
	Size int64
}

// File is a file that only grows. ReadAt can be called concurrently with all other methods. Append and Close must not run at the
// same time. Sync can run during Append.
type File interface {
	io.ReaderAt
	io.Closer
	// Append writes at the end. The caller can reuse p afterwards. After an error, the file can end with a part of p, and all later
	// calls return ErrFailed.
	Append(p []byte) error
	// Sync makes everything durable that was appended before the call.
	Sync() error
	// StartWriteback asks the system to start writing these bytes. It is only a hint and guarantees nothing.
	StartWriteback(from, to int64)
	// Uncache releases the memory that caches synced bytes, so the next reader gets them from the disk. It is only a hint.
	Uncache(from, to int64)
	// Size returns the size in bytes, including bytes that are not synced.
	Size() int64
	// OSFile returns a handle on the same bytes for sendfile, or nil if there is none. It belongs to the File: only read from it at
	// given offsets, or duplicate it.
	OSFile() *os.File
}

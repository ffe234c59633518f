// Package commitlog stores the batches of one partition in offset order: segments, indexes, the leader epoch cache, truncation,
// recovery and compaction. Package partition calls it, and holds its lock for writes. commitlog does not depend on roles, producers
// or the network, and stores batches unchanged.
//
// A segment has record batches of format v2 one after another, like a .log file of Kafka. Indexes and the epoch cache can be rebuilt
// from it.
package commitlog

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

// ErrOutOfRange means that an offset is below the log start or above the log end.
var ErrOutOfRange = errors.New("offset is not in the log")

// ErrCorrupt means that synced bytes have changed.
var ErrCorrupt = errors.New("log is corrupt")

var errClosed = errors.New("log is closed")

// Config has the limits of segments and indexes.
type Config struct {
	SegmentBytes  int64         // a new segment starts before the current one would exceed this size
	SegmentAge    time.Duration // or when its first record is older than this
	IndexInterval int64         // bytes of log between two index entries
}

// withDefaults sets missing values to Kafka's defaults and limits the others.
func (c Config) withDefaults() Config {
	if c.SegmentBytes <= 0 || c.SegmentBytes > maxPosition {
		c.SegmentBytes = 1 << 30
	}
	if c.SegmentAge <= 0 {
		c.SegmentAge = 7 * 24 * time.Hour
	}
	if c.IndexInterval <= 0 {
		c.IndexInterval = 4 << 10
	}
	return c
}

// Log is the log of one partition. Only one caller at a time may use Append, Truncate, Reset and other methods that write. Readers
// can run beside them.
type Log struct {
	dir     store.Dir // changed by TakeOver, under syncMu, mu and the writer's lock together
	cfg     atomic.Pointer[Config]
	distant bool // dir is a store.Distant

	// syncMu is held by everything that makes data durable or changes the set of files: Sync, SetStart, Truncate, Reset, Close. It
	// is taken before mu.
	syncMu     sync.Mutex
	generation uint64 // of the checkpoint; guarded by syncMu
	markBuf    []byte // guarded by syncMu
	owed       *mark  // the mark that must still be written; guarded by syncMu
	marked     mark   // the last written mark, zero if none was written since the log was opened; guarded by syncMu
	markSent   tail   // the last mark whose write to disk was started; guarded by syncMu

	// mu guards what readers see. It is never held during I/O.
	mu      sync.RWMutex
	segs    []*segment // oldest first; a removal creates a new slice, so that readers can keep theirs
	start   kafka.Offset
	end     kafka.Offset
	synced  kafka.Offset
	epochs  []kafka.EpochStart
	cleaned cleaned
	// unsynced is the number of bytes appended since the last Sync.
	unsynced int64
	newNames bool  // a segment file was created since the last SyncDir
	stale    bool  // the checkpoint lacks a segment
	newEpoch bool  // the checkpoint lacks an epoch, which a recovery would find where it reads
	changed  bool  // something was written since Open, so Close has work to do
	failed   error // an earlier write or sync failed, and the log is read-only
	closed   bool
	pending  pendingAppends // emptied whenever end is set back

	opened openList

	// cached is how many of the newest bytes stay in the page cache after they are synced. 0 means all.
	cached atomic.Int64

	// Only the writer uses these.
	scratch   index
	newEpochs []kafka.EpochStart
	writeback int64 // position in the active segment up to which early writing was requested
}

// Recovery describes what Open had to do.
type Recovery struct {
	Clean        bool         // the log was closed in an orderly way, and nothing was read
	ScannedBytes int64        // bytes of log read to check them
	TornBytes    int64        // bytes removed from the end, from a write that a crash interrupted
	RebuiltFiles []string     // rebuilt indexes and caches
	StartLost    bool         // the checkpoint was lost or damaged, so the log starts with its oldest segment
	FormerEnd    kafka.Offset // end according to the file sizes before the truncation, -1 if unknown
}

// StartOffset is the first offset that can be read, inclusive.
func (l *Log) StartOffset() kafka.Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.start
}

// EndOffset is the lowest offset that the next batch can get, and the exclusive end of the log.
func (l *Log) EndOffset() kafka.Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.end
}

// SyncedEnd is the exclusive end of the part that survives a crash.
func (l *Log) SyncedEnd() kafka.Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.synced
}

// UnsyncedBytes is the number of bytes appended since the last Sync.
func (l *Log) UnsyncedBytes() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.unsynced
}

// Size is the size of all segments in bytes.
func (l *Log) Size() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	var size int64
	for _, g := range l.segs {
		size += g.size
	}
	return size
}

// Segments describes the segments, oldest first. An empty log may have none.
func (l *Log) Segments() []SegmentInfo {
	l.mu.RLock()
	defer l.mu.RUnlock()
	infos := make([]SegmentInfo, len(l.segs))
	for i, g := range l.segs {
		infos[i] = SegmentInfo{Base: g.base, Next: g.next, Bytes: g.size, MaxTimestamp: l.newest(i), Created: g.created}
	}
	return infos
}

// newest returns the largest timestamp of a segment or, as in Kafka, the time of its last append if it has none. That time is not
// stored. For an append before Open, newest returns the latest possible time, so that retention removes no record too early. It
// needs mu.
func (l *Log) newest(i int) int64 {
	g := l.segs[i]
	switch {
	case g.maxTime >= 0 || g.created == 0:
		return g.maxTime
	case g.appended > 0:
		return g.appended
	}
	latest := g.created + l.cfg.Load().SegmentAge.Milliseconds()
	if i+1 < len(l.segs) && l.segs[i+1].created >= g.created {
		latest = min(latest, l.segs[i+1].created)
	}
	return latest
}

// SegmentInfo describes a segment.
type SegmentInfo struct {
	Base         kafka.Offset // first offset that it can have
	Next         kafka.Offset // exclusive end
	Bytes        int64
	MaxTimestamp int64 // Unix ms; the time of the last append if no batch has one; -1 if unknown
	Created      int64 // Unix ms of the first append; after a recovery the first batch's time, 0 if it had none
}

// Configure sets new limits for batches that are appended from now on.
func (l *Log) Configure(cfg Config) {
	cfg = cfg.withDefaults()
	l.cfg.Store(&cfg)
}

// KeepCached sets how many bytes at the end of the log stay in the page cache after they are synced. 0 means all. Use a small value
// for a lot of data that nobody reads soon. This leaves memory to other data, and is faster, because the same memory is used again.
func (l *Log) KeepCached(bytes int64) { l.cached.Store(bytes) }

// Dir returns the directory, for small files that package partition stores beside the log, such as producer snapshots. Their names
// must not end in .log, .index or .timeindex, and must not begin with "log-".
func (l *Log) Dir() store.Dir {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.dir
}

// active returns the segment that accepts batches, or nil if the next append creates one. It needs mu.
func (l *Log) active() *segment {
	if len(l.segs) == 0 || l.segs[len(l.segs)-1].sealed.Load() {
		return nil
	}
	return l.segs[len(l.segs)-1]
}

// usable returns the reason why the log cannot be written, or nil. It needs mu.
func (l *Log) usable() error {
	if l.closed {
		return errClosed
	}
	if l.failed != nil {
		return fmt.Errorf("the log is read-only until it is opened again: %w", l.failed)
	}
	return nil
}

// fail makes the log read-only, because it is unknown what the disk has.
func (l *Log) fail(err error) error {
	if !errors.Is(err, store.ErrFailed) {
		err = fmt.Errorf("%w: %w", store.ErrFailed, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed == nil {
		l.failed = err
	}
	return err
}

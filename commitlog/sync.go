package commitlog

import (
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

// indexEvery is how many bytes are synced before the index files are updated. A recovery reads at most this many synced bytes again.
func (l *Log) indexEvery() int64 {
	return min(l.cfg.Load().SegmentBytes/4, store.RereadMax(l.dir, 16<<20))
}

// markEvery is how many synced bytes the mark may lack.
func (l *Log) markEvery() int64 { return store.RereadMax(l.dir, writebackEvery) }

// Sync makes everything durable that was appended before the call, and returns the new SyncedEnd. It can run beside Append and
// reads. An error wraps store.ErrFailed, and the log is then read-only until it is opened again.
func (l *Log) Sync() (kafka.Offset, error) {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	synced, err := l.syncLocked()
	if err != nil {
		return synced, fmt.Errorf("sync log: %w", l.fail(err))
	}
	return synced, nil
}

// SyncBytes is like Sync, but leaves the mark to Mark. So a small sync writes nothing else, and the first sync of a log creates one
// file less while a request waits. It writes the mark itself in two cases: if the last mark is too far behind, and if this is the
// first mark that requires a checkpoint, because without it a lost checkpoint would not be noticed. owed reports that Mark has
// something to write.
//
// progress is nil unless clients wait for the appends. Only such syncs use the room of a store.Quick. It gets the SyncedEnd whenever that
// rises before the sync ends.
func (l *Log) SyncBytes(progress func(synced kafka.Offset)) (synced kafka.Offset, owed bool, err error) {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	synced, segs, err := l.syncBytes(progress)
	if err == nil && segs != nil {
		l.owe(segs)
		if m := l.owed; m != nil && (m.unmarked(l.marked.tail) >= l.markEvery() || m.needsCheckpoint() && !l.marked.needsCheckpoint()) {
			err = l.payMark()
		}
	}
	if err != nil {
		return synced, false, fmt.Errorf("sync log: %w", l.fail(err))
	}
	return synced, l.owed != nil, nil
}

// Mark writes the mark that SyncBytes left out. On a closed log, it does nothing.
func (l *Log) Mark() error {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	l.mu.RLock()
	usable := l.usable() == nil
	l.mu.RUnlock()
	if !usable {
		return nil
	}
	if err := l.payMark(); err != nil {
		return fmt.Errorf("mark log: %w", l.fail(err))
	}
	return nil
}

// dirtySegment describes a segment when a sync began.
type dirtySegment struct {
	*segment
	st      state
	ended   bool // it was already sealed
	entries index
}

// snapshot has the work of one sync.
type snapshot struct {
	end      kafka.Offset
	synced   kafka.Offset
	unsynced int64
	newNames bool
	stale    bool
	newEpoch bool
	dirty    []dirtySegment
	epochs   []kafka.EpochStart
	segs     []*segment
	start    kafka.Offset
}

// idle reports whether everything is durable.
func (s *snapshot) idle() bool { return len(s.dirty) == 0 && !s.newNames && !s.stale }

// snapshot collects the work of a sync. Other callers then no longer do it.
func (l *Log) snapshot() (snapshot, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return snapshot{synced: l.synced}, err
	}
	s := snapshot{
		end: l.end, synced: l.synced, unsynced: l.unsynced, newNames: l.newNames, stale: l.stale, newEpoch: l.newEpoch,
		epochs: l.epochs, segs: l.segs, start: l.start,
	}
	for i := len(l.segs); i > 0 && !l.segs[i-1].durable.Load(); i-- {
		g := l.segs[i-1]
		d := dirtySegment{segment: g, st: g.state, ended: g.sealed.Load()}
		if g.size == g.syncedSize && !d.ended {
			continue
		}
		g.mu.Lock()
		if g.idx != nil {
			d.entries = *g.idx
		}
		g.mu.Unlock()
		s.dirty = append(s.dirty, d)
	}
	slices.Reverse(s.dirty) // oldest first
	if !s.idle() {
		l.newNames, l.stale, l.newEpoch = false, false, false
	}
	return s, nil
}

// syncLocked implements Sync. It needs syncMu. The order matters: first bytes, then file names, then the checkpoint that describes
// them, then the mark, which must never be ahead of the truth.
func (l *Log) syncLocked() (kafka.Offset, error) {
	synced, segs, err := l.syncBytes(nil)
	if err != nil {
		return synced, err
	}
	if segs != nil {
		l.owe(segs)
	}
	return synced, l.payMark()
}

// syncBytes is syncLocked without the mark. segs are the segments that it saw, or nil if there was nothing to do.
func (l *Log) syncBytes(progress func(kafka.Offset)) (end kafka.Offset, segs []*segment, err error) {
	s, err := l.snapshot()
	if err != nil || s.idle() {
		return s.synced, nil, err
	}
	for _, d := range s.dirty {
		if d.st.size > d.syncedSize {
			if err := l.syncSegment(d); err != nil {
				return s.synced, nil, err
			}
		}
	}
	if s.newNames {
		if err := l.dir.SyncDir(); err != nil {
			return s.synced, nil, err
		}
	}
	flushed, err := l.flushIndexes(s)
	if err != nil {
		return s.synced, nil, err
	}
	// A recovery reads from the end of the index files, so it must know the epochs that begin before that.
	if s.stale || s.newEpoch && flushed {
		if err := l.writeCheckpoint(s.checkpoint()); err != nil {
			return s.synced, nil, err
		}
		s.newEpoch = false
	}
	if err := l.settleAppends(s, progress); err != nil {
		return s.synced, nil, err
	}
	_, settled := l.changes()
	l.mu.Lock()
	l.newEpoch = l.newEpoch || s.newEpoch
	l.synced = max(l.synced, s.end, l.pending.take(settled))
	l.unsynced -= s.unsynced
	synced := l.synced
	l.mu.Unlock()
	l.uncache(s.segs)
	return synced, s.segs, nil
}

// uncacheAgain is how many bytes before its start position an uncache begins. The system keeps a block that reaches over the end of
// the released range, and blocks can have this size.
const uncacheAgain = 4 << 20

// uncachePage is the smallest unit of memory that the system releases, in bytes.
const uncachePage = 4 << 10

// uncache releases the page cache of synced bytes, except for the last ones. It needs syncMu.
func (l *Log) uncache(segs []*segment) {
	keep := l.cached.Load()
	all := keep <= 0
	for _, g := range slices.Backward(segs) {
		if g.uncached >= g.syncedSize {
			return // the segments before it were processed too
		}
		upTo := max(g.syncedSize-keep, 0)
		keep -= min(keep, g.syncedSize)
		switch {
		case all:
			g.uncached = g.syncedSize
		case upTo > g.uncached:
			f, err := g.acquire()
			if err != nil {
				return // removed or replaced meanwhile
			}
			f.Uncache(max(g.uncached-uncacheAgain, 0), upTo)
			f.release()
			g.uncached = upTo
			if g.durable.Load() {
				l.opened.touch(g)
			}
		}
	}
}

func (l *Log) syncSegment(d dirtySegment) error {
	f, err := d.acquire()
	if err != nil {
		return err
	}
	defer f.release()
	if err := f.Sync(); err != nil {
		return err
	}
	d.syncedSize = d.st.size
	return nil
}

// flushIndexes writes the index files of sealed segments, and of the active segment if it has grown enough. It reports whether it
// wrote any.
func (l *Log) flushIndexes(s snapshot) (flushed bool, err error) {
	every := l.indexEvery()
	for _, d := range s.dirty {
		d.mu.Lock()
		behind := d.st.size - d.flushed.size
		d.mu.Unlock()
		switch {
		case d.ended:
			if err := l.flushIndex(d.segment, d.st, d.entries, durable); err != nil {
				return false, err
			}
			flushed = true
			d.durable.Store(true)
			l.opened.touch(d.segment)
		case behind >= every:
			if err := l.flushIndex(d.segment, d.st, d.entries, someday); err != nil {
				return false, err
			}
			flushed = true
		}
	}
	return flushed, nil
}

// checkpoint returns the checkpoint to write after this sync. It needs syncMu.
func (s snapshot) checkpoint() *checkpoint {
	c := &checkpoint{start: s.start, epochs: epochsBelow(s.epochs, s.end)}
	if len(c.epochs) == 0 && len(s.epochs) > 0 && s.start == s.end {
		c.epochs = s.epochs[len(s.epochs)-1:]
	}
	for _, g := range s.segs {
		if !g.durable.Load() {
			if g.syncedSize > 0 {
				t := g.tail()
				c.tail = &t
			}
			break
		}
		g.mu.Lock()
		c.sealed = append(c.sealed, g.flushed)
		g.mu.Unlock()
	}
	return c
}

// tail returns how far the segment is synced. It needs syncMu.
func (g *segment) tail() tail {
	g.mu.Lock()
	defer g.mu.Unlock()
	return tail{size: g.syncedSize, resume: g.flushed}
}

func (l *Log) writeCheckpoint(c *checkpoint) error {
	c.generation = l.generation
	if err := l.dir.WriteAtomic(checkpointName, c.encode()); err != nil {
		return fmt.Errorf("write checkpoint: %w", err)
	}
	return nil
}

// owe notes which mark must be written after a sync of these segments. It needs syncMu.
func (l *Log) owe(segs []*segment) {
	if len(segs) == 0 || segs[len(segs)-1].sealed.Load() {
		return // the next sync sees the segment after it
	}
	l.owed = &mark{generation: l.generation, tail: segs[len(segs)-1].tail()}
}

// unmarked returns how many synced bytes of the segment are not covered by another mark.
func (m *mark) unmarked(by tail) int64 {
	if m.resume.base == by.resume.base {
		return m.size - by.size
	}
	return m.size
}

// needsCheckpoint reports whether a log with this mark must have a checkpoint (see hadCheckpoint).
func (m *mark) needsCheckpoint() bool { return m.generation > 0 || m.resume.base > 0 }

// payMark writes the mark that is due. If the log was truncated meanwhile, the mark is not valid and is not written. It needs
// syncMu.
func (l *Log) payMark() error {
	m := l.owed
	l.owed = nil
	if m == nil || m.generation != l.generation {
		return nil
	}
	l.markBuf = m.encode(l.markBuf)
	if err := l.dir.WriteHint(markName, l.markBuf); err != nil {
		return fmt.Errorf("write synced mark: %w", err)
	}
	l.marked = *m
	if m.resume.base == l.markSent.resume.base && m.unmarked(l.markSent) < writebackEvery {
		return nil // small syncs must not need a second write each, so the system writes it later
	}
	l.markSent = m.tail
	f, err := l.dir.Open(markName)
	if err != nil {
		return fmt.Errorf("send synced mark: %w", err)
	}
	f.StartWriteback(0, int64(len(l.markBuf)))
	if err := f.Close(); err != nil {
		return fmt.Errorf("send synced mark: %w", err)
	}
	return nil
}

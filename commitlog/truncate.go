package commitlog

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"

	"github.com/hawserio/hawser/kafka"
)

// Truncate removes every batch that ends above offset, durably. EndOffset is then the end of the last remaining batch, at most
// offset. Readers with a Slice keep their bytes (rule T9). After a crash, the next Open finishes the truncation. An error wraps
// store.ErrFailed, and the log is then read-only until it is opened again.
func (l *Log) Truncate(offset kafka.Offset) error {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	l.mu.RLock()
	err, start, end := l.usable(), l.start, l.end
	l.mu.RUnlock()
	switch {
	case err != nil:
		return fmt.Errorf("truncate log: %w", err)
	case offset < 0:
		return fmt.Errorf("truncate log to %d: %w", offset, ErrOutOfRange)
	case offset >= end:
		return nil
	case offset <= start:
		err = l.empty(offset, nil)
	default:
		err = l.truncate(offset)
	}
	if err == nil {
		err = l.truncateCleaned()
	}
	if err == nil {
		err = l.dir.Settle()
	}
	if err != nil {
		return fmt.Errorf("truncate log to %d: %w", offset, l.fail(err))
	}
	return nil
}

// Reset removes all batches and epochs, durably, and makes offset the start and end of the log.
func (l *Log) Reset(offset kafka.Offset) error {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	l.mu.RLock()
	err := l.usable()
	l.mu.RUnlock()
	if err == nil && offset < 0 {
		err = ErrOutOfRange
	}
	if err != nil {
		return fmt.Errorf("reset log to %d: %w", offset, err)
	}
	if err = l.empty(offset, nil); err == nil {
		err = l.truncateCleaned()
	}
	if err == nil {
		err = l.dir.Settle()
	}
	if err != nil {
		return fmt.Errorf("reset log to %d: %w", offset, l.fail(err))
	}
	return nil
}

// empty removes all segments and makes offset start and end. It needs syncMu.
func (l *Log) empty(offset kafka.Offset, epochs []kafka.EpochStart) error {
	l.generation++
	c := &checkpoint{start: offset, pending: pendingEmpty, epochs: epochs}
	if err := l.writeCheckpoint(c); err != nil {
		return err
	}
	l.mu.Lock()
	gone := l.segs
	l.segs, l.epochs = nil, epochs
	l.start, l.end, l.synced = offset, offset, offset
	l.pending = nil
	l.unsynced, l.newNames, l.stale, l.changed = 0, false, false, true
	l.mu.Unlock()
	if err := l.remove(gone); err != nil {
		return err
	}
	if err := l.dir.SyncDir(); err != nil {
		return err
	}
	c.pending = pendingNone
	return l.writeCheckpoint(c)
}

// remove deletes the files of segments that no reader can find any more, highest first.
func (l *Log) remove(gone []*segment) error {
	for _, g := range slices.Backward(gone) {
		g.kill()
		l.opened.drop(g)
		if err := l.removeSegment(g.base); err != nil {
			return err
		}
	}
	return nil
}

// truncate truncates the log to the batches that end at offset or below. It needs syncMu.
func (l *Log) truncate(offset kafka.Offset) error {
	if _, err := l.syncLocked(); err != nil { // the remaining batches must be durable and in the checkpoint
		return err
	}
	l.mu.RLock()
	segs, start := l.segs, l.start
	l.mu.RUnlock()
	i, at, x, err := l.truncationPoint(segs, offset)
	if err != nil {
		return err
	}
	if at.size == 0 && i == 0 {
		return l.empty(start, nil)
	}
	end := at.next
	if at.size == 0 {
		end = segs[i-1].next
	}
	if end <= start {
		return l.empty(start, nil)
	}
	kept := segs[:i:i]
	l.generation++
	c := l.snapshotOf(kept)
	c.epochs = epochsBelow(l.epochs, end)
	c.pending, c.truncBase, c.truncSize = pendingTruncation, segs[i].base, at.size
	c.tail = nil
	if at.size > 0 {
		c.tail = &tail{size: at.size, resume: newState(at.base, at.created)}
	}
	if err := l.writeCheckpoint(c); err != nil {
		return err
	}
	if at.size > 0 {
		g := newSegment(l.dir, at)
		g.idx, g.flushed = x, newState(at.base, at.created)
		kept = append(kept, g)
		// No reader may open the name until it belongs to the shorter file.
		g.mu.Lock()
		defer g.mu.Unlock()
	}
	l.mu.Lock()
	l.segs, l.epochs, l.end, l.synced = kept, c.epochs, end, end
	l.pending = nil
	l.unsynced, l.newNames, l.stale, l.changed = 0, false, false, true
	l.mu.Unlock()
	if err := l.truncateFiles(segs[i:], at); err != nil {
		return err
	}
	c.pending = pendingNone
	return l.writeCheckpoint(c)
}

// snapshotOf returns a checkpoint of the synced part of these segments.
func (l *Log) snapshotOf(segs []*segment) *checkpoint {
	l.mu.RLock()
	s := snapshot{start: l.start, end: l.synced, epochs: l.epochs, segs: segs}
	l.mu.RUnlock()
	return s.checkpoint()
}

// truncationPoint finds the segment to truncate, and the state and index of its remaining part.
func (l *Log) truncationPoint(segs []*segment, offset kafka.Offset) (i int, at state, x *index, err error) {
	i = slices.IndexFunc(segs, func(g *segment) bool { return g.next > offset })
	g := segs[i]
	v, err := l.view(g, g.state)
	if err != nil {
		return 0, state{}, nil, err
	}
	defer v.file.release()
	at, x = v.indexedBelow(offset)
	s := scanner{file: v.file, pos: at.size, end: g.size, chunk: lookChunk, heads: true}
	for interval := l.spacing(); ; {
		b, n, err := s.next()
		if errors.Is(err, io.EOF) {
			return i, at, x, nil
		}
		if err != nil {
			return 0, state{}, nil, fmt.Errorf("read segment %s at %d: %w", logName(g.base), s.pos, err)
		}
		if b.NextOffset() > offset {
			return i, at, x, nil
		}
		at.add(b, n, interval, x)
	}
}

// indexedBelow returns a copy of the index entries below an offset, and the state from which a scan continues with the batch of the last one.
func (v *view) indexedBelow(offset kafka.Offset) (state, *index) {
	at := newState(v.base, v.created)
	n := sort.Search(len(v.offsets), func(i int) bool { return v.base+kafka.Offset(v.offsets[i].last) >= offset })
	if n == 0 {
		return at, &index{}
	}
	entry := v.offsets[n-1]
	at.size = int64(entry.position)
	// With each offset entry, the time index has got the largest time so far.
	times := sort.Search(len(v.times), func(i int) bool { return v.times[i].last > entry.last })
	if times > 0 {
		at.maxTime = v.times[times-1].ms
		at.maxTimeOffset = v.base + kafka.Offset(v.times[times-1].last)
		at.lastTime = at.maxTime
	}
	return at, &index{offsets: slices.Clone(v.offsets[:n]), times: slices.Clone(v.times[:times])}
}

// truncateFiles removes the segments after the first one and truncates the first one.
func (l *Log) truncateFiles(gone []*segment, at state) error {
	if err := l.remove(gone[1:]); err != nil {
		return err
	}
	g := gone[0]
	g.kill()
	l.opened.drop(g)
	if at.size == 0 {
		if err := l.removeSegment(g.base); err != nil {
			return err
		}
		return l.dir.SyncDir()
	}
	if err := l.dir.Remove(indexName(g.base)); err != nil {
		return err
	}
	if err := l.dir.Remove(timeName(g.base)); err != nil {
		return err
	}
	if err := l.dir.Cut(logName(g.base), at.size); err != nil {
		return err
	}
	return l.dir.SyncDir()
}

package commitlog

import (
	"fmt"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/store"
)

// writebackEvery is the number of appended bytes after which the system is asked to start writing them, so that the next sync has
// less to do.
const writebackEvery = 4 << 20

// Append writes batches unchanged. Offsets must rise, and epochs must not fall. Gaps between offsets are legal. The first base
// offset must be at least EndOffset. Only in an empty log can it be lower, if the batch ends above EndOffset, because the first
// batch of a mirror can begin below its log start. Append does not check CRCs, and uses now only for the age of segments. The caller
// owns bs again afterwards. If a batch is rejected, nothing is written. After a failed write, which wraps store.ErrFailed, the log
// is read-only.
func (l *Log) Append(bs batch.Batches, now time.Time) error {
	if err := l.check(bs); err != nil {
		return fmt.Errorf("append to log: %w", err)
	}
	cfg := *l.cfg.Load()
	for len(bs) > 0 {
		g, err := l.writable(bs, cfg, now)
		if err == nil {
			bs, err = l.appendRun(g, bs, cfg, now)
		}
		if err != nil {
			return fmt.Errorf("append to log: %w", l.fail(err))
		}
	}
	return nil
}

// check rejects batches that cannot follow the end of the log.
func (l *Log) check(bs batch.Batches) error {
	l.mu.RLock()
	err, next, empty, epoch := l.usable(), l.end, len(l.segs) == 0, l.lastEpoch()
	l.mu.RUnlock()
	if err != nil {
		return err
	}
	for rest := []byte(bs); len(rest) > 0; {
		var b batch.Batch
		if b, rest, err = batch.Split(rest); err != nil {
			return err
		}
		if b.BaseOffset() < next && !(empty && b.NextOffset() > next) {
			return fmt.Errorf("batch begins at offset %d, below the end %d", b.BaseOffset(), next)
		}
		if b.LeaderEpoch() < epoch {
			return fmt.Errorf("batch at offset %d has leader epoch %d, below %d", b.BaseOffset(), b.LeaderEpoch(), epoch)
		}
		if len(b) > maxPosition {
			return fmt.Errorf("batch at offset %d has %d bytes, more than a segment can hold", b.BaseOffset(), len(b))
		}
		next, epoch, empty = b.NextOffset(), b.LeaderEpoch(), false
	}
	return nil
}

// room reports whether the segment has room for the batch.
func (s *state) room(b batch.Batch, cfg Config, now int64) bool {
	if s.size == 0 {
		return s.fits(b)
	}
	return s.fits(b) && s.size+int64(len(b)) <= cfg.SegmentBytes && now-s.created <= cfg.SegmentAge.Milliseconds()
}

// writable returns the active segment if it has room for the first batch of bs, otherwise a new one.
func (l *Log) writable(bs batch.Batches, cfg Config, now time.Time) (*segment, error) {
	first, _, err := batch.Split(bs)
	if err != nil {
		return nil, err
	}
	l.mu.RLock()
	g := l.active()
	l.mu.RUnlock()
	if g != nil {
		l.notFromTheFuture(g, now.UnixMilli())
		if g.room(first, cfg, now.UnixMilli()) {
			return g, l.prepare(g)
		}
		if err := l.sealActive(g); err != nil {
			return nil, err
		}
	}
	// The name is the end of the log, so that recovery can tell a gap between two files from a lost end of the first one. The
	// exception is a batch whose offset would be too far from that name for the index.
	base := min(l.end, first.BaseOffset())
	if first.LastOffset()-base > maxRelative {
		base = first.BaseOffset()
	}
	g = newSegment(l.dir, newState(base, now.UnixMilli()))
	f, err := l.dir.Create(logName(base))
	if err != nil {
		return nil, fmt.Errorf("create segment: %w", err)
	}
	g.file, g.idx = share(f), &index{}
	l.writeback = 0
	l.mu.Lock()
	defer l.mu.Unlock()
	l.segs = append(l.segs, g)
	l.noteNew(g)
	l.newNames, l.changed = true, true
	return g, nil
}

// noteNew makes the next sync write a checkpoint for a new segment. The first segment of a log needs none: recovery can keep all of
// its valid batches, and the mark says how far it was synced. So the first record of a partition waits for two fewer files. It needs
// mu.
func (l *Log) noteNew(g *segment) {
	l.stale = l.stale || len(l.segs) > 1 || g.base > l.start
}

// notFromTheFuture corrects the creation time of a segment. Recovery takes it from the first record, and the clock may have been set
// back. With a time in the future, the segment would never be rolled by age.
func (l *Log) notFromTheFuture(g *segment, now int64) {
	if g.created <= now {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	g.created = now
}

// Writing reports whether the log was appended to since it was opened, so that its file is open.
func (l *Log) Writing() bool {
	l.mu.RLock()
	g := l.active()
	l.mu.RUnlock()
	if g == nil {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.file != nil && g.idx != nil
}

// prepare opens the active segment for the first append since the log was opened.
func (l *Log) prepare(g *segment) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.file != nil && g.idx != nil {
		return nil
	}
	f, err := g.acquireLocked()
	if err != nil {
		return err
	}
	defer f.release()
	l.writeback = g.size
	return l.loadIndex(g, f, g.state)
}

// sealActive ends the active segment. Its last time index entry is for its latest batch, as in Kafka.
func (l *Log) sealActive(g *segment) error {
	if err := l.prepare(g); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.addTime(g.idx)
	g.sealed.Store(true)
	l.stale, l.changed = true, true
	return nil
}

// appendRun writes as many of bs as the segment has room for, in one write, and returns the rest.
func (l *Log) appendRun(g *segment, bs batch.Batches, cfg Config, now time.Time) (batch.Batches, error) {
	st := g.state
	x := &l.scratch
	x.offsets, x.times = x.offsets[:0], x.times[:0]
	epoch := l.lastEpoch()
	l.newEpochs = l.newEpochs[:0]
	rest := []byte(bs)
	var last batch.Batch
	for len(rest) > 0 {
		b, after, err := batch.Split(rest)
		if err != nil {
			return nil, err
		}
		if !st.room(b, cfg, st.created) { // the age was checked before the first
			break
		}
		st.add(b, int64(len(b)), l.spacing(), x)
		if b.LeaderEpoch() > epoch {
			epoch = b.LeaderEpoch()
			l.newEpochs = append(l.newEpochs, kafka.EpochStart{Epoch: epoch, Start: b.BaseOffset()})
		}
		last = b
		rest = after
	}
	run := bs[:len(bs)-len(rest)]
	if err := l.appendTo(g.file.File, run); err != nil {
		return nil, err
	}
	l.publish(g, st, last, int64(len(run)), now)
	if st.size-l.writeback >= writebackEvery {
		g.file.StartWriteback(l.writeback, st.size)
		l.writeback = st.size
	}
	return rest, nil
}

// appendTo passes on the hint of KeepCached.
func (l *Log) appendTo(file store.File, run []byte) error {
	if cold, is := file.(store.Cold); is && l.cached.Load() > 0 {
		return cold.AppendCold(run)
	}
	return file.Append(run)
}

// publish shows the written batches to readers.
func (l *Log) publish(g *segment, st state, last batch.Batch, bytes int64, now time.Time) {
	change, _ := l.changes()
	l.mu.Lock()
	defer l.mu.Unlock()
	g.mu.Lock()
	g.idx.offsets = append(g.idx.offsets, l.scratch.offsets...)
	g.idx.times = append(g.idx.times, l.scratch.times...)
	g.idx.addRecent(g.state, l.spacing())
	g.mu.Unlock()
	if g.size == 0 {
		l.noteNew(g) // again, because a sync since its creation has left the empty segment out of the checkpoint
	}
	g.state, g.appended = st, now.UnixMilli()
	l.end = st.next
	if l.distant {
		g.lastHeader = append(g.lastHeader[:0], last[:batch.HeaderSize]...)
	}
	for _, e := range l.newEpochs {
		e.Start = max(e.Start, l.start)
		l.epochs = append(l.epochs, e)
		l.newEpoch = true
	}
	if !l.newNames && !l.stale && !l.newEpoch { // those need a sync of their own
		l.pending.add(change, l.end)
	}
	l.unsynced += bytes
	l.changed = true
}

package commitlog

import "fmt"

// TakeOver replaces the directory, batches, start, end and epochs of this log by those of next. Nobody else may use next, before or
// afterwards. TakeOver writes nothing: the caller must have stored which directory belongs to the log. Readers with a Slice keep
// their bytes. A running Scan continues in next after its current segment, so next must have the same offsets. TakeOver counts as a
// writer, and no Rewrite may run.
func (l *Log) TakeOver(next *Log) error {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	next.syncMu.Lock()
	defer next.syncMu.Unlock()
	next.mu.Lock()
	defer next.mu.Unlock()
	if err := next.usable(); err != nil {
		return fmt.Errorf("take over a log: %w", err)
	}
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return fmt.Errorf("take over a log: %w", errClosed)
	}
	gone := l.segs
	l.dir, l.generation = next.dir, next.generation
	l.owed, l.marked, l.markSent = next.owed, next.marked, next.markSent
	l.segs, l.start, l.end, l.synced = next.segs, next.start, next.end, next.synced
	l.epochs, l.cleaned, l.unsynced = next.epochs, next.cleaned, next.unsynced
	l.newNames, l.stale, l.newEpoch, l.changed, l.failed = next.newNames, next.stale, next.newEpoch, next.changed, nil
	l.pending = next.pending
	l.writeback = next.writeback
	next.segs, next.closed = nil, true
	l.mu.Unlock()
	for _, g := range gone {
		g.replace()
		l.opened.drop(g)
	}
	next.opened.mu.Lock()
	opened := next.opened.segs
	next.opened.segs = nil
	next.opened.mu.Unlock()
	for _, g := range opened {
		l.opened.touch(g)
	}
	return nil
}

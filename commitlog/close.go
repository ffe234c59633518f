package commitlog

import (
	"errors"
	"fmt"
)

// Close syncs the log, writes what makes the next Open fast, and closes the files. Slices stay readable until they are closed. A
// second Close does nothing.
func (l *Log) Close() error {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	l.mu.RLock()
	closed, failed, changed := l.closed, l.failed, l.changed
	l.mu.RUnlock()
	if closed {
		return nil
	}
	var err error
	if failed == nil && changed {
		err = l.syncForClose()
	}
	l.shut()
	if err = errors.Join(failed, err); err != nil {
		return fmt.Errorf("close log: %w", err)
	}
	return nil
}

// Discard closes the files without writing, because the log is about to be removed. If it is not removed, it is in the same state as
// after a crash.
func (l *Log) Discard() {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	l.shut()
}

func (l *Log) shut() {
	l.mu.Lock()
	l.closed = true
	segs := l.segs
	l.mu.Unlock()
	for _, g := range segs {
		g.kill()
	}
}

// syncForClose makes everything durable and stores that the next Open needs to read no batches.
func (l *Log) syncForClose() error {
	if _, err := l.syncLocked(); err != nil {
		return err
	}
	if err := l.describeAll(); err != nil {
		return err
	}
	return l.dir.Settle()
}

// describeAll completes the index files and the checkpoint of a log that is synced. It needs syncMu, and no append may run.
func (l *Log) describeAll() error {
	l.mu.RLock()
	segs := l.segs
	g := l.active()
	l.mu.RUnlock()
	if g != nil {
		g.mu.Lock()
		st, idx := g.state, g.idx
		g.mu.Unlock()
		if idx != nil { // otherwise nothing was appended since it was opened
			if err := l.flushIndex(g, st, *idx, durable); err != nil {
				return err
			}
			if len(idx.offsets)+len(idx.times) > 0 { // their files may be new
				if err := l.dir.SyncDir(); err != nil {
					return err
				}
			}
		}
		if err := l.writeLastHeader(g); err != nil {
			return err
		}
	}
	return l.writeCheckpoint(l.snapshotOf(segs))
}

package commitlog

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka/batch"
)

// lastName is the file with the header of the last batch, in a bucket. The generation, and the base and size of the active segment come
// before it. It counts only while they are still those of the log.
const lastName = "log-last"

// Rest stores that the next Open needs to read no batches, as Close does, and reports whether it has. It does nothing while some are not synced.
// It is for a store.Distant, where it waits for nothing. It counts as a writer.
func (l *Log) Rest() (bool, error) {
	if !l.syncMu.TryLock() {
		return false, nil
	}
	defer l.syncMu.Unlock()
	l.mu.RLock()
	g := l.active()
	idle := l.usable() == nil && !l.stale && !l.newNames && (g == nil || g.size == g.syncedSize)
	l.mu.RUnlock()
	if !idle {
		return false, nil
	}
	if err := l.describeAll(); err != nil {
		return false, fmt.Errorf("write the checkpoint of a quiet log: %w", l.fail(err))
	}
	return true, nil
}

// LastHeader returns the header of the last batch if that needs no read, otherwise nil. The caller owns it.
func (l *Log) LastHeader() batch.Batch {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if g := l.active(); g != nil {
		return slices.Clone(g.lastHeader)
	}
	return nil
}

// lastPrefix needs syncMu, and no append may run.
func (l *Log) lastPrefix(g *segment) []byte {
	be := binary.BigEndian
	return be.AppendUint64(be.AppendUint64(be.AppendUint64(nil, l.generation), uint64(g.base)), uint64(g.size))
}

func (l *Log) writeLastHeader(g *segment) error {
	if g.lastHeader == nil {
		return nil
	}
	return l.dir.WriteHint(lastName, append(l.lastPrefix(g), g.lastHeader...))
}

func (o *opening) readLastHeader() {
	g := o.active()
	if g == nil || !o.distant || !o.recovery.Clean || o.files[lastName] == 0 {
		return
	}
	raw, _ := o.dir.ReadFile(lastName) // without it, the segment is read
	header, current := bytes.CutPrefix(raw, o.lastPrefix(g))
	if current && len(header) == batch.HeaderSize && batch.Batch(header).NextOffset() == g.next {
		g.lastHeader = header
	}
}

package commitlog

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

const (
	cleanedFile  = "log-cleaned"
	cleanedMagic = 0x6877726b // "hwrk"
	cleanedSize  = 16
)

// cleaned says how far a log was compacted.
type cleaned struct {
	// used is above the highest offset that was ever used as the newer value of a key. Below it, records may be missing because of
	// other records below it (rule T2).
	used kafka.Offset
	// dirty is where the next compaction begins.
	dirty kafka.Offset
}

// CleanedTo is above the highest offset that was ever used as a newer value to remove an older record. It is 0 if the log was never
// compacted. A truncation below it would remove the newer value, and the older one would stay lost (rule T2).
func (l *Log) CleanedTo() kafka.Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.cleaned.used
}

// DirtyFrom is where the next compaction begins to read keys.
func (l *Log) DirtyFrom() kafka.Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return max(l.cleaned.dirty, l.start)
}

// BeginCleaning stores that offsets below used will be used as newer values.
func (l *Log) BeginCleaning(used kafka.Offset) error {
	return l.noteCleaned(func(c cleaned) cleaned {
		c.used = max(c.used, used)
		return c
	})
}

// EndCleaning stores that everything below dirty was compacted.
func (l *Log) EndCleaning(dirty kafka.Offset) error {
	return l.noteCleaned(func(c cleaned) cleaned {
		c.dirty = max(c.dirty, dirty)
		return c
	})
}

func (l *Log) noteCleaned(change func(cleaned) cleaned) error {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	l.mu.RLock()
	err, was := l.usable(), l.cleaned
	l.mu.RUnlock()
	if err != nil {
		return fmt.Errorf("note cleaning: %w", err)
	}
	return l.writeCleaned(was, change(was))
}

// writeCleaned needs syncMu.
func (l *Log) writeCleaned(was, now cleaned) error {
	if now == was {
		return nil
	}
	out := make([]byte, headSize, headSize+cleanedSize)
	out = binary.BigEndian.AppendUint64(out, uint64(now.used))
	out = binary.BigEndian.AppendUint64(out, uint64(now.dirty))
	if err := l.dir.WriteAtomic(cleanedFile, seal(out, cleanedMagic)); err != nil {
		return fmt.Errorf("note cleaning: %w", err)
	}
	if err := l.dir.Settle(); err != nil {
		return fmt.Errorf("note cleaning: %w", err)
	}
	l.mu.Lock()
	l.cleaned = now
	l.mu.Unlock()
	return nil
}

// truncateCleaned removes what was stored about offsets above the end of the log, after a truncation. It needs syncMu.
func (l *Log) truncateCleaned() error {
	l.mu.RLock()
	was, start, end := l.cleaned, l.start, l.end
	l.mu.RUnlock()
	return l.writeCleaned(was, was.below(start, end))
}

// below returns the part that still applies to a log of [start, end).
func (c cleaned) below(start, end kafka.Offset) cleaned {
	if start == end {
		return cleaned{}
	}
	return cleaned{min(c.used, end), min(c.dirty, end)}
}

// readCleaned reads how far the log was compacted. If that is unknown, it assumes the whole log.
func (o *opening) readCleaned() error {
	raw, err := o.dir.ReadFile(cleanedFile)
	if errors.Is(err, store.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read how far the log was cleaned: %w", err)
	}
	body, err := unseal(raw, cleanedFile, cleanedMagic)
	if err == nil && len(body) != cleanedSize {
		err = fmt.Errorf("%s: %w", cleanedFile, errBadFile)
	}
	switch {
	case errors.Is(err, errBadFile):
		o.recovery.RebuiltFiles = append(o.recovery.RebuiltFiles, cleanedFile)
		o.cleaned = cleaned{used: o.end}
	case err != nil:
		return err
	default:
		o.cleaned = cleaned{kafka.Offset(binary.BigEndian.Uint64(body)), kafka.Offset(binary.BigEndian.Uint64(body[8:]))}
	}
	return o.truncateCleaned() // also in the file, which would otherwise apply to the next records with these offsets
}

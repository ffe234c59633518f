package commitlog

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// A segment is removed only when the log start has passed all of it. A log that must give its space back sooner rewrites its first segment.

// SealFirst makes the first segment accept no more batches. It writes, like Append.
func (l *Log) SealFirst() error {
	l.mu.RLock()
	g, isOnly, err := l.active(), len(l.segs) == 1, l.usable()
	l.mu.RUnlock()
	if err != nil || g == nil || !isOnly {
		return err
	}
	if err := l.sealActive(g); err != nil {
		return l.fail(err)
	}
	return nil
}

// ShrinkFirst is Rewrite for the first segment, without its batches below the log start. That segment must be sealed and synced.
func (l *Log) ShrinkFirst() (*Rewrite, error) {
	segments, start := l.Segments(), l.StartOffset()
	if len(segments) == 0 {
		return nil, ErrReplaced
	}
	return l.Rewrite([]kafka.Offset{segments[0].Base}, func(b batch.Batch, last bool) (batch.Batch, error) {
		if b.NextOffset() <= start && !last {
			return nil, nil
		}
		return b, nil
	})
}

package commitlog

import (
	"errors"
	"fmt"
	"io"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// Scan passes batches to yield in order, from the one with offset from (or the next one) to the end that the log had when Scan was
// called. A batch is valid until yield returns. With headersOnly, only control batches have their payload. Scan checks
// headers but not CRCs. An error of yield stops the scan and is returned unchanged. Scan returns ErrOutOfRange like Read, and an
// error if the log is truncated meanwhile.
func (l *Log) Scan(from kafka.Offset, headersOnly bool, yield func(batch.Batch) error) error {
	return l.scan(from, headersOnly, func(b batch.Batch, _ int64) error { return yield(b) })
}

// maxSpots is more than the number of segments in any log.
const maxSpots = 1 << 30

func (l *Log) scan(from kafka.Offset, headersOnly bool, yield func(batch.Batch, int64) error) error {
	end := l.EndOffset()
	for range lookTries {
		reached, err := l.scanOnce(span{from: from, upTo: end}, headersOnly, func(b batch.Batch, n int64) error {
			if b.BaseOffset() >= end {
				return nil // appended after the start of the scan
			}
			return yield(b, n)
		})
		if !errors.Is(err, errCleaned) {
			return err
		}
		from = reached // the remaining batches are in the rewritten segment
	}
	return fmt.Errorf("scan log at offset %d: segments changed %d times meanwhile", from, lookTries)
}

// scanOnce scans until a segment is replaced, and returns how far it got.
func (l *Log) scanOnce(want span, headersOnly bool, yield func(batch.Batch, int64) error) (reached kafka.Offset, err error) {
	reached = want.from
	spots, err := l.spots(want.from, maxSpots, nil)
	if err != nil {
		return reached, err
	}
	for _, spot := range spots {
		if spot.st.base >= want.upTo {
			break
		}
		err := l.scanSegment(spot, want.from, headersOnly, yield)
		if err != nil {
			return reached, err
		}
		reached = max(reached, spot.st.next)
	}
	return reached, nil
}

func (l *Log) scanSegment(spot spot, from kafka.Offset, headersOnly bool, yield func(batch.Batch, int64) error) error {
	v, err := l.view(spot.seg, spot.st)
	if errors.Is(err, errGone) && !errors.Is(err, errCleaned) {
		return fmt.Errorf("scan log at segment %s: %w meanwhile", logName(spot.seg.base), err)
	}
	if err != nil {
		return err
	}
	defer v.file.release()
	s := scanner{file: v.file, pos: v.positionOf(from), end: v.size, chunk: walkChunk, heads: headersOnly, controls: true}
	for {
		b, n, err := s.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read segment %s at %d: %w", logName(v.base), s.pos, err)
		}
		if b.NextOffset() <= from {
			continue
		}
		if err := yield(b, n); err != nil {
			return err
		}
	}
}

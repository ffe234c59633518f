package commitlog

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"
	"sync"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/store"
)

// Slice is a sequence of complete batches in one segment file. It keeps the file open until Close, even if the log is truncated or
// the segment is deleted.
type Slice struct {
	File     store.File // nil for an empty slice
	Position int64
	Length   int64
	// Next is where the next batch begins if the slice is empty because that batch is at or above the limit. Otherwise 0.
	Next    kafka.Offset
	release func()
}

// Bytes reads the run into memory.
func (s Slice) Bytes() (batch.Batches, error) { return s.BytesIn(nil) }

// BytesIn is Bytes, but uses room if that is large enough.
func (s Slice) BytesIn(room []byte) (batch.Batches, error) {
	if s.File == nil {
		return nil, nil
	}
	out := slices.Grow(room[:0], int(s.Length))[:s.Length]
	if n, err := s.File.ReadAt(out, s.Position); n < len(out) {
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return nil, fmt.Errorf("read segment at %d: %w", s.Position, err)
	}
	return out, nil
}

// Close releases the file.
func (s Slice) Close() {
	if s.release != nil {
		s.release()
	}
}

// lookTries limits how often a search starts again because its segment was replaced.
const lookTries = 100

// Read finds the batches from the one with offset from (or the next one, if from is in a gap) to the last one that begins below upTo
// (exclusive). They have at most maxBytes in total, but with atLeastOne always at least one complete batch. They are in one segment,
// so there can be more. If from is EndOffset, the Slice is empty. Offsets outside of the log return ErrOutOfRange. The caller must
// close the Slice.
func (l *Log) Read(from, upTo kafka.Offset, maxBytes int, atLeastOne bool) (Slice, error) {
	want := span{from: from, upTo: upTo, maxBytes: min(int64(maxBytes), maxPosition), atLeastOne: atLeastOne}
	for range lookTries {
		s, err := l.readOnce(want)
		if !errors.Is(err, errGone) {
			return s, err
		}
	}
	return Slice{}, fmt.Errorf("read log at offset %d: segments changed %d times meanwhile", from, lookTries)
}

// span has the parameters of Read.
type span struct {
	from, upTo kafka.Offset
	maxBytes   int64
	atLeastOne bool
}

// spot is a segment with its state at one moment.
type spot struct {
	seg *segment
	st  state
}

// spots copies the segments that can have offset or later ones, with their states, at most limit of them.
func (l *Log) spots(offset kafka.Offset, limit int, out []spot) ([]spot, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return nil, errClosed
	}
	if offset < l.start || offset > l.end {
		return nil, fmt.Errorf("%w: %d is not in [%d, %d]", ErrOutOfRange, offset, l.start, l.end)
	}
	if offset == l.end {
		return nil, nil
	}
	i := sort.Search(len(l.segs), func(i int) bool { return l.segs[i].next > offset })
	for ; i < len(l.segs) && len(out) < limit; i++ {
		out = append(out, spot{l.segs[i], l.segs[i].state})
	}
	return out, nil
}

func (l *Log) readOnce(want span) (Slice, error) {
	// The first segment that ends above from has a matching batch, because a segment ends with its last batch.
	var room [1]spot
	spots, err := l.spots(want.from, 1, room[:0])
	if err != nil || len(spots) == 0 {
		return Slice{}, err
	}
	v, err := l.view(spots[0].seg, spots[0].st)
	if err != nil {
		return Slice{}, err
	}
	from, to, next, err := v.find(want)
	if err != nil || from == to {
		v.file.release()
		return Slice{Next: next}, err
	}
	return Slice{File: v.file.File, Position: from, Length: to - from, release: v.file.release}, nil
}

// lookBufs are buffers for find.
var lookBufs = sync.Pool{New: func() any { b := make([]byte, 0, lookChunk); return &b }}

// find returns where the matching batches begin and end in the segment. If the first one is at or above the limit, next is where it
// begins.
func (v *view) find(want span) (from, to int64, next kafka.Offset, err error) {
	if position := v.positionOf(want.from); v.beforeLoss(position) {
		return v.findIntact(want, position)
	}
	buf := lookBufs.Get().(*[]byte)
	defer lookBufs.Put(buf)
	s := scanner{file: v.file, pos: v.positionOf(want.from), end: v.size, chunk: lookChunk, heads: true, buf: (*buf)[:0]}
	at, first, n, err := s.seek(want.from)
	if err != nil {
		return 0, 0, 0, fmt.Errorf("read segment %s at %d: %w", logName(v.base), s.pos, err)
	}
	if first.BaseOffset() >= want.upTo {
		return 0, 0, first.BaseOffset(), nil
	}
	if n > want.maxBytes {
		if want.atLeastOne {
			return at, at + n, 0, nil
		}
		return 0, 0, 0, nil
	}
	limit := at + want.maxBytes
	if want.upTo >= v.next && v.size <= limit {
		return at, v.size, 0, nil
	}
	if skip := v.boundary(limit, want.upTo); skip > s.pos {
		s.pos = skip
	}
	for {
		end := s.pos
		b, _, err := s.next()
		if errors.Is(err, io.EOF) {
			return at, end, 0, nil
		}
		if err != nil {
			return 0, 0, 0, fmt.Errorf("read segment %s at %d: %w", logName(v.base), end, err)
		}
		if s.pos > limit || b.BaseOffset() >= want.upTo {
			return at, end, 0, nil
		}
	}
}

// seek finds the first batch that ends above offset. It returns its position, the batch (with heads only its header) and its size.
func (s *scanner) seek(offset kafka.Offset) (at int64, b batch.Batch, n int64, err error) {
	for {
		at = s.pos
		b, n, err = s.next()
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		if err != nil || b.NextOffset() > offset {
			return at, b, n, err
		}
	}
}

package fetcher

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// stretchHeld limits a stretch to this many times its size. Its offsets are an estimate, and after a compacted part of the log, it can be much larger
// than expected.
const stretchHeld = 2

// stream reads one partition in order over lanes, stretch by stretch. The beginning of a stretch is an estimate, but no batch is lost. Responses with
// the same leader epoch come from the same log. Each has consecutive batches, from the first one that ends after the requested offset. If a stretch
// ends early, others get the rest.
type stream struct {
	lanes *lanes
	ctx   context.Context // done when the records are no longer needed
	want  Want            // partition and leader epoch
	moved func() error    // called from time to time while a stretch is late; returns an error if the leader has moved; nil for none

	high    kafka.Offset // exclusive end
	planned kafka.Offset // start of the next stretch
	shape   shape
	least   int        // minimum size of a stretch in bytes
	queue   []*stretch // by offset

	pending []*stretch // not started by any connection; guarded by lanes.mu
}

// stretch is a part of the log that one connection reads.
type stretch struct {
	stream      *stream
	from, until kafka.Offset // requested from from on; ends with the batch that reaches until, or at the maximum size
	size        int          // expected size in bytes
	margin      int          // additional bytes to request, so that the response includes the beginning of the next stretch's first batch
	tries       int
	turn        int64    // taken from lanes.turns
	heir        *stretch // its rest, if the link has no memory for that until this stretch is released

	// written by the connection until done is closed
	end kafka.Offset // end of the batches that were read
	// joint is where the next batch begins, if it reaches until or beyond. The next stretch begins with this batch, so nothing is missing between
	// them. 0 for none: offset 0 follows nothing.
	joint   kafka.Offset
	held    int64 // bytes taken from the memory of the link
	bytes   int
	batches int
	largest int       // size of the largest batch, in bytes
	answers []Fetched // consecutive, with complete batches only
	memory  *Memory   // of the first response
	lent    int64     // size of that memory in bytes when it was taken
	err     error
	done    chan struct{}
}

// begin returns where the first batch begins.
func (x *stretch) begin() kafka.Offset {
	if len(x.answers) == 0 || len(x.answers[0].Batches) == 0 {
		return kafka.NoOffset
	}
	return batch.Batch(x.answers[0].Batches).BaseOffset()
}

// shape describes the batches that were read. There must be one.
func (x *stretch) shape() shape {
	offsets := max(x.end-min(x.from, x.begin()), 1)
	return shape{density: float64(x.bytes) / float64(offsets), batch: float64(x.bytes) / float64(x.batches), largest: x.largest}
}

// next waits for the next stretch, nil for none. The caller can use its batches until release.
func (s *stream) next() (*stretch, error) {
	if err := s.plan(laneStretches); err != nil || len(s.queue) == 0 {
		return nil, err
	}
	x := s.queue[0]
	if err := s.await(x); err != nil {
		return nil, err
	}
	if x.err != nil {
		return nil, x.err
	}
	s.queue = s.queue[1:]
	if x.end < x.until && x.joint == 0 && x.end < s.planned {
		s.planRest(x)
	}
	s.planned = max(s.planned, x.end)
	if x.batches > 0 {
		s.shape = s.shape.with(x.shape())
	}
	return x, nil
}

func (s *stream) checkLeader() error {
	if s.moved == nil {
		return nil
	}
	return s.moved()
}

// await waits for a stretch while the partition has the same leader.
func (s *stream) await(x *stretch) error {
	look := time.NewTicker(s.lanes.planEvery())
	defer look.Stop()
	for {
		if err := s.checkLeader(); err != nil {
			return err
		}
		select {
		case <-x.done:
			return nil
		default:
		}
		if err := s.plan(laneStretchesLate); err != nil {
			return err
		}
		select {
		case <-x.done:
			return nil
		case <-look.C:
		case <-s.ctx.Done():
			return context.Cause(s.ctx)
		}
	}
}

// plan queues stretches up to the high watermark of the source, as many as the stream's share of connections and memory allows. It waits for
// the memory of the first one.
func (s *stream) plan(perLane int) error {
	offsets, size, margin := s.shape.round(s.lanes.stretchSize(s.shape))
	for more := s.lanes.portion(s, roomFor(size+margin), perLane); more > 0 && s.planned < s.high; more-- {
		if s.shape.density == 0 && len(s.queue) > 0 {
			break // the first stretch shows the size of the records
		}
		if s.shape.density > 0 && float64(s.high-s.planned)*s.shape.density < float64(s.least) {
			break
		}
		until, held := s.planned+min(offsets, s.high-s.planned), int64(roomFor(size+margin))
		turn := s.lanes.turnFor(held)
		if !s.lanes.turns.TryAcquire(turn) {
			if len(s.queue) > 0 {
				break
			}
			if err := s.awaitTurn(turn); err != nil {
				return err
			}
		}
		if !s.lanes.share(held) {
			if len(s.queue) > 0 {
				s.lanes.turns.Release(turn)
				break
			}
			held = 0 // the loops can keep all memory of the link
		}
		x := &stretch{stream: s, from: s.planned, until: until, size: size, margin: margin, held: held, turn: turn, end: s.planned, done: make(chan struct{})}
		s.queue, s.planned = append(s.queue, x), until
		s.lanes.add(x, false)
	}
	return nil
}

// planRest queues the offsets that a stretch has not reached, before all others. If the records have become much larger, several connections share them.
func (s *stream) planRest(x *stretch) {
	found := x.shape()
	whole := s.lanes.stretchSize(found)
	var rest []*stretch
	for from := x.end; from < x.until; {
		offsets, size, margin := found.round(int(min(float64(whole), float64(x.until-from)*found.density+found.batch/2)))
		y := &stretch{stream: s, from: from, until: from + min(offsets, x.until-from), size: size, margin: margin, end: from, done: make(chan struct{})}
		if len(rest) == lanesMost || !s.lanes.reserve(y, roomFor(size+margin)) && len(rest) > 0 {
			rest[len(rest)-1].until = x.until
			break
		}
		rest, from = append(rest, y), y.until
	}
	rest[0].turn = x.turn
	x.turn = 0
	s.queue = slices.Concat(rest, s.queue)
	if rest[0].held == 0 {
		x.heir = rest[0]
		rest = rest[1:]
	}
	for _, y := range slices.Backward(rest) {
		s.lanes.add(y, true)
	}
}

// release returns the memory of a stretch.
func (s *stream) release(x *stretch) {
	s.lanes.returnMemory(x)
	s.lanes.share(-x.held)
	s.lanes.turns.Release(x.turn)
	if x.heir != nil {
		s.lanes.add(x.heir, true)
	}
}

// leave returns all memory. ctx is done.
func (s *stream) leave() {
	for _, x := range s.lanes.part(s) {
		close(x.done)
	}
	for _, x := range s.queue {
		<-x.done // its connection has ended, or ends now
		s.lanes.dropMemory(x)
		s.release(x)
	}
	s.queue = nil
}

// pause waits before the next try. It reports false if the stream is no longer needed.
func (s *stream) pause() bool {
	return backoff.Sleep(s.ctx, stretchPause)
}

// after removes the batches that end at or below an offset.
func after(bs batch.Batches, end kafka.Offset) batch.Batches {
	used := 0
	for b, err := range bs.All() {
		if err != nil || b.NextOffset() > end {
			break
		}
		used += len(b)
	}
	return bs[used:]
}

package fetcher

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestManyBacklogsWithStalledAppendsStayWithinTheMemory(t *testing.T) {
	t.Run("records as expected", func(t *testing.T) { stallAppends(t, 1) })
	t.Run("larger records", func(t *testing.T) { stallAppends(t, 0.5) })
}

// stallAppends copies many partitions whose streams expect this share of the true size of their records.
func stallAppends(t *testing.T, expected float64) {
	const memory, partitions, batchBytes = 2 << 20, 100, 64 << 10
	source := newServed(t, 16, func(int) int { return batchBytes / 4 })
	synctest.Test(t, func(t *testing.T) {
		r := NewReader(t.Context(), opener{session: source}, 1, Want{}, 0, memory) // only for its lanes
		defer r.Close()
		stalled := make(chan struct{})
		var copies sync.WaitGroup
		for range partitions {
			s := &stream{lanes: r.lanes, ctx: t.Context(), high: source.high(), shape: shape{expected * batchBytes / 4, batchBytes, batchBytes}}
			r.lanes.join(s)
			copies.Go(func() {
				defer s.leave()
				x, err := s.next()
				for ; x != nil; x, err = s.next() {
					<-stalled
					s.release(x)
				}
				if err != nil || s.planned != s.high {
					t.Errorf("a copy ends at offset %d of %d: %v", s.planned, s.high, err)
				}
			})
		}
		synctest.Wait()
		if read := source.sent.Load(); read > memory || read < memory/4 {
			t.Errorf("%d bytes wait for their append, with a limit of %d", read, memory)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		late := &stream{lanes: r.lanes, ctx: ctx, high: source.high()}
		if _, err := late.next(); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a canceled wait must not look like the end of the partition: %v", err)
		}
		moved := errors.New("moved")
		late = &stream{lanes: r.lanes, ctx: t.Context(), high: source.high(), moved: func() error { return moved }}
		if _, err := late.next(); !errors.Is(err, moved) {
			t.Errorf("a partition with a new leader must leave the line: %v", err)
		}
		close(stalled)
		copies.Wait()
		if !r.lanes.turns.TryAcquire(allTurns) || r.left != memory {
			t.Error("not all memory was returned")
		}
	})
}

func TestSpareBuffersCountInTheMemoryOfALink(t *testing.T) {
	l := &lanes{memory: func() int64 { return 16 << 20 }, share: func(int64) bool { return true }}
	l.most.Store(lanesMost)
	for _, size := range []int{200_000, 3_000_000, 900_000} { // no spare buffer suits the next size
		var reading []*stretch
		for range int(l.memory()) / roomFor(size) {
			x := &stretch{size: size}
			x.memory = l.takeMemory(x)
			reading = append(reading, x)
		}
		bytes := len(reading) * roomFor(size)
		for _, m := range l.spare {
			bytes += cap(m.bytes)
		}
		if int64(bytes) > l.memory() {
			t.Errorf("stretches of %d bytes and the spare buffers have %d bytes, want at most %d", size, bytes, l.memory())
		}
		l.dropMemory(reading[0])
		for _, x := range reading[1:] {
			l.returnMemory(x)
		}
		if l.lent != 0 || len(l.spare) == 0 {
			t.Errorf("after all stretches, %d bytes are in use and %d buffers are spare", l.lent, len(l.spare))
		}
	}
}

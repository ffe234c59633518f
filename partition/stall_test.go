package partition

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/storetest"
)

// hangingBed has a store whose operations of one kind hang until end is called.
func hangingBed(t *testing.T, partitions int, kind string) (b *bed, end func()) {
	st := storetest.NewMemory()
	b = newBedOver(t, meta.RoleOpen, partitions, st)
	for n := range int32(partitions) {
		b.produce(n, made{})
	}
	// A syncer takes the partition's lock once more after its acknowledgement. If a write hung with that lock by then, the fake clock would stop.
	synctest.Wait()
	ended := make(chan struct{})
	st.Hook(func(op storetest.Op) error {
		if op.Kind == kind {
			<-ended
		}
		return nil
	})
	return b, func() {
		close(ended)
		synctest.Wait()
	}
}

func (b *bed) offer(n int32) error {
	return errOf(b.p(n).Append(b.t.Context(), batch.Batches(made{}.build(b.t)), yes))
}

func (b *bed) wantStalled(n int32) {
	b.t.Helper()
	if err := b.offer(n); !errors.Is(err, ErrStalled) || kafka.CodeOf(err) != kafka.NotEnoughReplicas {
		b.t.Errorf("partition %d: got %v, want a refusal that clients retry", n, err)
	}
}

func TestAppendsAreRefusedWhileSyncsHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, end := hangingBed(t, 1, "sync")
		time.Sleep(time.Hour) // an idle store has not stalled
		b.produceUnsynced(made{id: ownID(1), txn: true})
		time.Sleep(stallAfter - time.Second)
		b.must(b.offer(0))
		before := b.p(0).Offsets().LogEnd
		for range 300 {
			time.Sleep(time.Second)
			b.wantStalled(0)
		}
		if now := b.p(0).Offsets().LogEnd; now != before {
			t.Errorf("the log has grown from %d to %d", before, now)
		}
		b.must(errOf(b.p(0).AppendMarker(t.Context(), ownID(1), 0, batch.Commit, 0)))
		end()
		if a := b.produce(0, made{}); a.Base != before+1 {
			t.Errorf("the first record after the stall has offset %d, want %d", a.Base, before+1)
		}
	})
}

// Otherwise, a transaction is aborted while its producer waits for a response, and nobody is alerted.
func TestAStallIsKnownWithoutARefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, end := hangingBed(t, 1, "sync")
		want := func(d time.Duration) {
			t.Helper()
			if got := b.Owner.StalledFor(); got != d || b.Owner.Stalled() != (d > 0) {
				t.Errorf("stalled is %v, for %v, want %v", b.Owner.Stalled(), got, d)
			}
		}
		time.Sleep(time.Hour)
		want(0)
		b.must(b.offer(0))
		time.Sleep(stallAfter - time.Second)
		want(0)
		time.Sleep(time.Second)
		want(stallAfter)
		end()
		time.Sleep(time.Hour)
		want(0)
	})
}

func (b *bed) produceUnsynced(m made) {
	b.t.Helper()
	b.must(errOf(b.p(0).Append(b.t.Context(), batch.Batches(m.build(b.t)), yes)))
}

// Without the refusal, each retry would wait for the lock of the partition, and be appended when the disk returns.
func TestAppendsAreRefusedWhileAWriteHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, end := hangingBed(t, 1, "append")
		go b.produceUnsynced(made{})
		time.Sleep(stallAfter)
		b.wantStalled(0)
		end()
		if a := b.produce(0, made{}); a.Base != 2 {
			t.Errorf("the first record after the stall has offset %d, want 2", a.Base)
		}
	})
}

func TestIdlePartitionsRefuseOnceSeveralHaveStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, end := hangingBed(t, stalledPartitions+1, "sync")
		defer end()
		for n := range int32(stalledPartitions) {
			b.must(b.offer(n))
			time.Sleep(stallAfter)
		}
		b.wantStalled(stalledPartitions)
	})
}

func TestAnAppendThatWaitsForRoomIsRefusedToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, end := hangingBed(t, 1, "sync")
		defer end()
		b.Owner.syncer.maxBytes = 1
		b.must(b.offer(0))
		b.wantStalled(0)
	})
}

func TestASlowDiskRefusesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 20
		st := storetest.NewMemory()
		b := newBedOver(t, meta.RoleOpen, partitions, st)
		for n := range int32(partitions) {
			b.produce(n, made{})
		}
		var slow atomic.Bool
		slow.Store(true)
		defer slow.Store(false)
		head := make(chan struct{}, 1) // one sync at a time, so that a partition waits for minutes
		st.Hook(func(op storetest.Op) error {
			if op.Kind == "sync" && slow.Load() {
				head <- struct{}{}
				time.Sleep(stallAfter - time.Second)
				<-head
			}
			return nil
		})
		for i := range int32(600) {
			b.must(b.offer(i % partitions))
			time.Sleep(time.Second)
			if b.Owner.Stalled() {
				t.Fatalf("stalled after %d s", i)
			}
		}
	})
}

func TestWhatCountsAsProgressInABucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var buffer store.Buffer
		s := newSyncer(Config{Workers: 1, FlushInterval: time.Minute}, nil)
		s.buffer = &buffer
		defer s.close()
		waiting, quick := &Partition{}, &Partition{}
		refusedAfter := func() time.Duration {
			begun := time.Now()
			for s.refusal(waiting) == nil {
				time.Sleep(time.Second)
				s.mu.Lock()
				s.progressed(quick) // a fast acknowledgement
				s.mu.Unlock()
			}
			return time.Since(begun) - time.Minute
		}
		s.enter(waiting)
		if took := refusedAfter(); took != stallAfter || s.refusal(quick) != nil {
			t.Errorf("refused %v after the flush interval. The partition with fast acknowledgements: %v", took, s.refusal(quick))
		}
		for _, c := range []struct {
			backlog int64
			want    time.Duration
		}{{0, stallAfter}, {4 << 20, stallAfter + 8*time.Second}, {64 << 20, stallAfterMax}} {
			buffer.Add(c.backlog + 1)
			buffer.Remove(1)
			if took := refusedAfter(); took != c.want {
				t.Errorf("refused %v after an upload that left %d bytes, want %v", took, c.backlog, c.want)
			}
			buffer.Remove(c.backlog)
		}
	})
}

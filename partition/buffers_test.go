package partition

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/storetest"
)

const bufferLimit = 50_000

// fillBuffer mirrors batches of about 1,000 bytes, each with one record.
func (b *bed) fillBuffer(from, to kafka.Offset) (all []batch.Batch) {
	for base := from; base < to; base++ {
		all = append(all, made{base: base, epoch: kafka.LeaderEpoch(base / 10), ts: int64(base), values: []string{strings.Repeat("v", 930)}}.build(b.t))
	}
	b.mustMirror(0, all...)
	return all
}

func (b *bed) lookAtBuffer(compared kafka.Offset, mayFree error) Offsets {
	b.lookAtBuffers(context.Background(), Buffers{
		Limit:    func() int64 { return bufferLimit },
		Compared: func(kafka.PartitionID) (kafka.Offset, bool) { return compared, true },
		CaughtUp: func(kafka.PartitionID) time.Time { return time.Time{} },
		MayFree:  func(context.Context) error { return mayFree },
	})
	return b.p(0).Offsets()
}

func TestABufferFreesOnlyComparedRecords(t *testing.T) {
	b := newBed(t, meta.RoleMirror, 1)
	all := b.fillBuffer(0, 100)
	if at := b.lookAtBuffer(0, nil); at.FreedTo != 0 || !at.Buffer.IsFull || at.Buffer.HasRoom() {
		t.Fatalf("with nothing compared: %+v", at)
	}
	if at := b.lookAtBuffer(95, errors.New("an older broker runs")); at.FreedTo != 0 || !at.Buffer.HasRoom() {
		t.Fatalf("during an upgrade: %+v", at)
	}
	b.lookAtBuffer(95, nil)
	for range 2 {
		if at := b.p(0).Offsets(); at.LogStart != 0 || at.FreedTo != 94 || at.Size > 7000 || !at.Buffer.HasRoom() {
			t.Fatalf("with 95 records compared: %+v", at)
		}
		if got, _ := b.readAll(0, 94, kafka.ReadUncommitted); !slices.Equal(join(got...), join(all[94:]...)) {
			t.Error("the buffer has other bytes")
		}
		if _, err := b.p(0).Read(Read{From: 93, MaxBytes: 1 << 20, CurrentEpoch: kafka.NoEpoch, LastEpoch: kafka.NoEpoch}); !errors.Is(err, ErrFreed) {
			t.Errorf("a read of a freed record: %v", err)
		}
		if found, err := b.p(0).OffsetForTime(50, kafka.ReadUncommitted); !errors.Is(err, ErrFreed) {
			t.Errorf("the search for a freed record: %v, %v", found, err)
		}
		if found, err := b.p(0).OffsetForTime(97, kafka.ReadUncommitted); err != nil || found.Offset != 97 {
			t.Errorf("the search in the buffer: %v, %v", found, err)
		}
		b.reopen()
	}
	b.fillBuffer(100, 101)
}

// The entry is stored before the log moves its start, so a crash can come between the two.
func TestAStoredBufferStartCountsBeforeTheLogHasMoved(t *testing.T) {
	b := newBedOver(t, meta.RoleMirror, 1, storetest.NewMemory())
	b.fillBuffer(0, 100)
	b.must(b.p(0).storeFreed(1, 0, 60, nil))
	b.reopen()
	if at := b.p(0).Offsets(); at.LogStart != 0 || at.BufferStart() != 60 {
		t.Fatalf("after the crash: %+v", at)
	}
	if at := b.lookAtBuffer(100, nil); at.FreedTo != 99 || at.Size > 2000 {
		t.Fatalf("after the next look: %+v", at)
	}
}

func TestARefillIsNoTruncationForGroups(t *testing.T) {
	b := newBed(t, meta.RoleMirror, 1)
	b.fillBuffer(0, 100)
	before := b.lookAtBuffer(95, nil)
	b.must(b.p(0).Refill(context.Background(), before.Generation, 20))
	b.reopen()
	if at, entry := b.p(0).Offsets(), b.p(0).Entry(); at.LogStart != 0 || at.FreedTo != 20 || at.LogEnd != 20 || entry.Truncations != 0 {
		t.Fatalf("after the refill: %+v, %+v", at, entry)
	}
	all := b.fillBuffer(20, 30)
	if got, _ := b.readAll(0, 20, kafka.ReadUncommitted); !slices.Equal(join(got...), join(all...)) {
		t.Error("the buffer has other bytes")
	}
}

func TestAKnownEndReleasesATransaction(t *testing.T) {
	b := newBed(t, meta.RoleMirror, 1)
	id := foreignID(1)
	b.mustMirror(0, made{id: id, txn: true}.build(t), made{base: 1}.build(t))
	wantOffsets(t, b.p(0), 0, 0, 2, 2)
	b.must(b.p(0).KnowEnd(context.Background(), b.p(0).Offsets().Generation, meta.KnownEnd{Producer: id, Aborted: true}))
	b.reopen()
	wantOffsets(t, b.p(0), 0, 2, 2, 2)
	if _, aborted := b.readAll(0, 0, kafka.ReadCommitted); !slices.Equal(aborted, []kafka.Aborted{{Producer: id}}) {
		t.Errorf("aborted: %v", aborted)
	}
	if err := b.mirror(0, markerBatch(2, 0, id, 0, batch.Commit, 0)); err == nil {
		t.Error("the transaction was aborted, and then committed")
	}
	b.mustMirror(0, markerBatch(2, 0, id, 0, batch.Abort, 0))
	wantOffsets(t, b.p(0), 0, 3, 3, 3)
}

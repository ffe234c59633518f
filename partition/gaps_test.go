package partition

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// TestGapDoesNotAbortTheBatchAfterIt has a source whose log starts within a batch, which begins below the old end of the mirror.
func TestGapDoesNotAbortTheBatchAfterIt(t *testing.T) {
	b := newBed(t, meta.RoleMirror, 1)
	b.mustMirror(0, made{values: make([]string, 5)}.build(t))
	b.must(errOf(b.p(0).JumpTo(t.Context(), 1, 6, false)))
	x := foreignID(1)
	b.mustMirror(0, made{base: 3, epoch: 1, id: x, txn: true, values: make([]string, 6)}.build(t))
	for range 2 {
		wantOffsets(t, b.p(0), 6, 6, 9, 9)
		b.reopen()
	}
}

// TestEmptyBatchHasTheEpochOfItsOffset has a gap before a batch whose epoch is not published yet (rule E4).
func TestEmptyBatchHasTheEpochOfItsOffset(t *testing.T) {
	b := newBed(t, meta.RoleMirror, 1)
	b.mustMirror(0, made{epoch: 2}.build(t))
	b.stream.setFail(errDown)
	b.must(b.mirror(0, made{base: 20, epoch: 5}.build(t)))
	b.p(0).syncOnce()
	a, err := b.p(0).Read(Read{From: 1, MaxBytes: 1000, CurrentEpoch: kafka.NoEpoch, LastEpoch: kafka.NoEpoch, ToEnd: true})
	b.must(err)
	defer a.Slice.Close()
	bytes, err := a.Slice.Bytes()
	b.must(err)
	if empty := batch.Batch(bytes); empty.NextOffset() != 20 || empty.LeaderEpoch() != 2 {
		t.Errorf("the batch ends at %d with epoch %d, want 20 and 2", empty.NextOffset(), empty.LeaderEpoch())
	}
}

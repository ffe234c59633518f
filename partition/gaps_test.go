package partition

import (
	"testing"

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

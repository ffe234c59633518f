package partition

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

func TestAGapIsPassedOnlyIfItHasNoRecords(t *testing.T) {
	b := failedOver(t, 100)
	want := func(why string, gap meta.OffsetRange) {
		t.Helper()
		if got := b.p(0).PassedGap(); got != gap {
			t.Errorf("%s: got %v, want %v", why, got, gap)
		}
	}
	want("a quiet partition", meta.OffsetRange{})
	b.produce(0, made{})
	want("after a record", meta.OffsetRange{From: 2, To: 102})
	b.reopen()
	want("after a start", meta.OffsetRange{From: 2, To: 102})

	// A failover interrupts the failback. The record at 102 is now between the stop and the end of the gap.
	b.must(errOf(b.Freeze(t.Context(), b.topic.ID, "run")))
	b.must(b.ReserveGaps(t.Context(), b.topic.ID, "run", []kafka.Offset{0}, 100))
	b.must(b.Unfreeze(t.Context(), b.topic.ID, "run"))
	if a := b.produce(0, made{}); a.Base != 203 {
		t.Fatalf("the record after the second gap has offset %d", a.Base)
	}
	want("a second gap", meta.OffsetRange{})
}

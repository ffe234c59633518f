package partition

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
)

func TestAPushUsesEachOffsetOnce(t *testing.T) {
	b := failedOver(t, 100)
	mark := func(at kafka.Offset, attempt int64, idRange int) error {
		m := pushplan.Markers(at, 0, 1, attempt, idRange)[0]
		return errOf(b.p(0).AppendMarker(t.Context(), m.Producer, m.Epoch, batch.Commit, m.CoordinatorEpoch))
	}
	b.must(mark(2, 2, 0))
	b.reopen()
	wantCode(t, mark(2, 1, 0), kafka.InvalidProducerEpoch)
	wantCode(t, mark(2, 3, 0), kafka.TransactionCoordinatorFenced)
	b.must(mark(3, 1, 0))
	b.must(mark(4, 1, pushplan.MarkerRanges-1))
	if a := b.produce(0, made{id: pushplan.PushProducer}); a.Base != 5 {
		t.Errorf("the record for offset 5 has landed at %d", a.Base)
	}
}

package partition

import (
	"slices"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// TestFirstBatchOfAProducerIsNotOvertaken rejects the first of three batches that are on their way together.
func TestFirstBatchOfAProducerIsNotOvertaken(t *testing.T) {
	for name, txn := range map[string]bool{"idempotent": false, "transactional": true} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t, meta.RoleOpen, 1)
			b.produce(0, made{})
			b.must(errOf(b.p(0).DeleteRecords(1)))
			b.reopen()
			var sent []made
			for i, value := range []string{"a", "b", "c"} {
				sent = append(sent, made{id: ownID(1), txn: txn, sequence: int32(i), values: []string{value}})
			}
			b.stream.setFail(errDown) // so that no leader epoch can begin
			for _, m := range sent {
				_, err := b.p(0).Append(t.Context(), batch.Batches(m.build(t)), yes)
				if err == nil || !kafka.CodeOf(err).Retriable() {
					t.Fatalf("batch %d: %v, want a retriable error", m.sequence, err)
				}
				b.stream.setFail(nil)
			}
			for _, m := range sent {
				b.produce(0, m)
			}
			if got, _ := b.readAll(0, 1, kafka.ReadUncommitted); !slices.Equal(valuesOf(t, got), []string{"a", "b", "c"}) {
				t.Errorf("the log has %q", valuesOf(t, got))
			}
		})
	}
}

// TestUnknownProducerContinues has producers whose earlier records retention or a failover has removed.
func TestUnknownProducerContinues(t *testing.T) {
	b := newBed(t, meta.RoleMirror, 1)
	b.must(b.stop())
	b.produce(0, made{id: foreignID(1), sequence: 40})
	for _, sequence := range []int32{17, 18} {
		_, err := b.p(0).Append(t.Context(), batch.Batches(made{id: ownID(1), sequence: sequence}.build(t)), nil)
		wantCode(t, err, kafka.NotEnoughReplicas)
	}
	b.produce(0, made{id: ownID(1), sequence: 17})
	b.produce(0, made{id: ownID(1), sequence: 18})
	wantOffsets(t, b.p(0), 0, 3, 3, 3)
}

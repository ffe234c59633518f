package partition

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// TestPartitionMovesBetweenBrokers checks that an owner opens only its own partitions, releases one, and cannot change those of another
// broker.
func TestPartitionMovesBetweenBrokers(t *testing.T) {
	b := newBed(t, meta.RoleOpen, 3)
	b.must(b.Owner.Close())
	for n, life := range []int64{7, 7, 8} {
		b.stream.topics[b.topic.ID].List[n].Life = life
	}
	b.Life = 7
	b.open()
	ids := []kafka.PartitionID{{Topic: b.topic.ID}, {Topic: b.topic.ID, Partition: 1}, {Topic: b.topic.ID, Partition: 2}}
	if opened := b.Opened(); len(opened) != 2 || slices.Contains(opened, ids[2]) {
		t.Fatalf("life 7 opened %v", opened)
	}
	first, second := b.p(0), b.p(1)
	done := b.produce(0, made{values: []string{"a", "b"}})

	closed, err := b.Release(ids[:1])
	b.must(err)
	if !slices.Equal(closed, ids[:1]) || b.Get(ids[0]) != nil {
		t.Errorf("released %v", closed)
	}
	if err := first.WaitSynced(context.Background(), done.Next); !errors.Is(err, kafka.NotLeaderForPartition) {
		t.Errorf("a released partition answers %v", err)
	}

	b.stream.topics[b.topic.ID].List[1].Life = 8
	if _, err := second.DeleteRecords(0); err != nil {
		t.Errorf("an order without a change of the entry: %v", err)
	}
	if _, err := b.Freeze(context.Background(), b.topic.ID, "r"); err == nil {
		t.Error("life 7 froze a partition of life 8")
	}
	if entry := b.stream.get(b.topic.ID).List[1]; entry.Role != meta.RoleOpen {
		t.Errorf("the entry of life 8 is %v", entry)
	}
	b.Forget(ids[1:])
	if opened := b.Opened(); len(opened) != 0 {
		t.Errorf("%v are still open", opened)
	}

	b.must(b.Owner.Close())
	b.Life = 8
	b.stream.topics[b.topic.ID].List[0].Life = 8
	b.open()
	if end := b.p(0).Offsets().HighWatermark; end != done.Next {
		t.Errorf("the next life has records up to %d, want %d", end, done.Next)
	}
}

// TestLateMarkerOfAReplacedCoordinator has a new coordinator repeat the marker of the old one, which arrives during the next transaction.
func TestLateMarkerOfAReplacedCoordinator(t *testing.T) {
	for name, records := range map[string]int32{"after a transaction": 1, "without a record": 0} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t, meta.RoleOpen, 1)
			b.must(b.Owner.Close())
			b.stream.topics[b.topic.ID].List[0].Life, b.Life = 7, 7
			b.open()
			id := ownID(1)
			abort := func(coordinatorEpoch int32) error {
				_, err := b.p(0).AppendMarker(t.Context(), id, 0, batch.Abort, coordinatorEpoch)
				return err
			}
			if records > 0 {
				b.produce(0, made{id: id, txn: true, values: []string{"first"}})
				b.must(abort(4))
			}
			b.must(abort(5))
			b.produce(0, made{id: id, txn: true, sequence: records, values: []string{"next"}})
			b.reopen()
			wantCode(t, abort(4), kafka.TransactionCoordinatorFenced)
		})
	}
}

// TestLateMarkerAfterAFailover checks that a topic that was a mirror also rejects the marker of a replaced coordinator.
func TestLateMarkerAfterAFailover(t *testing.T) {
	b := newBed(t, meta.RoleMirror, 1)
	b.must(b.stop())
	id := ownID(1)
	b.produce(0, made{id: id, txn: true})
	b.must(errOf(b.p(0).AppendMarker(t.Context(), id, 0, batch.Commit, 5)))
	b.produce(0, made{id: id, txn: true, sequence: 1})
	wantCode(t, errOf(b.p(0).AppendMarker(t.Context(), id, 0, batch.Commit, 4)), kafka.TransactionCoordinatorFenced)
	wantOffsets(t, b.p(0), 0, 2, 3, 3)
}

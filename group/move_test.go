package group

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// move makes another coordinator with the same logs take all partitions of the offsets topic.
func (b *broker) move(t *testing.T) {
	t.Helper()
	old, next := b.Coordinator, b.another(t)
	for n := range int32(fakePartitions) {
		old.Release(n)
		if err := next.Take(context.Background(), n); err != nil {
			t.Fatal(err)
		}
	}
	b.Coordinator = next
}

// A group moves with its members, its offsets, and the offsets in open transactions. The old coordinator returns NOT_COORDINATOR, also to
// waiting members, and writes nothing more.
func TestGroupMovesToAnotherCoordinator(t *testing.T) {
	b := newBroker(t, "t")
	b.commit(t, "g", tp("t", 0), 5, nil)
	b.txnCommit(t, "g", 7, tp("t", 1), 40)
	m := b.member(t, "g")
	m.settle(t)
	waiting := make(chan *kmsg.JoinGroupResponse, 1)
	go func() { waiting <- (&member{b: b, group: "g", topics: []string{"t"}}).join(t.Context()) }()
	for m.heartbeat(t) != kafka.RebalanceInProgress {
	}
	old := b.Coordinator
	b.move(t)
	if code := kafka.ErrorCode((<-waiting).ErrorCode); code != kafka.NotCoordinator {
		t.Errorf("a member that waited for its generation got %v", code)
	}
	end := b.groupLog("g").End()
	for what, code := range map[string]int16{
		"commit":    old.OffsetCommit(t.Context(), someone, commitOf("g", tp("t", 0), 6)).Topics[0].Partitions[0].ErrorCode,
		"heartbeat": old.Heartbeat(t.Context(), someone, &kmsg.HeartbeatRequest{Group: "g"}).ErrorCode,
		"marker":    int16(kafka.CodeOf(old.WriteMarker(t.Context(), kafka.PartitionFor("g", fakePartitions), 7, 0, batch.Commit, 0))),
	} {
		if kafka.ErrorCode(code) != kafka.NotCoordinator {
			t.Errorf("%s at the old coordinator: %v", what, kafka.ErrorCode(code))
		}
	}
	if after := b.groupLog("g").End(); after != end {
		t.Errorf("the old coordinator has written up to offset %d after its release at %d", after, end)
	}
	if members := b.state(t, "g").Members; len(members) != 1 || members[0].MemberID != m.id {
		t.Errorf("members after the move: %+v", members)
	}
	b.mark(t, "g", 7, batch.Commit)
	b.wantOffset(t, "g", tp("t", 0), 5)
	b.wantOffset(t, "g", tp("t", 1), 40)
}

func commitOf(group string, at kafka.TopicPartition, offset int64) *kmsg.OffsetCommitRequest {
	rq := kmsg.NewPtrOffsetCommitRequest()
	rq.Version, rq.Group, rq.Generation = 8, group, -1
	rq.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: at.Topic,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: at.Partition, Offset: offset, LeaderEpoch: -1}}}}
	return rq
}

// Clients commit while the partitions move between two coordinators. No acknowledged commit is lost.
func TestCommitsSurviveMovesBetweenCoordinators(t *testing.T) {
	const clients, commits = 8, 100
	b := newBroker(t, "t")
	both := []*Coordinator{b.Coordinator, b.another(t)}
	var running sync.WaitGroup
	for i := range clients {
		running.Go(func() { commitEverywhere(t, both, fmt.Sprint("g", i), commits) })
	}
	done := make(chan struct{})
	go func() { running.Wait(); close(done) }()
	from, to := both[0], both[1]
	for moving := true; moving; from, to = to, from {
		for n := range int32(fakePartitions) {
			from.Release(n)
			if err := to.Take(t.Context(), n); err != nil {
				t.Fatal(err)
			}
		}
		select {
		case <-done:
			moving = false
		default:
		}
	}
	b.Coordinator = from
	for i := range clients {
		b.wantOffset(t, fmt.Sprint("g", i), tp("t", 0), commits)
	}
}

// commitEverywhere commits the offsets 1 to last in order, each at the coordinator that accepts it.
func commitEverywhere(t *testing.T, coordinators []*Coordinator, group string, last int64) {
	at := 0
	for offset := int64(1); offset <= last && t.Context().Err() == nil; {
		resp := coordinators[at].OffsetCommit(t.Context(), someone, commitOf(group, tp("t", 0), offset))
		switch code := kafka.ErrorCode(resp.Topics[0].Partitions[0].ErrorCode); code {
		case kafka.None:
			offset++
		case kafka.NotCoordinator, kafka.CoordinatorLoadInProgress:
			at = (at + 1) % len(coordinators)
		default:
			t.Errorf("commit of group %s: %v", group, code)
			return
		}
	}
}

// The lease of a broker can expire while a marker waits for its locks, and the broker can register again. If the offsets of an aborted
// transaction then stayed pending, the next transaction of the producer would commit them.
func TestMarkerAppliesOrFailsWhenTheLeaseExpires(t *testing.T) {
	b := newBroker(t, "t")
	b.txnCommit(t, "g", 7, tp("t", 0), 40)
	b.Close()
	env, checks := b.env(), 0
	env.Alive = func() bool { checks++; return checks != 2 }
	b.Coordinator = newCoordinator(b.cfg, env, func(_ context.Context, n int32) (coordinator.Log, error) { return b.logOf(n), nil })
	defer b.Close()
	if err := b.Load(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := b.WriteMarker(t.Context(), kafka.PartitionFor("g", fakePartitions), 7, 0, batch.Abort, 0); err != nil {
		b.mark(t, "g", 7, batch.Abort) // the transaction coordinator tries again
	}
	b.txnCommit(t, "g", 7, tp("t", 1), 50)
	b.mark(t, "g", 7, batch.Commit)
	b.wantOffset(t, "g", tp("t", 0), -1)
	b.wantOffset(t, "g", tp("t", 1), 50)
}

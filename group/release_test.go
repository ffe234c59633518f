package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

var leaving = Client{Link: kafka.TopicID{1}, Leaving: true}

// giveUp takes a cooperative member to its empty assignment.
func (m *member) giveUp(t *testing.T) {
	t.Helper()
	m.b.from = leaving
	need(t, "heartbeat", m.heartbeat(t), kafka.RebalanceInProgress)
	rq := m.joinRequest()
	owning := kmsg.ConsumerMemberMetadata{Version: 1, OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "t", Partitions: []int32{0}}}}
	rq.Protocols[0].Metadata = owning.AppendTo(nil)
	joined := m.b.ReleaseClassic(t.Context(), rq)
	if joined == nil || joined.LeaderID == m.id || joined.Generation != m.generation {
		t.Fatalf("join: %+v", joined)
	}
	need(t, "sync", m.sync(t.Context(), joined), kafka.None)
	var got kmsg.ConsumerMemberAssignment
	if err := got.ReadFrom(m.assignment); err != nil || len(got.Topics) > 0 {
		t.Fatalf("its assignment: %+v, %v", got, err)
	}
}

func TestMembersCommitBeforeTheyLeave(t *testing.T) {
	b := newBroker(t, "t")
	classic, modern := b.member(t, "classic"), &consumer{b: b, group: "modern", id: "m"}
	need(t, "join", modern.join(t, "t"), kafka.None)
	classic.giveUp(t)
	need(t, "heartbeat", modern.beat(t), kafka.None)
	if got := b.Readers(leaving.Link); modern.partitions() > 0 || len(got) != 2 {
		t.Fatalf("%d partitions, and the groups %v", modern.partitions(), got)
	}
	classic.commit(t, tp("t", 0), 7)
	need(t, "commit", modern.commit(t, 9, modern.epoch), kafka.None)
	need(t, "without partitions", modern.beat(t), kafka.UnknownMemberID)
	if b.ReleaseClassic(t.Context(), classic.joinRequest()) != nil || len(b.Readers(leaving.Link)) > 0 {
		t.Errorf("these still have members: %v", b.Readers(leaving.Link))
	}
	b.wantOffset(t, "classic", tp("t", 0), 7)
}

func TestMembersGetTheirPartitionsBackIfTheSwitchIsGivenUp(t *testing.T) {
	b := newBroker(t, "t")
	classic, modern := b.member(t, "classic"), &consumer{b: b, group: "modern", id: "m"}
	need(t, "join", modern.join(t, "t"), kafka.None)
	classic.giveUp(t)
	need(t, "heartbeat", modern.beat(t), kafka.None)
	b.from.Leaving = false
	need(t, "the classic protocol", classic.heartbeat(t), kafka.RebalanceInProgress)
	classic.settle(t)
	need(t, "afterwards", classic.heartbeat(t), kafka.None)
	need(t, "the consumer protocol", modern.beat(t), kafka.UnknownMemberID)
	need(t, "join again", modern.join(t, "t"), kafka.None)
	if string(classic.assignment) != "to "+classic.id || modern.partitions() == 0 {
		t.Errorf("they have %q and %d partitions", classic.assignment, modern.partitions())
	}
}

func TestMembersWithFranzGoJoinAgainOnceWhenEpochsAreHidden(t *testing.T) {
	b := newBroker(t, "t")
	m := b.member(t, "g")
	m.commit(t, tp("t", 0), 7)
	sinceMs := time.Now().UnixMilli() + 1
	b.Coordinator.env.EpochsHiddenSince = func(string) int64 { return sinceMs }
	if got := b.fetch(t, "g", tp("t", 0)); got.LeaderEpoch != -1 || got.Offset != 7 {
		t.Errorf("the commit is %+v", got)
	}
	need(t, "another client", m.heartbeat(t), kafka.None)
	b.from.FranzGo = true
	need(t, "franz-go", m.heartbeat(t), kafka.UnknownMemberID)
	need(t, "afterwards", b.member(t, "g").heartbeat(t), kafka.None)
}

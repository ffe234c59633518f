package group

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (b *broker) shareBeat(t *testing.T, group, member string, epoch int32) *kmsg.ShareGroupHeartbeatResponse {
	rq := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: group, MemberID: member, MemberEpoch: epoch}
	if epoch == 0 {
		rq.SubscribedTopicNames = []string{"in"}
	}
	return b.ShareGroupHeartbeat(t.Context(), someone, rq)
}

var countingTopology = &kmsg.StreamsGroupHeartbeatRequestTopology{Epoch: 2, Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
	{SubtopologyID: "0", SourceTopics: []string{"in"}, RepartitionSinkTopics: []string{"re"}},
	{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "re", ReplicationFactor: 1}},
		StateChangelogTopics: []kmsg.TopicInfo{{Topic: "log", Configs: []kmsg.TopicInfoConfig{{Key: "z", Value: "1"}, {Key: "a", Value: "2"}}}},
		CopartitionGroups:    []kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup{{RepartitionSourceTopics: []int16{0}}}},
}}

// streamsBeat sends a heartbeat that reports the tasks in a response. Without one, the member joins.
func (b *broker) streamsBeat(t *testing.T, group, member string, last *kmsg.StreamsGroupHeartbeatResponse) *kmsg.StreamsGroupHeartbeatResponse {
	b.Coordinator.env.Configs = func(string) config.Values {
		return config.GroupValues(map[string]string{"streams.initial.rebalance.delay.ms": "0", "streams.num.standby.replicas": "1"})
	}
	rq := &kmsg.StreamsGroupHeartbeatRequest{Version: 1, Group: group, MemberID: member, RebalanceTimeoutMillis: 60_000}
	if last == nil {
		rq.Topology, rq.ProcessID = countingTopology, &member
		rq.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: member, Port: 65000}
		rq.ClientTags = []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone", Value: member}}
	} else {
		rq.MemberEpoch, rq.EndpointInformationEpoch = last.MemberEpoch, last.EndpointInformationEpoch
		rq.ActiveTasks, rq.StandbyTasks, rq.WarmupTasks = last.ActiveTasks, last.StandbyTasks, last.WarmupTasks
	}
	resp, _ := b.StreamsGroupHeartbeat(t.Context(), someone, rq)
	return resp
}

func (b *broker) wantKind(t *testing.T, id string, kind Kind, members ...string) {
	t.Helper()
	if s, code := b.Summary(id); code != kafka.None || s.Kind != kind || !slices.Equal(s.Members, members) {
		t.Fatalf("group %s: %+v, %v", id, s, code)
	}
}

func TestShareGroupLives(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBroker(t, "in")
		if code := b.shareBeat(t, "g", "a", 7).ErrorCode; code != int16(kafka.UnknownMemberID) {
			t.Fatalf("a member from another cluster: %v", kafka.ErrorCode(code))
		}
		a := b.shareBeat(t, "g", "a", 0)
		// The second member does not wait for the first.
		if second := b.shareBeat(t, "g", "b", 0); len(a.Assignment.TopicPartitions[0].Partitions) != 4 || len(second.Assignment.TopicPartitions[0].Partitions) != 2 {
			t.Fatalf("%+v, %+v", a, second)
		}
		describe := &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"g"}}
		before := b.ShareGroupDescribe(t.Context(), describe)
		b.restart(t)
		if after := b.ShareGroupDescribe(t.Context(), describe); !reflect.DeepEqual(before, after) || after.Groups[0].GroupState != "Stable" {
			t.Fatalf("%+v became %+v", before, after)
		}
		b.Coordinator.cfg.ShareMaxSize = 2
		if code := b.shareBeat(t, "g", "c", 0).ErrorCode; code != int16(kafka.GroupMaxSizeReached) {
			t.Fatalf("a member too many: %v", kafka.ErrorCode(code))
		}
		for range 2 { // the first response is lost
			if resp := b.shareBeat(t, "g", "a", a.MemberEpoch); resp.ErrorCode != 0 || resp.MemberEpoch != 3 {
				t.Fatalf("%+v", resp)
			}
		}
		time.Sleep(30 * 24 * time.Hour)
		b.restart(t)
		b.wantKind(t, "g", KindShare)
	})
}

func TestKindsShareOneNamespace(t *testing.T) {
	b := newBroker(t, "in", "re", "log")
	b.shareBeat(t, "share", "a", 0)
	b.shareBeat(t, "share", "a", -1)
	b.streamsBeat(t, "streams", "a", nil)
	b.commit(t, "offsets", tp("in", 0), 5, nil)
	consumer := func(id string) int16 {
		return b.ConsumerGroupHeartbeat(t.Context(), someone, &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: id, MemberID: "c",
			SubscribedTopicNames: []string{"in"}}).ErrorCode
	}
	_, synced := b.CommitSynced(t.Context(), "share", nil, nil)
	for i, code := range []int16{b.shareBeat(t, "streams", "x", 0).ErrorCode, b.shareBeat(t, "offsets", "x", 0).ErrorCode, consumer("share"),
		consumer("streams"), b.streamsBeat(t, "share", "x", nil).ErrorCode, int16(b.commit(t, "share", tp("in", 0), 1, nil)), int16(kafka.CodeOf(synced))} {
		if code != int16(kafka.GroupIDNotFound) {
			t.Errorf("request %d: %v", i, kafka.ErrorCode(code))
		}
	}
	for _, id := range []string{"share", "streams"} {
		join := &kmsg.JoinGroupRequest{Version: 5, Group: id, SessionTimeoutMillis: 10_000, ProtocolType: "consumer"}
		if code := b.JoinGroup(t.Context(), someone, join).ErrorCode; code != int16(kafka.InconsistentGroupProtocol) {
			t.Errorf("a classic member in %s: %v", id, kafka.ErrorCode(code))
		}
	}
	// Synced offsets stay through each change of the kind.
	if code := b.streamsBeat(t, "offsets", "a", &kmsg.StreamsGroupHeartbeatResponse{MemberEpoch: 9}).ErrorCode; code != int16(kafka.UnknownMemberID) {
		t.Errorf("a member from another cluster: %v", kafka.ErrorCode(code))
	}
	b.streamsBeat(t, "offsets", "a", nil)
	b.streamsBeat(t, "offsets", "a", &kmsg.StreamsGroupHeartbeatResponse{MemberEpoch: -1})
	b.restart(t)
	b.wantKind(t, "offsets", KindStreams)
	if got := b.Topology("offsets"); !reflect.DeepEqual(got, countingTopology) {
		t.Errorf("topology %+v", got)
	}
	consumer("offsets")
	b.restart(t)
	b.wantKind(t, "offsets", KindConsumer, "c")
	b.wantOffset(t, "offsets", tp("in", 0), 5)
	b.ConsumerGroupHeartbeat(t.Context(), someone, &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: "offsets", MemberID: "c", MemberEpoch: -1})
	if err := b.Ensure(t.Context(), "offsets", KindStreams); err != nil {
		t.Fatal(err)
	}
	b.JoinGroup(t.Context(), someone, &kmsg.JoinGroupRequest{Version: 5, Group: "offsets", SessionTimeoutMillis: 10_000, ProtocolType: "consumer"})
	b.restart(t)
	b.wantKind(t, "offsets", KindClassic)
	b.wantOffset(t, "offsets", tp("in", 0), 5)
	if got := b.OfKind(KindShare); !slices.Equal(got, []string{"share"}) {
		t.Errorf("share groups: %v", got)
	}
}

func TestStreamsGroupSurvivesARestartAtEachStep(t *testing.T) {
	b := newBroker(t, "in", "re", "log")
	last := map[string]*kmsg.StreamsGroupHeartbeatResponse{}
	describe := &kmsg.StreamsGroupDescribeRequest{Groups: []string{"g"}}
	for _, member := range []string{"a", "b", "a", "b", "a", "b", "a", "b"} {
		last[member] = b.streamsBeat(t, "g", member, last[member])
		before := b.StreamsGroupDescribe(t.Context(), describe)
		b.restart(t)
		if after := b.StreamsGroupDescribe(t.Context(), describe); last[member].ErrorCode != 0 || !reflect.DeepEqual(before, after) {
			t.Fatalf("%+v: %+v became %+v", last[member], before, after)
		}
	}
	d := b.StreamsGroupDescribe(t.Context(), describe).Groups[0]
	if d.State != "Stable" || len(d.Members[1].Assignment.StandbyTasks[0].Partitions) != 2 || d.Topology.Subtopologies[1].StateChangelogTopics[0].NumPartitions != 4 {
		t.Fatalf("%+v", d)
	}
	// The first member has had its tasks since epoch 2.
	for i, want := range []kafka.ErrorCode{kafka.None, kafka.StaleMemberEpoch} {
		p := d.Members[i].Assignment.ActiveTasks[0].Partitions[0]
		commit := &kmsg.OffsetCommitRequest{Version: 9, Group: "g", MemberID: "a", Generation: 2,
			Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "in", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: p}}}}}
		pending := &kmsg.TxnOffsetCommitRequest{Version: 6, Group: "g", MemberID: "a", Generation: 2, ProducerID: 1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "in", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: p}}}}}
		plain, inTxn := b.OffsetCommit(t.Context(), someone, commit).Topics[0].Partitions[0], b.TxnOffsetCommit(t.Context(), pending).Topics[0].Partitions[0]
		if plain.ErrorCode != int16(want) || inTxn.ErrorCode != int16(want) {
			t.Errorf("partition %d: %+v, %+v", p, plain, inTxn)
		}
	}
	b.deleteTopic("in")
	if resp := b.streamsBeat(t, "g", "a", last["a"]); resp.Status[0].StatusCode != int8(rebalance.MissingSourceTopics) || resp.ActiveTasks == nil || len(resp.ActiveTasks) > 0 {
		t.Errorf("without the source topic: %+v", resp)
	}
	for _, l := range b.logs {
		for _, stored := range l.batches {
			for r := range stored.Records(1 << 20) {
				for n := 0; n < len(r.Value) && r.Key[1] > keyGroup; n++ {
					if _, _, err := decodeChange(batch.Record{Key: r.Key, Value: r.Value[:n]}); err == nil {
						t.Fatalf("key %d: %d of %d bytes were accepted", r.Key[1], n, len(r.Value))
					}
				}
			}
		}
	}
}

func TestNobodyJoinsWhileTheStateOfAShareGroupChanges(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBroker(t, "in")
		nothing := func(context.Context) error { return nil }
		if err := b.WhileEmpty(t.Context(), "g", false, nothing); !errors.Is(err, kafka.GroupIDNotFound) {
			t.Fatal(err)
		}
		joined := make(chan struct{})
		if err := b.WhileEmpty(t.Context(), "g", true, func(context.Context) error {
			go func() { b.shareBeat(t, "g", "a", 0); close(joined) }()
			time.Sleep(time.Minute)
			b.wantKind(t, "g", KindShare)
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		<-joined
		if err := b.WhileEmpty(t.Context(), "g", true, nothing); !errors.Is(err, kafka.NonEmptyGroup) {
			t.Fatal(err)
		}
		b.shareBeat(t, "g", "a", -1)
		for _, result := range []error{kafka.CoordinatorNotAvailable, nil} {
			b.wantKind(t, "g", KindShare)
			b.Coordinator.env.DeleteShareState = func(context.Context, string) error { return result }
			if got := b.DeleteGroups(t.Context(), &kmsg.DeleteGroupsRequest{Groups: []string{"g"}}).Groups[0]; got.ErrorCode != int16(kafka.CodeOf(result)) {
				t.Fatalf("%+v", got)
			}
			b.restart(t)
		}
		if _, code := b.Summary("g"); code != kafka.GroupIDNotFound {
			t.Error(code)
		}
	})
}

// OfKind lists the groups of one kind that this broker coordinates.
func (c *Coordinator) OfKind(kind Kind) (ids []string) {
	for _, g := range c.table.All() {
		g.Lock()
		if !g.Gone && g.kind() == kind {
			ids = append(ids, g.ID)
		}
		g.Unlock()
	}
	return ids
}

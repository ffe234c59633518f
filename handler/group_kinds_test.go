package handler

import (
	"strings"
	"sync"
	"testing"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// allBut allows everything except one operation on one resource. CREATE is never allowed on the cluster.
type allBut struct {
	mu   sync.Mutex
	op   kmsg.ACLOperation
	name string
}

func (a *allBut) deny(op kmsg.ACLOperation, name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.op, a.name = op, name
}

func (a *allBut) Allowed(_, _ string, op kmsg.ACLOperation, _ kmsg.ACLResourceType, name string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return (op != a.op || name != a.name) && (op != kmsg.ACLOperationCreate || name != clusterResource)
}

func (*allBut) AllowedSomewhere(string, string, kmsg.ACLOperation, kmsg.ACLResourceType) bool {
	return true
}

func streamsJoin(changelog string) *kmsg.StreamsGroupHeartbeatRequest {
	return &kmsg.StreamsGroupHeartbeatRequest{Group: "g", MemberID: "m", RebalanceTimeoutMillis: 1000,
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
			SubtopologyID: "0", SourceTopics: []string{"t"},
			StateChangelogTopics: []kmsg.TopicInfo{{Topic: changelog, Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}}}}}}}
}

func TestInternalTopicsAreCreatedWithThePermissionsOfTheMember(t *testing.T) {
	acls, audited := &allBut{op: kmsg.ACLOperationCreate, name: "log"}, make(chan event.AuditEntry, 10)
	w := newFullWorld(t, func(_ *world, d *Deps) { d.Authorizer, d.Audit = acls, func(e event.AuditEntry) { audited <- e } }).serve()
	w.make("t", 3, nil)
	c := w.dial()
	statuses := func() (all string) {
		for _, s := range ask[*kmsg.StreamsGroupHeartbeatResponse](c, 1, streamsJoin("log")).Status {
			all += s.StatusDetail
		}
		return all
	}
	if got := statuses(); !strings.Contains(got, "log (the user needs the CREATE permission)") || (worldTopics{w}).ByName("log") != nil {
		t.Fatal(got)
	}
	acls.deny(kmsg.ACLOperationUnknown, "")
	statuses()
	if made := (worldTopics{w}).ByName("log"); made == nil || made.Partitions != 3 || made.Configs["cleanup.policy"] != "compact" {
		t.Fatalf("%+v", made)
	}
	if got := statuses(); strings.Contains(got, "missing") || len(audited) != 1 || (<-audited).Topics[0] != "log" {
		t.Errorf("%s, %d audit entries", got, len(audited))
	}
	for _, name := range []string{kafka.ConsumerOffsetsTopic, "a b"} {
		if got := ask[*kmsg.StreamsGroupHeartbeatResponse](c, 1, streamsJoin(name)); got.ErrorCode != int16(kafka.StreamsInvalidTopology) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestPermissionsOfShareGroupsAndStreamsGroups(t *testing.T) {
	acls := &allBut{}
	w := newFullWorld(t, func(_ *world, d *Deps) { d.Authorizer = acls }).serve()
	w.make("t", 1, nil)
	c := w.dial()
	const ok, group, topic = kafka.None, kafka.GroupAuthorizationFailed, kafka.TopicAuthorizationFailed
	for _, tc := range []struct {
		op   kmsg.ACLOperation
		name string
		want [4]kafka.ErrorCode // join and describe the share group, then the streams group
	}{
		{kmsg.ACLOperationUnknown, "", [4]kafka.ErrorCode{}},
		{kmsg.ACLOperationRead, "s", [4]kafka.ErrorCode{group}},
		{kmsg.ACLOperationDescribe, "s", [4]kafka.ErrorCode{ok, group}},
		{kmsg.ACLOperationRead, "g", [4]kafka.ErrorCode{ok, ok, group}},
		{kmsg.ACLOperationDescribe, "g", [4]kafka.ErrorCode{ok, ok, ok, group}},
		{kmsg.ACLOperationDescribe, "t", [4]kafka.ErrorCode{topic, topic, topic, topic}},
		{kmsg.ACLOperationDescribe, "log", [4]kafka.ErrorCode{ok, ok, topic, topic}},
	} {
		acls.deny(tc.op, tc.name)
		shareJoined := ask[*kmsg.ShareGroupHeartbeatResponse](c, 1, &kmsg.ShareGroupHeartbeatRequest{GroupID: "s", MemberID: "m", SubscribedTopicNames: []string{"t"}})
		share := ask[*kmsg.ShareGroupDescribeResponse](c, 1, &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"s"}}).Groups[0]
		streamsJoined := ask[*kmsg.StreamsGroupHeartbeatResponse](c, 0, streamsJoin("log"))
		streams := ask[*kmsg.StreamsGroupDescribeResponse](c, 0, &kmsg.StreamsGroupDescribeRequest{Groups: []string{"g"}}).Groups[0]
		for i, got := range []int16{shareJoined.ErrorCode, share.ErrorCode, streamsJoined.ErrorCode, streams.ErrorCode} {
			if got != int16(tc.want[i]) {
				t.Errorf("without %v on %s, request %d: %v", tc.op, tc.name, i, kafka.ErrorCode(got))
			}
		}
		if (share.ErrorCode == 0) != (len(share.Members) == 1) || (streams.ErrorCode == 0) != (len(streams.Members) == 1) {
			t.Errorf("without %v on %s: %+v, %+v", tc.op, tc.name, share, streams)
		}
	}
}

package source

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// OtherGroups implements Target. It sends the requests of Kafka 4 only to a cluster that lists such groups.
func (c *Cluster) OtherGroups(ctx context.Context) (map[string]offsetplan.TargetGroup, error) {
	byKind, err := c.groupsByKind(ctx)
	if err != nil {
		return nil, err
	}
	all := map[string]offsetplan.TargetGroup{}
	for _, kind := range []string{ShareKind, StreamsKind} {
		for _, name := range byKind[kind] {
			if err := c.addOtherGroup(ctx, kind, name, all); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// addOtherGroup describes a share or streams group, unless it no longer exists.
func (c *Cluster) addOtherGroup(ctx context.Context, kind, name string, into map[string]offsetplan.TargetGroup) error {
	describe := c.shareGroup
	if kind == StreamsKind {
		describe = c.streamsGroup
	}
	found, code, err := describe(ctx, name)
	if cmp.Or(codeOf(err), kafka.CodeOf(err)) == kafka.GroupAuthorizationFailed { // in the search for its coordinator
		code = kafka.GroupAuthorizationFailed
	} else if err != nil {
		return err
	}
	if code == kafka.GroupIDNotFound {
		return nil
	}
	if code != kafka.None {
		if found, err = undescribed(name, code); err != nil {
			return err
		}
		found.Share = kind == ShareKind
		found.Streams = kind == StreamsKind
	}
	into[name] = found
	return nil
}

// shareGroup returns a group, or the error code that the response has for it.
func (c *Cluster) shareGroup(ctx context.Context, name string) (found offsetplan.TargetGroup, _ kafka.ErrorCode, _ error) {
	resp, err := change[*kmsg.ShareGroupDescribeResponse](ctx, c, &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{name}, IncludeAuthorizedOperations: true})
	if err != nil || len(resp.Groups) == 0 {
		return found, kafka.UnknownServerError, err
	}
	g := resp.Groups[0]
	found = offsetplan.TargetGroup{Share: true, Active: len(g.Members) > 0, Denied: slices.Contains(denied(g.AuthorizedOperations), string(Read))}
	for _, m := range g.Members {
		found.Topics = append(found.Topics, m.SubscribedTopicNames...)
	}
	return found, kafka.ErrorCode(g.ErrorCode), nil
}

// coordinatorOf is for the requests that the client library cannot route.
func (c *Cluster) coordinatorOf(ctx context.Context, kind int8, key, what string) (broker int32, _ error) {
	at, err := change[*kmsg.FindCoordinatorResponse](ctx, c, &kmsg.FindCoordinatorRequest{CoordinatorType: kind, CoordinatorKey: key})
	if err != nil {
		return -1, err
	}
	return at.NodeID, refusal(at.ErrorCode, at.ErrorMessage, what)
}

// streamsGroup is like shareGroup.
func (c *Cluster) streamsGroup(ctx context.Context, name string) (none offsetplan.TargetGroup, _ kafka.ErrorCode, _ error) {
	broker, err := c.coordinatorOf(ctx, 0, name, "describe streams group '"+name+"'")
	if err != nil {
		return none, kafka.None, err
	}
	resp, err := c.askBroker(ctx, broker, &kmsg.StreamsGroupDescribeRequest{Groups: []string{name}, IncludeAuthorizedOperations: true})
	if err != nil {
		return none, kafka.None, err
	}
	groups := resp.(*kmsg.StreamsGroupDescribeResponse).Groups
	if len(groups) == 0 {
		return none, kafka.UnknownServerError, nil
	}
	code := kafka.ErrorCode(groups[0].ErrorCode)
	if code == kafka.TopicAuthorizationFailed { // Kafka looks at the topology, which outlasts the members
		if isEmpty, err := c.isEmptyGroup(ctx, broker, name); isEmpty || err != nil {
			return offsetplan.TargetGroup{Streams: true, Hidden: true}, kafka.None, err
		}
	}
	return describedStreams(groups[0]), code, nil
}

func describedStreams(g kmsg.StreamsGroupDescribeResponseGroup) offsetplan.TargetGroup {
	members := slices.DeleteFunc(slices.Clone(g.Members), func(m kmsg.StreamsGroupDescribeResponseGroupMember) bool { return m.MemberID == creatorID })
	found := offsetplan.TargetGroup{Streams: len(members) == len(g.Members), Active: len(members) > 0,
		Denied: slices.Contains(denied(g.AuthorizedOperations), string(Read))}
	if !found.Active || g.Topology == nil {
		return found
	}
	for _, s := range g.Topology.Subtopologies {
		found.Topics = append(found.Topics, s.SourceTopics...)
		for _, t := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			found.Topics = append(found.Topics, t.Topic)
		}
	}
	return found
}

// creatorID is the member that creates a streams group. It is always the same, so the next attempt removes the one that a crash has left.
const creatorID = "hawser-creates-this-group"

// CreateStreamsGroup implements Target. Kafka has no request for that, so it joins and leaves.
func (c *Cluster) CreateStreamsGroup(ctx context.Context, group string, topology *kmsg.StreamsGroupHeartbeatRequestTopology) error {
	const leaveEpoch, rebalanceMs = -1, 30_000
	what := "create streams group '" + group + "'"
	broker, err := c.coordinatorOf(ctx, 0, group, what)
	if err != nil {
		return err
	}
	join, leave := kmsg.NewPtrStreamsGroupHeartbeatRequest(), kmsg.NewPtrStreamsGroupHeartbeatRequest()
	join.Topology, join.RebalanceTimeoutMillis, join.ProcessID = topology, rebalanceMs, kmsg.StringPtr(creatorID)
	join.ActiveTasks, join.StandbyTasks, join.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	leave.MemberEpoch = leaveEpoch
	for _, rq := range []*kmsg.StreamsGroupHeartbeatRequest{join, leave} {
		rq.Group, rq.MemberID = group, creatorID
		resp, err := c.askBroker(ctx, broker, rq)
		if err != nil {
			return err
		}
		answer := resp.(*kmsg.StreamsGroupHeartbeatResponse)
		if err := refusal(answer.ErrorCode, answer.ErrorMessage, what); err != nil {
			return err
		}
	}
	return nil
}

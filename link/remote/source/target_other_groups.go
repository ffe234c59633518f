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
	for kind, describe := range map[string]func(context.Context, string) (offsetplan.TargetGroup, error){ShareKind: c.shareGroup, StreamsKind: c.streamsGroup} {
		for _, name := range byKind[kind] {
			all[name], err = describe(ctx, name)
			switch code := cmp.Or(codeOf(err), kafka.CodeOf(err)); {
			case code == kafka.GroupAuthorizationFailed:
				all[name] = offsetplan.TargetGroup{Share: kind == ShareKind, Streams: kind == StreamsKind, Denied: true, Hidden: true}
			case code == kafka.GroupIDNotFound:
				delete(all, name)
			case err != nil:
				return nil, err
			}
		}
	}
	return all, nil
}

func (c *Cluster) shareGroup(ctx context.Context, name string) (found offsetplan.TargetGroup, _ error) {
	resp, err := change[*kmsg.ShareGroupDescribeResponse](ctx, c, &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{name}, IncludeAuthorizedOperations: true})
	if err != nil {
		return found, err
	}
	what := "describe share group '" + name + "'"
	for _, g := range resp.Groups {
		if kafka.ErrorCode(g.ErrorCode) == kafka.TopicAuthorizationFailed { // its members have such topics
			return offsetplan.TargetGroup{Share: true, Active: true, Hidden: true}, nil
		}
		if g.ErrorCode != 0 {
			return found, refusal(g.ErrorCode, g.ErrorMessage, what)
		}
		found = offsetplan.TargetGroup{Share: true, Active: len(g.Members) > 0, Denied: slices.Contains(denied(g.AuthorizedOperations), string(Read))}
		for _, m := range g.Members {
			found.Topics = append(found.Topics, m.SubscribedTopicNames...)
		}
	}
	return found, nil
}

// coordinatorOf is for the requests that the client library cannot route.
func (c *Cluster) coordinatorOf(ctx context.Context, kind int8, key, what string) (broker int32, _ error) {
	at, err := change[*kmsg.FindCoordinatorResponse](ctx, c, &kmsg.FindCoordinatorRequest{CoordinatorType: kind, CoordinatorKey: key})
	if err != nil {
		return -1, err
	}
	return at.NodeID, refusal(at.ErrorCode, at.ErrorMessage, what)
}

func (c *Cluster) streamsGroup(ctx context.Context, name string) (found offsetplan.TargetGroup, _ error) {
	what := "describe streams group '" + name + "'"
	broker, err := c.coordinatorOf(ctx, 0, name, what)
	if err != nil {
		return found, err
	}
	resp, err := c.askBroker(ctx, broker, &kmsg.StreamsGroupDescribeRequest{Groups: []string{name}, IncludeAuthorizedOperations: true})
	if err != nil {
		return found, err
	}
	for _, g := range resp.(*kmsg.StreamsGroupDescribeResponse).Groups {
		if kafka.ErrorCode(g.ErrorCode) == kafka.TopicAuthorizationFailed {
			return offsetplan.TargetGroup{Streams: true, Hidden: true}, nil
		}
		err = refusal(g.ErrorCode, g.ErrorMessage, what)
		members := slices.DeleteFunc(slices.Clone(g.Members), func(m kmsg.StreamsGroupDescribeResponseGroupMember) bool { return m.MemberID == creatorID })
		found = offsetplan.TargetGroup{Streams: len(members) == len(g.Members), Active: len(members) > 0,
			Denied: slices.Contains(denied(g.AuthorizedOperations), string(Read))}
		if !found.Active || g.Topology == nil {
			continue
		}
		for _, s := range g.Topology.Subtopologies {
			found.Topics = append(found.Topics, s.SourceTopics...)
			for _, t := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
				found.Topics = append(found.Topics, t.Topic)
			}
		}
	}
	return found, err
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

package source

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// DescribeGroups implements Target. A group that does not exist has no members.
func (c *Cluster) DescribeGroups(ctx context.Context, groups []string) (map[string]offsetplan.TargetGroup, error) {
	// A cluster that has just come back still loads its groups, and one that never had any must first create their topic.
	const tries, pause = 60, 500 * time.Millisecond
	for try := 1; ; try++ {
		all, err := c.describeGroups(ctx, groups)
		code := cmp.Or(codeOf(err), kafka.CodeOf(err))
		if try == tries || code != kafka.CoordinatorNotAvailable && code != kafka.CoordinatorLoadInProgress && code != kafka.NotCoordinator {
			return all, err
		}
		if !backoff.Sleep(ctx, pause) {
			return nil, err
		}
	}
}

func (c *Cluster) describeGroups(ctx context.Context, groups []string) (map[string]offsetplan.TargetGroup, error) {
	all := make(map[string]offsetplan.TargetGroup, len(groups))
	for some := range slices.Chunk(groups, groupsAsked) {
		described, err := c.askGroups(ctx, some)
		if err != nil {
			return nil, err
		}
		for _, name := range some {
			all[name] = unmentioned
		}
		var unknown []string
		for _, g := range described {
			switch code := kafka.ErrorCode(g.ErrorCode); {
			case code == kafka.GroupIDNotFound, code == kafka.None && g.State == "Dead":
				unknown = append(unknown, g.Group)
				delete(all, g.Group)
			case code != kafka.None:
				if all[g.Group], err = undescribed(g.Group, code); err != nil {
					return nil, err
				}
			default:
				all[g.Group] = classicGroup(g)
			}
		}
		if err := c.describeConsumerGroups(ctx, unknown, all); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// askGroups describes groups. Kafka does not even name the coordinator of a group that the principal may not describe.
func (c *Cluster) askGroups(ctx context.Context, groups []string) (described []kmsg.DescribeGroupsResponseGroup, _ error) {
	shards, err := c.askCoordinators(ctx, &kmsg.DescribeGroupsRequest{Groups: groups, IncludeAuthorizedOperations: true})
	if err != nil {
		return nil, err
	}
	for _, shard := range shards {
		switch code := codeOf(shard.Err); {
		case shard.Err == nil:
			c.greeted.Store(true)
			described = append(described, shard.Resp.(*kmsg.DescribeGroupsResponse).Groups...)
		case code == kafka.GroupAuthorizationFailed:
			for _, group := range shard.Req.(*kmsg.DescribeGroupsRequest).Groups {
				described = append(described, kmsg.DescribeGroupsResponseGroup{Group: group, ErrorCode: int16(code)})
			}
		default:
			return nil, c.classify(shard.Err, "")
		}
	}
	return described, nil
}

func classicGroup(g kmsg.DescribeGroupsResponseGroup) offsetplan.TargetGroup {
	found := offsetplan.TargetGroup{Active: len(g.Members) > 0, Denied: slices.Contains(denied(g.AuthorizedOperations), string(Read))}
	for _, m := range g.Members {
		var assignment kmsg.ConsumerMemberAssignment
		if g.ProtocolType == "consumer" && assignment.ReadFrom(m.MemberAssignment) == nil {
			for _, t := range assignment.Topics {
				assign(&found, t.Topic, t.Partitions)
			}
		}
	}
	return found
}

func assign(g *offsetplan.TargetGroup, topic string, partitions []int32) {
	g.Topics = append(g.Topics, topic)
	for _, p := range partitions {
		g.Assigned = append(g.Assigned, kafka.TopicPartition{Topic: topic, Partition: p})
	}
}

// describeConsumerGroups adds groups with the consumer protocol, which DescribeGroups does not know.
func (c *Cluster) describeConsumerGroups(ctx context.Context, groups []string, into map[string]offsetplan.TargetGroup) error {
	if len(groups) == 0 {
		return nil
	}
	versions, err := c.apiVersions(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(versions, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == kmsg.ConsumerGroupDescribe.Int16()
	}) {
		return nil
	}
	resp, err := change[*kmsg.ConsumerGroupDescribeResponse](ctx, c, &kmsg.ConsumerGroupDescribeRequest{Groups: groups, IncludeAuthorizedOperations: true})
	if err != nil {
		return err
	}
	for _, name := range groups {
		into[name] = unmentioned
	}
	for _, g := range resp.Groups {
		switch code := kafka.ErrorCode(g.ErrorCode); code {
		case kafka.None:
			into[g.Group] = consumerGroup(g)
		case kafka.GroupIDNotFound, kafka.InvalidGroupID, kafka.UnsupportedVersion: // the last says that the cluster has turned such groups off
			into[g.Group] = offsetplan.TargetGroup{}
		default:
			if into[g.Group], err = undescribed(g.Group, code); err != nil {
				return err
			}
		}
	}
	return nil
}

func consumerGroup(g kmsg.ConsumerGroupDescribeResponseGroup) offsetplan.TargetGroup {
	found := offsetplan.TargetGroup{Active: len(g.Members) > 0, Denied: slices.Contains(denied(g.AuthorizedOperations), string(Read))}
	for _, m := range g.Members {
		found.Topics = append(found.Topics, m.SubscribedTopics...)
		for _, t := range m.Assignment.TopicPartitions {
			assign(&found, t.Topic, t.Partitions)
		}
	}
	return found
}

// Commit implements Target. Kafka stores a commit as one batch, which its message.max.bytes limits. Each member of a group commits only its own
// partitions, so those of all members may not fit together. They go in parts, which are halved for as long as Kafka finds them too large.
func (c *Cluster) Commit(ctx context.Context, group string, offsets []offsetplan.Commit, ids map[string]kafka.TopicID) error {
	return c.Recommit(ctx, group, GroupOffsets{List: offsets}, ids)
}

// Recommit implements Target.
func (c *Cluster) Recommit(ctx context.Context, group string, read GroupOffsets, ids map[string]kafka.TopicID) (refused error) {
	offsets := read.List
	most := len(offsets)
	for len(offsets) > 0 {
		part := firstCommitPart(group, offsets[:min(most, len(offsets))])
		err := c.commitPart(ctx, group, GroupOffsets{List: part, epochs: read.epochs}, ids)
		switch code := kafka.CodeOf(err); {
		case err == nil:
		case !IsRefusal(err):
			return err
		case code == kafka.InvalidCommitOffsetSize, code == kafka.UnknownServerError: // Kafka 4 has no better code for a batch that is too large
			if len(part) == 1 {
				return err
			}
			most = len(part) / 2
			continue
		}
		refused = cmp.Or(refused, err) // it can be about one partition, so the other parts still go
		offsets = offsets[len(part):]
	}
	return refused
}

// firstCommitPart returns the first offsets that fit well into Kafka's default limit of 1 MB, and at least one.
func firstCommitPart(group string, offsets []offsetplan.Commit) []offsetplan.Commit {
	const partBytes, recordOverhead = 512 << 10, 64
	size := 0
	for i, o := range offsets {
		size += recordOverhead + len(group) + len(o.TopicPartition.Topic) + len(o.Metadata)
		if size > partBytes && i > 0 {
			return offsets[:i]
		}
	}
	return offsets
}

// IsRefusal reports whether the other cluster has answered with an error that waiting does not end.
func IsRefusal(err error) bool {
	answer, isAnswer := errors.AsType[*kafka.Error](err)
	return isAnswer && !answer.Code.Retriable()
}

// commitPart sends one request. Only offsets that were read from the target have a leader epoch: with one of this cluster, a consumer would wait
// until the target reaches it.
func (c *Cluster) commitPart(ctx context.Context, group string, offsets GroupOffsets, ids map[string]kafka.TopicID) error {
	rq := kmsg.NewPtrOffsetCommitRequest()
	rq.Group = group
	index := map[string]int{}
	for _, o := range offsets.List {
		i, is := index[o.TopicPartition.Topic]
		if !is {
			i, index[o.TopicPartition.Topic] = len(rq.Topics), len(rq.Topics)
			rq.Topics = append(rq.Topics, kmsg.OffsetCommitRequestTopic{Topic: o.TopicPartition.Topic, TopicID: ids[o.TopicPartition.Topic]})
		}
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset, p.Metadata = o.TopicPartition.Partition, int64(o.Offset), &o.Metadata
		p.LeaderEpoch = int32(offsets.EpochOf(o.TopicPartition))
		rq.Topics[i].Partitions = append(rq.Topics[i].Partitions, p)
	}
	resp, err := change[*kmsg.OffsetCommitResponse](ctx, c, rq)
	if err != nil {
		return err
	}
	if len(resp.Topics) < len(rq.Topics) {
		return c.errLacking("all commits of group '%s'", group)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, refusal(p.ErrorCode, nil, "commit the offsets of group '"+group+"'"))
		}
	}
	return err
}

// JoinedGroups implements Target.
func (c *Cluster) JoinedGroups(ctx context.Context) ([]string, error) {
	byKind, err := c.groupsByKind(ctx)
	return slices.Sorted(slices.Values(byKind["consumer"])), err
}

// DeleteGroup implements Target.
func (c *Cluster) DeleteGroup(ctx context.Context, group string) error {
	resp, err := change[*kmsg.DeleteGroupsResponse](ctx, c, &kmsg.DeleteGroupsRequest{Groups: []string{group}})
	if err != nil {
		return err
	}
	if len(resp.Groups) == 0 {
		return c.errLacking("the deletion of group '%s'", group)
	}
	return refusal(resp.Groups[0].ErrorCode, nil, "delete group '"+group+"'", kafka.GroupIDNotFound)
}

// DeleteOffsets implements Target.
func (c *Cluster) DeleteOffsets(ctx context.Context, group string, partitions []kafka.TopicPartition) error {
	rq := kmsg.NewPtrOffsetDeleteRequest()
	rq.Group = group
	for _, tp := range partitions {
		if len(rq.Topics) == 0 || rq.Topics[len(rq.Topics)-1].Topic != tp.Topic {
			rq.Topics = append(rq.Topics, kmsg.OffsetDeleteRequestTopic{Topic: tp.Topic})
		}
		last := &rq.Topics[len(rq.Topics)-1]
		last.Partitions = append(last.Partitions, kmsg.OffsetDeleteRequestTopicPartition{Partition: tp.Partition})
	}
	resp, err := change[*kmsg.OffsetDeleteResponse](ctx, c, rq)
	if err != nil || kafka.ErrorCode(resp.ErrorCode) == kafka.GroupIDNotFound {
		return err
	}
	doing := "delete the offsets of group '" + group + "'"
	err = refusal(resp.ErrorCode, nil, doing)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, refusal(p.ErrorCode, nil, doing))
		}
	}
	return err
}

// RemoveMembers implements Target. Only in classic groups does the client choose its session timeout, which can be half an hour.
func (c *Cluster) RemoveMembers(ctx context.Context, groups []string) error {
	described, err := c.askGroups(ctx, groups)
	if err != nil {
		return err
	}
	return inParts(described, 1, func(one []kmsg.DescribeGroupsResponseGroup) error {
		rq := &kmsg.LeaveGroupRequest{Group: one[0].Group}
		for _, m := range one[0].Members {
			rq.Members = append(rq.Members, kmsg.LeaveGroupRequestMember{MemberID: m.MemberID, InstanceID: m.InstanceID, Reason: new("failback by hawser")})
		}
		if len(rq.Members) == 0 {
			return nil
		}
		resp, err := change[*kmsg.LeaveGroupResponse](ctx, c, rq)
		if err != nil {
			return err
		}
		return refusal(resp.ErrorCode, nil, "remove the members of group '"+rq.Group+"'", kafka.UnknownMemberID)
	})
}

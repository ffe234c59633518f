package group

import (
	"context"

	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ShareGroupHeartbeat handles a member of a share group (KIP-932). Its assignment only says where to fetch. The leaders of the partitions decide who
// gets each record.
func (c *Coordinator) ShareGroupHeartbeat(ctx context.Context, from Client, rq *kmsg.ShareGroupHeartbeatRequest) *kmsg.ShareGroupHeartbeatResponse {
	resp := rq.ResponseKind().(*kmsg.ShareGroupHeartbeatResponse)
	answer, err := c.shareBeat(ctx, from, rq)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = int16(kafka.CodeOf(err)), kafka.MessageOf(err)
		return resp
	}
	resp.MemberID, resp.MemberEpoch, resp.HeartbeatIntervalMillis = &rq.MemberID, answer.Epoch, c.intervalOf(KindShare, rq.GroupID, answer.Epoch)
	if answer.Assignment != nil {
		resp.Assignment = &kmsg.ShareGroupHeartbeatResponseAssignment{}
		for _, topic := range answer.Assignment.Topics() {
			resp.Assignment.TopicPartitions = append(resp.Assignment.TopicPartitions,
				kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: topic, Partitions: (*answer.Assignment)[topic]})
		}
	}
	return resp
}

func (c *Coordinator) shareBeat(ctx context.Context, from Client, rq *kmsg.ShareGroupHeartbeatRequest) (answer rebalance.BeatAnswer, err error) {
	switch err := checkNames(rq.GroupID, rq.MemberID, nil, rq.RackID); {
	case c.env.Image == nil:
		return answer, kafka.UnsupportedVersion
	case err != nil:
		return answer, err
	case rq.MemberEpoch < rebalance.EpochLeave:
		return answer, invalidRequest("MemberEpoch is invalid.")
	case rq.MemberEpoch == rebalance.EpochJoin && len(rq.SubscribedTopicNames) == 0:
		return answer, invalidRequest("SubscribedTopicNames must be set in first request.")
	}
	g, err := c.enterAs(ctx, KindShare, rq.GroupID, rq.MemberID, rq.MemberEpoch)
	if err != nil {
		return answer, err
	}
	g.link = from.Link
	return c.beat(ctx, g, KindShare, rebalance.Beat{MemberID: rq.MemberID, RackID: rq.RackID, Client: rebalance.Client{ID: from.ID, Host: from.Host},
		Epoch: rq.MemberEpoch, Rebalance: -1, Topics: rq.SubscribedTopicNames}, c.env.Image())
}

// ShareGroupDescribe describes share groups.
func (c *Coordinator) ShareGroupDescribe(_ context.Context, rq *kmsg.ShareGroupDescribeRequest) *kmsg.ShareGroupDescribeResponse {
	resp := rq.ResponseKind().(*kmsg.ShareGroupDescribeResponse)
	for _, id := range rq.GroupIDs {
		resp.Groups = append(resp.Groups, c.describeShare(id))
	}
	return resp
}

func (c *Coordinator) describeShare(id string) kmsg.ShareGroupDescribeResponseGroup {
	d := kmsg.NewShareGroupDescribeResponseGroup()
	d.GroupID = id
	g, err := c.findOfKind(id, KindShare)
	if err != nil {
		d.ErrorCode, d.ErrorMessage = int16(kafka.CodeOf(err)), kafka.MessageOf(err)
		return d
	}
	defer c.leave(g)
	d.GroupState, d.GroupEpoch, d.AssignmentEpoch, d.Assignor = g.state(), g.consumer.Epoch(), g.consumer.TargetEpoch(), g.consumer.Assignor()
	for _, m := range g.consumer.Members() {
		member := kmsg.ShareGroupDescribeResponseGroupMember{MemberID: m.ID, RackID: m.RackID, MemberEpoch: m.Epoch, ClientID: m.Client.ID,
			ClientHost: m.Client.Host, SubscribedTopicNames: m.Topics}
		for _, t := range shown(m.Assigned, c.env.Image()).TopicPartitions {
			member.Assignment.TopicPartitions = append(member.Assignment.TopicPartitions,
				kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{TopicID: t.TopicID, Topic: t.Topic, Partitions: t.Partitions})
		}
		d.Members = append(d.Members, member)
	}
	return d
}

// WhileEmpty calls do while a share group has no members and nobody can join it, so that do can change its delivery state. With create, it creates a
// missing group. Otherwise, it returns GROUP_ID_NOT_FOUND, or NON_EMPTY_GROUP. No lock is held meanwhile.
func (c *Coordinator) WhileEmpty(ctx context.Context, id string, create bool, do func(context.Context) error) error {
	if create {
		if err := c.Ensure(ctx, id, KindShare); err != nil {
			return err
		}
	}
	g, err := c.enterFree(ctx, id, false)
	if err != nil {
		return err
	}
	if g == nil {
		return kafka.Errorf(kafka.GroupIDNotFound, "Group %s not found.", id)
	}
	defer c.leave(g)
	switch {
	case g.kind() != KindShare:
		return notOfKind(id, KindShare)
	case !g.empty():
		return kafka.Errorf(kafka.NonEmptyGroup, "Group %s has members. Stop them first.", id)
	}
	return g.hold(ctx, do)
}

// hold unlocks a group for the time of do, and makes enterFree wait.
func (g *group) hold(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(g.shard.Life, cancel)() // members can join on the next coordinator
	g.held = make(chan struct{})
	end := g.End
	g.Unlock()
	err := g.shard.Synced(ctx, end) // or a crash could bring back members that have left
	if err != nil {
		err = waitCode(err)
	} else {
		err = do(ctx)
	}
	g.Lock()
	close(g.held)
	g.held = nil
	if g.Gone {
		return kafka.NotCoordinator
	}
	return err
}

// enterFree returns the locked group as soon as nobody holds it. Without create, it returns nil for a missing group.
func (c *Coordinator) enterFree(ctx context.Context, id string, create bool) (*group, error) {
	find := c.table.Find
	if create {
		find = c.table.Enter
	}
	for {
		g, code := find(id)
		if code != kafka.None {
			return nil, code
		}
		if g == nil || g.held == nil {
			return g, nil
		}
		released := g.held
		c.leave(g)
		select {
		case <-released:
		case <-ctx.Done():
			return nil, kafka.CoordinatorLoadInProgress
		}
	}
}

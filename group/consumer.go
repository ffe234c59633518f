package group

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"time"

	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// catalog has the topics of one metadata image for the assignors. Assignments have the IDs that clients see.
type catalog struct{ *meta.Image }

func (c catalog) Revision() int64 { return c.Image.Revision }

func (c catalog) Topic(name string) (kafka.TopicID, int32, bool) {
	id, ok := c.TopicIDs[name]
	if !ok || c.Topics[id] == nil {
		return kafka.TopicID{}, 0, false
	}
	return c.Topics[id].Shown(), c.Topics[id].Partitions, true
}

// ConsumerGroupHeartbeat handles a member of the consumer protocol (KIP-848). In one request, a member joins, reports its
// subscription and partitions, learns which partitions to revoke and to take, or leaves.
func (c *Coordinator) ConsumerGroupHeartbeat(ctx context.Context, from Client,
	rq *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	resp := rq.ResponseKind().(*kmsg.ConsumerGroupHeartbeatResponse)
	fail := func(err error) *kmsg.ConsumerGroupHeartbeatResponse {
		resp.ErrorCode, resp.ErrorMessage = int16(kafka.CodeOf(err)), kafka.MessageOf(err)
		return resp
	}
	if code := c.table.Serves(rq.Group); code != kafka.None {
		return fail(code)
	}
	if err := c.checkBeat(rq); err != nil {
		return fail(err)
	}
	b := beatOf(from, rq)
	if b.MemberID == "" {
		b.MemberID = kafka.NewTopicID().String() // in version 0 the broker creates the id, a UUID in Kafka's text form
	}
	image := c.env.Image()
	b.Resolve = func(regex string) ([]string, error) { return c.match(from, image, regex) }
	g, err := c.enterConsumer(rq)
	if err != nil {
		return fail(err)
	}
	g.noteFresh()
	g.link = from.Link
	if released := c.releaseConsumer(ctx, g, from, rq); released != nil {
		c.leave(g)
		return released
	}
	c.restartStuck(ctx, g, from, b.MemberID)
	answer, err := c.beat(ctx, g, KindConsumer, b, image)
	if err != nil {
		return fail(err)
	}
	resp.MemberID, resp.MemberEpoch, resp.HeartbeatIntervalMillis = &b.MemberID, answer.Epoch, c.intervalOf(KindConsumer, rq.Group, answer.Epoch)
	if answer.Assignment != nil {
		resp.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{Topics: []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{}}
		for _, topic := range answer.Assignment.Topics() {
			resp.Assignment.Topics = append(resp.Assignment.Topics,
				kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{TopicID: topic, Partitions: (*answer.Assignment)[topic]})
		}
	}
	return resp
}

// checkBeat rejects requests that are not valid for any group.
func (c *Coordinator) checkBeat(rq *kmsg.ConsumerGroupHeartbeatRequest) error {
	empty := func(s *string) bool { return s != nil && *s == "" }
	switch {
	case c.env.Image == nil || c.cfg.ClassicOnly:
		return kafka.Errorf(kafka.UnsupportedVersion, "The consumer group protocol is not enabled.")
	case rq.Group == "":
		return invalidRequest("GroupId can't be empty.")
	case len(rq.Group) > nameMax || len(rq.MemberID) > nameMax:
		return invalidRequest("GroupId or MemberId is too long.")
	case rq.MemberID == "" && (rq.Version >= 1 || rq.MemberEpoch != rebalance.EpochJoin):
		return invalidRequest("MemberId can't be empty.")
	case rq.MemberEpoch < rebalance.EpochLeaveStatic:
		return invalidRequest("MemberEpoch is invalid.")
	case empty(rq.InstanceID):
		return invalidRequest("InstanceId can't be empty.")
	case empty(rq.RackID):
		return invalidRequest("RackId can't be empty.")
	case rq.MemberEpoch == rebalance.EpochLeaveStatic && rq.InstanceID == nil:
		return invalidRequest("InstanceId can't be null.")
	case rq.ServerAssignor != nil && !rebalance.KnownAssignor(*rq.ServerAssignor):
		return kafka.Errorf(kafka.UnsupportedAssignor, "ServerAssignor %s is not supported. Supported assignors: %s, %s.",
			*rq.ServerAssignor, rebalance.Uniform, rebalance.Range)
	}
	if rq.MemberEpoch != rebalance.EpochJoin {
		return nil
	}
	switch {
	case rq.RebalanceTimeoutMillis < 0:
		return invalidRequest("RebalanceTimeoutMs must be provided in first request.")
	case len(rq.Topics) > 0:
		return invalidRequest("TopicPartitions must be empty when (re-)joining.")
	case rq.SubscribedTopicNames == nil && rq.SubscribedTopicRegex == nil:
		return invalidRequest("Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.")
	}
	return nil
}

func beatOf(from Client, rq *kmsg.ConsumerGroupHeartbeatRequest) rebalance.Beat {
	b := rebalance.Beat{MemberID: rq.MemberID, InstanceID: rq.InstanceID, RackID: rq.RackID,
		Client: rebalance.Client{ID: from.ID, Host: from.Host}, Epoch: rq.MemberEpoch, Rebalance: -1,
		Topics: rq.SubscribedTopicNames, Regex: rq.SubscribedTopicRegex, Assignor: rq.ServerAssignor}
	if rq.RebalanceTimeoutMillis >= 0 {
		b.Rebalance = time.Duration(rq.RebalanceTimeoutMillis) * time.Millisecond
	}
	if rq.Topics != nil || rq.MemberEpoch == rebalance.EpochJoin {
		owned := rebalance.Assignment{}
		for _, t := range rq.Topics {
			owned[t.TopicID] = sorted(t.Partitions)
		}
		b.Owned = &owned
	}
	return b
}

// regexMax limits the length of a regular expression in a subscription, in bytes.
const regexMax = 4096

// match returns the topics whose full name matches the expression and that the client may see. As in Kafka, this includes internal
// topics.
func (c *Coordinator) match(from Client, image *meta.Image, regex string) ([]string, error) {
	if len(regex) > regexMax {
		return nil, fmt.Errorf("it is longer than %d bytes", regexMax)
	}
	var bad *syntax.Error
	if _, err := syntax.Parse(regex, syntax.Perl); errors.As(err, &bad) {
		return nil, errors.New(bad.Code.String())
	}
	compiled, err := regexp.Compile("^(?:" + regex + ")$")
	if err != nil {
		return nil, err
	}
	var names []string
	for name := range image.TopicIDs {
		if compiled.MatchString(name) && !meta.IsQuarantine(name) && (c.env.MayDescribe == nil || c.env.MayDescribe(from, name)) {
			names = append(names, name)
		}
	}
	return names, nil
}

// enterConsumer returns the locked group, and creates it for a member that joins.
func (c *Coordinator) enterConsumer(rq *kmsg.ConsumerGroupHeartbeatRequest) (*group, error) {
	find := c.table.Find
	if rq.MemberEpoch == rebalance.EpochJoin {
		find = c.table.Enter
	}
	g, code := find(rq.Group)
	switch {
	case code != kafka.None:
		return nil, code
	case g == nil && rq.MemberEpoch > rebalance.EpochJoin && len(c.env.Image().Links) > 0:
		// The member may come from another cluster, as below, without synced offsets.
		return nil, unknownMember(rq.MemberID, rq.Group)
	case g == nil:
		return nil, kafka.Errorf(kafka.GroupIDNotFound, "Consumer group %s not found.", rq.Group)
	case g.kind() == KindConsumer:
	case rq.MemberEpoch > rebalance.EpochJoin && g.converts(KindConsumer):
		// The member comes from a cluster whose committed offsets were synced to this one. Java's consumer joins again after
		// this error; after GROUP_ID_NOT_FOUND, Kafka's answer, it ends.
		c.leave(g)
		return nil, unknownMember(rq.MemberID, rq.Group)
	case rq.MemberEpoch != rebalance.EpochJoin || g.kind() != KindClassic && !g.converts(KindConsumer):
		c.leave(g)
		return nil, notOfKind(rq.Group, KindConsumer)
	}
	return g, nil
}

// beat decides and stores the heartbeat of a consumer group or share group. It unlocks the group, and returns when the answer is durable.
func (c *Coordinator) beat(ctx context.Context, g *group, kind Kind, b rebalance.Beat, image *meta.Image) (rebalance.BeatAnswer, error) {
	core, before, err := c.consumerOf(g, kind, image)
	if err != nil {
		c.leave(g)
		return rebalance.BeatAnswer{}, err
	}
	core.Limit(c.limitsOf(kind, g.ID))
	changes, answer := core.Beat(b, catalog{image}, time.Now())
	if answer.Code != kafka.None {
		c.leave(g)
		return answer, refusal(g.ID, b, answer)
	}
	return answer, c.finish(ctx, g, c.settle(ctx, g, before, core, changes, b))
}

func refusal(group string, b rebalance.Beat, answer rebalance.BeatAnswer) error {
	if answer.Code == kafka.UnknownMemberID && b.InstanceID == nil {
		return unknownMember(b.MemberID, group)
	}
	return kafka.Errorf(answer.Code, "%s", answer.Message)
}

// settle stores the changes of an accepted heartbeat, and restarts the session of its member. The group is locked.
func (c *Coordinator) settle(ctx context.Context, g *group, before []batch.Record, core *rebalance.Consumer, changes []rebalance.Change,
	b rebalance.Beat) error {
	if downgraded, err := c.storeConsumer(ctx, g, before, core, changes); err != nil || downgraded {
		return err
	}
	c.converted(g, core)
	if b.Epoch >= 0 {
		g.consumer.Heard(b.MemberID, time.Now())
	}
	g.arm(c, g.consumer.Next())
	return nil
}

// consumerOf is as, but also converts a classic group with members to a consumer group.
func (c *Coordinator) consumerOf(g *group, kind Kind, image *meta.Image) (*rebalance.Consumer, []batch.Record, error) {
	core, records := c.as(kind, g)
	if g.kind() == kind || g.empty() { // ids without a member do not count: a client that joins with one becomes a classic member
		return core, records, nil
	}
	members, err := c.upgrade(g, image)
	switch {
	case errors.Is(err, errCustomAssignor):
		return nil, nil, kafka.Errorf(kafka.GroupIDNotFound,
			"Cannot upgrade classic group %s to consumer group because an unsupported custom assignor is in use. "+
				"Please refer to the documentation or switch to a default assignor before re-attempting the upgrade.", g.ID)
	case err != nil:
		return nil, nil, notOfKind(g.ID, KindConsumer)
	}
	for _, change := range rebalance.Upgrade(g.core.Generation(), members) {
		core.Apply(change)
		records = append(records, recordOf(g.ID, core, change))
	}
	return core, records, nil
}

// storeAgain is the wait before a timer's changes are stored again after an error.
const storeAgain = 5 * time.Second

func (c *Coordinator) tickConsumer(g *group) {
	now := time.Now()
	if _, err := c.storeConsumer(g.shard.Life, g, nil, g.consumer, g.consumer.Tick(now)); err != nil {
		c.log.Error("cannot remove expired members of a group", "group", g.ID, "error", err)
		g.arm(c, now.Add(storeAgain))
		return
	}
	if g.consumer != nil {
		g.arm(c, g.consumer.Next())
	}
}

// ConsumerGroupDescribe describes groups of the consumer protocol.
func (c *Coordinator) ConsumerGroupDescribe(ctx context.Context,
	rq *kmsg.ConsumerGroupDescribeRequest) *kmsg.ConsumerGroupDescribeResponse {
	resp := rq.ResponseKind().(*kmsg.ConsumerGroupDescribeResponse)
	for _, id := range rq.Groups {
		resp.Groups = append(resp.Groups, c.describeConsumer(id))
	}
	return resp
}

func (c *Coordinator) describeConsumer(id string) kmsg.ConsumerGroupDescribeResponseGroup {
	d := kmsg.NewConsumerGroupDescribeResponseGroup()
	d.Group = id
	fail := func(err error) kmsg.ConsumerGroupDescribeResponseGroup {
		d.ErrorCode, d.ErrorMessage = int16(kafka.CodeOf(err)), kafka.MessageOf(err)
		return d
	}
	if c.cfg.ClassicOnly {
		return fail(kafka.Errorf(kafka.UnsupportedVersion, "The consumer group protocol is not enabled: group %s is not shown.", id))
	}
	g, err := c.findOfKind(id, KindConsumer)
	if err != nil {
		return fail(err)
	}
	defer c.leave(g)
	d.State, d.Epoch, d.AssignmentEpoch = g.state(), g.consumer.Epoch(), g.consumer.TargetEpoch()
	d.AssignorName = g.consumer.Assignor()
	var image *meta.Image
	if c.env.Image != nil {
		image = c.env.Image()
	}
	for _, m := range g.consumer.Members() {
		member := kmsg.NewConsumerGroupDescribeResponseGroupMember()
		member.MemberID, member.InstanceID, member.RackID, member.MemberEpoch = m.ID, m.InstanceID, m.RackID, m.Epoch
		member.ClientID, member.ClientHost, member.SubscribedTopics = m.Client.ID, m.Client.Host, m.Topics
		member.SubscribedTopicRegex = &m.Regex
		member.Assignment, member.TargetAssignment = shown(m.Assigned, image), shown(g.consumer.TargetOf(m.ID), image)
		member.MemberType = 1
		if m.Classic != nil {
			member.MemberType = 0
		}
		d.Members = append(d.Members, member)
	}
	return d
}

func shown(a rebalance.Assignment, image *meta.Image) kmsg.Assignment {
	out := kmsg.NewAssignment()
	for _, topic := range a.Topics() {
		if image == nil || image.TopicByAnyID(topic) == nil {
			continue // deleted
		}
		t := kmsg.NewAssignmentTopicPartition()
		t.TopicID, t.Topic, t.Partitions = topic, image.TopicByAnyID(topic).Name, a[topic]
		out.TopicPartitions = append(out.TopicPartitions, t)
	}
	return out
}

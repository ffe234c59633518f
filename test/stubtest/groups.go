package stubtest

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// member stands for all consumers that a group has or had.
type member struct {
	topics       []string
	active, runs bool
	leftMs       int64
	modern       bool // it has group.protocol=consumer
}

// Join gives a group a member that reads these topics. If it runs, it joins again when somebody removes it, unless a DENY forbids that.
func (c *Cluster) Join(group string, runs bool, topics ...string) {
	defer c.lock()()
	c.logOf(kafka.ConsumerOffsetsTopic, group)
	c.members[group] = member{topics: topics, active: true, runs: runs}
}

// JoinModern is Join for a running member with group.protocol=consumer.
func (c *Cluster) JoinModern(group string, topics ...string) {
	defer c.lock()()
	c.logOf(kafka.ConsumerOffsetsTopic, group)
	c.members[group] = member{topics: topics, active: true, runs: true, modern: true}
}

// Leave removes the member of a group.
func (c *Cluster) Leave(group string) {
	defer c.lock()()
	if c.members[group].active {
		c.members[group] = member{leftMs: nowMs(), modern: c.members[group].modern}
	}
}

// DeleteGroup deletes a consumer group with its offsets.
func (c *Cluster) DeleteGroup(group string) {
	defer c.lock()()
	c.deleteGroup(group)
}

func (c *Cluster) deleteGroup(group string) {
	delete(c.members, group)
	c.deleteOffsets(func(name string, _ kafka.TopicPartition) bool { return name == group })
	c.deleteShares(group)
}

// Groups returns the names of all groups, sorted.
func (c *Cluster) Groups() []string {
	defer c.lock()()
	return c.groups()
}

func (c *Cluster) groups() []string {
	names := append(sorted(c.offsets), sorted(c.members)...)
	for key := range c.shares {
		names = append(names, key.Group)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Committed returns the offsets of a group.
func (c *Cluster) Committed(group string) map[kafka.TopicPartition]kafka.Offset {
	defer c.lock()()
	all := map[kafka.TopicPartition]kafka.Offset{}
	for tp, value := range c.offsets[group] {
		all[tp] = kafka.Offset(value.Offset)
	}
	return all
}

// commitsEpochs says which leader epoch the client of a group commits. Its name decides: see epochsOf.
type commitsEpochs int

const (
	noEpoch    commitsEpochs = iota
	rightEpoch               // that of its last record, by which it finds a truncation
	fixedEpoch               // always 0, as Sarama does with the one that it has first fetched
)

func epochsOf(group string) commitsEpochs {
	switch {
	case strings.HasPrefix(group, "java"):
		return rightEpoch
	case strings.HasPrefix(group, "zero"):
		return fixedEpoch
	}
	return noEpoch
}

// Commit commits an offset as a member of the group. One whose name begins with "java" adds the leader epoch of its last record, and one whose
// name begins with "zero" always 0.
func (c *Cluster) Commit(user, group string, tp kafka.TopicPartition, offset kafka.Offset) error {
	defer c.lock()()
	if code := c.mayCommit(user, group, tp); code != kafka.None {
		return code
	}
	return failure(c.commit(noProducer, group, tp, c.valueOf(group, tp, offset)))
}

func (c *Cluster) valueOf(group string, tp kafka.TopicPartition, offset kafka.Offset) *kmsg.OffsetCommitValue {
	value := &kmsg.OffsetCommitValue{Offset: int64(offset), LeaderEpoch: -1}
	switch epochsOf(group) {
	case rightEpoch:
		for _, set := range c.part(tp).between(offset-1, offset) {
			value.LeaderEpoch = int32(batch.Batch(set).LeaderEpoch())
		}
	case fixedEpoch:
		value.LeaderEpoch = 0
	case noEpoch:
	}
	return value
}

// Position returns where a consumer of a group would continue, or NoOffset. With the right epoch, it first looks for a truncation.
func (c *Cluster) Position(group string, tp kafka.TopicPartition) kafka.Offset {
	defer c.lock()()
	value, has := c.offsets[group][tp]
	if !has {
		return kafka.NoOffset
	}
	at := kafka.Offset(value.Offset)
	if q := c.part(tp); q != nil && epochsOf(group) == rightEpoch && value.LeaderEpoch >= 0 {
		if _, end := q.epochEnd(kafka.LeaderEpoch(value.LeaderEpoch)); end >= 0 {
			return min(at, end)
		}
	}
	return at
}

func (c *Cluster) mayCommit(user, group string, tp kafka.TopicPartition) kafka.ErrorCode {
	return cmp.Or(c.check(user, "READ", "GROUP", group), c.check(user, "READ", "TOPIC", tp.Topic), when(c.part(tp) == nil, kafka.UnknownTopicOrPartition),
		when(c.isShareGroup(group), kafka.GroupIDNotFound))
}

// commit stores an offset, or deletes it for nil.
func (c *Cluster) commit(spec batch.Spec, group string, tp kafka.TopicPartition, value *kmsg.OffsetCommitValue) kafka.ErrorCode {
	r := batch.Record{Key: (&kmsg.OffsetCommitKey{Version: 1, Group: group, Topic: tp.Topic, Partition: tp.Partition}).AppendTo(nil)}
	if value != nil {
		value.Version = 3
		value.CommitTimestamp = nowMs()
		r.Value = value.AppendTo(nil)
	}
	return c.store(kafka.ConsumerOffsetsTopic, group, spec, r)
}

func (c *Cluster) partitionsOf(group string) []kafka.TopicPartition {
	return slices.SortedFunc(maps.Keys(c.offsets[group]), func(a, b kafka.TopicPartition) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}

func (c *Cluster) deleteOffsets(which func(group string, tp kafka.TopicPartition) bool) {
	for _, group := range sorted(c.offsets) {
		for _, tp := range c.partitionsOf(group) {
			if which(group, tp) {
				_ = c.commit(noProducer, group, tp, nil) // without a coordinator, it stays
			}
		}
	}
}

func (c *Cluster) hasExpired(group string, tp kafka.TopicPartition) bool {
	m := c.members[group]
	return !slices.Contains(m.topics, tp.Topic) && nowMs()-cmp.Or(m.leftMs, c.offsets[group][tp].CommitTimestamp) >= c.number("offsets.retention.minutes")*60_000
}

func (c *connection) onGroup(operation, group string) kafka.ErrorCode {
	return cmp.Or(c.may(operation, "GROUP", group), c.coordinates(kafka.ConsumerOffsetsTopic, group))
}

func (c *Cluster) listed(group string) kmsg.ListGroupsResponseGroup {
	row := kmsg.ListGroupsResponseGroup{Group: group, GroupState: "Empty", GroupType: "classic"}
	m, joined := c.members[group]
	if m.active {
		row.GroupState = "Stable"
	}
	switch {
	case c.isShareGroup(group):
		row.ProtocolType = "share"
		row.GroupType = "share"
	case m.modern:
		row.ProtocolType = "consumer"
		row.GroupType = "consumer"
	case joined:
		row.ProtocolType = "consumer"
	case c.offsets[group] == nil:
		row.GroupState = "Dead"
	}
	return row
}

func (c *connection) listGroups(_ *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse) {
	for _, group := range c.groups() {
		visible := c.onCluster("DESCRIBE") == kafka.None || c.may("DESCRIBE", "GROUP", group) == kafka.None
		if visible && c.coordinates(kafka.ConsumerOffsetsTopic, group) == kafka.None {
			resp.Groups = append(resp.Groups, c.listed(group))
		}
	}
}

func (c *connection) describeGroups(req *kmsg.DescribeGroupsRequest, resp *kmsg.DescribeGroupsResponse) {
	for _, group := range req.Groups {
		row := kmsg.DescribeGroupsResponseGroup{Group: group, ErrorCode: int16(c.onGroup("DESCRIBE", group)), State: "Dead",
			AuthorizedOperations: c.operations(req.IncludeAuthorizedOperations, "GROUP", group)}
		if listed := c.listed(group); row.ErrorCode == 0 && listed.GroupType == "classic" {
			row.State = listed.GroupState
			row.ProtocolType = listed.ProtocolType
		}
		if row.State == "Stable" {
			var assignment kmsg.ConsumerMemberAssignment
			for _, topic := range c.members[group].topics {
				assignment.Topics = append(assignment.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: topic, Partitions: []int32{0}})
			}
			row.Members = []kmsg.DescribeGroupsResponseGroupMember{{MemberID: "member", MemberAssignment: assignment.AppendTo(nil)}}
		}
		resp.Groups = append(resp.Groups, row)
	}
}

// seesTopicsOf refuses a group whose members read a topic that the user may not describe. Kafka does that for all groups but the classic ones.
func (c *connection) seesTopicsOf(group string) (code kafka.ErrorCode) {
	for _, topic := range c.members[group].topics {
		code = cmp.Or(code, c.may("DESCRIBE", "TOPIC", topic))
	}
	return code
}

func (c *connection) describeConsumerGroups(req *kmsg.ConsumerGroupDescribeRequest, resp *kmsg.ConsumerGroupDescribeResponse) {
	for _, group := range req.Groups {
		m := c.members[group]
		code := cmp.Or(c.enables("group.version"), c.onGroup("DESCRIBE", group), when(!m.modern, kafka.GroupIDNotFound), c.seesTopicsOf(group))
		row := kmsg.ConsumerGroupDescribeResponseGroup{Group: group, ErrorCode: int16(code),
			AuthorizedOperations: c.operations(req.IncludeAuthorizedOperations && code == kafka.None, "GROUP", group)}
		if code == kafka.None && m.active {
			one := kmsg.ConsumerGroupDescribeResponseGroupMember{MemberID: "member", SubscribedTopics: m.topics}
			for _, topic := range m.topics {
				one.Assignment.TopicPartitions = append(one.Assignment.TopicPartitions, kmsg.AssignmentTopicPartition{Topic: topic, Partitions: []int32{0}})
			}
			row.Members = append(row.Members, one)
		}
		resp.Groups = append(resp.Groups, row)
	}
}

func (c *Cluster) enables(feature string) kafka.ErrorCode {
	return when(c.number(feature) == 0, kafka.UnsupportedVersion)
}

// describeStreamsGroups never finds one.
func (c *connection) describeStreamsGroups(req *kmsg.StreamsGroupDescribeRequest, resp *kmsg.StreamsGroupDescribeResponse) {
	for _, group := range req.Groups {
		code := cmp.Or(c.enables("streams.version"), c.onGroup("DESCRIBE", group), kafka.GroupIDNotFound)
		resp.Groups = append(resp.Groups, kmsg.StreamsGroupDescribeResponseGroup{Group: group, ErrorCode: int16(code)})
	}
}

func (c *connection) leaveGroup(req *kmsg.LeaveGroupRequest, resp *kmsg.LeaveGroupResponse) {
	resp.ErrorCode = int16(c.onGroup("READ", req.Group))
	// A member has no user here. So a DENY for the group stands for one that keeps this member from joining again.
	isShutOut := slices.ContainsFunc(c.acls, func(a aclplan.ACL) bool {
		return a.Denies() && a.ResourceType == "GROUP" && a.Resource == req.Group && a.Operation == "READ"
	})
	if m := c.members[req.Group]; resp.ErrorCode == 0 && m.active && (!m.runs || isShutOut) {
		c.members[req.Group] = member{leftMs: nowMs()}
	}
}

// batchSizeOf returns about how many bytes a commit needs in the log of offsets.
func batchSizeOf(req *kmsg.OffsetCommitRequest) int64 {
	const batchHeader, recordOverhead = 61, 42
	size := batchHeader
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			size += recordOverhead + len(req.Group) + len(t.Topic) + len(orEmpty(p.Metadata))
		}
	}
	return int64(size)
}

// commitOffsets takes those of a client that is no member. They must fit into one batch.
func (c *connection) commitOffsets(req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse) {
	const metadataMax = 4096
	isTooLarge := batchSizeOf(req) > must(strconv.ParseInt(c.defaults["max.message.bytes"], 10, 64))
	for _, t := range req.Topics {
		row := kmsg.OffsetCommitResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			tp, value := at(t.Topic, p.Partition), kmsg.OffsetCommitValue{Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: orEmpty(p.Metadata)}
			code := cmp.Or(c.mayCommit(c.user, req.Group, tp), c.onGroup("READ", req.Group), when(c.members[req.Group].active, kafka.UnknownMemberID),
				when(len(value.Metadata) > metadataMax, kafka.OffsetMetadataTooLarge), when(isTooLarge, kafka.UnknownServerError))
			if code == kafka.None {
				code = c.commit(noProducer, req.Group, tp, &value)
			}
			row.Partitions = append(row.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code)})
		}
		resp.Topics = append(resp.Topics, row)
	}
}

func (c *connection) deleteGroupOffsets(req *kmsg.OffsetDeleteRequest, resp *kmsg.OffsetDeleteResponse) {
	resp.ErrorCode = int16(cmp.Or(c.onGroup("DELETE", req.Group), when(!slices.Contains(c.groups(), req.Group), kafka.GroupIDNotFound)))
	if resp.ErrorCode != 0 {
		return
	}
	m := c.members[req.Group]
	for _, t := range req.Topics {
		row := kmsg.OffsetDeleteResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			code := cmp.Or(c.may("READ", "TOPIC", t.Topic), when(m.active && slices.Contains(m.topics, t.Topic), kafka.GroupSubscribedToTopic))
			if code == kafka.None {
				code = c.commit(noProducer, req.Group, at(t.Topic, p.Partition), nil)
			}
			row.Partitions = append(row.Partitions, kmsg.OffsetDeleteResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code)})
		}
		resp.Topics = append(resp.Topics, row)
	}
}

func (c *connection) deleteGroups(req *kmsg.DeleteGroupsRequest, resp *kmsg.DeleteGroupsResponse) {
	for _, group := range req.Groups {
		code := cmp.Or(c.onGroup("DELETE", group), when(!slices.Contains(c.groups(), group), kafka.GroupIDNotFound),
			when(c.members[group].active, kafka.NonEmptyGroup))
		if code == kafka.None {
			c.deleteGroup(group)
		}
		resp.Groups = append(resp.Groups, kmsg.DeleteGroupsResponseGroup{Group: group, ErrorCode: int16(code)})
	}
}

// fetchOffsets returns the offsets on all topics, which is what links ask for.
func (c *connection) fetchOffsets(req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
	for _, g := range req.Groups {
		row := kmsg.OffsetFetchResponseGroup{Group: g.Group, ErrorCode: int16(c.onGroup("DESCRIBE", g.Group))}
		for _, tp := range c.partitionsOf(g.Group) {
			if v := c.offsets[g.Group][tp]; row.ErrorCode == 0 && c.may("DESCRIBE", "TOPIC", tp.Topic) == kafka.None {
				row.Topics = append(row.Topics, kmsg.OffsetFetchResponseGroupTopic{Topic: tp.Topic, Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{
					{Partition: tp.Partition, Offset: v.Offset, LeaderEpoch: v.LeaderEpoch, Metadata: &v.Metadata}}})
			}
		}
		resp.Groups = append(resp.Groups, row)
	}
}

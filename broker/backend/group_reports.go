package backend

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/share"
)

// groupsAsked asks the coordinator of groups about them.
type groupsAsked struct {
	ID      string `json:",omitempty"` // empty: all groups of the broker
	Offsets bool   `json:",omitempty"`
}

// groupsFound are groups of one broker. Partitions are those of the offsets topic whose groups it has.
type groupsFound struct {
	Groups     []groupReport
	Partitions []int32 `json:",omitempty"`
}

// groupReport is a group with its committed offsets.
type groupReport struct {
	rest.Group
	Offsets []rest.PartitionOffset `json:",omitempty"`
	Shares  []share.Position       `json:",omitempty"` // the states behind the offsets of a share group
	Unknown bool                   `json:",omitempty"` // they cannot be read
}

// committed has the offsets by partition.
func (r *groupReport) committed() map[kafka.TopicPartition]int64 {
	offsets := make(map[kafka.TopicPartition]int64, len(r.Offsets))
	for _, o := range r.Offsets {
		offsets[kafka.TopicPartition{Topic: o.Topic, Partition: o.Partition}] = o.Offset
	}
	return offsets
}

// groupsHere answers for the groups that this broker coordinates.
func (b *Backend) groupsHere(ctx context.Context, asked groupsAsked) (groupsFound, error) {
	if asked.ID != "" {
		one, err := b.reportGroup(ctx, asked.ID, asked.Offsets)
		if err != nil {
			return groupsFound{}, err
		}
		return groupsFound{Groups: []groupReport{one}}, nil
	}
	if b.Router.View == nil {
		if code := kafka.ErrorCode(b.Groups.ListGroups(ctx, kmsg.NewPtrListGroupsRequest()).ErrorCode); code != kafka.None {
			return groupsFound{}, code
		}
	}
	before := b.Groups.Served()
	found := groupsFound{Groups: []groupReport{}}
	for _, id := range b.Groups.IDs() {
		one, err := b.reportGroup(ctx, id, asked.Offsets)
		if err != nil && one.Type == rest.ShareGroup { // its state is on another broker, and its lag must not look like 0
			one.Unknown, err = true, nil
		}
		if err == nil { // else it was deleted since, or has moved
			found.Groups = append(found.Groups, one)
		}
	}
	after := b.Groups.Served()
	found.Partitions = slices.DeleteFunc(before, func(n int32) bool { return !slices.Contains(after, n) })
	return found, nil
}

func (b *Backend) reportGroup(ctx context.Context, id string, offsets bool) (report groupReport, err error) {
	if report.Group, err = b.groupHere(ctx, id); err != nil || !offsets {
		return report, err
	}
	if report.Type == rest.ShareGroup {
		err = b.addShares(ctx, &report)
		return report, err
	}
	committed, code := b.Groups.CommittedBy(id)
	if code != kafka.None {
		return report, notDescribed(id, code)
	}
	for _, o := range committed {
		report.Offsets = append(report.Offsets, rest.PartitionOffset{Topic: o.TopicPartition.Topic, Partition: o.TopicPartition.Partition, Offset: int64(o.Offset)})
	}
	return report, nil
}

// groupHere describes a group of any kind.
func (b *Backend) groupHere(ctx context.Context, id string) (rest.Group, error) {
	found, _ := b.Groups.Summary(id) // the requests below report an error
	if found.Kind == group.KindShare {
		return b.shareGroup(ctx, id)
	}
	if found.Kind == group.KindStreams {
		return b.streamsGroup(ctx, id)
	}
	rq := kmsg.NewPtrConsumerGroupDescribeRequest()
	rq.Groups = []string{id}
	for _, d := range b.Groups.ConsumerGroupDescribe(ctx, rq).Groups {
		if kafka.ErrorCode(d.ErrorCode) == kafka.None {
			return b.newerGroup(d), nil
		}
	}
	return b.classicGroup(ctx, id)
}

// newerGroup is a group of the newer protocol (KIP-848).
func (b *Backend) newerGroup(d kmsg.ConsumerGroupDescribeResponseGroup) rest.Group {
	group := rest.Group{ID: d.Group, State: d.State, Type: "consumer", Assignor: d.AssignorName, Coordinator: b.Router.Self}
	for _, m := range d.Members {
		member := rest.Member{ID: m.MemberID, ClientID: m.ClientID}
		if m.InstanceID != nil {
			member.InstanceID = *m.InstanceID
		}
		for _, topic := range m.Assignment.TopicPartitions {
			member.Owns = appendOwned(member.Owns, topic.Topic, topic.Partitions)
		}
		group.Members = append(group.Members, member)
	}
	return group
}

func (b *Backend) classicGroup(ctx context.Context, id string) (rest.Group, error) {
	rq := kmsg.NewPtrDescribeGroupsRequest()
	rq.Version = 6
	rq.Groups = []string{id}
	answer := b.Groups.DescribeGroups(ctx, rq)
	if len(answer.Groups) != 1 {
		return rest.Group{}, noGroup(id)
	}
	d := answer.Groups[0]
	if code := kafka.ErrorCode(d.ErrorCode); code != kafka.None && code != kafka.GroupIDNotFound {
		return rest.Group{}, notDescribed(id, code)
	}
	if d.State == "Dead" || d.ErrorCode != 0 {
		return rest.Group{}, noGroup(id)
	}
	group := rest.Group{
		ID: id, State: d.State, Type: "classic", Assignor: d.Protocol,
		Simple: d.ProtocolType == "", Coordinator: b.Router.Self,
	}
	for _, m := range d.Members {
		member := rest.Member{ID: m.MemberID, ClientID: m.ClientID, Owns: owned(m.MemberAssignment)}
		if m.InstanceID != nil {
			member.InstanceID = *m.InstanceID
		}
		group.Members = append(group.Members, member)
	}
	return group, nil
}

func notDescribed(id string, code kafka.ErrorCode) error {
	return kafka.Errorf(code, "Consumer group '%s' cannot be described: %s.", id, code)
}

func noGroup(id string) error {
	return kafka.Errorf(kafka.GroupIDNotFound, "Consumer group '%s' does not exist.", id)
}

// owned decodes an assignment. Clients choose its format, so it is empty if it cannot be read.
func owned(assignment []byte) []rest.Owned {
	read := kmsg.NewConsumerMemberAssignment()
	if len(assignment) == 0 || read.ReadFrom(assignment) != nil {
		return nil
	}
	var list []rest.Owned
	for _, topic := range read.Topics {
		list = appendOwned(list, topic.Topic, topic.Partitions)
	}
	return list
}

// group asks the coordinator of a group about it.
func (b *Backend) group(ctx context.Context, id string, offsets bool) (groupReport, error) {
	if b.Router.View != nil && b.Topics.ByName(kafka.ConsumerOffsetsTopic) == nil {
		return groupReport{}, noGroup(id) // a cluster has no coordinators until the first group or link needs one
	}
	found, err := routing.OnLeader(ctx, b.Router, b.Router.OffsetsPartitionOf(id), callGroups, groupsAsked{ID: id, Offsets: offsets}, b.groupsHere)
	switch {
	case err != nil:
		return groupReport{}, err
	case len(found.Groups) != 1:
		return groupReport{}, noGroup(id)
	}
	return found.Groups[0], nil
}

// allGroups asks all brokers about their groups. If some are unknown, the error is a rest.Incomplete.
func (b *Backend) allGroups(ctx context.Context, offsets bool) ([]groupReport, error) {
	var list []groupReport
	err := b.Router.WhileMoving(ctx, func() error {
		asked := map[int32]groupsAsked{}
		for _, node := range b.Router.Nodes() {
			asked[node] = groupsAsked{Offsets: offsets}
		}
		answers, failed := routing.OnEach(ctx, b.Router, asked, callGroups, b.groupsHere)
		if b.Router.View == nil && len(failed) > 0 {
			return failed[b.Router.Self]
		}
		groups, has := map[string]groupReport{}, map[int32]bool{}
		for _, answer := range answers {
			for _, one := range answer.Groups {
				groups[one.ID] = one
			}
			for _, n := range answer.Partitions {
				has[n] = true
			}
		}
		list = slices.SortedFunc(maps.Values(groups), func(a, b groupReport) int { return cmp.Compare(a.ID, b.ID) })
		return b.missingGroups(has, failed)
	})
	return list, err
}

// missingGroups says which groups are unknown, if no broker has answered for their partition of the offsets topic.
func (b *Backend) missingGroups(has map[int32]bool, failed map[int32]error) error {
	topic := b.Topics.ByName(kafka.ConsumerOffsetsTopic)
	if b.Router.View == nil || topic == nil || len(has) >= int(topic.Partitions) {
		return nil
	}
	missing := fmt.Sprintf("The consumer groups in %d of %d partitions of topic %s are unknown. ", int(topic.Partitions)-len(has), topic.Partitions,
		kafka.ConsumerOffsetsTopic)
	for n := range topic.Partitions {
		// A broker that is shutting down does not answer either, but its partitions have moved.
		if node, _, led := b.Router.View.Leader(kafka.PartitionID{Topic: topic.ID, Partition: n}); led && !has[n] && failed[node] != nil {
			return &rest.Incomplete{Missing: missing + routing.Why(failed).Error()}
		}
	}
	return &movingGroups{rest.Incomplete{Missing: missing + "They are moving to another broker. Try again."}}
}

// movingGroups is an incomplete list that will soon be complete.
type movingGroups struct{ rest.Incomplete }

// Unwrap lets routing.Router.WhileMoving recognize it.
func (m *movingGroups) Unwrap() []error {
	return []error{&m.Incomplete, kafka.CoordinatorLoadInProgress}
}

// TopicsOfGroup returns the topics on which a group has offsets, with repetitions. It returns none if the coordinator does not answer, because
// then no request about the group gets an answer either.
func (b *Backend) TopicsOfGroup(ctx context.Context, id string) (topics []string) {
	summary, _ := b.Groups.Summary(id) // CommittedBy reports the same error
	if committed, code := b.Groups.CommittedBy(id); code == kafka.None && summary.Kind != group.KindShare {
		for _, o := range committed {
			topics = append(topics, o.TopicPartition.Topic)
		}
		return topics
	}
	report, _ := b.group(ctx, id, true)
	for _, o := range report.Offsets {
		topics = append(topics, o.Topic)
	}
	return topics
}

package backend

import (
	"context"
	"slices"
	"strings"

	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/rest/api"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ResetOffsets implements rest.GroupOffsets. The rules are those of kafka-consumer-groups.sh --reset-offsets.
func (g *restGroups) ResetOffsets(ctx context.Context, reset rest.OffsetReset) ([]rest.OffsetChange, error) {
	report, err := g.idle(ctx, reset.Group)
	if err != nil {
		return nil, err
	}
	committed, wanted := report.committed(), map[kafka.TopicPartition]int64{}
	var places []kafka.TopicPartition
	for _, o := range reset.Offsets {
		tp := kafka.TopicPartition{Topic: o.Topic, Partition: o.Partition}
		if _, twice := wanted[tp]; twice {
			return nil, kafka.Errorf(kafka.InvalidRequest, "Partition %d of topic '%s' has two offsets. Set only one.", o.Partition, o.Topic)
		}
		wanted[tp] = o.Offset
		places = append(places, tp)
	}
	if len(reset.Offsets) == 0 {
		if places, err = g.places(reset.Topics); err != nil {
			return nil, err
		}
	}
	found, err := g.bounds(ctx, places, reset)
	if err != nil {
		return nil, err
	}
	changes := make([]rest.OffsetChange, 0, len(places))
	for i, tp := range places {
		one := reset
		if offset, is := wanted[tp]; is {
			one.To, one.Value = api.ToOffset, offset
		}
		change, err := g.moved(tp, found[i], one, committed)
		if err != nil {
			return nil, err
		}
		changes = append(changes, change)
	}
	switch {
	case reset.ValidateOnly:
	case report.Type == rest.ShareGroup:
		g.resetShares(ctx, reset.Group, changes)
	default:
		g.commit(ctx, reset.Group, changes)
	}
	return changes, nil
}

// idle returns a group without members. It refuses one with members: they would overwrite the change with their next commit. A
// group that does not exist may get offsets before its first member comes.
func (g *restGroups) idle(ctx context.Context, id string) (groupReport, error) {
	found, err := g.b.group(ctx, id, true)
	switch {
	case kafka.CodeOf(err) == kafka.GroupIDNotFound:
		return groupReport{}, nil
	case err != nil:
		return groupReport{}, err
	case len(found.Members) > 0 || found.State != "Empty" && found.State != "Dead":
		return groupReport{}, activeGroup(id, found.State, len(found.Members))
	}
	return found, nil
}

func activeGroup(id, state string, members int) error {
	return kafka.Errorf(kafka.NonEmptyGroup, "Consumer group '%s' is active: its state is %s, and it has %d members. They would overwrite the change.",
		id, state, members)
}

// places lists the partitions that are meant, each once.
func (g *restGroups) places(topics []rest.TopicPartitions) ([]kafka.TopicPartition, error) {
	seen := map[kafka.TopicPartition]bool{}
	var list []kafka.TopicPartition
	for _, t := range topics {
		topic := g.b.Topics.ByName(t.Topic)
		if topic == nil {
			return nil, kafka.UnknownTopicError(t.Topic)
		}
		numbers := t.Partitions
		if len(numbers) == 0 {
			for n := range topic.Partitions {
				numbers = append(numbers, n)
			}
		}
		for _, n := range numbers {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: n}
			if !seen[tp] {
				seen[tp] = true
				list = append(list, tp)
			}
		}
	}
	return list, nil
}

// bounds asks the leaders of the partitions for what a reset needs of each.
func (g *restGroups) bounds(ctx context.Context, places []kafka.TopicPartition, reset rest.OffsetReset) ([]bounds, error) {
	asked := boundsAsked{Settled: true}
	if reset.To == api.ToTimestamp {
		asked.Since = &reset.Value
	}
	for _, tp := range places {
		topic := g.b.Topics.ByName(tp.Topic)
		if topic == nil {
			return nil, kafka.UnknownTopicError(tp.Topic)
		}
		if tp.Partition < 0 || tp.Partition >= topic.Partitions {
			return nil, kafka.Errorf(kafka.UnknownTopicOrPartition, "Topic '%s' has no partition %d. Its partitions are 0 to %d.", tp.Topic, tp.Partition,
				topic.Partitions-1)
		}
		asked.Partitions = append(asked.Partitions, kafka.PartitionID{Topic: topic.ID, Partition: tp.Partition})
	}
	found := g.b.boundsOf(ctx, asked)
	list := make([]bounds, len(places))
	for i, id := range asked.Partitions {
		list[i] = found[id]
		if list[i].Problem != "" {
			return nil, kafka.Errorf(list[i].code(), "The offsets of partition %d of topic '%s' are unknown. %s.", places[i].Partition, places[i].Topic,
				strings.TrimRight(list[i].Problem, ". "))
		}
	}
	return list, nil
}

// moved finds a partition's new offset.
func (g *restGroups) moved(tp kafka.TopicPartition, found bounds, reset rest.OffsetReset, committed map[kafka.TopicPartition]int64) (
	rest.OffsetChange, error) {
	change := rest.OffsetChange{Topic: tp.Topic, Partition: tp.Partition, Old: -1}
	if old, is := committed[tp]; is {
		change.Old = old
	}
	var err error
	place := offsetPlace{old: change.Old, start: int64(found.Start), end: int64(found.End), since: int64(found.Since)}
	change.New, change.Note, err = place.target(reset.To, reset.Value)
	if err != nil {
		return change, kafka.Errorf(kafka.CodeOf(err), "Partition %d of topic '%s': %s", tp.Partition, tp.Topic, *kafka.MessageOf(err))
	}
	change.SyncedBy = g.b.Links.SyncsOffsets(reset.Group, tp.Topic)
	return change, nil
}

// commit writes the new offsets, and notes with each whether that failed.
func (g *restGroups) commit(ctx context.Context, id string, changes []rest.OffsetChange) {
	rq := kmsg.NewPtrOffsetCommitRequest()
	rq.Version, rq.Group, rq.Generation = 8, id, -1
	var topics []string
	for _, change := range changes {
		if !slices.Contains(topics, change.Topic) {
			topics = append(topics, change.Topic)
		}
		topic := kmsg.NewOffsetCommitRequestTopic()
		topic.Topic = change.Topic
		topic.TopicID, _ = g.b.Topics.IDOf(change.Topic) // newer versions of the request have only the ID
		one := kmsg.NewOffsetCommitRequestTopicPartition()
		one.Partition, one.Offset, one.Metadata = change.Partition, change.New, kmsg.StringPtr("")
		topic.Partitions = append(topic.Partitions, one)
		rq.Topics = append(rq.Topics, topic)
	}
	resp, err := g.sendCommit(ctx, rq)
	for i := range changes {
		switch {
		case err != nil:
			changes[i].New, changes[i].Err = changes[i].Old, err
		case resp.Topics[i].Partitions[0].ErrorCode != 0:
			changes[i].New, changes[i].Err = changes[i].Old, commitError(id, kafka.ErrorCode(resp.Topics[i].Partitions[0].ErrorCode))
		}
	}
	g.b.Links.OffsetsSet(id, topics)
}

func (g *restGroups) sendCommit(ctx context.Context, rq *kmsg.OffsetCommitRequest) (*kmsg.OffsetCommitResponse, error) {
	if _, err := g.b.Topics.Group(ctx, rq.Group); err != nil { // it creates the offsets topic for the first group
		return nil, err
	}
	return routing.OnCoordinator(ctx, g.b.Router, rq.Group, rq, func(ctx context.Context, rq *kmsg.OffsetCommitRequest) *kmsg.OffsetCommitResponse {
		return g.b.Groups.OffsetCommit(ctx, group.Client{}, rq)
	}, func(resp *kmsg.OffsetCommitResponse) bool {
		return slices.ContainsFunc(resp.Topics, func(t kmsg.OffsetCommitResponseTopic) bool { return routing.IsMovingCode(t.Partitions[0].ErrorCode) })
	})
}

// commitError explains a refused commit. A member that has joined since the check makes the commit one of an unknown member.
func commitError(id string, code kafka.ErrorCode) error {
	if code == kafka.UnknownMemberID || code == kafka.IllegalGeneration {
		return kafka.Errorf(kafka.NonEmptyGroup, "Consumer group '%s' has got members. Stop its consumers first.", id)
	}
	return kafka.Errorf(code, "The offset was not changed: %s.", code)
}

// DeleteOffsets implements rest.GroupOffsets.
func (g *restGroups) DeleteOffsets(ctx context.Context, id string, from []rest.TopicPartitions, validateOnly bool) ([]rest.OffsetChange, error) {
	found, err := g.b.group(ctx, id, true)
	if err != nil {
		return nil, err
	}
	committed := found.committed()
	places, err := g.places(from)
	if err != nil {
		return nil, err
	}
	rq := kmsg.NewPtrOffsetDeleteRequest()
	rq.Group = id
	var changes []rest.OffsetChange
	for _, tp := range places {
		old, is := committed[tp]
		if !is {
			continue
		}
		changes = append(changes, rest.OffsetChange{Topic: tp.Topic, Partition: tp.Partition, Old: old, New: -1,
			SyncedBy: g.b.Links.SyncsOffsets(id, tp.Topic)})
		topic := kmsg.NewOffsetDeleteRequestTopic()
		topic.Topic = tp.Topic
		topic.Partitions = []kmsg.OffsetDeleteRequestTopicPartition{{Partition: tp.Partition}}
		rq.Topics = append(rq.Topics, topic)
	}
	if found.Type == rest.ShareGroup {
		return changes, g.deleteShares(ctx, found, changes, validateOnly)
	}
	if validateOnly || len(changes) == 0 {
		return changes, nil
	}
	resp, err := routing.OnCoordinator(ctx, g.b.Router, id, rq, g.b.Groups.OffsetDelete, func(resp *kmsg.OffsetDeleteResponse) bool { return routing.IsMovingCode(resp.ErrorCode) })
	if err != nil {
		return nil, err
	}
	// A group can be gone with its last offsets, if the first attempt deleted them just before it moved.
	if code := kafka.ErrorCode(resp.ErrorCode); code != kafka.None && code != kafka.GroupIDNotFound {
		return nil, kafka.Errorf(code, "The offsets of consumer group '%s' were not deleted: %s.", id, code)
	}
	for i, topic := range resp.Topics {
		if code := kafka.ErrorCode(topic.Partitions[0].ErrorCode); code != kafka.None {
			changes[i].New, changes[i].Err = changes[i].Old, deleteError(id, changes[i].Topic, code)
		}
	}
	return changes, nil
}

func deleteError(id, topic string, code kafka.ErrorCode) error {
	if code == kafka.GroupSubscribedToTopic {
		return kafka.Errorf(code, "A member of consumer group '%s' subscribes to topic '%s'. Stop its consumers first.", id, topic)
	}
	return kafka.Errorf(code, "The offset was not deleted: %s.", code)
}

// DeleteGroup implements rest.GroupOffsets.
func (g *restGroups) DeleteGroup(ctx context.Context, id string) error {
	if _, err := g.b.group(ctx, id, false); err != nil {
		return err
	}
	rq := kmsg.NewPtrDeleteGroupsRequest()
	rq.Groups = []string{id}
	resp, err := routing.OnCoordinator(ctx, g.b.Router, id, rq, g.b.Groups.DeleteGroups, func(resp *kmsg.DeleteGroupsResponse) bool { return routing.IsMovingCode(resp.Groups[0].ErrorCode) })
	if err != nil {
		return err
	}
	switch code := kafka.ErrorCode(resp.Groups[0].ErrorCode); code {
	case kafka.None, kafka.GroupIDNotFound: // it existed, so the first attempt may have deleted it just before it moved
		return nil
	case kafka.NonEmptyGroup:
		return kafka.Errorf(code, "Consumer group '%s' has members.", id)
	default:
		return kafka.Errorf(code, "Consumer group '%s' was not deleted: %s.", id, code)
	}
}

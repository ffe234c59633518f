package group

import (
	"context"
	"time"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// consumerProtocol is the protocol type of consumers. Other clients, such as Kafka Connect, have their own.
const consumerProtocol = "consumer"

// DeleteGroups deletes groups without members, with their offsets.
func (c *Coordinator) DeleteGroups(ctx context.Context, rq *kmsg.DeleteGroupsRequest) *kmsg.DeleteGroupsResponse {
	resp := rq.ResponseKind().(*kmsg.DeleteGroupsResponse)
	written := make([]Written, len(rq.Groups))
	for i, id := range rq.Groups {
		var code kafka.ErrorCode
		written[i], code = c.deleteGroup(ctx, id)
		resp.Groups = append(resp.Groups, kmsg.DeleteGroupsResponseGroup{Group: id, ErrorCode: int16(code)})
	}
	for i, w := range written { // they share a sync or an upload
		if code := w.wait(ctx); code != kafka.None {
			resp.Groups[i].ErrorCode = int16(code)
		}
	}
	return resp
}

func (c *Coordinator) deleteGroup(ctx context.Context, id string) (Written, kafka.ErrorCode) {
	g, err := c.enterFree(ctx, id, false)
	if err != nil {
		return Written{}, kafka.CodeOf(err)
	}
	if g == nil {
		return Written{}, kafka.GroupIDNotFound
	}
	if !g.empty() {
		c.leave(g)
		return Written{}, kafka.NonEmptyGroup
	}
	if g.kind() == KindShare && c.env.DeleteShareState != nil {
		// The group goes last, so that a failed deletion can be repeated, and no later group with this name finds the state.
		err = g.hold(ctx, func(ctx context.Context) error { return c.env.DeleteShareState(ctx, id) })
	}
	if err == nil {
		err = c.write(ctx, g, coordinator.Producer{}, g.tombstones())
	}
	if err == nil {
		c.carryOut(g, g.core.Kill(kafka.GroupIDNotFound, time.Now()))
		c.forget(g)
	}
	end := g.End
	c.leave(g)
	if err != nil {
		return Written{}, waitCode(err)
	}
	return Written{g, end}, kafka.None
}

// tombstones returns the records that delete everything stored about the group.
func (g *group) tombstones() []batch.Record {
	var records []batch.Record
	for topic, partitions := range g.offsets {
		for p := range partitions {
			records = append(records, offsetTombstone(g.ID, kafka.TopicPartition{Topic: topic, Partition: p}))
		}
	}
	for _, held := range g.pending {
		for tp := range held {
			records = append(records, offsetTombstone(g.ID, tp))
		}
	}
	return append(records, g.metadataTombstones()...)
}

// OffsetDelete deletes committed offsets on topics that no member subscribes to.
func (c *Coordinator) OffsetDelete(ctx context.Context, rq *kmsg.OffsetDeleteRequest) *kmsg.OffsetDeleteResponse {
	resp := rq.ResponseKind().(*kmsg.OffsetDeleteResponse)
	if rq.Group == "" {
		resp.ErrorCode = int16(kafka.InvalidGroupID)
		return resp
	}
	g, code := c.table.Find(rq.Group)
	if code != kafka.None {
		resp.ErrorCode = int16(code)
		return resp
	}
	if g == nil {
		resp.ErrorCode = int16(kafka.GroupIDNotFound)
		return resp
	}
	if code := g.mayDeleteOffsets(); code != kafka.None {
		resp.ErrorCode = int16(code)
		c.leave(g)
		return resp
	}
	subscribed := g.subscription()
	var records []batch.Record
	for _, t := range rq.Topics {
		topic := kmsg.NewOffsetDeleteResponseTopic()
		topic.Topic = t.Topic
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			deleted := kmsg.NewOffsetDeleteResponseTopicPartition()
			deleted.Partition = p.Partition
			if _, _, ok := c.env.Bounds(tp); !ok {
				deleted.ErrorCode = int16(kafka.UnknownTopicOrPartition)
			} else if subscribed.has(t.Topic) {
				deleted.ErrorCode = int16(kafka.GroupSubscribedToTopic)
			} else if _, ok := g.offsets[tp.Topic][tp.Partition]; ok || g.undecided(tp) {
				records = append(records, offsetTombstone(g.ID, tp))
			}
			topic.Partitions = append(topic.Partitions, deleted)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	err := c.write(ctx, g, coordinator.Producer{}, records)
	end := g.End
	c.leave(g)
	if err == nil {
		err = g.shard.Synced(ctx, end)
	}
	if err != nil {
		resp.Topics, resp.ErrorCode = nil, int16(waitCode(err))
	}
	return resp
}

func (g *group) mayDeleteOffsets() kafka.ErrorCode {
	switch {
	case g.kind() == KindShare:
		return kafka.GroupIDNotFound
	case g.consumer == nil && !g.empty() && g.protocolType() != consumerProtocol:
		return kafka.NonEmptyGroup // the topics of its members are not known
	}
	return kafka.None
}

// subscription has the topics of the members.
type subscription struct {
	consumer *rebalance.Consumer // used instead, if set
	topics   map[string]struct{}
	unknown  bool // the metadata of a member cannot be read, so it may subscribe to any topic
}

func (s subscription) has(topic string) bool {
	if s.consumer != nil {
		return s.consumer.Subscribed(topic)
	}
	_, ok := s.topics[topic]
	return ok || s.unknown
}

func (g *group) subscription() subscription {
	s := subscription{consumer: g.consumer, topics: map[string]struct{}{}}
	if g.consumer != nil || g.core.ProtocolType() != consumerProtocol {
		return s
	}
	for _, m := range g.core.Members() {
		if len(m.Protocols) == 0 {
			continue
		}
		metadata := g.core.Metadata(m)
		if g.core.Protocol() == "" {
			metadata = m.Protocols[0].Metadata
		}
		topics, err := subscribedTopics(metadata)
		if err != nil {
			s.unknown = true
			continue
		}
		for _, topic := range topics {
			s.topics[topic] = struct{}{}
		}
	}
	return s
}

// subscribedTopics reads a subscription as one of version 0, as Kafka does. kafka-go sends version 1 without its fields.
func subscribedTopics(metadata []byte) ([]string, error) {
	var wants kmsg.ConsumerMemberMetadata
	err := wants.ReadFrom(append([]byte{0, 0}, metadata[min(len(metadata), 2):]...))
	return wants.Topics, err
}

// TopicDeleted deletes the commits of all groups on the topic, if their log can be written. A remaining commit does not apply
// either, if it has the id of the deleted topic.
func (c *Coordinator) TopicDeleted(ctx context.Context, name string) {
	// A commit without an id would apply to a new topic with this name, which can exist already.
	stale := func(found commit) bool { return found.topic.IsZero() || !c.current(name, found) }
	for _, g := range c.table.All() {
		g.Lock()
		var records []batch.Record
		for p, found := range g.offsets[name] {
			if stale(found) {
				records = append(records, offsetTombstone(g.ID, kafka.TopicPartition{Topic: name, Partition: p}))
			}
		}
		for _, held := range g.pending {
			for tp, found := range held {
				if tp.Topic == name && stale(found) {
					records = append(records, offsetTombstone(g.ID, tp))
				}
			}
		}
		if err := c.write(ctx, g, coordinator.Producer{}, records); err != nil {
			c.log.Error("cannot delete the committed offsets of a deleted topic", "group", g.ID, "topic", name, "error", err)
		}
		c.leave(g)
	}
	for _, s := range c.table.Shards() {
		end := s.X.lowered.end(name)
		if _, again := c.env.TopicID(name); !again {
			s.X.lowered.forget(name, end)
		}
	}
}

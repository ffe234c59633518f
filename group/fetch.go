package group

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OffsetFetch returns committed offsets, from v8 on of several groups. They are durable.
func (c *Coordinator) OffsetFetch(ctx context.Context, from Client, rq *kmsg.OffsetFetchRequest) *kmsg.OffsetFetchResponse {
	resp := rq.ResponseKind().(*kmsg.OffsetFetchResponse)
	if rq.Version >= 8 {
		for _, want := range rq.Groups {
			resp.Groups = append(resp.Groups, c.fetchGroup(ctx, want, rq.RequireStable))
		}
		return resp
	}
	want := kmsg.OffsetFetchRequestGroup{Group: rq.Group, MemberEpoch: -1}
	if rq.Topics != nil || rq.Version < 2 {
		want.Topics = []kmsg.OffsetFetchRequestGroupTopic{}
	}
	for _, t := range rq.Topics {
		want.Topics = append(want.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	got := c.fetchGroup(ctx, want, rq.RequireStable)
	if rq.Version >= 2 {
		resp.ErrorCode = got.ErrorCode
	}
	if got.ErrorCode != 0 && rq.Version < 2 {
		got.Topics = refusedTopics(want.Topics, kafka.ErrorCode(got.ErrorCode))
	}
	for _, t := range got.Topics {
		topic := kmsg.NewOffsetFetchResponseTopic()
		topic.Topic = t.Topic
		for _, p := range t.Partitions {
			partition := kmsg.NewOffsetFetchResponseTopicPartition()
			partition.Partition, partition.Offset, partition.LeaderEpoch = p.Partition, p.Offset, p.LeaderEpoch
			partition.Metadata, partition.ErrorCode = p.Metadata, p.ErrorCode
			topic.Partitions = append(topic.Partitions, partition)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func refusedTopics(topics []kmsg.OffsetFetchRequestGroupTopic, code kafka.ErrorCode) []kmsg.OffsetFetchResponseGroupTopic {
	var list []kmsg.OffsetFetchResponseGroupTopic
	for _, t := range topics {
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			refused := nothing(p)
			refused.ErrorCode = int16(code)
			topic.Partitions = append(topic.Partitions, refused)
		}
		list = append(list, topic)
	}
	return list
}

// nothing is the response for a partition without a commit.
func nothing(partition int32) kmsg.OffsetFetchResponseGroupTopicPartition {
	p := kmsg.NewOffsetFetchResponseGroupTopicPartition()
	p.Partition, p.Offset, p.LeaderEpoch, p.Metadata = partition, int64(kafka.NoOffset), int32(kafka.NoEpoch), new(string)
	return p
}

func (c *Coordinator) fetchGroup(ctx context.Context, want kmsg.OffsetFetchRequestGroup, stable bool) kmsg.OffsetFetchResponseGroup {
	resp := kmsg.NewOffsetFetchResponseGroup()
	resp.Group = want.Group
	g, code := c.table.Find(want.Group)
	if code != kafka.None {
		resp.ErrorCode = int16(code)
		return resp
	}
	if g == nil {
		resp.Topics = refusedTopics(want.Topics, kafka.None)
		return resp
	}
	if g.kind() == KindShare {
		c.leave(g)
		resp.ErrorCode = int16(kafka.GroupIDNotFound)
		return resp
	}
	if g.consumer != nil && (want.MemberID != nil || want.MemberEpoch >= 0) {
		if code := g.consumer.CheckEpoch(kafka.OrEmpty(want.MemberID), want.MemberEpoch); code != kafka.None {
			c.leave(g)
			resp.ErrorCode = int16(code)
			return resp
		}
	}
	topics := want.Topics
	if topics == nil {
		topics = g.everything()
	}
	for _, t := range topics {
		topic := kmsg.NewOffsetFetchResponseGroupTopic()
		topic.Topic, topic.TopicID = t.Topic, t.TopicID
		for _, p := range t.Partitions {
			got, ok := c.fetchOne(g, kafka.TopicPartition{Topic: t.Topic, Partition: p}, stable)
			if ok || want.Topics != nil {
				topic.Partitions = append(topic.Partitions, got)
			}
		}
		if len(topic.Partitions) > 0 || want.Topics != nil {
			resp.Topics = append(resp.Topics, topic)
		}
	}
	end := g.End
	c.leave(g)
	if err := g.shard.Synced(ctx, end); err != nil {
		resp.Topics, resp.ErrorCode = nil, int16(waitCode(err))
	}
	if c.env.SkipGaps != nil {
		c.env.SkipGaps(ctx, resp.Topics)
	}
	return resp
}

// everything returns all partitions with a commit of the group.
func (g *group) everything() []kmsg.OffsetFetchRequestGroupTopic {
	var list []kmsg.OffsetFetchRequestGroupTopic
	for _, topic := range slices.Sorted(maps.Keys(g.offsets)) {
		list = append(list, kmsg.OffsetFetchRequestGroupTopic{Topic: topic, Partitions: slices.Sorted(maps.Keys(g.offsets[topic]))})
	}
	return list
}

// fetchOne returns the offset for one partition, at most the high watermark of a mirror. It returns false if there is no commit.
func (c *Coordinator) fetchOne(g *group, tp kafka.TopicPartition, stable bool) (kmsg.OffsetFetchResponseGroupTopicPartition, bool) {
	got := nothing(tp.Partition)
	if stable && g.undecided(tp) {
		got.ErrorCode = int16(kafka.UnstableOffsetCommit)
		return got, true
	}
	found, ok := c.committed(g, tp)
	_, end, here := c.env.Bounds(tp)
	if !ok || !here {
		return got, false
	}
	got.Offset, got.LeaderEpoch, got.Metadata = int64(found.offset), int32(found.epoch), &found.metadata
	if c.misleads(tp, found) {
		got.LeaderEpoch = int32(kafka.NoEpoch)
	}
	if end != kafka.NoOffset && found.offset > end && c.env.Mirrored != nil && c.env.Mirrored(tp.Topic) {
		// The epoch belongs to an offset that does not exist here.
		got.Offset, got.LeaderEpoch = int64(end), int32(kafka.NoEpoch)
	}
	return got, true
}

// misleads reports whether the offset of a commit is valid, but its leader epoch would do harm. After a replacement, later records have lower
// epochs, and librdkafka does not commit a position with a lower epoch. In a log that was emptied, the epoch can look truncated.
func (c *Coordinator) misleads(tp kafka.TopicPartition, found commit) bool {
	if found.epoch == kafka.NoEpoch || c.env.Image == nil {
		return false
	}
	if c.epochsHiddenSince(tp.Topic) != 0 {
		return true
	}
	cut, is := removalOf(c.env.Image(), tp, found)
	return is && (cut.Replaced && found.offset <= cut.Kept() || cut.Kept() == 0 && found.at > cut.AtMs)
}

// removalOf returns the cut that has removed the epoch of a commit, unless a later one has removed its offset.
func removalOf(img *meta.Image, tp kafka.TopicPartition, found commit) (_ meta.Cut, is bool) {
	entries := img.Partitions[img.TopicIDs[tp.Topic]]
	if entries == nil || int(tp.Partition) >= len(entries.List) {
		return meta.Cut{}, false
	}
	for _, cut := range slices.Backward(entries.List[tp.Partition].Cuts) {
		if slices.Contains(cut.Dead, found.epoch) {
			return cut, true
		}
		if found.offset > cut.Kept() {
			break
		}
	}
	return meta.Cut{}, false
}

// undecided reports whether an open transaction has committed on the partition.
func (g *group) undecided(tp kafka.TopicPartition) bool {
	for _, held := range g.pending {
		if _, ok := held[tp]; ok {
			return true
		}
	}
	return false
}

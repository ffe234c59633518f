package group

import (
	"cmp"
	"context"
	"time"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// asked is one offset to commit, with its result.
type asked struct {
	tp       kafka.TopicPartition
	offset   int64
	epoch    int32
	metadata *string
	code     kafka.ErrorCode
}

// OffsetCommit stores the offsets of a group member, or of any client if the group has no members.
func (c *Coordinator) OffsetCommit(ctx context.Context, _ Client, rq *kmsg.OffsetCommitRequest) *kmsg.OffsetCommitResponse {
	resp, written := c.BeginOffsetCommit(ctx, rq)
	written.Await(ctx, resp)
	return resp
}

// Written is a change of a group that may not be durable yet. The zero value has nothing to wait for.
type Written struct {
	group *group
	end   kafka.Offset
}

func (w Written) wait(ctx context.Context) kafka.ErrorCode {
	if w.group != nil {
		if err := w.group.shard.Synced(ctx, w.end); err != nil {
			return waitCode(err)
		}
	}
	return kafka.None
}

// Await waits until the commit is durable. If that fails, it gives an error to each partition that resp has accepted.
func (w Written) Await(ctx context.Context, resp *kmsg.OffsetCommitResponse) {
	code := w.wait(ctx)
	for _, topic := range resp.Topics {
		for i, p := range topic.Partitions {
			topic.Partitions[i].ErrorCode = cmp.Or(p.ErrorCode, int16(code))
		}
	}
}

// BeginOffsetCommit is OffsetCommit without the wait for the sync. The response must not be sent before Written.Await.
func (c *Coordinator) BeginOffsetCommit(ctx context.Context, rq *kmsg.OffsetCommitRequest) (*kmsg.OffsetCommitResponse, Written) {
	n := 0
	for i := range rq.Topics {
		n += len(rq.Topics[i].Partitions)
	}
	list := make([]asked, 0, n)
	for _, t := range rq.Topics {
		for _, p := range t.Partitions {
			list = append(list, asked{tp: kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition},
				offset: p.Offset, epoch: p.LeaderEpoch, metadata: p.Metadata})
		}
	}
	if rq.Version < 6 {
		for i := range list {
			list[i].epoch = int32(kafka.NoEpoch)
		}
	}
	generation, memberID := rq.Generation, rq.MemberID
	if rq.Version < 1 {
		generation, memberID = -1, ""
	}
	written, code := c.commitAsked(ctx, rq, memberID, generation, list)
	if code != kafka.None {
		for i := range list {
			list[i].code = code
		}
	}
	resp := rq.ResponseKind().(*kmsg.OffsetCommitResponse)
	next := 0
	for _, t := range rq.Topics {
		topic := kmsg.NewOffsetCommitResponseTopic()
		topic.Topic, topic.TopicID = t.Topic, t.TopicID
		topic.Partitions = make([]kmsg.OffsetCommitResponseTopicPartition, 0, len(t.Partitions))
		for _, p := range t.Partitions {
			partition := kmsg.NewOffsetCommitResponseTopicPartition()
			partition.Partition, partition.ErrorCode = p.Partition, int16(list[next].code)
			topic.Partitions = append(topic.Partitions, partition)
			next++
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp, written
}

// commitAsked writes the allowed offsets and sets an error code for each one. The returned code applies to all of them.
func (c *Coordinator) commitAsked(ctx context.Context, rq *kmsg.OffsetCommitRequest, memberID string, generation int32,
	list []asked) (Written, kafka.ErrorCode) {
	if len(rq.Group) > nameMax {
		return Written{}, kafka.InvalidGroupID
	}
	g, code := c.forCommit(rq.Group, generation)
	switch {
	case code != kafka.None:
		return Written{}, code
	case g == nil && rq.Version >= 9:
		return Written{}, kafka.GroupIDNotFound
	case g == nil:
		return Written{}, kafka.IllegalGeneration
	}
	expires := int64(-1)
	if rq.Version >= 2 && rq.Version <= 4 && rq.RetentionTimeMillis >= 0 {
		expires = time.Now().UnixMilli() + rq.RetentionTimeMillis
	}
	code = g.mayCommit(membership{memberID, rq.InstanceID, generation}, list, rq.Version >= 9, time.Now())
	if code == kafka.None {
		if err := c.write(ctx, g, coordinator.Producer{}, c.records(g, list, expires, false)); err != nil {
			code = storeCode(err)
		}
	}
	end := g.End
	c.leave(g)
	if code != kafka.None {
		return Written{}, code
	}
	return Written{g, end}, kafka.None
}

// forCommit returns the group, and creates it for a commit without a generation.
func (c *Coordinator) forCommit(id string, generation int32) (*group, kafka.ErrorCode) {
	if generation < 0 {
		return c.table.Enter(id)
	}
	return c.table.Find(id)
}

// records returns the records of the allowed offsets, and sets the error codes of the others.
func (c *Coordinator) records(g *group, list []asked, expires int64, transactional bool) []batch.Record {
	now := time.Now().UnixMilli()
	records := make([]batch.Record, 0, len(list))
	for i := range list {
		a := &list[i]
		a.code = c.mayCommit(a, transactional)
		if a.code != kafka.None {
			continue
		}
		id, _ := c.env.TopicID(a.tp.Topic)
		next := commit{offset: kafka.Offset(a.offset), epoch: kafka.LeaderEpoch(a.epoch), metadata: kafka.OrEmpty(a.metadata), at: now, expires: expires, topic: id}
		records = append(records, offsetRecord(g.ID, a.tp, c.marked(g, a.tp, next)))
	}
	return records
}

func (c *Coordinator) mayCommit(a *asked, transactional bool) kafka.ErrorCode {
	if _, _, ok := c.env.Bounds(a.tp); !ok {
		return kafka.UnknownTopicOrPartition
	}
	if a.metadata != nil && len(*a.metadata) > c.config().MetadataMaxBytes {
		return kafka.OffsetMetadataTooLarge
	}
	if c.env.Refuse != nil {
		return kafka.CodeOf(c.env.Refuse(a.tp, transactional))
	}
	return kafka.None
}

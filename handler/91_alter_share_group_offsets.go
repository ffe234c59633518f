package handler

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share"
	"github.com/hawserio/hawser/share/ranges"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterShareGroupOffsets, key 91, version 0. Sets start offsets of a share group without members, and forgets the states of its records there.
//
//	It creates a group that is missing. An offset can be above the end of the log.
func alterShareGroupOffsets(ctx context.Context, c *call, rq *kmsg.AlterShareGroupOffsetsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrAlterShareGroupOffsetsResponse()
	if err := c.mayAlterShares(kmsg.ACLOperationRead, rq.GroupID); err != nil {
		resp.ErrorCode = code(err)
		resp.ErrorMessage = kafka.MessageOf(err)
		return resp, nil
	}
	var positions []share.Position
	for _, in := range rq.Topics {
		topic := kmsg.NewAlterShareGroupOffsetsResponseTopic()
		id, topicErr := c.sharedTopic(in.Topic)
		topic.Topic, topic.TopicID = in.Topic, id
		for _, p := range in.Partitions {
			err := topicErr
			if err == nil {
				err = c.groupPartition(in.Topic, p.Partition)
			}
			if err == nil && p.StartOffset < int64(kafka.NoOffset) {
				err = kafka.Errorf(kafka.InvalidRequest, "The start offset %d is negative.", p.StartOffset)
			}
			if err == nil {
				positions = append(positions, share.Position{TopicPartition: kafka.TopicPartition{Topic: in.Topic, Partition: p.Partition},
					Snapshot: ranges.Snapshot{Start: kafka.Offset(p.StartOffset)}})
			}
			topic.Partitions = append(topic.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{Partition: p.Partition, ErrorCode: code(err),
				ErrorMessage: kafka.MessageOf(err)})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	if _, err := c.Shares.States.Replace(ctx, rq.GroupID, positions); err != nil {
		resp.Topics, resp.ErrorCode, resp.ErrorMessage = nil, code(shareAdminError(err)), kafka.MessageOf(err)
	}
	return resp, nil
}

func (c *call) mayAlterShares(op kmsg.ACLOperation, group string) error {
	switch {
	case !c.groupAllowed(op, group):
		return errGroupDenied
	case group == "":
		return errNoGroupID
	}
	return nil
}

// sharedTopic returns the ID of a topic that the caller may read.
func (c *call) sharedTopic(name string) (kafka.TopicID, error) {
	if !c.topicAllowed(kmsg.ACLOperationRead, name) {
		return kafka.TopicID{}, topicDenied(name)
	}
	t, err := c.topicOf(name, kafka.TopicID{}, byName)
	if err != nil {
		return kafka.TopicID{}, err
	}
	return c.idOf(t), nil
}

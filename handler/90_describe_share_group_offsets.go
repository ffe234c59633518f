package handler

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeShareGroupOffsets, key 90, versions 0-1. Returns the start offsets of share groups.
//
//	Null topics mean all on which the group has a state. A partition without a start offset has -1.
//	v1 the lag (KIP-1226).
func describeShareGroupOffsets(ctx context.Context, c *call, rq *kmsg.DescribeShareGroupOffsetsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeShareGroupOffsetsResponse()
	for _, in := range rq.Groups {
		out := kmsg.NewDescribeShareGroupOffsetsResponseGroup()
		positions, err := c.sharePositions(ctx, in.GroupID)
		out.GroupID, out.ErrorCode, out.ErrorMessage = in.GroupID, code(err), kafka.MessageOf(err)
		if err == nil {
			out.Topics = c.shareOffsets(ctx, in.Topics, positions)
		}
		resp.Groups = append(resp.Groups, out)
	}
	return resp, nil
}

// sharePositions returns the states of a group on the topics that the caller may see.
func (c *call) sharePositions(ctx context.Context, group string) ([]share.Position, error) {
	switch {
	case !c.groupAllowed(kmsg.ACLOperationDescribe, group):
		return nil, errGroupDenied
	case group == "":
		return nil, errNoGroupID
	}
	list, err := c.Shares.States.Of(ctx, group)
	return slices.DeleteFunc(list, func(p share.Position) bool { return !c.topicAllowed(kmsg.ACLOperationDescribe, p.Topic) }), shareAdminError(err)
}

var errNoGroupID = kafka.Errorf(kafka.InvalidGroupID, "The group ID is empty.")

// shareAdminError turns the errors of other brokers into one that admin clients retry.
func shareAdminError(err error) error {
	switch kafka.CodeOf(err) {
	case kafka.NotLeaderForPartition, kafka.LeaderNotAvailable, kafka.BrokerNotAvailable, kafka.KafkaStorageError, kafka.RequestTimedOut:
		return kafka.Errorf(kafka.CoordinatorNotAvailable, "%s", *kafka.MessageOf(err))
	}
	return err
}

func (c *call) shareOffsets(ctx context.Context, asked []kmsg.DescribeShareGroupOffsetsRequestGroupTopic, positions []share.Position) (
	topics []kmsg.DescribeShareGroupOffsetsResponseGroupTopic) {
	all, lags, index := asked == nil, c.Shares.Lags(ctx, positions), map[kafka.TopicPartition]int{}
	for i, p := range positions {
		index[p.TopicPartition] = i
		if all && (i == 0 || p.Topic != positions[i-1].Topic) {
			asked = append(asked, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: p.Topic})
		}
		if all {
			asked[len(asked)-1].Partitions = append(asked[len(asked)-1].Partitions, p.Partition)
		}
	}
	for _, in := range asked {
		topic := kmsg.NewDescribeShareGroupOffsetsResponseGroupTopic()
		topic.Topic = in.Topic
		var err error
		if !c.topicAllowed(kmsg.ACLOperationDescribe, in.Topic) {
			err = topicDenied(in.Topic)
		} else if t := c.Topics.ByName(in.Topic); t != nil {
			topic.TopicID = c.idOf(t)
		}
		for _, number := range in.Partitions {
			out := kmsg.NewDescribeShareGroupOffsetsResponseGroupTopicPartition()
			out.Partition, out.StartOffset, out.ErrorCode, out.ErrorMessage = number, -1, code(err), kafka.MessageOf(err)
			if i, is := index[kafka.TopicPartition{Topic: in.Topic, Partition: number}]; is {
				out.StartOffset, out.Lag = int64(positions[i].Start), lags[i]
			}
			topic.Partitions = append(topic.Partitions, out)
		}
		topics = append(topics, topic)
	}
	return topics
}

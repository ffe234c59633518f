package handler

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeleteRecords, key 21, versions 0-2. Moves the log start offset forward.
//
//	Offset -1 means the high watermark.
//	v2 flexible encoding. Mirror topics: refused, their log start offset follows the source.
func deleteRecords(ctx context.Context, c *call, rq *kmsg.DeleteRecordsRequest) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, acknowledgedMax)
	defer cancel()
	resp := kmsg.NewPtrDeleteRecordsResponse()
	steps := c.steps()
	defer steps.wait()
	for _, in := range rq.Topics {
		out := kmsg.NewDeleteRecordsResponseTopic()
		out.Topic = in.Topic
		t, err := c.readable(in.Topic, kmsg.ACLOperationDelete)
		if err == nil {
			err = c.trimmable(t)
		}
		out.Partitions = make([]kmsg.DeleteRecordsResponseTopicPartition, len(in.Partitions))
		for i, p := range in.Partitions {
			steps.do(func(c *call) {
				low, err := c.trim(ctx, t, p, err)
				out.Partitions[i] = kmsg.DeleteRecordsResponseTopicPartition{Partition: p.Partition, LowWatermark: int64(low), ErrorCode: code(err)}
			})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp, nil
}

// trimmable returns an error if records of the topic cannot be deleted.
func (c *call) trimmable(t *meta.Topic) error {
	if err := c.readOnly(t); err != nil {
		return err
	}
	if kafka.IsInternal(t.Name) {
		return kafka.Errorf(kafka.InvalidTopicException, "Cannot delete records of internal topic %s", t.Name)
	}
	if !slices.Contains(elements(c.topicConfig(t, "cleanup.policy")), "delete") {
		return kafka.Errorf(kafka.PolicyViolation, "Records can be deleted only in topics with cleanup.policy=delete.")
	}
	return nil
}

// readOnly returns an error if the topic is a mirror topic that is not stopped.
func (c *call) readOnly(t *meta.Topic) error {
	if c.Mirrors == nil {
		return nil
	}
	return c.Mirrors.ReadOnly(t.ID)
}

func (c *call) trim(ctx context.Context, t *meta.Topic, in kmsg.DeleteRecordsRequestTopicPartition, err error) (kafka.Offset, error) {
	if err != nil {
		return kafka.NoOffset, err
	}
	p, err := c.open(t, in.Partition)
	if err != nil {
		return kafka.NoOffset, err
	}
	partition.AwaitProduced(ctx, p)
	low, err := p.DeleteRecords(kafka.Offset(in.Offset))
	if err != nil {
		return kafka.NoOffset, err
	}
	return low, nil
}

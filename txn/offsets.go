package txn

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (c *Coordinator) offsetsPartition(ctx context.Context, group string) (kafka.TopicPartition, kafka.ErrorCode) {
	n, err := c.env.OffsetsPartition(ctx, group)
	return kafka.TopicPartition{Topic: kafka.ConsumerOffsetsTopic, Partition: n}, code(err)
}

// AddOffsetsToTxn adds a group's partition of the offsets topic to the transaction.
func (c *Coordinator) AddOffsetsToTxn(ctx context.Context, rq *kmsg.AddOffsetsToTxnRequest) *kmsg.AddOffsetsToTxnResponse {
	resp := rq.ResponseKind().(*kmsg.AddOffsetsToTxnResponse)
	tp, code := c.offsetsPartition(ctx, rq.Group)
	if code == kafka.None {
		who := identity{kafka.ProducerID(rq.ProducerID), rq.ProducerEpoch}
		code = c.addAll(ctx, addition{id: rq.TransactionalID, who: who, partitions: []kafka.TopicPartition{tp}, version: 1})
	}
	if code == kafka.ProducerFenced && rq.Version < 2 {
		code = kafka.InvalidProducerEpoch
	}
	resp.ErrorCode = int16(code)
	return resp
}

// TxnOffsetCommit commits the offsets of a group in a transaction. From v5 on, it also adds the group's partition to the transaction
// (KIP-890).
func (c *Coordinator) TxnOffsetCommit(ctx context.Context, rq *kmsg.TxnOffsetCommitRequest) *kmsg.TxnOffsetCommitResponse {
	if rq.Version >= 5 {
		tp, code := c.offsetsPartition(ctx, rq.Group)
		if code == kafka.None {
			who := identity{kafka.ProducerID(rq.ProducerID), rq.ProducerEpoch}
			code = c.include(ctx, addition{id: rq.TransactionalID, who: who, partitions: []kafka.TopicPartition{tp}, version: 2}, EnlistImplicit)[tp]
		}
		if code != kafka.None {
			return refuseOffsets(rq, code)
		}
	}
	return c.env.Offsets.TxnOffsetCommit(ctx, rq)
}

func refuseOffsets(rq *kmsg.TxnOffsetCommitRequest, code kafka.ErrorCode) *kmsg.TxnOffsetCommitResponse {
	if code == kafka.ProducerFenced {
		code = kafka.InvalidProducerEpoch
	}
	resp := rq.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
	for _, t := range rq.Topics {
		topic := kmsg.NewTxnOffsetCommitResponseTopic()
		topic.Topic, topic.TopicID = t.Topic, t.TopicID
		for _, p := range t.Partitions {
			one := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			one.Partition, one.ErrorCode = p.Partition, int16(code)
			topic.Partitions = append(topic.Partitions, one)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

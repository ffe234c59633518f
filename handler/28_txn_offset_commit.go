package handler

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TxnOffsetCommit, key 28, versions 0-6. Commits a group's offsets within a transaction. Offsets of mirror topics may be committed.
//
//	v2 leader epochs. v3 flexible encoding, the member (KIP-447). v4 TRANSACTION_ABORTABLE.
//	v5 adds the offsets to the transaction by itself (KIP-890). v6 topic ids, and the errors of the consumer protocol (KIP-1319).
func txnOffsetCommit(ctx context.Context, c *call, rq *kmsg.TxnOffsetCommitRequest) (kmsg.Response, error) {
	var refuse error
	switch {
	case !c.txnAllowed(kmsg.ACLOperationWrite, rq.TransactionalID):
		refuse = errTxnDenied
	case !c.groupAllowed(kmsg.ACLOperationRead, rq.Group):
		refuse = errGroupDenied
	case rq.Generation < 0:
		refuse = c.mayEnter(ctx, rq.Group, false)
	}
	forward := *rq
	forward.Topics = nil
	codes := map[kafka.TopicPartition]int16{}
	names := make([]string, len(rq.Topics))
	for i, in := range rq.Topics {
		var err error
		in.Topic, err = c.groupTopic(in.Topic, in.TopicID, c.namingFrom(6), kmsg.ACLOperationRead)
		names[i] = in.Topic // all unknown ids have no name, and the same error
		topic := in
		topic.Partitions = nil
		for _, p := range in.Partitions {
			perr := err
			switch {
			case refuse != nil:
				perr = refuse
			case perr == nil:
				perr = c.groupPartition(in.Topic, p.Partition)
			}
			if perr != nil {
				codes[kafka.TopicPartition{Topic: in.Topic, Partition: p.Partition}] = code(perr)
				continue
			}
			topic.Partitions = append(topic.Partitions, p)
		}
		if len(topic.Partitions) > 0 {
			forward.Topics = append(forward.Topics, topic)
		}
	}
	if len(forward.Topics) > 0 {
		c.ensureTransactionLog(ctx, rq.TransactionalID)
		for _, topic := range c.Transactions.TxnOffsetCommit(ctx, c.from, &forward).Topics {
			for _, p := range topic.Partitions {
				answered := c.abortableOffsets(kafka.ErrorCode(p.ErrorCode))
				codes[kafka.TopicPartition{Topic: topic.Topic, Partition: p.Partition}] = code(answered)
			}
		}
	}
	return txnCommitAnswer(rq, func(i int, p int32) int16 { return codes[kafka.TopicPartition{Topic: names[i], Partition: p}] }), nil
}

// txnCommitAnswer returns the response with all partitions. codeOf gets the index of a topic in the request.
func txnCommitAnswer(rq *kmsg.TxnOffsetCommitRequest, codeOf func(topic int, partition int32) int16) kmsg.Response {
	resp := kmsg.NewPtrTxnOffsetCommitResponse()
	for i, in := range rq.Topics {
		out := kmsg.NewTxnOffsetCommitResponseTopic()
		out.Topic, out.TopicID = in.Topic, in.TopicID
		for _, p := range in.Partitions {
			part := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			part.Partition, part.ErrorCode = p.Partition, codeOf(i, p.Partition)
			out.Partitions = append(out.Partitions, part)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// abortableOffsets returns an error after which the client can abort, if the offsets are not part of a transaction or the producer comes from
// another cluster.
func (c *call) abortableOffsets(code kafka.ErrorCode) error {
	switch {
	case code != kafka.UnknownProducerID:
		return c.abortableFrom(4, code)
	case c.version >= 4 && !c.isMovableStreams():
		return kafka.TransactionAbortable
	}
	return kafka.UnknownMemberID // these versions have no better one
}

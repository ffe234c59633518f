package handler

import (
	"context"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OffsetCommit, key 8, versions 0-10. Commits a group's offsets.
//
//	Unknown and forbidden partitions get their own errors. The others are committed.
//	v5 no retention time. v6 leader epochs. v7 static members. v8 flexible encoding.
//	v9 errors of the new group protocol. v10 topic ids, which Apache Kafka 4.1
//	holds back as unstable; offered here because Produce and Fetch name topics by id, too.
func offsetCommit(ctx context.Context, c *call, rq *kmsg.OffsetCommitRequest) (kmsg.Response, error) {
	n := 0
	for i := range rq.Topics {
		n += len(rq.Topics[i].Partitions)
	}
	codes := make([]int16, n) // of the partitions of the request, in order
	isOutsider := rq.Generation < 0
	if !c.groupAllowed(kmsg.ACLOperationRead, rq.Group) || isOutsider && c.mayEnter(ctx, rq.Group, false) != nil {
		for i := range codes {
			codes[i] = code(errGroupDenied)
		}
		return commitAnswer(rq, codes), nil
	}
	mode := c.namingFrom(10)
	forward := *rq
	forward.Topics = nil
	asked := make([]int, 0, n) // the partitions that are forwarded
	at := 0
	for i := range rq.Topics {
		in := &rq.Topics[i]
		name, err := c.groupTopic(in.Topic, in.TopicID, mode, kmsg.ACLOperationRead)
		topic := *in
		topic.Topic, topic.Partitions = name, make([]kmsg.OffsetCommitRequestTopicPartition, 0, len(in.Partitions))
		for _, p := range in.Partitions {
			perr := err
			if perr == nil {
				perr = c.groupPartition(name, p.Partition)
			}
			if perr != nil {
				codes[at] = code(perr)
			} else {
				codes[at] = int16(kafka.UnknownServerError) // until the coordinator responds
				topic.Partitions, asked = append(topic.Partitions, p), append(asked, at)
			}
			at++
		}
		if len(topic.Partitions) > 0 {
			forward.Topics = append(forward.Topics, topic)
		}
	}
	var written group.Written
	if len(asked) > 0 || len(rq.Topics) == 0 {
		var results *kmsg.OffsetCommitResponse
		results, written = c.Groups.BeginOffsetCommit(ctx, &forward)
		for _, topic := range results.Topics { // in the order of the request
			for _, p := range topic.Partitions[:min(len(topic.Partitions), len(asked))] {
				codes[asked[0]] = p.ErrorCode
				asked = asked[1:]
			}
		}
	}
	c.noteOffsetsSet(&forward)
	resp := commitAnswer(rq, codes)
	if c.CommitFirst {
		// Clients that commit asynchronously send more than one commit per upload, and their heartbeats wait behind them.
		c.finish = func(ctx context.Context) { written.Await(ctx, resp) }
	} else {
		written.Await(ctx, resp)
	}
	return resp, nil
}

// noteOffsetsSet reports a commit that does not come from a member of the group.
func (c *call) noteOffsetsSet(rq *kmsg.OffsetCommitRequest) {
	if c.OffsetsSet == nil || rq.Generation >= 0 || rq.MemberID != "" {
		return
	}
	var set []string
	for _, topic := range rq.Topics {
		set = append(set, topic.Topic)
	}
	c.OffsetsSet(rq.Group, set)
}

// commitAnswer returns a response with all partitions of the request in order.
func commitAnswer(rq *kmsg.OffsetCommitRequest, codes []int16) *kmsg.OffsetCommitResponse {
	resp := kmsg.NewPtrOffsetCommitResponse()
	for _, in := range rq.Topics {
		out := kmsg.NewOffsetCommitResponseTopic()
		out.Topic, out.TopicID = in.Topic, in.TopicID
		out.Partitions = make([]kmsg.OffsetCommitResponseTopicPartition, 0, len(in.Partitions))
		for _, p := range in.Partitions {
			part := kmsg.NewOffsetCommitResponseTopicPartition()
			part.Partition, part.ErrorCode = p.Partition, codes[0]
			codes = codes[1:]
			out.Partitions = append(out.Partitions, part)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

package handler

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ShareGroupDescribe, key 77, version 1. Shows share groups with their members.
//
//	A group that has topics which the caller may not describe is not shown.
func shareGroupDescribe(ctx context.Context, c *call, rq *kmsg.ShareGroupDescribeRequest) (kmsg.Response, error) {
	resp := c.Groups.ShareGroupDescribe(ctx, rq)
	for i := range resp.Groups {
		out := &resp.Groups[i]
		var topics []string
		for _, m := range out.Members {
			topics = append(topics, m.SubscribedTopicNames...)
			for _, t := range m.Assignment.TopicPartitions {
				topics = append(topics, t.Topic)
			}
		}
		if err := c.mayDescribeGroup(out.GroupID, topics); err != nil {
			*out = kmsg.ShareGroupDescribeResponseGroup{GroupID: out.GroupID, ErrorCode: code(err), ErrorMessage: kafka.MessageOf(err)}
		}
		out.AuthorizedOperations = c.groupOperations(out.GroupID, rq.IncludeAuthorizedOperations && out.ErrorCode == 0)
	}
	return resp, nil
}

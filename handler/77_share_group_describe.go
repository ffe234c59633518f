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
	var denied []string
	rq.GroupIDs, denied = c.splitGroups(rq.GroupIDs)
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
		if err := c.mayDescribeTopics(topics); err != nil {
			*out = kmsg.ShareGroupDescribeResponseGroup{GroupID: out.GroupID, ErrorCode: code(err), ErrorMessage: kafka.MessageOf(err)}
		}
		out.AuthorizedOperations = c.groupOperations(out.GroupID, rq.IncludeAuthorizedOperations && out.ErrorCode == 0)
	}
	for _, name := range denied {
		resp.Groups = append(resp.Groups, kmsg.ShareGroupDescribeResponseGroup{GroupID: name, ErrorCode: code(errGroupDenied),
			ErrorMessage: kafka.MessageOf(errGroupDenied), AuthorizedOperations: noAuthorizedOps})
	}
	return resp, nil
}

package handler

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// StreamsGroupDescribe, key 89, versions 0-1. Shows streams groups with their topologies, members and tasks.
//
//	A group that has topics which the caller may not describe is not shown. v1 the assignor.
func streamsGroupDescribe(ctx context.Context, c *call, rq *kmsg.StreamsGroupDescribeRequest) (kmsg.Response, error) {
	var denied []string
	rq.Groups, denied = c.splitGroups(rq.Groups)
	resp := c.Groups.StreamsGroupDescribe(ctx, rq)
	for i := range resp.Groups {
		out := &resp.Groups[i]
		var topics []string
		if out.Topology != nil {
			for _, s := range out.Topology.Subtopologies {
				topics = append(topics, slices.Concat(s.SourceTopics, s.RepartitionSinkTopics, infoNames(s.RepartitionSourceTopics),
					infoNames(s.StateChangelogTopics))...)
			}
		}
		if err := c.mayDescribeTopics(topics); err != nil {
			*out = kmsg.StreamsGroupDescribeResponseGroup{Group: out.Group, ErrorCode: code(err), ErrorMessage: kafka.MessageOf(err)}
		}
		out.AuthorizedOperations = c.groupOperations(out.Group, rq.IncludeAuthorizedOperations && out.ErrorCode == 0)
	}
	for _, name := range denied {
		resp.Groups = append(resp.Groups, kmsg.StreamsGroupDescribeResponseGroup{Group: name, ErrorCode: code(errGroupDenied),
			ErrorMessage: kafka.MessageOf(errGroupDenied), AuthorizedOperations: noAuthorizedOps})
	}
	return resp, nil
}

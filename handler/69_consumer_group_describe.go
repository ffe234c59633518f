package handler

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ConsumerGroupDescribe, key 69, versions 0-1. Shows groups in which the broker assigns (KIP-848).
//
//	A group that has topics which the caller may not describe is not shown. v1 says which protocol a member speaks.
func consumerGroupDescribe(ctx context.Context, c *call, rq *kmsg.ConsumerGroupDescribeRequest) (kmsg.Response, error) {
	var denied []string
	rq.Groups, denied = c.splitGroups(rq.Groups)
	resp := c.Groups.ConsumerGroupDescribe(ctx, rq)
	for i := range resp.Groups {
		out := &resp.Groups[i]
		if !c.mayDescribeMembers(out.Members) {
			*out = hiddenGroup(out.Group, errGroupTopicsDenied)
		}
		out.AuthorizedOperations = c.groupOperations(out.Group, rq.IncludeAuthorizedOperations && out.ErrorCode == 0)
	}
	for _, name := range denied {
		resp.Groups = append(resp.Groups, hiddenGroup(name, errGroupDenied))
	}
	return resp, nil
}

func hiddenGroup(name string, why error) kmsg.ConsumerGroupDescribeResponseGroup {
	out := kmsg.NewConsumerGroupDescribeResponseGroup()
	out.Group, out.ErrorCode, out.ErrorMessage = name, code(why), kafka.MessageOf(why)
	return out
}

func (c *call) mayDescribeMembers(members []kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
	for _, m := range members {
		for _, topic := range m.SubscribedTopics {
			if !c.topicAllowed(kmsg.ACLOperationDescribe, topic) {
				return false
			}
		}
		for _, a := range []kmsg.Assignment{m.Assignment, m.TargetAssignment} {
			for _, tp := range a.TopicPartitions {
				if !c.topicAllowed(kmsg.ACLOperationDescribe, tp.Topic) {
					return false
				}
			}
		}
	}
	return true
}

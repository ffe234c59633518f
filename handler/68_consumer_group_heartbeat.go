package handler

import (
	"context"

	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ConsumerGroupHeartbeat, key 68, versions 0-1. A member of a group in which the broker assigns (KIP-848).
//
//	v1 subscription by a regular expression; the member draws its own id (KIP-1082).
func consumerGroupHeartbeat(ctx context.Context, c *call, rq *kmsg.ConsumerGroupHeartbeatRequest) (kmsg.Response, error) {
	refuse := c.mayJoin(rq.Group, rq.SubscribedTopicNames)
	if refuse == nil && rq.MemberEpoch == rebalance.EpochJoin {
		refuse = c.mayEnter(ctx, rq.Group, false)
	}
	if refuse != nil {
		resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
		resp.ErrorCode, resp.ErrorMessage = code(refuse), kafka.MessageOf(refuse)
		return resp, nil
	}
	if c.course.Leaving && rq.MemberEpoch == rebalance.EpochJoin {
		return c.holdConsumer(ctx), nil
	}
	if rq.MemberEpoch == rebalance.EpochJoin {
		c.noteJoin()
	}
	return c.Groups.ConsumerGroupHeartbeat(ctx, c.from, rq), nil
}

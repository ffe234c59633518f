package handler

import (
	"context"

	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ShareGroupHeartbeat, key 76, version 1. A member of a share group joins, learns where to fetch, or leaves (KIP-932).
func shareGroupHeartbeat(ctx context.Context, c *call, rq *kmsg.ShareGroupHeartbeatRequest) (kmsg.Response, error) {
	err := c.mayJoin(rq.GroupID, rq.SubscribedTopicNames)
	if err == nil && rq.MemberEpoch == rebalance.EpochJoin {
		err = c.mayEnter(ctx, rq.GroupID, true)
	}
	if err != nil {
		resp := kmsg.NewPtrShareGroupHeartbeatResponse()
		resp.ErrorCode, resp.ErrorMessage = code(err), kafka.MessageOf(err)
		return resp, nil
	}
	return c.Groups.ShareGroupHeartbeat(ctx, c.from, rq), nil
}

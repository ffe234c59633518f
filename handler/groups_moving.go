package handler

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/clients"
)

// This file has the part of the group APIs for members that a link is about to send to its other cluster.

const (
	// joinHoldMax limits how long such a member waits for one response. Sarama reads for 30 s, and gives up after a few errors.
	joinHoldMax = 20 * time.Second
	courseEvery = 100 * time.Millisecond
)

// untilCourse returns a context that ends when the course of the client passes a test.
func (c *call) untilCourse(ctx context.Context, test func(clients.Course) bool) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	if c.course.Link.IsZero() {
		return ctx, cancel
	}
	from, course := c.from, c.course
	go func() {
		defer cancel()
		for !test(c.Clients.Course(c.listener.Name, from.Principal, from.ID, course)) {
			select {
			case <-ctx.Done():
				return
			case <-c.stopping:
				return
			case <-time.After(courseEvery):
			}
		}
	}()
	return ctx, cancel
}

func isAway(course clients.Course) bool { return course.Away }

// joinUnlessMoving ends a waiting join when its client must move. It could wait for members that have moved already.
func (c *call) joinUnlessMoving(ctx context.Context, rq *kmsg.JoinGroupRequest) *kmsg.JoinGroupResponse {
	consumes := rq.ProtocolType == "consumer"
	if consumes && c.course.Leaving {
		return c.holdJoin(ctx, rq)
	}
	if rq.MemberID == "" {
		c.noteJoin()
	}
	ctx, cancel := c.untilCourse(ctx, func(now clients.Course) bool { return now.Away || consumes && now.Leaving })
	defer cancel()
	return c.Groups.JoinGroup(ctx, c.from, rq)
}

// holdJoin keeps a member without partitions until the switch has ended or was given up. It then looks for its coordinator.
func (c *call) holdJoin(ctx context.Context, rq *kmsg.JoinGroupRequest) *kmsg.JoinGroupResponse {
	if resp := c.Groups.ReleaseClassic(ctx, rq); resp != nil {
		return resp
	}
	if c.dropsCoordinator() {
		return joinElsewhere(rq)
	}
	ctx, cancel := c.untilCourse(ctx, func(now clients.Course) bool { return !now.Leaving })
	defer cancel()
	defer c.waiting()()
	patience := time.Duration(max(rq.RebalanceTimeoutMillis, rq.SessionTimeoutMillis)) * time.Millisecond
	backoff.Sleep(ctx, min(patience/2, joinHoldMax))
	return joinElsewhere(rq)
}

// dropsCoordinator reports whether a member waits for the switch without a coordinator. librdkafka keeps the address of its coordinator for as
// long as the broker ID stays the same, unless a commit or a search fails. A member without partitions commits nothing.
func (c *call) dropsCoordinator() bool { return c.course.Leaving && c.from.Librdkafka }

// holdConsumer answers a member of the consumer protocol that wants to join during a switch.
func (c *call) holdConsumer(ctx context.Context) *kmsg.ConsumerGroupHeartbeatResponse {
	if c.dropsCoordinator() {
		return &kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: int16(kafka.NotCoordinator)}
	}
	c.pause(ctx, dismissedPause)
	return &kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: int16(kafka.CoordinatorLoadInProgress)}
}

func joinElsewhere(rq *kmsg.JoinGroupRequest) *kmsg.JoinGroupResponse {
	return &kmsg.JoinGroupResponse{ErrorCode: int16(kafka.NotCoordinator), Generation: -1, Protocol: text(""), MemberID: rq.MemberID}
}

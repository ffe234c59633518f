package handler

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
)

// This file has the part of StreamsGroupHeartbeat for threads of Kafka Streams that change between two clusters.
//
// The new cluster knows neither their producer nor their member. After the error of its producer, a thread revokes its tasks and leaves the
// group. If a heartbeat gets UNKNOWN_MEMBER_ID during that revocation, Kafka Streams 4.4 ends with "Consumer is not subscribed to any topics".
// So a thread gives up its tasks first, and only then learns that it is no member.

const (
	// releaseInterval is the heartbeat interval of a thread that gives up its tasks.
	releaseInterval = 500 * time.Millisecond
	// dismissedPause delays the response to a thread that wants to join, because it asks again at once.
	dismissedPause = 200 * time.Millisecond
)

// hasOldTasks reports whether the sender of a heartbeat may be a thread with active tasks. It lists none if they have not changed.
func (c *call) hasOldTasks(rq *kmsg.StreamsGroupHeartbeatRequest) bool {
	return rq.MemberEpoch > 0 && (rq.ActiveTasks == nil || len(rq.ActiveTasks) > 0) && c.isMovableStreams()
}

// mustRelease reports whether a thread that leaves this cluster must give up its tasks first. One without transactions has no producer that
// could fail. In a revocation, it would write its cached state and then fail to commit, and so count those records twice.
func (c *call) mustRelease(rq *kmsg.StreamsGroupHeartbeatRequest) bool {
	return c.hasOldTasks(rq) && c.groupAllowed(kmsg.ACLOperationRead, rq.Group) && c.Groups.DepartureOf(rq.Group).ExactlyOnce
}

// releaseTasks answers a thread that is no member with an empty assignment.
func releaseTasks(rq *kmsg.StreamsGroupHeartbeatRequest) *kmsg.StreamsGroupHeartbeatResponse {
	if rq.ActiveTasks == nil {
		return streamsRefusal(errGroupMoves(kafka.CoordinatorLoadInProgress)) // it then lists its tasks
	}
	resp, defaults := kmsg.NewPtrStreamsGroupHeartbeatResponse(), config.GroupValues(nil)
	resp.MemberID, resp.MemberEpoch, resp.EndpointInformationEpoch = rq.MemberID, rq.MemberEpoch, rq.EndpointInformationEpoch
	resp.HeartbeatIntervalMillis, resp.Status = millis(releaseInterval), []kmsg.StreamsGroupHeartbeatResponseStatus{}
	resp.TaskOffsetIntervalMillis = int32(defaults.Int("streams.task.offset.interval.ms"))
	resp.AcceptableRecoveryLag = defaults.Int("streams.acceptable.recovery.lag")
	resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	return resp
}

// answerMovingThread returns nil unless a link is about to send the thread away.
func (c *call) answerMovingThread(ctx context.Context, rq *kmsg.StreamsGroupHeartbeatRequest) *kmsg.StreamsGroupHeartbeatResponse {
	if !c.isMovableStreams() {
		return nil
	}
	releases := c.Groups.ReleasesThread(c.from, rq)
	dismissed := !c.course.Link.IsZero() && c.Groups.DepartureOf(rq.Group).Dismissed
	switch {
	case releases && !dismissed && c.hasOldTasks(rq):
		return releaseTasks(rq) // it stays a member, so that it can commit
	case releases || dismissed || c.course.Leaving:
		return c.dismiss(ctx, rq)
	}
	return nil
}

// dismiss removes a thread from a group whose link waits to send clients away. With its tasks, the thread would lose its positions on Kafka,
// whose leader epochs are lower, and process its input again from the start.
func (c *call) dismiss(ctx context.Context, rq *kmsg.StreamsGroupHeartbeatRequest) *kmsg.StreamsGroupHeartbeatResponse {
	if rq.MemberEpoch == rebalance.EpochJoin {
		c.pause(ctx, dismissedPause)
		return streamsRefusal(errGroupMoves(kafka.CoordinatorLoadInProgress))
	}
	release := c.mustRelease(rq)
	if release && rq.ActiveTasks == nil { // it stays a member, because the link must wait until it has got its empty assignment
		return releaseTasks(rq)
	}
	leave := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	leave.Version, leave.Group, leave.MemberID, leave.InstanceID, leave.MemberEpoch = rq.Version, rq.Group, rq.MemberID, rq.InstanceID, rebalance.EpochLeave
	resp, _ := c.Groups.StreamsGroupHeartbeat(ctx, c.from, leave) // if that fails, the link waits for its limit
	switch {
	case release:
		return releaseTasks(rq)
	case rq.MemberEpoch < 0:
		return resp
	}
	return streamsRefusal(errGroupMoves(kafka.UnknownMemberID))
}

func errGroupMoves(code kafka.ErrorCode) error {
	return kafka.Errorf(code, "The group is moving to another cluster.")
}

func streamsRefusal(err error) *kmsg.StreamsGroupHeartbeatResponse {
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.ErrorCode, resp.ErrorMessage = code(err), kafka.MessageOf(err)
	return resp
}

// pause waits, unless the client or the server goes away.
func (c *call) pause(ctx context.Context, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	defer c.shareWaiting(cancel)()
	<-ctx.Done()
}

package group

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// Before a link sends members to its other cluster, each gets an empty assignment. It then commits as in any rebalance, and is removed when it
// has no partitions left. Its generation or epoch stays the same, so that the commit is accepted. Nothing of this is stored: a new coordinator
// gives the member its partitions again.

const (
	// releaseIntervalMs is the heartbeat interval of a member that gives up its partitions.
	releaseIntervalMs = 500
	// absentLeader is named as the leader, so that no member assigns partitions.
	absentLeader = "hawser-failback"
	// streamsAssignor is the classic protocol of Kafka Streams.
	streamsAssignor = "stream"
)

// noTasks is version 1 of the assignment of Kafka Streams, without active and standby tasks. Streams ends if it cannot read its assignment.
var noTasks = []byte{0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0}

func (g *group) has(member string) bool {
	return slices.Contains(g.leavers(), rebalance.Leaver{MemberID: member})
}

func (g *group) beginRelease(member string) {
	if g.releasing == nil {
		g.releasing = map[string]bool{}
	}
	g.releasing[member] = true
}

// mustRelease also holds after a switch was given up, because the member's partitions then differ from those in the group.
func (g *group) mustRelease(from Client, member string) bool {
	return g.releasing[member] || from.Leaving && g.protocolType() == consumerProtocol
}

func (c *Coordinator) endRelease(ctx context.Context, g *group, member string) {
	if _, err := c.takeOut(ctx, g, []rebalance.Leaver{{MemberID: member}}); err != nil {
		c.log.Warn("cannot remove a member that moves to another cluster", "group", g.ID, "error", err)
		return
	}
	delete(g.releasing, member)
}

// ReleaseClassic handles the JoinGroup of a consumer that leaves this cluster. A cooperative member still has partitions, and gets a response
// that leads to an empty assignment. Any other is removed, and the result is nil.
func (c *Coordinator) ReleaseClassic(ctx context.Context, rq *kmsg.JoinGroupRequest) *kmsg.JoinGroupResponse {
	g, code := c.member(rq.Group)
	if code != kafka.None {
		return nil
	}
	defer c.leave(g)
	if !g.has(rq.MemberID) {
		return nil
	}
	if g.consumer != nil || g.releasing[rq.MemberID] || !ownsPartitions(rq, g.core.Protocol()) {
		c.endRelease(ctx, g, rq.MemberID)
		return nil
	}
	g.beginRelease(rq.MemberID)
	return joined(rq.ResponseKind().(*kmsg.JoinGroupResponse), &rebalance.JoinAnswer{MemberID: rq.MemberID, Generation: g.core.Generation(),
		ProtocolType: consumerProtocol, Protocol: g.core.Protocol(), Leader: absentLeader})
}

func ownsPartitions(rq *kmsg.JoinGroupRequest, protocol string) bool {
	for _, p := range rq.Protocols {
		var member kmsg.ConsumerMemberMetadata
		if p.Name == protocol && member.ReadFrom(p.Metadata) == nil {
			return len(member.OwnedPartitions) > 0
		}
	}
	return false
}

// assignNothing completes the response to the SyncGroup after ReleaseClassic.
func (g *group) assignNothing(resp *kmsg.SyncGroupResponse) {
	var nothing kmsg.ConsumerMemberAssignment
	if g.core.Protocol() == streamsAssignor {
		nothing.UserData = noTasks
	}
	resp.ProtocolType = new(g.core.ProtocolType())
	resp.Protocol = new(g.core.Protocol())
	resp.MemberAssignment = nothing.AppendTo(nil)
}

// releaseConsumer answers a member of the consumer protocol in a locked group. It returns nil if the heartbeat is an ordinary one.
func (c *Coordinator) releaseConsumer(ctx context.Context, g *group, from Client, rq *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	if rq.MemberEpoch <= rebalance.EpochJoin {
		delete(g.releasing, rq.MemberID)
		return nil
	}
	if g.kind() != KindConsumer || !g.mustRelease(from, rq.MemberID) || g.consumer.Member(rq.MemberID) == nil {
		return nil
	}
	resp := rq.ResponseKind().(*kmsg.ConsumerGroupHeartbeatResponse)
	m := g.consumer.Member(rq.MemberID)
	owns := len(m.Assigned)+len(m.Revoking) > 0
	if rq.Topics != nil { // nil means unchanged
		owns = slices.ContainsFunc(rq.Topics, func(t kmsg.ConsumerGroupHeartbeatRequestTopic) bool { return len(t.Partitions) > 0 })
	}
	if !owns {
		// It then joins with epoch 0. With another one, it would get a fatal error from a cluster where the group has no members.
		c.endRelease(ctx, g, rq.MemberID)
		resp.ErrorCode = int16(kafka.UnknownMemberID)
		return resp
	}
	g.beginRelease(rq.MemberID)
	g.consumer.Heard(rq.MemberID, time.Now())
	resp.MemberID = &rq.MemberID
	resp.MemberEpoch = m.Epoch
	resp.HeartbeatIntervalMillis = releaseIntervalMs
	resp.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{Topics: []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{}}
	return resp
}

// ReleasesThread reports whether a member of a streams group is giving up its tasks. It begins to if its client is leaving.
func (c *Coordinator) ReleasesThread(from Client, rq *kmsg.StreamsGroupHeartbeatRequest) bool {
	g, err := c.findOfKind(rq.Group, KindStreams)
	if err != nil {
		return false
	}
	defer c.leave(g)
	g.link = from.Link
	switch {
	case rq.MemberEpoch <= rebalance.EpochJoin || g.consumer.Member(rq.MemberID) == nil:
		delete(g.releasing, rq.MemberID)
	case from.Leaving:
		g.beginRelease(rq.MemberID)
	}
	return g.releasing[rq.MemberID]
}

// Reader is a group with members.
type Reader struct {
	Name    string
	Kind    Kind
	Follows bool // the link moves the member that was heard last
}

// Readers lists the groups whose members read topics of a link, or follow it.
func (c *Coordinator) Readers(link kafka.TopicID) (list []Reader) {
	img := c.env.Image()
	for _, g := range c.table.All() {
		g.Lock()
		consumes := !g.Gone && !g.empty() && (g.consumer != nil || g.protocolType() == consumerProtocol)
		if consumes && (g.link == link || g.reads(img, link)) {
			list = append(list, Reader{g.ID, g.kind(), g.link == link})
		}
		c.leave(g)
	}
	return list
}

func (g *group) reads(img *meta.Image, link kafka.TopicID) bool {
	if g.kind() == KindStreams {
		return readsFrom(img, g.consumer.Topology(), link)
	}
	topics := slices.Collect(maps.Keys(g.subscription().topics))
	if g.consumer != nil {
		topics = g.consumer.Topics()
	}
	return anyMirrored(img, topics, link)
}

func anyMirrored(img *meta.Image, topics []string, link kafka.TopicID) bool {
	return slices.ContainsFunc(topics, func(name string) bool {
		m := img.Mirrors[img.TopicIDs[name]]
		return m != nil && m.Link == link
	})
}

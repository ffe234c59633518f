package group

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// JoinGroup adds a member, and responds when its generation begins.
func (c *Coordinator) JoinGroup(ctx context.Context, from Client, rq *kmsg.JoinGroupRequest) *kmsg.JoinGroupResponse {
	resp := rq.ResponseKind().(*kmsg.JoinGroupResponse)
	resp.MemberID, resp.Generation = rq.MemberID, -1
	fail := func(code kafka.ErrorCode) *kmsg.JoinGroupResponse {
		resp.ErrorCode = int16(code)
		return resp
	}
	session := time.Duration(rq.SessionTimeoutMillis) * time.Millisecond
	switch code := c.table.Serves(rq.Group); {
	case code != kafka.None:
		return fail(code)
	case rq.Group == "" || len(rq.Group) > nameMax:
		return fail(kafka.InvalidGroupID)
	case !storable(rq):
		return fail(kafka.InvalidRequest)
	case session < c.config().SessionMin || session > c.config().SessionMax:
		return fail(kafka.InvalidSessionTimeout)
	}
	find := c.table.Find
	if rq.MemberID == "" {
		find = c.table.Enter
	}
	g, code := find(rq.Group)
	switch {
	case code != kafka.None:
		return fail(code)
	case g == nil:
		return fail(kafka.UnknownMemberID)
	}
	if g.kind() == KindShare || g.kind() == KindStreams && !g.empty() {
		c.leave(g)
		return fail(kafka.InconsistentGroupProtocol)
	}
	g.noteFresh()
	g.link = from.Link
	delete(g.releasing, rq.MemberID)
	if g.consumer != nil && !g.empty() {
		return c.joinConsumer(ctx, g, from, rq, resp)
	}
	if g.consumer != nil {
		if code := c.classic(ctx, g); code != kafka.None {
			c.leave(g)
			return fail(code)
		}
	}
	ticket, ch := c.park(g)
	c.carryOut(g, g.core.Join(joinOf(ticket, from, rq), time.Now()))
	c.leave(g)
	answer, err := c.await(ctx, g, ticket, ch)
	if err != nil {
		return fail(waitCode(err))
	}
	return joined(resp, answer.Join)
}

// nameMax limits strings in stored keys and in the metadata of a classic group, in bytes, because both have a length of 16 bits.
// Flexible requests can have longer ones.
const nameMax = 1<<15 - 1

// storable reports whether the member's data can be stored. The member id has the instance id or client id, so there must be room
// for a UUID.
func storable(rq *kmsg.JoinGroupRequest) bool {
	const room = 64
	for _, p := range rq.Protocols {
		if len(p.Name) > nameMax {
			return false
		}
	}
	return len(rq.MemberID) <= nameMax && len(rq.ProtocolType) <= nameMax && len(kafka.OrEmpty(rq.InstanceID)) <= nameMax-room
}

func joinOf(ticket rebalance.Ticket, from Client, rq *kmsg.JoinGroupRequest) rebalance.Join {
	j := rebalance.Join{Ticket: ticket, MemberID: rq.MemberID, InstanceID: rq.InstanceID,
		Client:       rebalance.Client{ID: from.ID, Host: from.Host},
		Session:      time.Duration(rq.SessionTimeoutMillis) * time.Millisecond,
		Rebalance:    time.Duration(rq.RebalanceTimeoutMillis) * time.Millisecond,
		ProtocolType: rq.ProtocolType, RequireID: rq.Version >= 4, CanSkip: rq.Version >= 9}
	if rq.Version == 0 || j.Rebalance < 0 {
		j.Rebalance = j.Session
	}
	for _, p := range rq.Protocols {
		j.Protocols = append(j.Protocols, rebalance.Protocol{Name: p.Name, Metadata: p.Metadata})
	}
	if j.MemberID == "" {
		j.NewID = from.ID[:min(len(from.ID), memberIDMax)] + "-" + uuid()
		if j.InstanceID != nil {
			j.NewID = (*j.InstanceID)[:min(len(*j.InstanceID), memberIDMax)] + "-" + uuid()
		}
	}
	return j
}

// memberIDMax limits the part of the client id or instance id in a member id, in bytes.
const memberIDMax = 1024

// uuid returns a random version 4 UUID in its usual text form.
func uuid() string {
	var b [16]byte
	if _, err := rand.Read(b[:]); err != nil {
		panic("BUG: the system's randomness failed: " + err.Error())
	}
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

func joined(resp *kmsg.JoinGroupResponse, a *rebalance.JoinAnswer) *kmsg.JoinGroupResponse {
	resp.ErrorCode, resp.MemberID, resp.Generation = int16(a.Code), a.MemberID, a.Generation
	if a.Code != kafka.None {
		return resp
	}
	resp.ProtocolType, resp.Protocol, resp.LeaderID, resp.SkipAssignment = &a.ProtocolType, &a.Protocol, a.Leader, a.SkipAssignment
	for _, m := range a.Members {
		member := kmsg.NewJoinGroupResponseMember()
		member.MemberID, member.InstanceID, member.ProtocolMetadata = m.ID, m.InstanceID, m.Metadata
		resp.Members = append(resp.Members, member)
	}
	return resp
}

// waitCode returns the error code for a client whose wait ended without a response.
func waitCode(err error) kafka.ErrorCode {
	if code := kafka.CodeOf(err); code != kafka.UnknownServerError {
		return storeCode(err)
	}
	return kafka.CoordinatorNotAvailable
}

// SyncGroup stores the leader's assignments, and returns the assignment of a member.
func (c *Coordinator) SyncGroup(ctx context.Context, from Client, rq *kmsg.SyncGroupRequest) *kmsg.SyncGroupResponse {
	resp := rq.ResponseKind().(*kmsg.SyncGroupResponse)
	resp.MemberAssignment = []byte{}
	if rq.Version >= 5 && (rq.ProtocolType == nil || rq.Protocol == nil) {
		resp.ErrorCode = int16(kafka.InconsistentGroupProtocol) // this version exists for these two fields
		return resp
	}
	g, code := c.member(rq.Group)
	if code != kafka.None {
		resp.ErrorCode = int16(code)
		return resp
	}
	sync := rebalance.Sync{MemberID: rq.MemberID, InstanceID: rq.InstanceID, Generation: rq.Generation,
		ProtocolType: rq.ProtocolType, Protocol: rq.Protocol, Assignments: make(map[string][]byte, len(rq.GroupAssignment))}
	for _, a := range rq.GroupAssignment {
		sync.Assignments[a.MemberID] = a.MemberAssignment
	}
	if g.consumer != nil {
		return c.syncConsumer(ctx, g, sync, resp)
	}
	if g.releasing[rq.MemberID] {
		g.assignNothing(resp)
		c.leave(g)
		return resp
	}
	ticket, ch := c.park(g)
	sync.Ticket = ticket
	c.carryOut(g, g.core.Sync(sync, time.Now()))
	c.leave(g)
	answer, err := c.await(ctx, g, ticket, ch)
	if err != nil {
		resp.ErrorCode = int16(waitCode(err))
		return resp
	}
	resp.ErrorCode = int16(answer.Sync.Code)
	if answer.Sync.Code == kafka.None {
		resp.ProtocolType, resp.Protocol = &answer.Sync.ProtocolType, &answer.Sync.Protocol
	}
	if answer.Sync.Assignment != nil {
		resp.MemberAssignment = answer.Sync.Assignment
	}
	return resp
}

// member returns the locked group of a client that claims to be a member.
func (c *Coordinator) member(id string) (*group, kafka.ErrorCode) {
	g, code := c.table.Find(id)
	switch {
	case code != kafka.None:
		return nil, code
	case id == "":
		return nil, kafka.InvalidGroupID
	case g == nil:
		return nil, kafka.UnknownMemberID
	}
	return g, kafka.None
}

// Heartbeat says that a member is alive.
func (c *Coordinator) Heartbeat(ctx context.Context, from Client, rq *kmsg.HeartbeatRequest) *kmsg.HeartbeatResponse {
	resp := rq.ResponseKind().(*kmsg.HeartbeatResponse)
	g, code := c.member(rq.Group)
	if code == kafka.None {
		c.restartStuck(ctx, g, from, rq.MemberID)
		if now := time.Now(); g.consumer == nil {
			code = g.core.Heartbeat(rq.MemberID, rq.InstanceID, rq.Generation, now)
		} else {
			code = g.consumer.HeartbeatClassic(rq.MemberID, rq.InstanceID, rq.Generation, now)
			g.arm(c, g.consumer.Next())
		}
		g.link = from.Link
		if code == kafka.None && g.mustRelease(from, rq.MemberID) {
			code = kafka.RebalanceInProgress
		}
		c.leave(g)
	}
	resp.ErrorCode = int16(code)
	return resp
}

// LeaveGroup removes members from their group.
func (c *Coordinator) LeaveGroup(ctx context.Context, from Client, rq *kmsg.LeaveGroupRequest) *kmsg.LeaveGroupResponse {
	resp := rq.ResponseKind().(*kmsg.LeaveGroupResponse)
	var leavers []rebalance.Leaver
	if rq.Version < 3 {
		leavers = []rebalance.Leaver{{MemberID: rq.MemberID}}
	}
	for _, m := range rq.Members {
		leavers = append(leavers, rebalance.Leaver{MemberID: m.MemberID, InstanceID: m.InstanceID})
	}
	g, code := c.member(rq.Group)
	var codes []kafka.ErrorCode
	switch {
	case code == kafka.UnknownMemberID:
		for range leavers {
			codes = append(codes, code)
		}
	case code != kafka.None:
		resp.ErrorCode = int16(code)
		return resp
	default:
		var err error
		codes, err = c.takeOut(ctx, g, leavers)
		end := g.End
		c.leave(g)
		if err == nil {
			err = g.shard.Synced(ctx, end)
		}
		if err != nil {
			resp.ErrorCode = int16(waitCode(err))
			return resp
		}
	}
	if rq.Version < 3 {
		resp.ErrorCode = int16(codes[0])
		return resp
	}
	for i, l := range leavers {
		m := kmsg.NewLeaveGroupResponseMember()
		m.MemberID, m.InstanceID, m.ErrorCode = l.MemberID, l.InstanceID, int16(codes[i])
		resp.Members = append(resp.Members, m)
	}
	return resp
}

// takeOut removes members from a group of either protocol, which is locked.
func (c *Coordinator) takeOut(ctx context.Context, g *group, leavers []rebalance.Leaver) ([]kafka.ErrorCode, error) {
	if g.consumer != nil {
		return c.leaveConsumer(ctx, g, leavers)
	}
	codes, out := g.core.Leave(leavers, time.Now())
	c.carryOut(g, out)
	return codes, nil
}

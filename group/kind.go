package group

import (
	"context"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// All kinds of groups share one namespace. This file decides when a group can change its kind.

// Kind is the protocol of a group.
type Kind = rebalance.Kind

// The kinds, by Kafka's names.
const (
	KindClassic  Kind = "classic"
	KindConsumer      = rebalance.KindConsumer
	KindShare         = rebalance.KindShare
	KindStreams       = rebalance.KindStreams
)

// Summary describes a group of any kind.
type Summary struct {
	Kind    Kind
	Members []string // their IDs
}

// Summary returns GROUP_ID_NOT_FOUND if the group does not exist.
func (c *Coordinator) Summary(id string) (Summary, kafka.ErrorCode) {
	g, code := c.table.Find(id)
	if code != kafka.None {
		return Summary{}, code
	}
	if g == nil {
		return Summary{}, kafka.GroupIDNotFound
	}
	defer c.leave(g)
	s := Summary{Kind: g.kind()}
	for _, l := range g.leavers() {
		s.Members = append(s.Members, l.MemberID)
	}
	return s, kafka.None
}

// Ensure creates an empty share group or streams group, durably, unless the group has this kind already. It returns GROUP_ID_NOT_FOUND if a group of
// another kind cannot be converted.
func (c *Coordinator) Ensure(ctx context.Context, id string, kind Kind) error {
	if id == "" || len(id) > nameMax {
		return kafka.InvalidGroupID
	}
	g, err := c.enterAs(ctx, kind, id, "", rebalance.EpochJoin)
	if err != nil {
		return err
	}
	core, records := c.as(kind, g)
	if err = c.write(ctx, g, coordinator.Producer{}, records); err == nil {
		c.converted(g, core)
	}
	return c.finish(ctx, g, err)
}

// finish unlocks the group, and waits until its records are durable. err is that of the last write.
func (c *Coordinator) finish(ctx context.Context, g *group, err error) error {
	end := g.End
	c.leave(g)
	if err != nil {
		return storeCode(err)
	}
	if err := g.shard.Synced(ctx, end); err != nil {
		return waitCode(err)
	}
	return nil
}

// converts reports whether a group of another kind can become one of this kind. A share group has no committed offsets, and no other group has its
// state, so neither replaces the other.
func (g *group) converts(kind Kind) bool {
	return g.empty() && g.kind() != KindShare && (kind != KindShare || len(g.offsets)+len(g.pending) == 0)
}

func notOfKind(id string, kind Kind) error {
	return kafka.Errorf(kafka.GroupIDNotFound, "Group %s is not a %s group.", id, kind)
}

func unknownMember(member, group string) error {
	return kafka.Errorf(kafka.UnknownMemberID, "Member %s is not a member of group %s.", member, group)
}

// enterAs returns the locked group for a heartbeat to a share group or streams group. If the member joins, the group may still have to be converted.
func (c *Coordinator) enterAs(ctx context.Context, kind Kind, id, member string, epoch int32) (*group, error) {
	joins := epoch == rebalance.EpochJoin
	g, err := c.enterFree(ctx, id, joins)
	switch {
	case err != nil:
		return nil, err
	case g == nil:
		// The member may come from another cluster. Java joins again after this error, but ends after GROUP_ID_NOT_FOUND, Kafka's answer.
		return nil, unknownMember(member, id)
	case g.kind() == kind, joins && g.converts(kind):
		return g, nil
	}
	defer c.leave(g)
	if g.converts(kind) {
		return nil, unknownMember(member, id)
	}
	return nil, notOfKind(id, kind)
}

// as returns a locked group as one of this kind, and the records that convert it. A group of another kind is empty.
func (c *Coordinator) as(kind Kind, g *group) (*rebalance.Consumer, []batch.Record) {
	if g.kind() == kind {
		return g.consumer, nil
	}
	core, records := rebalance.NewOfKind(kind, c.limitsOf(kind, g.ID)), g.metadataTombstones()
	if kind != KindConsumer {
		for _, change := range rebalance.Creation() {
			core.Apply(change)
			records = append(records, recordOf(g.ID, core, change))
		}
	}
	return core, records
}

// converted finishes the conversion of a group whose records are written, if core was only its draft.
func (c *Coordinator) converted(g *group, core *rebalance.Consumer) {
	if g.consumer == core {
		return
	}
	now := time.Now()
	// Waiting classic members must join again, and then find the other protocol.
	c.answer(g, g.core.Kill(kafka.RebalanceInProgress, now).Answers)
	g.core = rebalance.NewClassic(c.limits(), now)
	g.consumer.Wake(now)
}

// configs returns the configs that apply to a group.
func (c *Coordinator) configs(id string) config.Values {
	if c.env.Configs == nil {
		return config.GroupValues(nil)
	}
	return c.env.Configs(id)
}

func (c *Coordinator) limitsOf(kind Kind, id string) rebalance.ConsumerLimits {
	limits := rebalance.ConsumerLimits{Session: c.configs(id).Millis(string(kind) + ".session.timeout.ms"), MaxSize: c.config().ConsumerMaxSize}
	switch kind {
	case KindShare:
		limits.MaxSize = c.config().ShareMaxSize
	case KindStreams:
		limits.MaxSize = c.config().StreamsMaxSize
	}
	return limits
}

// intervalOf returns the heartbeat interval in ms for a member, or 0 if it has left.
func (c *Coordinator) intervalOf(kind Kind, id string, epoch int32) int32 {
	if epoch < 0 {
		return 0
	}
	return int32(c.configs(id).Int(string(kind) + ".heartbeat.interval.ms"))
}

// findOfKind returns a locked group to describe.
func (c *Coordinator) findOfKind(id string, kind Kind) (*group, error) {
	g, code := c.table.Find(id)
	switch {
	case code != kafka.None:
		return nil, kafka.Errorf(code, "Group %s is not ready.", id)
	case g == nil:
		return nil, kafka.Errorf(kafka.GroupIDNotFound, "Group %s not found.", id)
	case g.kind() != kind:
		c.leave(g)
		return nil, notOfKind(id, kind)
	}
	return g, nil
}

// checkNames rejects a heartbeat whose names cannot be stored.
func checkNames(group, member string, instance, rack *string) error {
	switch {
	case strings.TrimSpace(member) == "":
		return invalidRequest("MemberId can't be empty.")
	case strings.TrimSpace(group) == "":
		return invalidRequest("GroupId can't be empty.")
	case len(group) > nameMax || len(member) > nameMax:
		return invalidRequest("GroupId or MemberId is too long.")
	case instance != nil && *instance == "":
		return invalidRequest("InstanceId can't be empty.")
	case rack != nil && *rack == "":
		return invalidRequest("RackId can't be empty.")
	}
	return nil
}

func invalidRequest(text string) error { return kafka.Errorf(kafka.InvalidRequest, "%s", text) }

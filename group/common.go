package group

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// Questions about a group that all kinds can answer. The group is locked.

func (g *group) kind() Kind {
	if g.consumer != nil {
		return g.consumer.Kind()
	}
	return KindClassic
}

func (g *group) state() string {
	if g.consumer != nil {
		return string(g.consumer.State())
	}
	return g.core.State().String()
}

func (g *group) protocolType() string {
	if g.consumer != nil {
		return string(g.kind())
	}
	return g.core.ProtocolType()
}

// empty reports whether the group has no members.
func (g *group) empty() bool {
	if g.consumer != nil {
		return g.consumer.State() == rebalance.ConsumerEmpty
	}
	return g.core.State() == rebalance.Empty
}

// idle reports whether the group has no members and nobody is joining.
func (g *group) idle() bool { return g.empty() && g.core.Idle() }

// membership is the member that a client claims to be.
type membership struct {
	id       string
	instance *string
	epoch    int32 // or generation; -1 for none
}

// mayCommit returns an error code if the client cannot commit these offsets. knows means that the client knows the errors of the consumer
// protocol.
func (g *group) mayCommit(who membership, list []asked, knows bool, now time.Time) kafka.ErrorCode {
	if g.consumer == nil {
		return g.core.Commit(who.id, who.instance, who.epoch, false, now)
	}
	if m := g.consumer.Member(who.id); m != nil && m.Classic == nil && !knows && g.kind() != KindShare {
		return kafka.UnsupportedVersion
	}
	return g.checkEpoch(who, list, false)
}

// mayCommitPending is mayCommit for a transaction.
func (g *group) mayCommitPending(who membership, list []asked, knows bool, now time.Time) kafka.ErrorCode {
	if g.consumer == nil {
		return g.core.Commit(who.id, who.instance, who.epoch, true, now)
	}
	code := g.checkEpoch(who, list, true)
	if !knows && (code == kafka.StaleMemberEpoch || code == kafka.GroupIDNotFound) {
		return kafka.IllegalGeneration
	}
	return code
}

// checkEpoch is the check of a commit in a group in which the broker assigns.
func (g *group) checkEpoch(who membership, list []asked, transactional bool) kafka.ErrorCode {
	if g.kind() == KindShare {
		return kafka.GroupIDNotFound
	}
	code := g.consumer.Commit(who.id, who.instance, who.epoch, transactional)
	if code == kafka.StaleMemberEpoch && g.kind() == KindStreams &&
		!slices.ContainsFunc(list, func(a asked) bool { return !g.consumer.HadSince(who.id, who.epoch, a.tp) }) {
		return kafka.None
	}
	return code
}

// metadataTombstones returns the tombstones for everything stored about the group except offsets.
func (g *group) metadataTombstones() []batch.Record {
	switch {
	case !g.stored:
		return nil
	case g.consumer == nil:
		return []batch.Record{{Key: groupKey(g.ID)}}
	}
	var records []batch.Record
	for _, change := range g.consumer.Everything() {
		records = append(records, recordOf(g.ID, g.consumer, change))
	}
	for _, what := range []part{partTarget, partTopology, partEpoch} {
		if t := (recordType{g.kind(), what}); keyNumbers[t] != 0 {
			records = append(records, batch.Record{Key: t.key(g.ID, "")})
		}
	}
	return records
}

// classic converts a consumer group or streams group without members to a classic group.
func (c *Coordinator) classic(ctx context.Context, g *group) kafka.ErrorCode {
	if err := c.write(ctx, g, coordinator.Producer{}, g.metadataTombstones()); err != nil {
		return storeCode(err)
	}
	g.consumer, g.stored = nil, false
	g.core = rebalance.NewClassic(c.limits(), time.Now())
	return kafka.None
}

package undo

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
)

// The undo of a standby must say that it is live before its first lock goes, or a later hawser would lock it again (rule B6). But an emergency
// cannot wait for a topic that lacks its leader or replicas. The locks are ACLs, so a Kafka that can be opened at all can also store an ACL with
// the count of the switch. That ACL takes the place of the record until the undo can be written.

const switchText = "live-since-"

// StateSwitch creates that ACL. It does nothing on a Kafka that has no vouched undo, or that refuses the ACL for good.
func StateSwitch(ctx context.Context, target source.Target, topic string, count int64) error {
	authority, err := ReadAuthority(ctx, target)
	if err != nil || len(authority.vouchers(topic)) == 0 || authority.Releases(topic, false) {
		return err
	}
	err = state(ctx, target, aclplan.Statements(topic, switchText+strconv.FormatInt(count, 10)))
	if answer, ok := errors.AsType[*kafka.Error](err); ok && !answer.Code.Retriable() {
		return nil
	}
	return err
}

// StatedCount returns the highest count that such an ACL has, or 0.
func (a Authority) StatedCount(topic string) (highest int64) {
	for _, one := range a.switches(topic) {
		if count, err := strconv.ParseInt(strings.TrimPrefix(one.Resource, topic+"."+switchText), 10, 64); err == nil {
			highest = max(highest, count)
		}
	}
	return highest
}

func (a Authority) switches(topic string) []aclplan.ACL {
	return slices.DeleteFunc(slices.Clone(a.ACLs), func(one aclplan.ACL) bool {
		return !one.OfUndo() || !strings.HasPrefix(one.Resource, topic+"."+switchText)
	})
}

// heedSwitch corrects an undo that is older than such an ACL. It must run after sortLocks.
func (u *Undo) heedSwitch(authority Authority) {
	count := authority.StatedCount(u.Topic)
	if u.Pair == nil || count <= u.Pair.Count {
		return
	}
	u.Pair = &footprint.UndoPair{ID: u.Pair.ID, Live: u.Pair.Own, Own: u.Pair.Own, Count: count}
	u.MissesSwitch = true
	maps.DeleteFunc(u.Topics, func(name string, _ Topic) bool { return u.opened[name] })
}

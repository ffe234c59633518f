package carry

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/share/ranges"
)

// When a moved topic returns, this cluster mirrors only its newest records. Offset sync would raise a lagging group to the first of those, and the
// group would skip the older ones. So a return reads the positions from the Kafka itself.

// ReadPositions returns where some groups of a cluster are on some topics, by topic.
func ReadPositions(ctx context.Context, from source.Target, topics []string, wants func(group string) bool) (map[string][]offsetplan.GroupPosition, error) {
	isUnwanted := func(name string) bool { return topicplan.ServiceGroup(name) || !wants(name) }
	groups, err := from.Groups(ctx)
	if err != nil {
		return nil, err
	}
	commits, err := from.GroupOffsets(ctx, slices.DeleteFunc(groups, isUnwanted), topics)
	if err != nil {
		return nil, err
	}
	others, err := from.OtherGroups(ctx)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(others, func(name string, _ offsetplan.TargetGroup) bool { return isUnwanted(name) })
	shares, err := readShares(ctx, from, others, topics)
	all := map[string][]offsetplan.GroupPosition{}
	add := func(tp kafka.TopicPartition, p offsetplan.GroupPosition) {
		if p.State.Start != kafka.NoOffset {
			p.Partition = tp.Partition
			p.Commit = p.State.Progress()
			all[tp.Topic] = append(all[tp.Topic], p)
		}
	}
	for name, g := range commits {
		if kafka.CodeOf(g.Err) != kafka.GroupAuthorizationFailed { // such a group belongs to another tenant
			err = cmp.Or(err, g.Err)
		}
		for _, c := range g.List {
			add(c.TopicPartition, offsetplan.GroupPosition{Group: name, State: ranges.Snapshot{Start: c.Offset}, Metadata: c.Metadata})
		}
	}
	for name, g := range shares {
		for _, s := range g.List {
			add(s.TopicPartition, offsetplan.GroupPosition{Group: name, State: offsetplan.Settled(s.Snapshot), Share: true})
		}
	}
	return all, err
}

// MayCommitLate reports whether a commit of a push has had no answer, and could still overwrite a newer offset.
func MayCommitLate(rec *meta.Push, now time.Time) bool {
	isRecent := func(c meta.CopiedOffset) bool { return now.Sub(time.UnixMilli(c.UnansweredMs)) < CommitQuiet }
	for _, offsets := range rec.Merged().Copied {
		if slices.ContainsFunc(offsets, isRecent) {
			return true
		}
	}
	return false
}

// SettleCanceled returns a copy of forward, the push that had moved a topic, which knows the offsets that a canceled return has committed on the
// source. They would look like late commits of their groups (rule G10), and a repair would undo a later reset on the target.
func SettleCanceled(forward, canceled *meta.Push) *meta.Push {
	all := map[string][]meta.CopiedOffset{}
	maps.Copy(all, forward.Merged().Copied)
	for group, offsets := range canceled.Merged().Copied {
		for _, sent := range offsets {
			isWritten := !sent.Moved && !sent.Due && sent.Offset != kafka.NoOffset
			if !isWritten || sent.Share { // a repair copies nothing of a share group
				continue
			}
			list := slices.Clone(all[group])
			i := slices.IndexFunc(list, func(c meta.CopiedOffset) bool { return c.Partition == sent.Partition })
			if i < 0 {
				i = len(list)
				list = append(list, meta.CopiedOffset(offsetplan.NeverCopied(sent.Partition)))
			}
			list[i].Source = new(sent.Offset)
			list[i].Due = false
			all[group] = list
		}
	}
	rec := *forward
	rec.ChangeMerge(func(m *meta.PushDetails) { m.Copied = all })
	return &rec
}

// KeepResets is for a topic that returns from the cluster live to the cluster old. ChooseSides lets the higher offset win, because it does not know
// which is newer. But forward, the push that had moved the topic, does: a group that has left its copied offset for a lower one was reset.
//
// With liveLeads, live always wins, so that no group skips records. The higher offset on old may be one that a canceled return has committed, or
// may be about records that live never had.
func (c *Chosen) KeepResets(topic string, forward *meta.Push, liveLeads bool, live, old Sides) {
	if forward == nil && !liveLeads || c.Refusal != "" {
		return
	}
	for key, now := range live[topic] {
		before, hasBoth := old[topic][key]
		isOfPartition := func(one meta.CopiedOffset) bool { return one.Partition == key.partition }
		isCopy := !liveLeads && slices.ContainsFunc(forward.Merged().Copied[key.group], func(one meta.CopiedOffset) bool {
			return isOfPartition(one) && !one.Moved && one.Offset == now.State.Start
		})
		if !hasBoth || isCopy || before.Group.Active || now.State.Progress() >= before.State.Progress() {
			continue
		}
		seed := meta.CopiedOffset{Partition: key.partition, Offset: now.State.Start, Finished: now.State.Finished(), Share: now.Group.Share,
			Source: new(now.State.Progress()), Replaces: before.State.Progress(), Due: true}
		c.Copied[key.group] = append(slices.DeleteFunc(c.Copied[key.group], isOfPartition), seed)
	}
}

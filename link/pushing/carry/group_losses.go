package carry

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/position"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// A failback keeps no commit of the source on records that the source has lost (rule H3).

// strangers returns the other groups of the source, if a failback appends records that one of them could skip. known must be sorted.
func (v groupView) strangers(ctx context.Context, target source.Target, topics []*Topic, known []string) (_ map[string]bool, err error) {
	if !slices.ContainsFunc(topics, func(t *Topic) bool { return t.appends(0) }) {
		return nil, nil
	}
	listed, found := v.listed, map[string]bool{}
	if listed == nil {
		listed, err = target.Groups(ctx)
	}
	for _, name := range listed {
		if _, is := slices.BinarySearch(known, name); !is && !topicplan.ServiceGroup(name) {
			found[name] = true
		}
	}
	return found, err
}

// recreatedEpochs returns the leader epochs of the topics that failbacks create again, as far as their leaders answer.
func (r Groups) recreatedEpochs(ctx context.Context, topics []*Topic) leaders.Parts[[]position.Epoch] {
	var asked []leaders.Range
	for _, t := range topics {
		if t.method() == pushplan.Recreate {
			asked = append(asked, leaders.Whole(t.Local)...)
		}
	}
	found, _ := leaders.Epochs(ctx, r.Broker, asked) // without them, a commit is in doubt
	return found
}

// mayBeLost reports whether the source must not keep a commit, because the records below it may be others than its group has read.
func (v groupView) mayBeLost(t *Topic, key groupPartition, s offsetplan.OffsetStates) bool {
	if v.img.Mirrors[t.Topic] == nil || s.There <= s.Here {
		return false
	}
	if isSetBack := v.wasSetBack(t, key, s.Here, s.There); isSetBack || !t.method().Writes() {
		return isSetBack
	}
	c := position.Commit{Offset: s.There, Epoch: v.epochThere(t, key), Synced: s.Here}
	beyondEnd := t.appends(key.partition) && s.There > v.endThere(t, key.partition)
	return beyondEnd || v.needsEpoch(t, key.partition, s) || v.sure(t, key.partition, c) < s.There
}

// wasSetBack reports whether the source still has the very commit that offset sync has found to be on lost records. Only that moves a group back
// in a failback without records. The source may have stayed live, so a group that has committed there since keeps its offset.
func (v groupView) wasSetBack(t *Topic, key groupPartition, here, there kafka.Offset) bool {
	m := v.img.Mirrors[t.Topic]
	if stored.UndoesAlarm(v.img, m.Link) { // it leaves the source as it is, and a repair has handled the loss before it
		return false
	}
	epoch, hasDates := v.epochThere(t, key), false
	for _, c := range m.DatedCommits {
		if c.Group == key.group && c.Partition == key.partition {
			return c.Offset == there && c.Epoch >= epoch
		}
		hasDates = hasDates || c.Group == key.group
	}
	// The list can be full, or may not have been stored. The group must then repeat records, rather than skip some.
	mayBeUnlisted := !hasDates || len(m.DatedCommits) >= meta.DatedCommitsMax
	wentBack := slices.Contains(stored.GoneBack(v.img, m), v.set.Offsets.GroupPrefix+key.group)
	return mayBeUnlisted && wentBack && v.sure(t, key.partition, position.Commit{Offset: there, Epoch: epoch, Synced: here}) == here
}

// outdatesEpoch reports whether a failback must replace the source's commit even with the same offset, because the group has got there on this
// cluster. The commit's leader epoch can be that of lost records, and a consumer would then go back to the loss. A group that has not moved here
// keeps its epoch, which can show it a loss that this cluster has not seen.
func (v groupView) outdatesEpoch(t *Topic, key groupPartition, s offsetplan.OffsetStates) bool {
	c := position.Commit{Offset: s.There, Epoch: v.epochThere(t, key)}
	if s.Separate || s.Here == s.Then || c.Epoch == kafka.NoEpoch {
		return false
	}
	// Without records, the source may have stayed live, so only a known loss is a reason.
	return t.method().Writes() || v.wasSetBack(t, key, s.Then, s.There) || v.sure(t, key.partition, c) < s.There
}

// beforeDiscarded returns the offsets that the groups had at the failover, under their names here, if a failback discards all that came later and
// offset sync has set groups of the topic back.
func (v groupView) beforeDiscarded(t *Topic) map[string]map[int32]kafka.Offset {
	m := v.img.Mirrors[t.Topic]
	if m == nil || t.method() != pushplan.DiscardWrites {
		return nil
	}
	if stop := stored.AtStop(v.img, m); stop != nil && len(m.DatedCommits)+len(stop.Back) > 0 {
		return stop.Groups
	}
	return nil
}

// planDiscarded sets the groups of the source back that wasSetBack finds, although no other offset of this cluster returns.
func (v groupView) planDiscarded(t *Topic, p *GroupPlan, theirs []meta.PushCommit) {
	before := v.beforeDiscarded(t)
	for _, c := range theirs {
		nameHere := v.set.Offsets.GroupPrefix + c.Group
		then := offsetIn(before[nameHere], c.Partition)
		wasFurtherBack := then != kafka.NoOffset && then < c.Offset
		if wasFurtherBack && !v.separate(t, nameHere) && v.wasSetBack(t, groupPartition{c.Group, c.Partition}, then, c.Offset) {
			c.Offset = then
			p.kept, p.back = append(p.kept, c), append(p.back, c.Group)
		}
	}
}

// needsEpoch reports whether a commit loses the epoch with which its consumer could find a loss that this cluster has not seen. Such a loss has
// begun a leader epoch among the mirrored records that the group has read only on the source.
func (v groupView) needsEpoch(t *Topic, partition int32, s offsetplan.OffsetStates) bool {
	if t.method() != pushplan.Recreate {
		return false
	}
	stop, _ := v.stopOf(t, partition)
	epochs, known := v.epochs[t.Topic][partition]
	return !known || slices.ContainsFunc(epochs, func(e position.Epoch) bool { return e.Epoch > 0 && s.Here <= e.Start && e.Start < min(s.There, stop) })
}

// epochThere returns the leader epoch of a commit on the source. A topic that is created again keeps none.
func (v groupView) epochThere(t *Topic, key groupPartition) kafka.LeaderEpoch {
	if t.method() == pushplan.Recreate {
		return kafka.NoEpoch
	}
	return max(v.present[key.group].EpochOf(kafka.TopicPartition{Topic: t.Target.Name, Partition: key.partition}), kafka.NoEpoch)
}

// sure returns the offset below which a group has the records, in spite of the losses that this cluster has found before the failover.
func (v groupView) sure(t *Topic, partition int32, c position.Commit) kafka.Offset {
	var log position.Log
	if m := v.img.Mirrors[t.Topic]; m != nil {
		log.Losses = v.losses.Until(kafka.PartitionID{Topic: t.Topic, Partition: partition}, m.StateMs)
	}
	return log.Locate(c).Sure
}

// beforeLoss returns the place for a commit beyond the end of the source. That end can follow records which have replaced the lost ones.
func (v groupView) beforeLoss(t *Topic, c meta.PushCommit) kafka.Offset {
	sure := v.sure(t, c.Partition, position.Commit{Offset: c.Offset, Epoch: v.epochThere(t, groupPartition{c.Group, c.Partition})})
	return min(sure, max(stored.PartOf(t.Push, c.Partition).Kept, 0), v.endThere(t, c.Partition))
}

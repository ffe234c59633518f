package task

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/position"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// verdicts has the last judgement of each watched commit, for the plans of switches. Those must not wait for a sync.
type verdicts struct {
	mu   sync.Mutex // guards last
	last map[verdictKey]verdict
}

type verdictKey struct {
	id    kafka.PartitionID
	group string // on this cluster
}

// verdict says whether a group goes back, and whether it may skip records nevertheless.
type verdict struct{ back, doubtful bool }

func (v *verdicts) set(key verdictKey, one verdict) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.last == nil || len(v.last) > watchedMax {
		v.last = map[verdictKey]verdict{}
	}
	v.last[key] = one
}

func (v *verdicts) has(key verdictKey) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	_, has := v.last[key]
	return has
}

func (v *verdicts) forget(key verdictKey) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.last, key)
}

// groupOnTopic has the name of the group on this cluster.
type groupOnTopic struct {
	topic kafka.TopicID
	group string
}

// byTopic adds up the verdicts of all partitions.
func (v *verdicts) byTopic() map[groupOnTopic]verdict {
	v.mu.Lock()
	defer v.mu.Unlock()
	all := map[groupOnTopic]verdict{}
	for key, one := range v.last {
		on := groupOnTopic{key.id.Topic, key.group}
		all[on] = verdict{back: all[on].back || one.back, doubtful: all[on].doubtful || one.doubtful}
	}
	return all
}

func (t *Tasks) groupName(group string) string {
	return offsetplan.GroupName(t.offsets.Prefix(), group)
}

// Doubts returns the groups whose positions on mirror topics are not exact. It does not need the source.
func (t *Tasks) Doubts(ctx context.Context) (d offsetplan.Doubts, _ error) {
	img := t.broker.Metadata.Image()
	losses := stored.LossesOf(img, t.id)
	live := slices.DeleteFunc(stored.Mirrors(img, t.id), func(m stored.Mirror) bool { return !m.State.Live() })
	damaged := slices.DeleteFunc(slices.Clone(live), func(m stored.Mirror) bool { return !hasLoss(m, losses) })
	positions, err := leaders.Positions(ctx, t.broker, damaged)
	verdicts := &t.offsets.judge.verdicts
	judged, names := verdicts.byTopic(), map[kafka.TopicID]string{}
	for _, m := range live {
		names[m.Topic.ID] = m.Topic.Name
		for _, group := range m.Rec.DoubtfulGroups { // from before a restart
			name := t.groupName(group)
			_, isJudged := judged[groupOnTopic{m.Topic.ID, name}]
			d.Add(offsetplan.GroupGap{Group: name, Topic: m.Topic.Name}, false, !isJudged)
		}
	}
	for on, one := range judged {
		if topic, isLive := names[on.topic]; isLive {
			d.Add(offsetplan.GroupGap{Group: on.group, Topic: topic}, one.back, one.doubtful)
		}
	}
	for _, p := range positions { // the source may have failed before a sync, or this broker has restarted since
		id := kafka.PartitionID{Topic: img.TopicIDs[p.TopicPartition.Topic], Partition: p.TopicPartition.Partition}
		atCut := slices.ContainsFunc(losses.Of(id), func(loss position.Loss) bool { return loss.Offset == p.Offset })
		wasSetBack := slices.ContainsFunc(keptDates(img, id.Topic), func(c meta.DatedCommit) bool {
			return t.groupName(c.Group) == p.Group && c.Partition == id.Partition && c.Offset > p.Offset
		})
		if (atCut || wasSetBack) && !verdicts.has(verdictKey{id, p.Group}) {
			d.Add(offsetplan.GroupGap{Group: p.Group, Topic: p.TopicPartition.Topic}, t.SelectsGroup(p.Group), false)
		}
	}
	return d.Sorted(), err
}

// hasLoss reports whether the source of a mirror topic has lost records. If they were never mirrored, only the commits on them show that.
func hasLoss(m stored.Mirror, losses stored.Losses) bool {
	for p := range m.Topic.Partitions {
		if len(losses.Of(kafka.PartitionID{Topic: m.Topic.ID, Partition: p})) > 0 {
			return true
		}
	}
	return len(m.Rec.DatedCommits) > 0
}

// judgeNow syncs the groups whose commits need a judgement, so that Doubts is up to date. The periodic sync reports errors. Its results are
// the fields of promoteplan.Differences with those names.
func (c *comparison) judgeNow(ctx context.Context, answers Answers) (beyond, doubtful []offsetplan.GroupGap) {
	mirrors := slices.DeleteFunc(thisCluster{c.Tasks}.Mirrors(), func(m Mirror) bool { return c.sides[m.Source] == nil })
	r := c.offsets.newRound(ctx, mirrors)
	var groups []string
	for group, answer := range answers {
		if slices.ContainsFunc(answer.List, func(one offsetplan.Commit) bool {
			b, is := r.boundOf(one.TopicPartition)
			if !is || !mayBeLost(b, answer.EpochOf(one.TopicPartition)) {
				return false
			}
			synced := c.sides[one.TopicPartition.Topic].Here.Groups[group][one.TopicPartition.Partition] == one.Offset
			return !synced || !c.offsets.judge.verdicts.has(verdictKey{r.idOf(b.Mirror), c.groupName(group)})
		}) {
			groups = append(groups, group)
		}
	}
	if len(groups) > 0 {
		slices.Sort(groups)
		_ = c.runners.offsets.Exclusive(ctx, func(ctx context.Context) { _, _, _ = c.offsets.SyncGroups(ctx, mirrors, groups) })
	}
	return c.beyondEnds(ctx, r, answers), c.beyondEpochs(ctx, r, answers)
}

// beyondEnds asks the source only about partitions with a commit beyond the mirror. One that does not answer names no group.
func (c *comparison) beyondEnds(ctx context.Context, r *round, answers Answers) (beyond []offsetplan.GroupGap) {
	ahead := map[kafka.TopicPartition]map[string]kafka.Offset{}
	for group, answer := range answers {
		for _, one := range answer.List {
			b, is := r.boundOf(one.TopicPartition)
			unjudged := is && len(b.Losses) == 0 && answer.EpochOf(one.TopicPartition) <= kafka.NoEpoch
			if unjudged && one.Offset > b.End && c.Syncs(group) {
				if ahead[one.TopicPartition] == nil {
					ahead[one.TopicPartition] = map[string]kafka.Offset{}
				}
				ahead[one.TopicPartition][group] = one.Offset
			}
		}
	}
	for _, end := range c.src.Ends(ctx, slices.Collect(maps.Keys(ahead))) {
		for group, offset := range ahead[end.TopicPartition] {
			if end.Err == nil && offset > end.Offset {
				beyond = append(beyond, offsetplan.GroupGap{Group: c.groupName(group), Topic: c.sides[end.TopicPartition.Topic].Name})
			}
		}
	}
	offsetplan.SortGaps(beyond)
	return slices.Compact(beyond)
}

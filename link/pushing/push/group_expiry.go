package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// Each Kafka counts offsets.retention.minutes by its own history. Suppose that a nightly job last ran on A on Monday, and then on B until a failback
// on Sunday. A would delete its offsets on the next day. Hawser replaces what expires on a standby, but nothing does after a switch (rule B13).
//
//   - If a group has had members, Kafka counts from when the last one left, and ignores later commits. Only its deletion ends that. So hawser
//     deletes such a group while its Kafka stands by, and commits its offsets again. After a crash in between, the next point commits them.
//   - Otherwise, Kafka counts from the last commit of each partition. So the hand-over commits all offsets again, also the equal ones.
//
// A group of a move can start on the target at any time, and Kafka has no commit that fails if the offset has changed. So hawser could take back a
// group that reads on between hawser's read and its commit. A move therefore renews only the offsets at the end of their partition, where no group
// can read on until the topic opens. Those are the ones that stay unchanged for days.

const (
	// recreateEvery is the time between two looks for groups that have had members.
	recreateEvery = time.Minute
	// renewMax limits the commits of a hand-over, for which producers may be waiting.
	renewMax = 5 * time.Second
	// renewedAtOnce is for how many groups requests are under way.
	renewedAtOnce = 64
)

// recreateGroups is for a point that the standby of a pair has got. It returns an error if a group may lack its offsets now.
func (r *standby) recreateGroups(ctx context.Context, target source.Target, jobs []*job, plans map[kafka.TopicID]*carry.GroupPlan) error {
	pair, now := r.pairLink(), r.broker.Now()
	if !stored.IsPair(pair) || stored.StepOf(r.broker.Metadata.Image(), pair.ID).Open() || now.Sub(r.recreatedAt) < recreateEvery {
		return nil
	}
	r.recreatedAt = now
	joined, _ := target.JoinedGroups(ctx) // the next look finds the others
	placed := placedGroups(plans)
	for _, p := range plans {
		for _, c := range p.OnlyThere { // hawser could not commit that one again after a crash
			delete(placed, c.Group)
		}
	}
	joined = slices.DeleteFunc(joined, func(group string) bool { return !placed[group] })
	ids := idsOnTarget(jobs)
	isOfOtherTopic := func(c offsetplan.Commit) bool { return ids[c.TopicPartition.Topic].IsZero() }
	return r.withOffsets(ctx, target, joined, nil, func(group string, read source.GroupOffsets) error {
		// The first commit shows that the group has no members, and that the standby would take its offsets.
		if slices.ContainsFunc(read.List, isOfOtherTopic) || target.Recommit(ctx, group, read, ids) != nil {
			return nil //nolint:nilerr // the group stays as it is
		}
		if err := target.DeleteGroup(ctx, group); source.IsRefusal(err) {
			return nil
		}
		if err := target.Recommit(ctx, group, read, ids); err != nil {
			return fmt.Errorf("commit the offsets of group '%s' again: %w", group, err)
		}
		return nil
	})
}

// renewOffsets is for the hand-over of a pair or a move, and returns the jobs that may open. The groups have their offsets already, so an error only
// delays them: a commit without an answer can still arrive, and must not take a group back that has started.
func (r *finisher) renewOffsets(ctx context.Context, target source.Target, jobs []*job, handed map[kafka.TopicID]*carry.GroupPlan) []*job {
	due := where(jobs, func(j *job) bool {
		return stored.OfMove(j.Push) && handed[j.Topic] != nil && j.live.renewedBy.IsZero()
	})
	unanswered := target.Unanswered()
	isInDoubt := r.recommit(ctx, target, due, handed) || target.Unanswered() != unanswered
	for _, j := range due {
		j.live.renewedBy = r.broker.Now()
		if isInDoubt {
			j.live.renewedBy = j.live.renewedBy.Add(carry.CommitQuiet)
		}
	}
	return where(jobs, func(j *job) bool { return !r.broker.Now().Before(j.live.renewedBy) })
}

func (r *finisher) recommit(ctx context.Context, target source.Target, jobs []*job, handed map[kafka.TopicID]*carry.GroupPlan) (wasCutOff bool) {
	ctx, cancel := context.WithTimeout(ctx, renewMax)
	defer cancel()
	plans, byName := map[kafka.TopicID]*carry.GroupPlan{}, map[string]*job{}
	for _, j := range jobs {
		plans[j.Topic], byName[j.Target.Name] = handed[j.Topic], j
	}
	mayReadOn := func(c offsetplan.Commit) bool {
		j := byName[c.TopicPartition.Topic]
		return j == nil || !stored.PolicyOf(j.Push).Final && c.Offset < stored.PartOf(j.Push, c.TopicPartition.Partition).Target
	}
	ids := idsOnTarget(jobs)
	err := r.withOffsets(ctx, target, slices.Sorted(maps.Keys(placedGroups(plans))), targetNames(jobs), func(group string, read source.GroupOffsets) error {
		read.List = slices.DeleteFunc(read.List, mayReadOn)
		return target.Recommit(ctx, group, read, ids)
	})
	if err != nil {
		r.broker.Logger.Warn("some group offsets can expire early on the target, because hawser could not commit them again", "link", r.name, "error", err)
	}
	return ctx.Err() != nil
}

// withOffsets reads the offsets of some groups on some topics, or on all for nil. It calls change for each group that has some.
func (r *tracker) withOffsets(ctx context.Context, target source.Target, groups, topics []string, change func(string, source.GroupOffsets) error) error {
	if len(groups) == 0 {
		return nil
	}
	found, err := target.GroupOffsets(ctx, groups, topics)
	if err != nil {
		return err
	}
	errs := make([]error, len(groups))
	leaders.AtOnce(r.broker, len(groups), renewedAtOnce, func(i int) {
		if read := found[groups[i]]; read.Err == nil && len(read.List) > 0 {
			errs[i] = leaders.Change(ctx, r.broker, func() error { return change(groups[i], read) })
		}
	})
	return cmp.Or(errs...)
}

// placedGroups returns the groups that get their positions from hawser, and that no member has kept from that.
func placedGroups(plans map[kafka.TopicID]*carry.GroupPlan) map[string]bool {
	groups := map[string]bool{}
	for _, p := range plans {
		placed, _, _ := p.Names()
		for _, group := range placed {
			groups[group] = true
		}
	}
	for _, p := range plans {
		for _, group := range p.InUse() {
			delete(groups, group)
		}
	}
	return groups
}

func idsOnTarget(jobs []*job) map[string]kafka.TopicID {
	ids := map[string]kafka.TopicID{}
	for _, j := range jobs {
		ids[j.Target.Name] = j.Target.ID
	}
	return ids
}

package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// commitsAtOnce is how many groups are committed at the same time.
const commitsAtOnce = 16

// sourceGroups has the offsets of consumer groups and share groups that the source would lose with its topics, by topic.
type sourceGroups struct{ commits, shares map[string][]meta.PushCommit }

func readSourceGroups(ctx context.Context, target source.Target, jobs []*job) (sourceGroups, error) {
	if len(jobs) == 0 {
		return sourceGroups{}, nil
	}
	groups, err := target.Groups(ctx)
	if err != nil {
		return sourceGroups{}, err
	}
	found, err := target.GroupOffsets(ctx, groups, targetNames(jobs))
	for _, group := range groups {
		err = cmp.Or(err, found[group].Err)
	}
	if err != nil {
		return sourceGroups{}, err
	}
	others, err := target.OtherGroups(ctx)
	if err != nil {
		return sourceGroups{}, err
	}
	shares, err := readShares(ctx, target, others, jobs)
	return sourceGroups{byTopic(found, func(g source.GroupOffsets) []plan.Commit { return g.List }), byTopic(shares, startsOf)}, err
}

// sharedOffsets returns the offsets on the source's topic. Those in its own records go back to the stop point.
func (a *assessment) sharedOffsets(byTopic map[string][]meta.PushCommit) []meta.PushCommit {
	if !a.facts.Known {
		return nil // they belong to another topic
	}
	list := slices.Clone(byTopic[a.rec.Target.Name])
	for i, c := range list {
		list[i].Offset = 0 // only the source has the partition
		if int(c.Partition) < len(a.facts.Parts) {
			s := a.facts.Parts[c.Partition]
			if s.Diverged != "" {
				s.Stop = min(s.Stop, s.Same)
			}
			// Below the log start, auto.offset.reset would decide, and its default skips everything.
			list[i].Offset = max(min(c.Offset, s.Stop), s.Start)
		}
	}
	return list
}

// syncGroupsInTime commits the group offsets of pushes and of a prepared link on the target, once in each consumer.offset.sync.ms.
func (r *Runner) syncGroupsInTime(ctx context.Context, target source.Target, jobs []*job) {
	now := r.broker.Now()
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool {
		set := r.link.Settings().Push.Offsets
		if j.Failback && j.Whole != nil && !j.Finish { // the source is the standby meanwhile
			set = r.link.Settings().Offsets
		}
		return !set.Wanted() || now.Sub(j.live.committedAt) < set.Period || j.stage() != plan.Copying
	})
	if len(jobs) == 0 {
		return
	}
	_, err := r.commitGroups(ctx, target, jobs)
	for _, j := range jobs {
		j.live.committedAt = now
		if err != nil {
			j.live.syncProblem = problemOf(fmt.Errorf("sync group offsets: %w", err))
		}
	}
}

// onTarget returns offsets of this cluster as those of the target. None is above the compared records.
func (r *Runner) onTarget(ctx context.Context, j *job, list []meta.PushCommit) ([]meta.PushCommit, error) {
	parts := j.Parts
	if j.stage() == plan.Copying {
		parts = progressOf(j)
	}
	list = slices.DeleteFunc(slices.Clone(list), func(c meta.PushCommit) bool { return int(c.Partition) >= len(parts) })
	for i, c := range list {
		list[i].Offset = min(c.Offset, parts[c.Partition].Local)
		if j.method() == plan.MirrorAgain {
			list[i].Offset = min(c.Offset, parts[c.Partition].Kept)
		}
	}
	if j.method() == plan.TranslateOffsets && !plant.On("offsets-not-translated") {
		return list, r.translate(ctx, j, parts, list)
	}
	return list, nil
}

func (j *job) commit(c meta.PushCommit) plan.Commit {
	return plan.Commit{TopicPartition: kafka.TopicPartition{Topic: j.Target.Name, Partition: c.Partition}, Offset: c.Offset, Metadata: c.Metadata}
}

// commitGroups gives the groups of the target what differs there.
func (r *Runner) commitGroups(ctx context.Context, target source.Target, jobs []*job) (map[*job]*groupPlan, error) {
	v, err := r.viewGroups(ctx, r.broker.Metadata.Image(), target, jobs, false)
	if err != nil {
		return nil, err
	}
	byGroup, plans := map[string][]plan.Commit{}, map[*job]*groupPlan{}
	for _, j := range jobs {
		p := v.plan(j)
		plans[j] = p
		if j.Failback && j.stage() == plan.Copying { // only the hand-over decides about groups that may be two applications
			p.carried = slices.DeleteFunc(p.carried, func(c meta.PushCommit) bool { return v.separate(j, v.set.Offsets.GroupPrefix+c.Group) })
		}
		if j.Failback && j.method() == plan.TranslateOffsets {
			if p.translated, err = r.onTarget(ctx, j, v.own[j]); err != nil {
				return nil, err
			}
		}
		edges := p.shareEdges()
		moved, err := r.onTarget(ctx, j, slices.Concat(p.carried, edges)) // together, because a translation remembers only its last offsets
		if err != nil {
			return nil, err
		}
		p.carried = moved[:len(moved)-len(edges)]
		p.moveEdges(moved[len(p.carried):])
		v.mergeShares(j, p)
		for _, c := range slices.Concat(p.carried, p.kept) {
			c.Offset = max(c.Offset, j.startThere(c.Partition))
			if !slices.Contains(v.present[c.Group].List, j.commit(c)) {
				byGroup[c.Group] = append(byGroup[c.Group], j.commit(c))
			}
			if tail := partOf(j.Push, c.Partition).Tail; tail != kafka.NoOffset && c.Offset > tail {
				p.passed = append(p.passed, c.Group)
			}
		}
		if err := r.carryGroupConfigs(ctx, target, v, j, p); err != nil {
			return nil, err
		}
		if err := r.createStreamsGroups(ctx, target, p); err != nil {
			return nil, err
		}
	}
	if err := r.forgetStops(ctx, plans); err != nil {
		return nil, err
	}
	// While a push copies, one group that fails must not keep the others from being synced.
	return plans, cmp.Or(r.commitAll(ctx, target, byGroup, v.present, plans), r.setShares(ctx, target, v, jobs, plans))
}

// commitAll adds the groups that were left out to the plans. Only a failback that has written records insists on all of them.
func (r *Runner) commitAll(ctx context.Context, target source.Target, byGroup map[string][]plan.Commit, present map[string]source.GroupOffsets,
	plans map[*job]*groupPlan) error {
	ids, byName := map[string]kafka.TopicID{}, map[string]*job{}
	for j := range plans {
		ids[j.Target.Name], byName[j.Target.Name] = j.Target.ID, j
	}
	groups := slices.Sorted(maps.Keys(byGroup))
	errs := make([]error, len(groups))
	var g errgroup.Group
	g.SetLimit(commitsAtOnce)
	if r.broker.InOrder {
		g.SetLimit(1)
	}
	for i, group := range groups {
		g.Go(func() error {
			errs[i] = present[group].Err // without the present offsets, it is unknown which ones to carry
			if errs[i] == nil {
				errs[i] = r.change(ctx, func() error { return target.Commit(ctx, group, byGroup[group], ids) })
			}
			return nil
		})
	}
	_ = g.Wait() // each group has its own error
	for i, group := range groups {
		code := kafka.CodeOf(errs[i])
		inUse := code == kafka.UnknownMemberID || code == kafka.RebalanceInProgress || code == kafka.IllegalGeneration
		for _, c := range byGroup[group] {
			switch j := byName[c.TopicPartition.Topic]; {
			case errs[i] == nil:
			case inUse && (!j.Failback || !j.method().Writes()), code == kafka.GroupAuthorizationFailed && !j.method().Writes():
				plans[j].inUse = append(plans[j].inUse, group)
			case inUse:
				return &groupsInUse{blockers{active: []string{group}}.problem(j.Target.Name)}
			default:
				return fmt.Errorf("commit the offsets of group '%s': %w", group, errs[i])
			}
		}
	}
	return nil
}

// translateHere gives the groups of this cluster the offsets that their records have now. Offset sync may be off or late, and another failover
// would then repeat the whole outage.
func (r *Runner) translateHere(ctx context.Context, j *job) error {
	var positions []group.Position
	for _, c := range j.Merged().Translated {
		positions = append(positions, group.Position{Group: c.Group, Synced: group.Synced{
			TopicPartition: kafka.TopicPartition{Topic: j.topic.Name, Partition: c.Partition}, Offset: c.Offset, Metadata: c.Metadata}})
	}
	if len(positions) == 0 {
		return nil
	}
	return leaders.TranslatePositions(ctx, r.broker, stored.NewMirror(r.broker.Metadata.Image().Mirrors[j.Topic], j.topic), positions)
}

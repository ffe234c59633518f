package push

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/switchover/carry"
	"github.com/hawserio/hawser/meta"
)

// The stages before the first record is written. Each change of the target is stored before it is made, so that it is undone after a crash too.

// settleTime is the wait after all brokers of the target show a change. They apply it to their logs, and finish running requests, after that.
const settleTime = 200 * time.Millisecond

// settled reports whether settleTime has passed since it was first called in this stage.
func (r *Runner) settled(j *job) bool {
	if j.live.settledAt.IsZero() {
		j.live.settledAt = r.broker.Now()
	}
	return r.broker.Now().Sub(j.live.settledAt) >= settleTime
}

// blocked ends a push at an obstacle. Its remedies are not stored, because they depend on what the next command finds.
func blocked(o obstacle.Obstacle) error {
	if len(o.Remedies) == 0 {
		return errcode.Invalid(o.Reason)
	}
	return errcode.Invalid(o.Reason + " Run the command again, which names its options.")
}

// check compares both logs again. The command has done so, but the target could still change then.
func (r *Runner) check(ctx context.Context, target source.Target, jobs []*job) error {
	found, err := r.reassess(ctx, target, jobs)
	if err != nil {
		return err
	}
	var others, recreating []*job
	for _, j := range jobs {
		switch {
		case found[j] == nil:
		case j.method() == plan.Recreate:
			recreating = append(recreating, j)
		default:
			others = append(others, j)
		}
	}
	// The groups of an unknown topic are not kept.
	groups, err := carry.ReadSourceGroups(ctx, target, targetNames(where(recreating, func(j *job) bool { return found[j].facts.Known })))
	for _, j := range recreating {
		failure := err
		if failure == nil {
			failure = r.planRecreate(ctx, target, j, found[j], groups)
		}
		r.failed(ctx, j, failure)
	}
	return r.endCheck(ctx, target, others, found)
}

// reassess assesses stored pushes. Those that are missing in the result have got their error.
func (r *Runner) reassess(ctx context.Context, target source.Target, jobs []*job) (map[*job]*assessment, error) {
	list := make([]*assessment, len(jobs))
	for i, j := range jobs {
		list[i] = &assessment{rec: j.Push, topic: j.topic, asked: j.method(), earlier: j.Earlier, img: r.broker.Metadata.Image()}
		if j.method() == plan.MirrorAgain {
			list[i].asked = ""
		}
	}
	if err := r.assess(ctx, target, logins.Login{Name: jobs[0].Login}, list); err != nil {
		return nil, err
	}
	found := map[*job]*assessment{}
	for i, j := range jobs {
		switch a := list[i]; {
		case a.err != nil:
			r.failed(ctx, j, a.err)
		case a.plan.Obstacle.Blocks():
			r.failed(ctx, j, blocked(a.plan.Obstacle))
		case a.plan.Method != j.method():
			r.failed(ctx, j, errcode.Invalid("Records were written to the topic while the failback began. Run the command again."))
		default:
			found[j] = a
		}
	}
	return found, nil
}

// planRecreate stores what must be saved of the source's topic before it is deleted.
func (r *Runner) planRecreate(ctx context.Context, target source.Target, j *job, a *assessment, there carry.SourceGroups) error {
	groups, shares := a.sharedOffsets(there.Commits), a.sharedOffsets(there.Shares)
	ranges, some := make([]meta.OffsetRange, a.target.Partitions), false
	extra, err := r.allBounds(ctx, target, j.Target.Name, a.target.ID, len(a.facts.Parts), len(ranges))
	if err != nil {
		return err
	}
	for p := range ranges {
		s := plan.Survey{Committed: kafka.NoOffset}
		if p < len(a.facts.Parts) {
			s = a.facts.Parts[p]
		} else {
			s.Target = extra[p-len(a.facts.Parts)]
		}
		ranges[p] = meta.OffsetRange{From: a.facts.SavedFrom(s), To: s.Target.End}
		some = some || ranges[p].From < ranges[p].To
	}
	return r.advance(ctx, []*job{j}, plan.Saving, func(_ *job, rec *meta.Push) {
		a.applyTo(rec)
		rec.Ranges = ranges
		if len(groups) > 0 {
			rec.Target.Groups = groups
		}
		if len(shares) > 0 {
			rec.ChangeMerge(func(m *meta.PushMerge) { m.Shares = shares })
		}
		if some {
			rec.Quarantine = quarantine.Name(r.broker.Metadata.Image(), j.topic, rec.SinceMs)
		}
	})
}

// save copies the source's own records to the quarantine topic.
func (r *Runner) save(ctx context.Context, target source.Target, jobs []*job) error {
	saved := r.filter(ctx, jobs, func(j *job) (bool, error) {
		if j.Quarantine != "" && !plant.On("deleted-before-saved") {
			if done, err := r.fetchInto(ctx, j, j.Quarantine); !done {
				if err != nil { // the source may have lost them
					return false, cmp.Or(r.checkSaved(ctx, target, j), err)
				}
				r.busy = true
				return false, nil
			}
		}
		return true, r.checkSaved(ctx, target, j)
	})
	saved, err := r.mayDelete(ctx, target, saved)
	if err != nil {
		return err
	}
	return r.advance(ctx, saved, plan.Deleting, nil)
}

// checkSaved returns an error if the source's topic has got records that were not saved.
func (r *Runner) checkSaved(ctx context.Context, target source.Target, j *job) error {
	now, err := r.allBounds(ctx, target, j.Target.Name, j.Target.ID, 0, len(j.Ranges))
	if err != nil {
		return err
	}
	for p, saved := range j.Ranges {
		if now[p].End < saved.To {
			return errcode.Differs("partition %d of the source has lost records while they were saved. Run the command again", p)
		}
		if now[p].End > saved.To {
			return errcode.Differs("partition %d of the source has got more records while its own were saved, so its topic was not deleted. "+
				"Stop its producers", p)
		}
	}
	return nil
}

func (r *Runner) deleteTargets(ctx context.Context, target source.Target, jobs []*job) error {
	found, err := target.Describe(ctx, targetNames(jobs))
	if err != nil {
		return err
	}
	gone := r.filter(ctx, jobs, func(j *job) (bool, error) {
		if t := found[j.Target.Name]; !t.Exists || t.ID != j.Target.ID {
			return true, checkVisible(j, t)
		}
		if err := r.checkSaved(ctx, target, j); err != nil { // once more, because much time can pass between two stages
			return false, err
		}
		err := leaders.Change(ctx, r.broker, func() error { return target.DeleteTopic(ctx, j.Target.Name, j.Target.ID) })
		if kafka.CodeOf(err) == kafka.TopicDeletionDisabled { // no request can try a deletion, and this stage cannot be canceled
			err = blocked(changeRefused(j.Push, "the source deletes no topics (delete.topic.enable=false)"))
		}
		return false, err
	})
	return r.advance(ctx, gone, plan.Preparing, func(_ *job, rec *meta.Push) {
		rec.Target.ID, rec.Target.Deleted, rec.Ranges = kafka.TopicID{}, true, nil
	})
}

// prepare gives the target the topic, its partitions, and the configs for the copy.
func (r *Runner) prepare(ctx context.Context, target source.Target, jobs []*job) error {
	if slices.ContainsFunc(jobs, func(j *job) bool { return !j.Failback && j.method() == plan.SameOffsets }) && !r.probed {
		if err := r.probe(ctx, target); !r.probed {
			return err
		}
	}
	found, err := target.Describe(ctx, targetNames(jobs))
	if err != nil {
		return err
	}
	jobs = r.filter(ctx, jobs, func(j *job) (bool, error) { return r.shape(ctx, target, j, found[j.Target.Name]) })
	changes, err := r.storeCopyConfigs(ctx, target, jobs, found)
	if err != nil {
		return err
	}
	configured, err := r.configure(ctx, target, jobs, changes)
	if err != nil {
		return err
	}
	if configured, err = r.saveOverwritten(ctx, configured); err != nil {
		return err
	}
	if configured, err = r.repairFirst(ctx, configured); err != nil {
		return err
	}
	if configured, err = r.admitFillers(ctx, target, configured, found); err != nil {
		return err
	}
	return r.advance(ctx, r.filter(ctx, configured, func(j *job) (bool, error) {
		return len(j.Target.Changed) == 0 || r.settled(j), nil
	}), plan.Copying, func(_ *job, rec *meta.Push) {
		changeFill(rec, func(fill *meta.PushFill) { fill.Step = string(plan.Filling) })
	})
}

// shape creates the target's topic or adds partitions. It reports whether neither was needed.
func (r *Runner) shape(ctx context.Context, target source.Target, j *job, t plan.Target) (done bool, _ error) {
	partitions := max(j.topic.Partitions, j.Target.Partitions)
	switch {
	case checkVisible(j, t) != nil:
		return false, checkVisible(j, t)
	case !t.Exists && j.Target.Created && j.Target.ID.IsZero():
		return false, leaders.Change(ctx, r.broker, func() error {
			return target.CreateTopic(ctx, j.Target.Name, partitions, j.Target.Replicas, j.Target.Configs)
		})
	case !t.Exists:
		return false, kafka.Errorf(kafka.UnknownTopicOrPartition, "topic '%s' does not exist on the other cluster", j.Target.Name)
	case !j.Target.ID.IsZero() && t.ID != j.Target.ID:
		return false, errcode.Differs("topic '%s' was deleted and created again on the other cluster", j.Target.Name)
	case j.Target.ID.IsZero() && j.Target.Created:
		if err := r.checkNew(ctx, target, j, t); err != nil {
			return false, err
		}
	}
	if t.Partitions < partitions {
		return false, leaders.Change(ctx, r.broker, func() error { return target.Widen(ctx, j.Target.Name, partitions) })
	}
	return true, nil
}

// checkVisible returns an error if the target hides a topic or its configs, which must not be taken for a deletion.
func checkVisible(j *job, t plan.Target) error {
	if t.Configs != nil || !slices.Contains(t.Denied, string(source.DescribeConfigs)) {
		return nil
	}
	return kafka.Errorf(kafka.TopicAuthorizationFailed, "the principal may not describe topic '%s' and its configs on the other cluster. Grant that, "+
		"or use other credentials", j.Target.Name)
}

// checkNew returns an error if a client has created the topic, and not the push. Its records would be deleted as fillers.
func (r *Runner) checkNew(ctx context.Context, target source.Target, j *job, t plan.Target) error {
	foreign := j.Target.Replicas > 0 && t.Replicas != j.Target.Replicas
	for name, value := range j.Target.Configs {
		foreign = foreign || !plan.SameValue(t.Set[name], value)
	}
	if !foreign {
		now, err := r.allBounds(ctx, target, j.Target.Name, t.ID, 0, int(t.Partitions))
		if err != nil {
			return err
		}
		foreign = slices.ContainsFunc(now, func(b plan.Bounds) bool { return b.End > 0 })
	}
	if foreign {
		return errcode.Differs("someone else has created topic '%s' on the other cluster meanwhile. Stop its clients, or turn off "+
			"auto.create.topics.enable there", j.Target.Name)
	}
	return nil
}

// allBounds returns the bounds of the partitions of a topic of the target, from first on and below end.
func (r *Runner) allBounds(ctx context.Context, target source.Target, topic string, id kafka.TopicID, first, end int) ([]plan.Bounds, error) {
	n := max(end-first, 0)
	list, errs := make([]plan.Bounds, n), make([]error, n)
	source.Waves{InOrder: r.broker.InOrder}.Run(ctx, n, func(i int, open source.Open) {
		remote, err := open(target, kafka.TopicPartition{Topic: topic, Partition: int32(first + i)}, id, true)
		if err == nil {
			list[i], err = remote.Bounds()
		}
		errs[i] = err
	})
	return list, cmp.Or(errs...)
}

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
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The stages before the first record is written. Each change of the target is stored before it is made, so that it is undone after a crash too.

// settleTime is the wait after all brokers of the target show a change. They apply it to their logs, and finish running requests, after that.
const settleTime = 200 * time.Millisecond

// preparer does the stages from CHECKING to PREPARING.
type preparer struct {
	*tracker
	assessor *assessor
	filler   *filler
	prober   *prober
	shaper   *shaper
	stager   *stager
}

// settled reports whether settleTime has passed since it was first called in this stage.
func (r *tracker) settled(j *job) bool {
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
func (r *preparer) check(ctx context.Context, target source.Target, jobs []*job) ([]transition, error) {
	jobs, err := r.matchStandby(ctx, target, jobs)
	if err != nil {
		return nil, err
	}
	found, err := r.assessor.reassess(ctx, target, jobs)
	if err != nil {
		return nil, err
	}
	jobs = where(jobs, func(j *job) bool { return found[j] != nil })
	recreating, others := split(jobs, func(j *job) bool { return j.method() == pushplan.Recreate })
	// The groups of an unknown topic are not kept.
	groups, err := carry.ReadSourceGroups(ctx, target, targetNames(where(recreating, func(j *job) bool { return found[j].facts.Known })))
	var transitions []transition
	r.filter(ctx, recreating, func(j *job) (bool, error) {
		if err != nil {
			return false, err
		}
		planned, err := r.planRecreate(ctx, target, j, found[j], groups)
		transitions = append(transitions, planned...)
		return true, err
	})
	kept := r.endCheck(ctx, target, others, found)
	return append(transitions, kept...), nil
}

// planRecreate says what must be saved of the source's topic before it is deleted.
func (r *preparer) planRecreate(ctx context.Context, target source.Target, j *job, a *assessment, there carry.SourceGroups) ([]transition, error) {
	groups, shares := a.sharedOffsets(there.Commits), a.sharedOffsets(there.Shares)
	ranges, some := make([]meta.OffsetRange, a.target.Partitions), false
	extra, err := r.allBounds(ctx, target, j.Target.Name, a.target.ID, len(a.facts.Parts), len(ranges))
	if err != nil {
		return nil, err
	}
	for p := range ranges {
		s := pushplan.Survey{Committed: kafka.NoOffset}
		if p < len(a.facts.Parts) {
			s = a.facts.Parts[p]
		} else {
			s.Target = extra[p-len(a.facts.Parts)]
		}
		ranges[p] = meta.OffsetRange{From: a.facts.SavedFrom(s), To: s.Target.End}
		some = some || ranges[p].From < ranges[p].To
	}
	return on(pushplan.OnRecreate, []*job{j}, func(_ *job, rec *meta.Push) {
		a.applyTo(rec)
		rec.Ranges = ranges
		if len(groups) > 0 {
			rec.Target.Groups = groups
		}
		if len(shares) > 0 {
			rec.ChangeMerge(func(m *meta.PushDetails) { m.Shares = shares })
		}
		if some {
			rec.Quarantine = quarantine.Name(r.broker.Metadata.Image(), j.topic, rec.SinceMs)
		}
	}), nil
}

// save copies the source's own records to the quarantine topic.
func (r *preparer) save(ctx context.Context, target source.Target, jobs []*job) ([]transition, error) {
	saved := r.filter(ctx, jobs, func(j *job) (bool, error) {
		if j.Quarantine != "" && !plant.On("deleted-before-saved") {
			if done, err := r.stager.fetchInto(ctx, j, j.Quarantine, j.Ranges); !done {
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
	return on(pushplan.OnDone, saved, nil), err
}

// checkSaved returns an error if the source's topic has got records that were not saved.
func (r *preparer) checkSaved(ctx context.Context, target source.Target, j *job) error {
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

func (r *preparer) deleteTargets(ctx context.Context, target source.Target, jobs []*job) ([]transition, error) {
	found, err := target.Describe(ctx, targetNames(jobs))
	if err != nil {
		return nil, err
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
	return on(pushplan.OnDone, gone, func(_ *job, rec *meta.Push) {
		rec.Target.ID, rec.Target.Deleted, rec.Ranges = kafka.TopicID{}, true, nil
	}), nil
}

// prepare gives the target the topic, its partitions, and the configs for the copy.
func (r *preparer) prepare(ctx context.Context, target source.Target, jobs []*job) ([]transition, error) {
	if r.prober.awaitedBy(jobs) {
		err := r.prober.probe(ctx, target)
		// Late requests can spoil each try. A move would begin again anyway, and its topics would lack their locks meanwhile.
		if errcode.IsFinal(err) && slices.ContainsFunc(jobs, func(j *job) bool { return stored.OfMove(j.Push) }) {
			err = errcode.New(mirror.InvalidRequest, errcode.Problem(err).Text)
		}
		if r.prober.awaitedBy(jobs) {
			return nil, err
		}
	}
	found, err := source.DescribeEach(ctx, target, targetNames(jobs))
	if err != nil {
		return nil, err
	}
	jobs = r.shaper.shapeAll(ctx, target, jobs, found)
	changes, err := r.shaper.storeCopyConfigs(ctx, target, jobs, found)
	if err != nil {
		return nil, err
	}
	configured, err := r.shaper.configure(ctx, target, jobs, changes)
	if err != nil {
		return nil, err
	}
	if configured, err = r.saveOverwritten(ctx, configured); err != nil {
		return nil, err
	}
	if configured, err = r.repairFirst(ctx, configured); err != nil {
		return nil, err
	}
	if configured, err = r.filler.admitFillers(ctx, target, configured, found); err != nil {
		return nil, err
	}
	ready := where(configured, func(j *job) bool { return len(j.Target.Changed) == 0 || r.settled(j) })
	return on(pushplan.OnDone, ready, func(_ *job, rec *meta.Push) {
		changeFill(rec, func(fill *meta.PushFill) { fill.Step = string(pushplan.Filling) })
	}), nil
}

// allBounds returns the bounds of the partitions of a topic of the target, from first on and below end.
func (r *tracker) allBounds(ctx context.Context, target source.Target, topic string, id kafka.TopicID, first, end int) ([]pushplan.Bounds, error) {
	n := max(end-first, 0)
	list, errs := make([]pushplan.Bounds, n), make([]error, n)
	source.Waves{}.Run(ctx, n, func(i int, open source.Open) {
		remote, err := open(target, kafka.TopicPartition{Topic: topic, Partition: int32(first + i)}, id, true)
		if err == nil {
			list[i], err = remote.Bounds()
		}
		errs[i] = err
	})
	return list, cmp.Or(errs...)
}

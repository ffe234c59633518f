package push

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The target has all records of a topic, and they were compared. But the topic is still locked there, and has the temporary configs of the copy.
// This file gives it to the applications, in two stages:
//
//   - HANDING_OVER commits the offsets of the groups on the target, so that no consumer can start without its position. Only an emergency goes
//     on without a group that the target refuses.
//   - OPENING sets the final configs, copies the ACLs of the applications, and only then removes the lock.
//
// Applications can write to the target at any moment of OPENING, so a push cannot be canceled from then on. After a crash, a stage runs again from
// its beginning, so each step can be repeated.

// finisher does the work of the stages HANDING_OVER, OPENING and CANCELING.
type finisher struct {
	*tracker
	granter *granter
	filler  *filler
	prober  *prober
	shaper  *shaper
	stager  *stager
	standby *standby
}

// planDiscard is for a failback that writes nothing to the source. Its topic is read-only by now, so the comparison is final, and goes into rec. With
// --discard-writes, rec also gets the ranges that this cluster gives up, and the name of the topic that saves them.
func (r *copier) planDiscard(j *job, a *assessment, rec *meta.Push) {
	a.applyTo(rec)
	if j.method() != pushplan.DiscardWrites {
		return
	}
	rec.Ranges = make([]meta.OffsetRange, len(rec.Parts))
	for p, s := range a.facts.Parts {
		rec.Ranges[p] = discardedRange(rec.Parts[p].Kept, s)
		if s.Written || rec.Parts[p].Kept == kafka.NoOffset {
			rec.Quarantine = quarantine.Name(r.broker.Metadata.Image(), j.topic, rec.SinceMs)
		}
	}
}

// discardedRange returns the offsets of a partition that this cluster gives up. The source has those below kept.
func discardedRange(kept kafka.Offset, s pushplan.Survey) meta.OffsetRange {
	return meta.OffsetRange{From: min(max(kept, s.Start), s.End), To: s.End}
}

// discarded counts them for a plan. Some can be unused, as in a gap.
func (a *assessment) discarded() (n int64) {
	for p, part := range a.plan.Parts {
		r := discardedRange(part.Kept, a.facts.Parts[p])
		n += int64(r.To - r.From)
	}
	return n
}

// handOver commits the group offsets on the target, and saves the records that a failback discards. Topics that must open together
// stay in this stage until all of them have got that far.
func (r *finisher) handOver(ctx context.Context, target source.Target, jobs []*job) ([]transition, error) {
	img := r.broker.Metadata.Image()
	mayOpen := func(j *job) bool { return stored.MayOpen(img, j.Push) }
	handedEarlier, jobs := split(jobs, func(j *job) bool { return stored.Handed(j.Push) })
	transitions := on(pushplan.OnDone, where(handedEarlier, mayOpen), nil)
	if len(jobs) == 0 {
		return transitions, nil
	}
	jobs = r.filter(ctx, r.withoutBlind(ctx, jobs), func(j *job) (bool, error) { return r.offsetsAreFinal(ctx, j) })
	jobs = r.filter(ctx, jobs, func(j *job) (bool, error) { return true, r.saveDiscarded(ctx, j) })
	jobs = r.filter(ctx, jobs, func(j *job) (bool, error) { return r.fillGap(ctx, target, j) })
	jobs = r.filter(ctx, jobs, func(j *job) (bool, error) { return r.repeatPurge(ctx, target, j) })
	unsynced, jobs := split(jobs, (*job).keepsGroups)
	transitions = append(transitions, on(pushplan.OnDone, unsynced, nil)...)
	jobs = where(jobs, r.commitsHaveSettled)
	handed, err := r.groups.Sync(ctx, target, r.carried(jobs))
	if err != nil {
		return transitions, err
	}
	jobs = r.removeOldMembers(ctx, target, jobs, handed)
	jobs = r.filter(ctx, jobs, func(j *job) (bool, error) { return true, r.groupsObstacle(j, handed[j.Topic]) })
	jobs = r.renewOffsets(ctx, target, jobs, handed)
	kept := r.repeatGroupDeletions(ctx, target, jobs)
	maps.Copy(kept, r.dropDeletedGroups(ctx, target, jobs, handed, false))
	noteGroups := func(j *job, rec *meta.Push) {
		groups := handed[j.Topic]
		rec.Ranges = nil
		rec.Warnings = withNew(rec.Warnings, append(groups.Warnings(), kept[j]...))
		rec.ChangeMerge(func(m *meta.PushDetails) {
			m.Translated = groups.Translated
			m.Behind = groups.Behind
		})
	}
	noteWaiting := func(j *job, rec *meta.Push) {
		noteGroups(j, rec)
		if policy := stored.PolicyOf(rec); policy.Together {
			rec.Whole = &meta.PushWhole{Creates: policy.Creates, HandedMs: rec.StageMs}
		}
	}
	opening, waiting := split(where(jobs, r.commitsHaveSettled), mayOpen)
	return slices.Concat(transitions, on(pushplan.OnDone, opening, noteGroups), on(pushplan.OnAmended, waiting, noteWaiting)), nil
}

// groupsObstacle says why the groups of a topic keep it closed. An emergency goes on once the target has repeated its refusal of a group, and the
// warnings then name that group.
func (r *finisher) groupsObstacle(j *job, groups *carry.GroupPlan) error {
	wasRefused := j.live.groupsRefusal.Code != ""
	j.noteRefusedGroups(groups)
	if wasRefused && r.isEmergency(j) {
		return groups.Failure
	}
	return groups.Err()
}

// isEmergency reports whether a failover that cannot wait has stopped the topic of a move or a pair.
func (r *tracker) isEmergency(j *job) bool {
	m := r.broker.Metadata.Image().Mirrors[j.Topic]
	return m != nil && stored.OfMove(j.Push) && j.mustOpen(m)
}

// saveDiscarded copies the records that a failback with --discard-writes gives up to their quarantine topic.
func (r *finisher) saveDiscarded(ctx context.Context, j *job) error {
	if j.method() != pushplan.DiscardWrites || j.Quarantine == "" {
		return nil
	}
	starts := make([]kafka.Offset, len(j.Ranges))
	for p, one := range j.Ranges {
		starts[p] = one.From
	}
	into, err := quarantine.Open(ctx, r.broker, j.Quarantine, j.topic, starts)
	if err != nil {
		return err
	}
	return leaders.CopyTails(ctx, r.broker, j.topic, into.ID, tails(j.Ranges))
}

func tails(ranges []meta.OffsetRange) []meta.RestoreCut {
	cuts := make([]meta.RestoreCut, len(ranges))
	for p, one := range ranges {
		cuts[p] = meta.RestoreCut{Tail: one.From, End: one.To, Kept: one.From >= one.To}
	}
	return cuts
}

// open gives the target's topic its final configs, and lets others write to it.
func (r *finisher) open(ctx context.Context, target source.Target, jobs []*job) ([]transition, error) {
	if err := r.standby.spareReleasedKeys(ctx, target, jobs); err != nil {
		return nil, err
	}
	if err := r.standby.countSwitch(ctx, target); err != nil {
		return nil, err
	}
	jobs = r.filter(ctx, jobs, func(j *job) (bool, error) { return r.letLiveWin(ctx, j) })
	jobs, err := r.restore(ctx, target, jobs, true)
	if err != nil {
		return nil, err
	}
	if jobs, err = r.granter.admit(ctx, target, jobs); err != nil {
		return nil, err
	}
	unlocked, err := r.fences.Open(ctx, recordsOf(jobs))
	if !unlocked || !r.dropUndo(ctx, jobs) {
		return nil, err
	}
	failbacks, pushes := split(jobs, func(j *job) bool { return j.Failback })
	transitions := on(pushplan.OnDone, failbacks, restored)
	if len(pushes) == 0 {
		return transitions, nil
	}
	if err := r.fences.Leave(ctx, r.access.Released(targetNames(pushes))); err != nil {
		return transitions, err
	}
	if slices.ContainsFunc(recordsOf(pushes), stored.OfMove) {
		_ = r.prober.sweepProbe(ctx, target) // a late request can create the probe topic again. After an error, the next wave tries
	}
	return append(transitions, on(pushplan.OnPushed, pushes, restored)...), nil
}

// restored notes in a push's record that the target has neither a lock nor temporary configs any more.
func restored(j *job, rec *meta.Push) {
	rec.Target.Lock = nil
	rec.Target.Changed = nil
	rec.Warnings = withNew(rec.Warnings, j.live.notes)
}

// restore undoes the temporary configs on the target. With carry, the target also gets the configs that were changed on this cluster. It
// returns the jobs whose final configs all brokers of the target show.
func (r *finisher) restore(ctx context.Context, target source.Target, jobs []*job, carry bool) ([]*job, error) {
	touched := where(jobs, func(j *job) bool {
		getsConfigs := carry && j.method().Writes()
		return len(j.Target.Changed) > 0 || getsConfigs
	})
	found, err := source.DescribeEach(ctx, target, targetNames(touched))
	if err != nil {
		return nil, err
	}
	jobs = r.filter(ctx, jobs, func(j *job) (bool, error) { return true, checkVisible(j, found[j.Target.Name]) })
	if carry {
		r.noteKeptConfigs(ctx, jobs, found)
	}
	changes := map[string]map[string]*string{}
	for _, j := range jobs {
		if t := found[j.Target.Name]; t.Exists && t.ID == j.Target.ID {
			if final := r.shaper.finalConfigs(j, t, carry); len(final) > 0 {
				changes[j.Target.Name] = final
			}
		} else {
			j.live.awaited = nil // no broker will ever show the configs of a lost topic
		}
	}
	return r.shaper.configure(ctx, target, jobs, changes)
}

// In a table, a record that was never mirrored can give a key another value on the source than the applications have seen here. With --live-wins,
// letLiveWin writes this cluster's value of each such key to the source. It runs in the stage OPENING, because the values are final then, the
// source is still locked, and no record of this cluster can need the offsets any more.
func (r *finisher) letLiveWin(ctx context.Context, j *job) (done bool, _ error) {
	if !j.Merged().LiveWins {
		return true, nil
	}
	byTopic, ranges := steps([]*job{j})
	found, err := writer.LiveWinsQuery.Ask(ctx, r.leader, ranges, byTopic)
	if err != nil {
		return false, err
	}
	for p := range j.topic.Partitions {
		if problem := found[j.Topic][p].Problem; problem.Code != "" {
			return false, partitionError(p, problem)
		}
	}
	if !found.Every(j.topic, func(f writer.Fetched) bool { return f.Done }) {
		r.busy = true
		return false, nil
	}
	return true, r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) {
		rec.ChangeMerge(func(m *meta.PushDetails) { m.LiveWins = false })
	})
}

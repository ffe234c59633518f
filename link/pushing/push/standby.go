package push

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The failback of a whole link makes its source a standby. This file begins that. point.go syncs its groups, undo.go stores how to unlock it, and
// released.go notices that someone has done so. For the standby of a pair, pair_undo.go and pair_watch.go add to those two.

// standby owns the groups of that source, and watches it for a release.
type standby struct {
	*tracker
	granter *granter
	standbyState
}

// standbyState ends with the failbacks.
type standbyState struct {
	shown pushplan.Standby // guarded by tracker.mu

	next    *point // nil if none waits for the copy
	takenAt time.Time
	passed  map[kafka.TopicID]map[int32]kafka.Offset // the log starts of the last point that was reached
	starts  cutStarts

	recreatedAt time.Time // see recreateGroups

	storedAt time.Time // of the undo
	pairUndo pairUndo
	// hasStoredSwitch says that the standby of a pair knows that it is live.
	hasStoredSwitch bool

	// watchedAt is when the source was last seen to be still locked, and heldAt when it was first seen not to be. tracker.mu guards both.
	watchedAt, heldAt time.Time
	// falseMarker says that the operator has repeated the failback in spite of a marker topic.
	falseMarker bool
}

// Standby describes the source during the failback of the whole link.
func (r *Runner) Standby() pushplan.Standby {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.standby.shown
	r.fences.Show(&s)
	s.Pending = s.At.IsZero()
	s.Unlocked = !r.standby.heldAt.IsZero() && !r.standby.overruled(r.broker.Metadata.Image())
	return s
}

func (r *standby) showStandby(change func(*pushplan.Standby)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.shown)
}

// locking lists the failbacks of the whole link that have not opened or restored their source.
func (r *tracker) locking(img *meta.Image) (list []*job) {
	for _, rec := range r.fences.View(img).Locking() {
		list = append(list, r.jobOf(img, rec))
	}
	return list
}

func (r *tracker) undoName(img *meta.Image) string { return r.fences.View(img).UndoName() }

// chooseStandby makes new failbacks of the whole link those of a standby.
func (e *execution) chooseStandby(ctx context.Context, list []candidate) error {
	if slices.ContainsFunc(list, func(c candidate) bool { return stored.PolicyOf(c.rec).Final }) {
		return e.joinPair(ctx, list)
	}
	if len(list) == 0 || !stored.PolicyOf(list[0].rec).Leads {
		return nil
	}
	name := cmp.Or(e.undoName(e.broker.Metadata.Image()), e.fences.NewUndo())
	for _, c := range list {
		purges := c.plan.Method == pushplan.SameOffsets && pushplan.Purges(c.rec.Target.Name, c.target, c.topic.Configs, c.facts.Parts)
		c.rec.Standby = meta.PushStandby{Undo: name, Purges: purges}
		c.out.Found.Purges = purges
		if purges {
			c.plan.Fillers += c.plan.Markers
			c.plan.Trips = max(c.plan.Trips-c.plan.Markers/pushplan.MarkersAtOnce, 0)
			c.plan.Markers = 0
			c.out.Changes = append(c.out.Changes, "Delete the records that this cluster has deleted. First save unmirrored ones in a quarantine topic.")
		}
	}
	return nil
}

// configsFor returns the function for the configs of a copy. A source must not compact keys that still have wrong values: the switch could no
// longer find an unmirrored tombstone.
func configsFor(rec *meta.Push) func(effective, own map[string]string, created bool) map[string]string {
	contested := rec.Merged().Contested && !rec.Standby.Repaired && stored.StageOf(rec).Writes()
	if stored.StandsBy(rec) && !contested || rec.Merged().Continued {
		return pushplan.StandbyConfigs
	}
	return pushplan.CopyConfigs
}

// repairFirst gives the keys of unmirrored records the values of this cluster before the copy. It returns the jobs that are done with that.
func (r *preparer) repairFirst(ctx context.Context, jobs []*job) ([]*job, error) {
	open := func(j *job) bool {
		return stored.StandsBy(j.Push) && j.Merged().LiveWins && !j.Standby.Repaired && !j.live.noRoom
	}
	// After a restart, a batch can be on its way whose keys no longer need one.
	repairing := where(jobs, func(j *job) bool { return open(j) && (!j.Merged().Contested || !r.fences.Awaits(j.Target.Name)) })
	byTopic, ranges := steps(repairing)
	found, missing := writer.RepairQuery.Ask(ctx, r.leader, ranges, byTopic)
	done := r.filter(ctx, repairing, func(j *job) (bool, error) {
		for p := range j.topic.Partitions {
			if one, known := found[j.Topic][p]; !known {
				return false, missing
			} else if one.Problem.Code != "" {
				return false, partitionError(p, one.Problem)
			}
		}
		r.busy = true
		return found.Every(j.topic, func(one writer.Repair) bool { return one.Done }), nil
	})
	err := r.amend(ctx, done, func(j *job, rec *meta.Push) {
		rec.Standby.Repaired = found.Every(j.topic, func(one writer.Repair) bool { return !one.NoRoom })
		rec.Parts = slices.Clone(rec.Parts)
		for p := range rec.Parts {
			if part, end := &rec.Parts[p], found[j.Topic][int32(p)].End; end > part.Base {
				part.From, part.Base, part.Local, part.Target = end, end, end, end
			}
		}
	})
	if err != nil {
		return nil, err
	}
	for _, j := range done {
		j.live.noRoom = !j.Standby.Repaired
	}
	return slices.DeleteFunc(slices.Clone(jobs), open), nil
}

// Outlook predicts the failback of some topics, which have been live here for a time.
func (r *Runner) Outlook(ctx context.Context, topics []*meta.Topic, live, roundTrip time.Duration) (pushplan.Outlook, error) {
	var ranges []leaders.Range
	for _, t := range topics {
		ranges = append(ranges, leaders.Whole(t)...)
	}
	found, err := writer.BacklogQuery.Await(ctx, r.leader, ranges, leaders.None{})
	backlogs := map[string][]pushplan.Backlog{}
	for _, t := range topics {
		backlogs[t.Name] = slices.Collect(maps.Values(found[t.ID]))
	}
	return pushplan.PredictFailback(backlogs, live, roundTrip, r.link.HasAgent()), err
}

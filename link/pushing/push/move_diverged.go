package push

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Suppose that the target has a topic up to offset 140. The source then loses the records from 125 on, takes ten new ones, and dies. The push has
// halted, because hawser has other records than the target at 125 to 134. A new copy would delete the only copy of the lost records, and the
// applications need a cluster now. So a failover opens the topic with what the target has (rule F36). The push of that partition ends
// at 125: no group gets a later position from the source (rule H3), and a repair offers hawser's records from there on. The other partitions have
// halted with it, and first get the records that they lack.

// haltedRound is the time for a round of such a push, which can write only while the runner waits for it. Its steps are far apart if the target
// is far away, so one round must suffice to connect, ask for the log end, and write. The permits of the other pushes must outlast it.
const haltedRound = 5 * time.Second

// opensDiverged reports whether a push has halted like that, and its topic was failed over.
func (j *job) opensDiverged(img *meta.Image) bool {
	m := img.Mirrors[j.Topic]
	hasFailedOver := j.Finish && m != nil && !m.Promoted
	return hasFailedOver && j.isHalted() && stored.MayOpenDiverged(j.Push)
}

// openDiverged takes those pushes to the stage HANDING_OVER.
func (r *Runner) openDiverged(ctx context.Context, target source.Target, jobs []*job) error {
	img := r.broker.Metadata.Image()
	jobs, err := r.copier.copyIntact(ctx, target, where(jobs, func(j *job) bool { return j.opensDiverged(img) }))
	for _, j := range jobs {
		r.failed(ctx, j, r.endAtCut(ctx, j))
	}
	return err
}

// copyIntact gives the partitions that can go on one round, and returns the jobs that have nothing left to write.
func (r *copier) copyIntact(ctx context.Context, target source.Target, jobs []*job) ([]*job, error) {
	copying, done := split(jobs, func(j *job) bool { return j.stage() == pushplan.Copying || j.stage() == pushplan.Draining })
	if len(copying) == 0 {
		return done, nil
	}
	r.shaper.syncShape(ctx, target, copying)
	// The target would replace the timestamps of these. The applications must not wait for its owner, so their records are left to the repair.
	unwritable, copying := split(copying, func(j *job) bool { return j.live.unwritable != nil })
	copied, err := r.round(ctx, target, copying, func(p, _ writer.Progress) bool {
		isAllCompared := p.Known && !p.Underway && p.Compared == p.Pushed
		return isAllCompared && p.Compared.Local >= p.Stable
	})
	if err == nil {
		err = r.amend(ctx, copied, storeProgress) // endAtCut must know which truncations were harmless
	}
	if err != nil {
		return nil, err
	}
	return slices.Concat(done, unwritable, copied), nil
}

// cannotFit reports whether a partition waits for a higher size limit, which hawser has failed to set. Its other records are left to the repair too.
// Hawser tries to raise the limit between two rounds, so the partition must have waited a round ago already.
func (j *job) cannotFit(now, before writer.Progress) bool {
	isTooLarge := func(p writer.Progress) bool { return p.RefusedSize || p.Oversized > j.Target.BatchMax }
	return isTooLarge(before) && isTooLarge(now) && !now.Underway && j.live.syncProblem.Code != ""
}

func (r *Runner) endAtCut(ctx context.Context, j *job) error {
	s, err := r.weigh(ctx, j.topic, j.Push)
	if err != nil || !s.isCopy {
		return err
	}
	img := r.broker.Metadata.Image()
	parts := make([]meta.PushPart, j.topic.Partitions)
	var intact []leaders.Range
	for p := range min(j.topic.Partitions, int32(len(s.pushedEnds))) {
		part := meta.PushPart(stored.PartOf(j.Push, p))
		pushed := part.Local + s.pushedEnds[p] - part.Target // with translated offsets, at least that
		if cut, isCut := img.Partitions[j.Topic].List[p].TruncatedTo(part.Truncations); isCut {
			part.Local = min(cut, pushed)
		} else {
			intact = append(intact, leaders.Range{Topic: j.Topic, First: p, End: p + 1})
		}
		part.Target = s.pushedEnds[p]
		parts[p] = part
	}
	reached, err := writer.ReachQuery.Await(ctx, r.leader, intact, s.pushedEnds)
	if err != nil {
		return err
	}
	for p, at := range reached[j.Topic] {
		parts[p].Local = at.Local
	}
	r.mu.Lock()
	j.live.parts = nil // they would count as compared
	r.mu.Unlock()
	return r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) {
		rec.Parts = parts
		rec.Error = ""
		rec.ErrorText = ""
		rec.ChangeMerge(func(m *meta.PushDetails) { m.Diverged = true })
		for stored.StageOf(rec).Writes() {
			_ = stored.Apply(rec, pushplan.OnDone, r.broker.Now().UnixMilli()) // each stage that writes has this event
		}
	})
}

// keepsGroups reports whether the groups stay where they were last synced. Offsets are translated by counting records, which needs equal logs.
func (j *job) keepsGroups() bool { return j.Merged().Diverged && !j.method().KeepsOffsets() }

// fillGap writes markers for one round, and reports whether such a topic has the gap of its failover. No writer runs for it any more. A marker that
// arrives twice only makes the gap larger.
func (r *finisher) fillGap(ctx context.Context, target source.Target, j *job) (done bool, _ error) {
	if !j.Merged().Diverged {
		return true, nil
	}
	entries := r.broker.Metadata.Image().Partitions[j.Topic].List
	found, err := target.Describe(ctx, []string{j.Target.Name})
	if err != nil {
		return false, err
	}
	entries = entries[:min(len(entries), int(found[j.Target.Name].Partitions))]
	until := r.broker.Now().Add(writer.RoundTime)
	filled, errs := make([]bool, len(entries)), make([]error, len(entries))
	source.Waves{}.Run(ctx, len(entries), func(p int, open source.Open) {
		remote, err := open(target, kafka.TopicPartition{Topic: j.Target.Name, Partition: int32(p)}, j.Target.ID, true)
		if err == nil {
			filled[p], err = r.markUntil(remote, entries[p].GapEnd(), until)
		}
		errs[p] = err
	})
	r.busy = true
	return !slices.Contains(filled, false), cmp.Or(errs...)
}

func (r *finisher) markUntil(remote source.Partition, end kafka.Offset, until time.Time) (done bool, _ error) {
	bounds, err := remote.Bounds()
	for next := bounds.End; err == nil && next < end; {
		var refusal kafka.ErrorCode
		// The last range of producer IDs, whose epochs the writer is least likely to have raised.
		next, refusal, err = remote.Mark(pushplan.Markers(next, 0, min(int64(end-next), remote.MarkersMax()), 0, pushplan.MarkerRanges-1))
		if err == nil && refusal != kafka.None {
			err = kafka.Errorf(refusal, "the target refuses the markers of the gap")
		}
		if r.broker.Now().After(until) {
			return false, err
		}
	}
	return err == nil, err
}

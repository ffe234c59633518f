package push

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Fillers belong to the first copy. It ends when the target has caught up with the source once, and no replica has a filler (rule F12).

// replicasAtOnce is for how many topics the replicas are asked at the same time.
const replicasAtOnce = 16

// firstCopy is how far that is.
type firstCopy struct {
	mirrored bool                   // this cluster has had all records of the topic's source
	ends     map[int32]kafka.Offset // its last stable offsets after that
}

// planFirstCopy decides whether a new push begins with fillers, and keeps consumers from them.
func (e *execution) planFirstCopy(c candidate) {
	if c.rec.Failback {
		return
	}
	var gap, holes int64 // the most of one partition
	for p, s := range c.facts.Parts[:min(len(c.facts.Parts), len(c.plan.Parts))] {
		gap, holes = max(gap, int64(s.Start-c.plan.Parts[p].Local)), max(holes, s.Empty)
	}
	m := c.rec.Merge
	fills := gap > 0 && c.plan.Method.KeepsOffsets()
	isCheap := max(gap, holes) <= moveplan.GapMax && (gap < pushplan.ManyPurged || !stored.PolicyOf(c.rec).Final) // nobody needs a standby's copy
	mayHaveReaders := c.wasReadable() && (c.facts.Known || isCheap)
	if mayHaveReaders || m.Continued {
		fills, m.Fill = false, nil
	}
	m.HidesStart = fills
	if m.HidesStart && !c.rec.NoLock {
		c.out.Changes = append(c.out.Changes, "Until the copy has caught up, deny READ to others, because the offsets below the log start get empty records.")
	}
	if !e.cmd.ValidateOnly {
		m.Readable, m.Missed = !fills, c.missedBefore()
	}
}

// wasReadable reports whether consumers could read the copy of the last run.
func (a *assessment) wasReadable() bool {
	return a.old != nil && !a.old.Target.ID.IsZero() && !stored.FillsStart(a.old) && !stored.FillStep(a.old).Open()
}

// missedBefore returns PushDetails.Missed for a new run. Nobody misses what the source had deleted before the first one.
func (a *assessment) missedBefore() []meta.MissedOffsets {
	if !stored.OfMove(a.rec) || !slices.ContainsFunc(a.facts.Parts, func(s pushplan.Survey) bool { return s.Start > 0 }) {
		return nil
	}
	list := make([]meta.MissedOffsets, len(a.facts.Parts))
	if a.wasReadable() {
		copy(list, a.old.Merged().Missed)
	}
	for p, s := range a.facts.Parts {
		if a.wasReadable() && len(a.old.Parts) > 0 { // a run that has never written does not say where the target ended
			list[p].Count += int64(max(s.Start-max(list[p].Below, stored.PartOf(a.old, int32(p)).Local), 0))
		} else if a.rec.Merge.Continued {
			list[p].Count = int64(max(s.Start-s.Target.End, 0))
		}
		list[p].Below = s.Start
	}
	return list
}

// spareReaders refuses another copy with fillers while groups still run on the topic. They would lose READ, or get the fillers.
func (e *execution) spareReaders(ctx context.Context, target source.Target, list []candidate) error {
	list = slices.DeleteFunc(slices.Clone(list), func(c candidate) bool { return !c.wasReadable() || !stored.LockedOf(c.rec).Unread })
	if len(list) == 0 {
		return nil
	}
	groups, err := target.Groups(ctx)
	if err != nil {
		return err
	}
	found, err := target.DescribeGroups(ctx, groups)
	for _, c := range list {
		running := slices.DeleteFunc(slices.Sorted(maps.Keys(found)), func(name string) bool {
			g := found[name]
			mayWaitForIt := len(g.Topics) == 0 && len(c.old.Merged().Copied[name]) > 0
			return !g.Active || !slices.Contains(g.Topics, c.rec.Target.Name) && !mayWaitForIt
		})
		if len(running) > 0 {
			c.out.refuse(obstacle.New(obstacle.GroupsInUse, "Nobody may read the new copy until it has caught up. Stop these groups on the target: %s.",
				brief.Quoted(running)))
		}
	}
	return err
}

// noteMirrored finds out which topics have had all records of their sources since this broker began to coordinate them.
func (r *tracker) noteMirrored(ctx context.Context, jobs []*job) {
	behind := map[kafka.TopicID]bool{}
	for link, mirrors := range r.mirrorsByLink(where(jobs, func(j *job) bool { return !j.live.first.mirrored })) {
		for _, m := range mirrors {
			behind[m.Topic.ID] = true
		}
		for _, m := range r.link.CaughtUpOnceOver(ctx, link, mirrors) {
			delete(behind, m.Topic.ID)
		}
	}
	for _, j := range jobs {
		j.live.first.mirrored = !behind[j.Topic]
	}
}

// mirrorsByLink returns the topics of some jobs that still get records from a source.
func (r *tracker) mirrorsByLink(jobs []*job) map[kafka.TopicID][]stored.Mirror {
	img, byLink := r.broker.Metadata.Image(), map[kafka.TopicID][]stored.Mirror{}
	for _, j := range jobs {
		rec := img.Mirrors[j.Topic]
		if rec == nil {
			continue
		}
		if m := stored.NewMirror(rec, j.topic); m.State == mirror.Active || m.State.Live() && stored.OfMove(j.Push) {
			byLink[rec.Link] = append(byLink[rec.Link], m)
		}
	}
	return byLink
}

// hasReachedSource reports whether the last round has compared all that the source had at some moment, and has left no filler under way.
func (j *job) hasReachedSource() bool {
	first := &j.live.first
	if !first.mirrored {
		return false
	}
	if first.ends == nil {
		first.ends = map[int32]kafka.Offset{}
		for p, now := range j.live.parts {
			first.ends[p] = now.Stable
		}
	}
	for p, now := range j.live.parts {
		if now.Compared.Local < min(first.ends[p], now.Stable) || now.Pushed.Local < now.Start {
			return false
		}
	}
	return true
}

// endFirstCopies lets consumers in, and lets the target of a move remove records. Translated offsets are found by counting records, so those topics
// keep theirs. It returns the jobs that readers can use.
func (r *filler) endFirstCopies(ctx context.Context, target source.Target, caughtUp []*job) ([]*job, error) {
	due := where(caughtUp, func(j *job) bool {
		return !j.Failback && j.Merge != nil && (stored.InFirstCopy(j.Push) || stored.FillsStart(j.Push)) && j.hasReachedSource()
	})
	errs := make([]error, len(due))
	leaders.AtOnce(r.broker, len(due), replicasAtOnce, func(i int) { errs[i] = r.checkStarts(ctx, target, due[i]) })
	done := r.filter(ctx, due, func(j *job) (bool, error) { return true, errs[slices.Index(due, j)] })
	hidden := where(done, func(j *job) bool { return j.Merged().HidesStart })
	for _, j := range done {
		j.live.syncedAt, j.live.lockedAt = time.Time{}, time.Time{}
	}
	err := r.amend(ctx, done, func(j *job, rec *meta.Push) {
		storeProgress(j, rec)
		settles := stored.OfMove(rec) && j.method().KeepsOffsets()
		rec.ChangeMerge(func(m *meta.PushDetails) { m.HidesStart, m.Readable, m.Settled = false, true, m.Settled || settles })
	})
	return where(caughtUp, func(j *job) bool {
		return !stored.InFirstCopy(j.Push) && !stored.StillDeniesRead(j.Push) && !slices.Contains(hidden, j)
	}), err
}

// checkStarts returns an error while a follower has fillers below the log start. DeleteRecords does not wait for one that is down, and can time out.
func (r *filler) checkStarts(ctx context.Context, target source.Target, j *job) error {
	if !j.Merged().HidesStart {
		return nil
	}
	copies, err := target.Copies(ctx, j.Target.Name)
	if err != nil || len(copies) == 1 {
		return err
	}
	bounds, err := r.allBounds(ctx, target, j.Target.Name, j.Target.ID, 0, min(int(j.topic.Partitions), len(copies[0].List)))
	if err != nil {
		return err
	}
	followers := replicasOf(target, copies[1:], len(bounds), func(p int32) bool { return bounds[p].Start > 0 })
	dirty, err := j.failing(ctx, followers, writer.BeginsAt, func(p int32) kafka.Offset { return bounds[p].Start })
	if len(dirty) == 0 {
		j.live.passed = nil
		return nil
	}
	one := dirty[0]
	text := fmt.Sprintf("broker %d of the other cluster may still have the fillers of partition %d, so nobody may read the topic yet",
		one.on.brokers.List[one.partition].Broker, one.partition)
	if err != nil {
		text += ": " + err.Error()
	}
	return errcode.New(mirror.LagNotZero, text)
}

// catchingUp returns the topics of moves that noteMirrored has not found caught up.
func catchingUp(jobs []*job) map[kafka.TopicID]bool {
	topics := map[kafka.TopicID]bool{}
	for _, j := range where(jobs, func(j *job) bool { return stored.OfMove(j.Push) && !j.live.first.mirrored }) {
		topics[j.Topic] = true
	}
	return topics
}

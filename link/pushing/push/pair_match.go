package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/meta"
)

// A push that continues a topic of the standby has locked it. In the stage CHECKING, it compares the standby with hawser's log, from the seam to
// the standby's end, or whole if the mirror topic has no seam (rule B7). That has one of these results:
//
//   - The standby has the records of the live Kafka, and others only where that has hawser's markers. The push goes on at the standby's end.
//   - The standby ends before hawser's log begins. The topic is mirrored again from its beginning, and then compared.
//   - Anything else is an overlap. The push keeps its lock and waits, until the standby's topic is deleted for a new copy.
//
// A failover cannot wait for the last two, so it opens the topic with what the standby has.

// matchStandby returns the jobs that can go on with their check. Those that continue a topic have passed their comparison, and know its end.
func (r *preparer) matchStandby(ctx context.Context, target source.Target, jobs []*job) ([]*job, error) {
	continuing, ready := split(jobs, func(j *job) bool { return stored.ContinuesStandby(j.Push) })
	if isGone, err := r.liftOldFence(ctx, target); !isGone {
		return nil, err
	}
	if len(continuing) == 0 {
		return ready, nil
	}
	found, err := source.DescribeEach(ctx, target, targetNames(continuing))
	if err != nil {
		return nil, err
	}
	continuing = r.filter(ctx, continuing, func(j *job) (bool, error) { return r.mayCompare(ctx, target, j, found[j.Target.Name]) })
	r.compareRound(ctx, continuing, found)
	return append(ready, r.filter(ctx, continuing, func(j *job) (bool, error) { return r.judgeCopy(ctx, target, j, found[j.Target.Name]) })...), nil
}

// mayCompare deals with the topics that need no comparison, or cannot have one yet.
func (r *preparer) mayCompare(ctx context.Context, target source.Target, j *job, there pushplan.Target) (bool, error) {
	if err := checkVisible(j, there); err != nil {
		return false, err
	}
	m := r.broker.Metadata.Image().Mirrors[j.Topic]
	switch {
	case m == nil: // the move cancels the push
		return false, nil
	case !there.Exists || there.ID != j.Target.ID: // the move then begins a new copy
		return false, r.interject(ctx, pushplan.OnCanceled, []*job{j}, nil)
	case m.Overlap != nil && j.mustOpen(m):
		return false, r.openAsItIs(ctx, target, j, there, m.Overlap.From)
	case m.Overlap != nil:
		r.awaitNewCopy(j, m)
		return false, nil
	case m.State == mirror.Stopped.String():
		return true, nil
	case stored.NeedsHistory(m):
		return false, errcode.New(mirror.LagNotZero, "the standby lacks older records, so hawser first mirrors the topic from its beginning")
	}
	return m.Shape != nil && !isStarting(r.broker.Metadata.Image(), stored.NewMirror(m, j.topic)), nil
}

// mustOpen reports whether an emergency has stopped the topic of a push.
func (j *job) mustOpen(m *meta.Mirror) bool { return j.Finish && !m.Promoted }

func (r *preparer) awaitNewCopy(j *job, m *meta.Mirror) {
	text := "the standby's topic cannot be continued, because " + m.Overlap.Why + ". It stays locked"
	if pair := r.pairLink(); pair != nil {
		text += ". To save its own records and copy it anew, run '" + shellword.Command("hawser link repair", pair.Name) + "'"
	}
	j.live.notBefore = r.broker.Now().Add(restFollowed)
	r.show(j, mirror.Problem{Code: string(mirror.TargetDiffers), Text: text})
}

// compareRound has the leaders compare the partitions that have no result yet, for one round.
func (r *preparer) compareRound(ctx context.Context, jobs []*job, found map[string]pushplan.Target) {
	r.noteMirrored(ctx, jobs) // before the round, because a standby can be ahead only of a mirror topic that had caught up
	img := r.broker.Metadata.Image()
	asked := writer.SurveyAsked{Login: logins.Login{}, Topics: map[kafka.TopicID]writer.Surveyed{}}
	var ranges []leaders.Range
	var tables []stored.Mirror
	for _, j := range jobs {
		m, there := img.Mirrors[j.Topic], found[j.Target.Name]
		isTable := configplan.Compacts(j.topic.Configs[configplan.CleanupPolicy]) || configplan.Compacts(there.Configs[configplan.CleanupPolicy])
		if m == nil {
			continue
		}
		if isTable && !j.live.first.mirrored { // only later records explain the values that compaction has removed
			tables = append(tables, stored.NewMirror(m, j.topic))
			continue
		}
		if len(j.live.matches) != int(j.topic.Partitions) {
			j.live.matches = make([]writer.Match, j.topic.Partitions)
		}
		asked.Topics[j.Topic] = writer.Surveyed{Target: meta.PushTarget{Name: j.Target.Name, ID: there.ID, Partitions: there.Partitions},
			Compacted: isTable, SkipsHistory: m.Seam != nil, OnlyOnSource: m.OnlyOnSource, OnlyOnTarget: m.OnlyOnTarget,
			OfStandby: true, HasCaughtUp: j.live.first.mirrored}
		for p, one := range j.live.matches {
			if !one.Done || one.Passes {
				ranges = append(ranges, leaders.Range{Topic: j.Topic, First: int32(p), End: int32(p) + 1})
			}
		}
	}
	leaders.KeepWhole(ctx, r.broker, tables, writer.MatchPause)
	answers, missing := writer.MatchQuery.Ask(ctx, r.leader, ranges, asked)
	for _, j := range jobs {
		for p, before := range j.live.matches {
			one, isKnown := answers[j.Topic][int32(p)]
			switch {
			case isKnown:
				j.live.matches[p] = one
				r.busy = r.busy || !one.Done && one.Next > before.Next
			case !before.Done && missing != nil:
				j.live.matches[p].Problem = mirror.Problem{Code: string(mirror.BrokerUnavailable), Text: missing.Error()}
			}
		}
	}
}

// judgeCopy reports whether a topic has passed its comparison.
func (r *preparer) judgeCopy(ctx context.Context, target source.Target, j *job, there pushplan.Target) (bool, error) {
	matches, m := j.live.matches, r.broker.Metadata.Image().Mirrors[j.Topic]
	for p, one := range matches {
		if one.Problem.Code != "" {
			return false, partitionError(int32(p), one.Problem)
		}
		if one.Passes {
			return false, errcode.New(mirror.LagNotZero, fmt.Sprintf("in partition %d, %s", p, one.Refusal))
		}
	}
	if m == nil || matches == nil || slices.ContainsFunc(matches, func(one writer.Match) bool { return !one.Done }) {
		r.show(j, mirror.Problem{Code: string(mirror.LagNotZero), Text: "hawser compares the records that the standby has already"})
		return false, nil
	}
	j.live.matches = nil // a log can change before the check ends, and the leaders remember how far they were
	entry := cmp.Or(stored.CopyOn(r.pairLink(), j.Target.Name), &meta.StandbyCopy{})
	overlap := overlapIn(matches, m, entry, there, entry.Unrepaired && !j.Finish)
	switch {
	case overlap != nil && j.mustOpen(m):
		return false, r.openAsItIs(ctx, target, j, there, overlap.From)
	case overlap != nil && !plant.On("overlap-continued"):
		return false, r.storeOverlap(ctx, j, overlap, matches)
	case endsBeforeSeam(m, matches) && !j.Finish:
		return false, r.breakSeam(ctx, j.Topic, there.ID)
	}
	if err := r.storeOwnRecords(ctx, j, matches, entry.Repaired); err != nil {
		return false, err
	}
	rec := *j.Push
	rec.Earlier = nil
	for _, one := range matches {
		rec.Earlier = append(rec.Earlier, meta.PushPart{Local: one.Target.End, Target: one.Target.End, Truncations: one.Truncations})
	}
	j.Push = &rec // only for the check that follows, which stores the result
	return true, nil
}

// overlapIn returns nil if the standby's topic can be continued. If its own records need a repair, they count as an
// overlap even inside a gap, because only that procedure can offer them without the copies of the hawser that has failed over.
func overlapIn(matches []writer.Match, m *meta.Mirror, entry *meta.StandbyCopy, there pushplan.Target, needsRepair bool) *meta.Overlap {
	overlap := &meta.Overlap{TargetID: there.ID}
	for p, one := range matches {
		from := one.Target.End
		if one.Refusal != "" {
			overlap.Why = cmp.Or(overlap.Why, fmt.Sprintf("in partition %d, %s", p, one.Refusal))
			from = ownFrom(one, int32(p), m, entry)
		}
		if one.Own.To > 0 {
			from = min(from, one.Own.From)
		}
		if one.Own.To > 0 && needsRepair {
			overlap.Why = cmp.Or(overlap.Why, fmt.Sprintf("in partition %d, it has unmirrored records from an emergency that an earlier hawser has "+
				"not finished repairing", p))
		}
		overlap.From = append(overlap.From, from)
	}
	if int(there.Partitions) > len(matches) {
		overlap.Why = cmp.Or(overlap.Why, fmt.Sprintf("it has %d partitions, and the source has %d", there.Partitions, len(matches)))
	}
	if overlap.Why == "" {
		return nil
	}
	return overlap
}

// ownFrom returns the offset from which a partition that cannot be continued may have records of its own.
func ownFrom(one writer.Match, p int32, m *meta.Mirror, entry *meta.StandbyCopy) kafka.Offset {
	switch {
	case one.MissedTombstone && entry.Seam.SourceID == m.SourceTopicID: // the live Kafka had the older records too, until it compacted them
		return min(max(one.OwnFrom, stored.SeamEnd(&entry.Seam, p)), one.Target.End)
	case one.OwnFrom < stored.SeamEnd(m.Seam, p), one.HasFreed && one.OwnFrom <= one.Start:
		return one.Target.Start // the logs differ where they were thought to be equal, and nothing older was compared
	}
	return one.OwnFrom
}

// storeOverlap also stores the standby's own records inside gaps. Common records can follow them, so the search for its last ones would not save them.
func (r *preparer) storeOverlap(ctx context.Context, j *job, overlap *meta.Overlap, matches []writer.Match) error {
	overlap.FoundMs = r.broker.Now().UnixMilli()
	r.busy = true
	return r.broker.UpdateMirrors(ctx, []kafka.TopicID{j.Topic}, func(_ *meta.Image, rec *meta.Mirror) bool {
		rec.Overlap = cmp.Or(rec.Overlap, overlap)
		rec.OnlyOnTarget = withOwnRecords(rec.OnlyOnTarget, matches, func(meta.KeptRange, writer.OwnRecords) (none meta.OffsetRange) { return none })
		return true
	})
}

func (r *preparer) storeOwnRecords(ctx context.Context, j *job, matches []writer.Match, repaired []kafka.Offset) error {
	if !slices.ContainsFunc(matches, func(one writer.Match) bool { return one.Own.To > 0 }) {
		return nil
	}
	repaired = slices.Concat(repaired, make([]kafka.Offset, len(matches)))
	return r.broker.UpdateMirrors(ctx, []kafka.TopicID{j.Topic}, func(_ *meta.Image, rec *meta.Mirror) bool {
		rec.OnlyOnTarget = withOwnRecords(rec.OnlyOnTarget, matches, func(kept meta.KeptRange, own writer.OwnRecords) meta.OffsetRange {
			return wayback.Passes(kept, own.Common, repaired[kept.Partition], own.HasTransactions)
		})
		return true
	})
}

// withOwnRecords adds the records that only the standby has to those of earlier switches. passes returns meta.KeptRange.Passes.
func withOwnRecords(earlier []meta.KeptRange, matches []writer.Match, passes func(meta.KeptRange, writer.OwnRecords) meta.OffsetRange) []meta.KeptRange {
	var all []meta.KeptRange
	for p, one := range matches {
		ranges, own := stored.KeptIn(earlier, int32(p)), one.Own
		if own.To > 0 && !stored.IsKept(ranges, own.To-1) {
			kept := meta.KeptRange{Partition: int32(p), From: own.From, To: own.To}
			kept.Passes = passes(kept, own)
			ranges = wayback.WithKept(ranges, kept)
		}
		all = append(all, ranges...)
	}
	return all
}

// openAsItIs takes a push to the stage HANDING_OVER without writing a record. Both logs are the same below some offsets, so no group gets a later
// position, and a repair offers hawser's records from there on (rule F36).
func (r *preparer) openAsItIs(ctx context.Context, target source.Target, j *job, there pushplan.Target, sameBelow []kafka.Offset) error {
	if there.Partitions < j.topic.Partitions {
		return leaders.Change(ctx, r.broker, func() error { return target.Widen(ctx, j.Target.Name, j.topic.Partitions) })
	}
	bounds, err := r.allBounds(ctx, target, j.Target.Name, j.Target.ID, 0, int(j.topic.Partitions))
	if err != nil {
		return err
	}
	img, parts := r.broker.Metadata.Image(), make([]meta.PushPart, len(bounds))
	for p, b := range bounds {
		parts[p].Target, parts[p].Truncations = b.End, img.Partitions[j.Topic].List[p].Truncations
		if p < len(sameBelow) {
			parts[p].Local = min(sameBelow[p], b.End)
		}
	}
	return r.interject(ctx, pushplan.OnDone, []*job{j}, func(_ *job, rec *meta.Push) {
		rec.Parts = parts
		rec.ChangeMerge(func(m *meta.PushDetails) { m.Diverged = true })
		for stored.StageOf(rec) != pushplan.HandingOver {
			_ = stored.Apply(rec, pushplan.OnDone, r.broker.Now().UnixMilli()) // each stage before it has this event
		}
	})
}

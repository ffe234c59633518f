package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// State and groups follow this cluster, and what only the source has stays where it is (rule F13).

// abortMarkers is for a failover without a gap. The source's own records can then have the offsets of this cluster's markers.
const abortMarkers = 64

// passes returns meta.PushDetails.Passes.
func (a *assessment) passes() []meta.OffsetRange {
	if !a.facts.Whole || a.plan.Method != pushplan.SameOffsets || len(a.facts.Unmirrored().Producers) == 0 {
		return nil
	}
	list := make([]meta.OffsetRange, len(a.facts.Parts))
	for p, s := range a.facts.Parts {
		list[p].From, list[p].To = s.Passes()
	}
	return list
}

// unmirrored returns where the source has records of its own, with their markers, by partition. It is nil if it keeps none.
func (a *assessment) unmirrored() []meta.OffsetRange {
	if !a.rec.Failback || !a.facts.Known || !slices.ContainsFunc(a.plan.Parts, func(part pushplan.PushPart) bool { return part.Tail != kafka.NoOffset }) {
		return nil
	}
	list := make([]meta.OffsetRange, len(a.facts.Parts))
	for p, s := range a.facts.Parts {
		switch {
		case s.Tail == kafka.NoOffset:
			list[p] = meta.OffsetRange{From: s.Stop, To: s.Stop}
		case a.plan.Method == pushplan.SameOffsets:
			list[p] = meta.OffsetRange{From: s.Tail, To: min(s.Target.End, max(s.Own, s.Stop+abortMarkers))}
		default:
			list[p] = meta.OffsetRange{From: s.Tail, To: s.Target.End}
		}
	}
	return list
}

// remember lets new failbacks leave their unmirrored records in the status.
func (e *execution) remember(list []candidate) {
	if e.cmd.ValidateOnly {
		return
	}
	for _, c := range list {
		c.rec.ChangeMerge(func(m *meta.PushDetails) { m.Remembered = c.rec.Failback })
	}
}

// tailEnds returns meta.PushDetails.TailEnds.
func (a *assessment) tailEnds() (ends []kafka.Offset) {
	if !a.rec.Merged().Remembered || !a.facts.Known || a.facts.Unmirrored().Records == 0 {
		return nil
	}
	for _, s := range a.facts.Parts {
		ends = append(ends, s.Unmirrored.End)
	}
	return ends
}

// endCheck returns the plans of pushes that keep the target's topic, with what a replay needs later.
func (r *preparer) endCheck(ctx context.Context, target source.Target, jobs []*job, found map[*job]*assessment) []transition {
	keeping := where(jobs, func(j *job) bool { return found[j].unmirrored() != nil })
	groups, _ := carry.ReadSourceGroups(ctx, target, targetNames(keeping)) // they are only for a message
	return on(pushplan.OnDone, jobs, func(j *job, rec *meta.Push) {
		found[j].applyTo(rec)
		ranges := found[j].unmirrored()
		rec.ChangeMerge(func(m *meta.PushDetails) {
			if !m.LiveWins && !rec.Standby.Purges {
				m.Overwritten = ""
			}
			if ranges == nil {
				m.Passes = nil
				return
			}
			if m.Read == nil {
				m.Read = readBy(groups.Commits[j.Target.Name], ranges)
			}
			if m.LiveWins || rec.Standby.Purges {
				rec.Ranges = ranges
				m.Overwritten = cmp.Or(m.Overwritten, quarantine.Name(r.broker.Metadata.Image(), j.topic, rec.SinceMs))
			}
		})
	})
}

// readBy returns meta.PushDetails.Read.
func readBy(commits []meta.PushCommit, unmirrored []meta.OffsetRange) (read map[string]int64) {
	const groupsMax = 50
	for _, c := range commits {
		if _, is := read[c.Group]; int(c.Partition) < len(unmirrored) && (is || len(read) < groupsMax) {
			one := unmirrored[c.Partition]
			read = with(read, c.Group, read[c.Group]+int64(max(min(c.Offset, one.To)-one.From, 0)))
		}
	}
	return read
}

// saveOverwritten copies unmirrored records to a quarantine topic before their keys get other values. The source's cleaner removes them then. It
// returns the jobs that have nothing more to save.
func (r *preparer) saveOverwritten(ctx context.Context, jobs []*job) ([]*job, error) {
	saves := func(j *job) bool { return j.Ranges != nil && j.Merged().Overwritten != "" }
	saving := where(jobs, saves)
	done, errs := make([]bool, len(saving)), make([]error, len(saving))
	const atOnce = 4 // each has the memory of its own waves
	leaders.AtOnce(r.broker, len(saving), atOnce, func(i int) {
		done[i], errs[i] = r.stager.fetchInto(ctx, saving[i], saving[i].Merge.Overwritten, saving[i].Ranges)
	})
	saved := r.filter(ctx, saving, func(j *job) (bool, error) {
		i := slices.Index(saving, j)
		return done[i], errs[i]
	})
	err := r.amend(ctx, saved, func(_ *job, rec *meta.Push) { rec.Ranges = nil })
	return slices.DeleteFunc(slices.Clone(jobs), saves), err
}

// describeSource says what becomes of the records that the source has lost, deleted or committed alone. The plan of a whole link has their sums.
func describeSource(a *assessment, out *Outcome) {
	hidden, deleted := a.deletedHere()
	if a.plan.Method == pushplan.Recreate {
		if hidden > 0 {
			out.warn(fmt.Sprintf("The new topic also gets records that the source had purged, up to %d, because this is their last copy. Groups "+
				"that have not passed them get them.", hidden))
		}
		return
	}
	if deleted > 0 && a.facts.Known {
		out.warn(fmt.Sprintf("Records were deleted only on this cluster, up to %d. They stay on the source, where applications get them again.", deleted))
	}
	spared := a.rec.Failback && a.img.Mirrors[a.topic.ID].Spared != nil && hidden == 0 // applications have not got hidden ones here either
	if spared && slices.ContainsFunc(a.facts.Parts, func(s pushplan.Survey) bool { return s.Recovered }) {
		out.warn("The source does not get back the records that it has deleted. This cluster keeps them for protection.hold.ms.", obstacle.Recreate)
	}
	if a.plan.Method != pushplan.SameOffsets {
		return
	}
	if n := a.lost(); n > 0 {
		out.Changes = append(out.Changes, fmt.Sprintf("Append the %d mirrored offsets that the source has lost.", n))
	}
	if !a.facts.Whole && slices.ContainsFunc(a.facts.Parts, func(s pushplan.Survey) bool { return s.Committed != kafka.NoOffset }) {
		out.warn("The source keeps a transaction that the failover has aborted. If its application has repeated it, a reader of the whole topic gets both.")
	}
}

// deletedHere counts the offsets that this cluster keeps but hides, and the mirrored ones that only the source still shows.
func (a *assessment) deletedHere() (hidden, deleted int64) {
	states := a.img.Partitions[a.topic.ID]
	for p, s := range a.facts.Parts {
		if a.rec.Failback && states != nil && p < len(states.List) {
			shown := max(s.Start, states.List[p].ShownStart)
			hidden += int64(shown - s.Start)
			if began := a.img.Mirrors[a.topic.ID].StartSpec; began == "" || began == "earliest" { // otherwise, it has never had them
				deleted += int64(max(min(shown, s.Stop, s.Target.End)-max(s.Target.Start, a.facts.PurgesThere(a.plan.Method, p)), 0))
			}
		}
	}
	return hidden, deleted
}

// lost returns how many mirrored offsets the source gets back at the end of its partitions.
func (a *assessment) lost() (n int64) {
	for _, s := range a.facts.Parts {
		if a.facts.Known && a.plan.Method == pushplan.SameOffsets {
			n += int64(max(s.Stop-s.Target.End, 0))
		}
	}
	return n
}

// describeKeys names the keys that have two histories.
func describeKeys(a *assessment, out *Outcome) {
	u := a.facts.Unmirrored()
	stayed := a.facts.Whole && a.plan.Method == pushplan.MirrorAgain
	if u.Keys == 0 || stayed || a.plan.Method == pushplan.Recreate || a.plan.Method == pushplan.DiscardWrites {
		return
	}
	keys := fmt.Sprintf("%d keys (%s)", u.Keys, strings.Join(u.SomeKeys[:min(len(u.SomeKeys), writer.KeysShown)], ", "))
	if u.Keys == 1 {
		keys = "1 key (" + u.SomeKeys[0] + ")"
	}
	if u.Partial {
		keys = "more than " + keys
	}
	if a.facts.LiveWins {
		when := "At the end"
		if stored.StandsBy(a.rec) {
			when = "Before the copy and at its end"
		}
		out.Changes = append(out.Changes, when+", write this cluster's value, or a tombstone, for "+keys+". First save their "+
			"unmirrored records in a quarantine topic.")
		return
	}
	out.warn("Unmirrored records of the source set or delete "+keys+". They replace the values of this cluster, unless "+
		"the key was written on this cluster since.", obstacle.LiveWins)
}

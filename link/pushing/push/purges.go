package push

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Someone has purged records while this cluster was live, and the source still has them. The failback of a whole link repeats that purge in the
// stage HANDING_OVER. The topic is read-only by then, so no purge can follow, and an error still leaves this cluster live (rule K5).

// purgesToRepeat returns the offsets below which the records of a failback were purged on this cluster, by partition. It is nil if there are
// none, or if the operator wants them back.
func purgesToRepeat(img *meta.Image, rec *meta.Push) (purgedTo []kafka.Offset) {
	entries := cmp.Or(img.Partitions[rec.Topic], &meta.Partitions{}).List
	hasPurges := slices.ContainsFunc(entries, func(e meta.Partition) bool { return e.PurgedTo > 0 })
	wantsThemBack := rec.AcceptDifference || stored.MethodOf(rec) == pushplan.DiscardWrites
	if !hasPurges || !rec.Failback || wantsThemBack {
		return nil
	}
	for _, entry := range entries {
		purgedTo = append(purgedTo, entry.PurgedTo)
	}
	return purgedTo
}

// noPurge says why a failback cannot repeat a purge on the source, or is empty.
func noPurge(rec *meta.Push, there pushplan.Target) string {
	if !stored.PolicyOf(rec).Leads {
		return "it deletes their last copy only after a confirmed plan of 'hawser link failback'. You can purge them there yourself"
	}
	return pushplan.NoPurge(there)
}

// startsThere returns the last known log starts of the source in n partitions.
func startsThere(rec *meta.Push, n int) []kafka.Offset {
	starts := make([]kafka.Offset, n)
	copy(starts, rec.Merged().Starts)
	return starts
}

// describeLatePurge tells the plan about the purges of a failback that is running already, and so is not assessed again.
func (e *execution) describeLatePurge(img *meta.Image, running *meta.Push, out *Outcome) {
	rec := *running
	rec.AcceptDifference = false
	purgedTo, hasSome := purgesToRepeat(img, &rec), false
	for p, start := range startsThere(running, len(purgedTo)) {
		hasSome = hasSome || purgedTo[p] > start
	}
	switch {
	case !hasSome || e.cmd.Whole == nil:
	case running.AcceptDifference || e.cmd.AcceptDifference:
		out.warn("Records were purged only on this cluster. They stay on the source, where applications get them again.")
	default:
		out.Found.RepeatsPurge = true
	}
}

// repeatPurge has the source delete the records that were purged on this cluster. It can be repeated.
func (r *finisher) repeatPurge(ctx context.Context, target source.Target, j *job) (done bool, _ error) {
	purgedTo := purgesToRepeat(r.broker.Metadata.Image(), j.Push)
	if purgedTo == nil {
		return true, nil
	}
	found, err := source.DescribeEach(ctx, target, []string{j.Target.Name})
	if err != nil {
		return false, err
	}
	there := found[j.Target.Name]
	wanted := make([]kafka.Offset, min(len(purgedTo), int(there.Partitions)))
	for p := range wanted {
		var isComplete bool
		wanted[p], isComplete = pushplan.PurgeThere(j.method(), stored.PartOf(j.Push, int32(p)), purgedTo[p])
		if !isComplete {
			return false, blocked(pushplan.PurgeUndone(j.Target.Name, p, purgedTo[p], pushplan.PurgeTranslated))
		}
	}
	if err := cmp.Or(there.Unread, checkVisible(j, there)); err != nil {
		return false, err
	}
	if isSaved, err := r.saveBeforePurge(ctx, j, wanted); !isSaved || err != nil {
		return false, err
	}
	if err := purgeThere(ctx, target, j, there, wanted); err != nil {
		return false, err
	}
	return true, r.storeStarts(ctx, j, wanted)
}

// saveBeforePurge copies the source's unmirrored records to a quarantine topic if the purge reaches them, because this cluster never had them.
func (r *finisher) saveBeforePurge(ctx context.Context, j *job, wanted []kafka.Offset) (done bool, _ error) {
	img := r.broker.Metadata.Image()
	ranges, reaches := make([]meta.OffsetRange, j.topic.Partitions), false
	for p, to := range wanted {
		if part := stored.PartOf(j.Push, int32(p)); j.method() == pushplan.SameOffsets && p < len(j.Parts) && part.Tail != kafka.NoOffset {
			ownFrom := max(img.Partitions[j.Topic].List[p].GapEnd(), part.Kept+abortMarkers)
			ranges[p] = meta.OffsetRange{From: part.Tail, To: min(part.Base, ownFrom)}
			reaches = reaches || to > part.Tail
		}
	}
	if !reaches {
		return true, nil
	}
	if j.Merged().Overwritten == "" {
		name := quarantine.Name(img, j.topic, j.SinceMs)
		err := r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) { rec.ChangeMerge(func(m *meta.PushDetails) { m.Overwritten = name }) })
		if err != nil {
			return false, err
		}
	}
	r.busy = true
	return r.stager.fetchInto(ctx, j, j.Merged().Overwritten, ranges)
}

// purgeThere moves the log starts of the source forward.
func purgeThere(ctx context.Context, target source.Target, j *job, there pushplan.Target, wanted []kafka.Offset) error {
	purge := func(p int, open source.Open) error {
		remote, err := open(target, kafka.TopicPartition{Topic: j.Target.Name, Partition: int32(p)}, j.Target.ID, true)
		if err != nil {
			return err
		}
		bounds, err := remote.Bounds()
		to := min(wanted[p], bounds.End)
		if err != nil || to <= bounds.Start {
			return err
		}
		why := pushplan.NoPurge(there)
		if bounds.Start < stored.PartOf(j.Push, int32(p)).Kept { // later offsets have only what this failback has written
			why = noPurge(j.Push, there)
		}
		if why != "" {
			return blocked(pushplan.PurgeUndone(j.Target.Name, p, wanted[p], why))
		}
		return remote.DeleteBefore(to)
	}
	errs := make([]error, len(wanted))
	source.Waves{}.Run(ctx, len(wanted), func(p int, open source.Open) {
		if wanted[p] > 0 {
			errs[p] = purge(p, open)
		}
	})
	return cmp.Or(errs...)
}

// storeStarts notes the new log starts of the source, so that no group gets an offset below them.
func (r *finisher) storeStarts(ctx context.Context, j *job, wanted []kafka.Offset) error {
	starts := startsThere(j.Push, int(j.topic.Partitions))
	for p, to := range wanted {
		starts[p] = max(starts[p], to)
	}
	if slices.Equal(starts, j.Merged().Starts) {
		return nil
	}
	return r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) { rec.ChangeMerge(func(m *meta.PushDetails) { m.Starts = starts }) })
}

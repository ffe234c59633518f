package writer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// This file passes the offsets below the log start, and has the target delete them.

// movesStart reports whether the target's log start follows that of this cluster.
func (r *round) movesStart() bool {
	purged := r.rec.Standby.Purges && r.log.Offsets().LogStart > r.stopOffset()
	return (r.rec.Target.Created || purged) && !r.dense() && !configplan.Compacts(r.settledPolicy())
}

// settledPolicy returns the cleanup.policy of a move's target once that applies it, and otherwise "". A topic that compacts refuses fillers.
func (r *round) settledPolicy() string {
	if !r.rec.Merged().Settled {
		return ""
	}
	return cmp.Or(stored.PushedTopic(r.leader.Broker.Metadata.Image(), r.rec), &meta.Topic{}).Configs["cleanup.policy"]
}

func (r *round) stopOffset() kafka.Offset {
	if stop := r.log.Entry().Stop; stop != nil {
		return stop.Offset
	}
	return 0
}

// delaysStart reports whether the target keeps deleted records for now. The groups of a standby are behind, and still need them (rule F16). A few
// deleted offsets then get markers, because fillers must be deleted at once.
func (r *round) delaysStart() bool {
	missed := r.log.Offsets().LogStart - r.Pushed.Local
	return r.standsBy() && (missed < 0 || r.keptUp && missed < pushplan.ManyPurged)
}

// keepsInput reports whether fillers must wait. Deleting them deletes all older records, and a source that is being prepared must first have the
// output of those (rule F16).
func (r *round) keepsInput() bool {
	s := r.leader.Broker.Metadata.Image().Switchovers[r.rec.Link]
	prepares := stored.PolicyOf(r.rec).Standby && !r.rec.Finish && s != nil && s.Return != nil && !s.Return.Finish
	return prepares && r.standsBy() && max(r.bounds.Start, r.passed) < r.Pushed.Target && !plant.On("standby-input-deleted")
}

func (r *round) standsBy() bool {
	isReadyPair := stored.PolicyOf(r.rec).Final && !r.fillsStart() // the fillers of its first copy must go at once
	return (stored.StandsBy(r.rec) || isReadyPair) && stored.StageOf(r.rec) == pushplan.Copying && !stored.FillStep(r.rec).Open()
}

// followStart passes the offsets below the log start, and has the target delete them if the push has created its topic.
func (r *round) followStart() error {
	start := r.log.Offsets().LogStart
	if !r.movesStart() && r.rec.Target.Created && strings.Contains(r.settledPolicy(), "delete") {
		return r.deleteBefore(min(start, r.Compared.Target))
	}
	if !r.movesStart() {
		return nil
	}
	if r.delaysStart() {
		// passed is from an earlier moment, at which a log that has got its history since has still begun at a seam.
		return r.deleteBefore(min(r.passed, max(start, r.log.SourceStart()), r.Compared.Target))
	}
	r.Waits = r.keepsInput()
	if r.Waits {
		return nil
	}
	pass := r.markGap
	if r.fillsStart() {
		pass = r.fillGap
	}
	if err := pass(start); err != nil {
		return err
	}
	return r.deleteBefore(min(start, r.Pushed.Target))
}

// fillGap is markGap with fillers.
func (r *round) fillGap(start kafka.Offset) error {
	if err := r.noteSkipped(start); err != nil {
		return err
	}
	for more := true; more && r.Pushed.Local < start; more = !r.enough() {
		r.keptUp = false
		if err := r.fill(start, func() (int64, error) { return r.fillerTime(start) }); err != nil {
			return err
		}
	}
	return r.drain(0)
}

func (r *round) noteSkipped(start kafka.Offset) error {
	if r.Pushed.Local >= start {
		return nil
	}
	r.Skipped = meta.OffsetRange{From: r.Compared.Local, To: start}
	return r.storeMissed(start)
}

// deletable limits a log start for the standby of a pair. After its stop, hawser's copy removes records by its own retention, and earlier if it
// lacks space. And the copy of a continued topic has begun in the middle (rule B7). In both cases, only what the guard has let go counts (rule B3).
// Fillers must go all the same.
func (r *round) deletable(to kafka.Offset) kafka.Offset {
	hasStopped := r.log.Entry().Stop != nil
	isBuffer := r.rec.Merged().Continued && !plant.On("standby-follows-buffer")
	if !stored.PolicyOf(r.rec).Final || !hasStopped && !isBuffer || r.fillsStart() {
		return to
	}
	var released kafka.Offset
	if !hasStopped {
		released = r.log.Released()
	}
	m := cmp.Or(r.leader.Broker.Metadata.Image().Mirrors[r.rec.Topic], &meta.Mirror{})
	if int(r.partition) < len(m.Released) {
		released = max(released, m.Released[r.partition].Offset) // it also holds if the last cut has truncated the log's end since
	}
	return stored.SpareKept(stored.KeptIn(m.OnlyOnTarget, r.partition), min(to, released))
}

func (r *round) deleteBefore(to kafka.Offset) error {
	to = r.deletable(to)
	if to > max(r.bounds.Start, r.start) {
		if err := cmp.Or(r.drain(0), r.mayWrite()); err != nil {
			return err
		}
		if err := r.remote.DeleteBefore(to); err != nil {
			return err
		}
		r.start, r.producerKeptUntil = to, time.Time{} // Kafka can forget a producer with its last batch
		r.bounds.Start = to
	}
	return nil
}

// fillsStart reports whether those offsets get fillers, and not markers.
func (r *round) fillsStart() bool {
	return stored.FillsStart(r.rec) || stored.FillStep(r.rec).Open() || plant.On("reader-gets-fillers")
}

// markGap uses markers for the offsets up to the log start. It can stop early, when the round's time is over.
func (r *round) markGap(start kafka.Offset) error {
	gap, img := int64(start-r.Pushed.Local), r.leader.Broker.Metadata.Image()
	r.Outrun = gap >= pushplan.ManyPurged && stored.MayRenewCopy(img, r.rec)
	if r.Outrun {
		return errcode.New(mirror.LagNotZero, "the standby gets a new copy, because "+stored.LacksExpired)
	}
	if err := r.noteSkipped(start); err != nil {
		return err
	}
	isTooLarge := gap > moveplan.GapMax && stored.OfMove(r.rec) && !r.dense()
	if isTooLarge && !Acknowledged(img, r.rec, moveplan.GapTooLarge) {
		return errcode.New(mirror.TargetDiffers, fmt.Sprintf("the source has deleted %d offsets before they were copied. The target needs %.1f GB of "+
			"markers to pass them. To go on with those, run %s", gap, float64(gap)/moveplan.GapMax, Acknowledge(img, r.rec, moveplan.GapTooLarge)))
	}
	return r.skipTo(start)
}

// passHole is skipTo for a hole inside the log. After a long outage, hawser's log has one for the offsets that have expired on the source, until the
// guard has let the records before it go. The standby of a pair waits for that, because it then gets a new copy in place of the markers.
func (r *round) passHole(end kafka.Offset) error {
	isLongOutage := end-r.Pushed.Local >= pushplan.ManyPurged && slices.ContainsFunc(r.log.Entry().Jumps, func(j meta.Jump) bool {
		return j.From >= r.Pushed.Local && j.To <= end && j.To-j.From >= pushplan.ManyPurged
	})
	if isLongOutage && stored.MayRenewCopy(r.leader.Broker.Metadata.Image(), r.rec) {
		return errcode.New(mirror.LagNotZero, "the standby may get a new copy, because "+stored.LacksExpired)
	}
	return r.skipTo(end)
}

// storeMissed counts the offsets up to the log start before they are passed. Afterwards, nothing shows that they had records.
func (r *round) storeMissed(start kafka.Offset) error {
	b, missed, p := r.leader.Broker, r.rec.Merged().Missed, int(r.partition)
	isCounted := p < len(missed) && missed[p].Below >= start
	isFirstStart := missed == nil && stored.FillsStart(r.rec) // an earlier version has begun the push
	if !stored.OfMove(r.rec) || isCounted || isFirstStart {
		return nil
	}
	err := b.Metadata.Update(r.ctx, func(img *meta.Image) ([]meta.Change, error) {
		now := img.Pushes[r.rec.ID()]
		if now == nil || now.Run != r.rec.Run {
			return nil, kafka.Errorf(kafka.FencedStateEpoch, "The push has ended.")
		}
		next, list := *now, make([]meta.MissedOffsets, max(len(now.Merge.Missed), p+1))
		copy(list, now.Merge.Missed)
		if list[p].Below >= start {
			return nil, nil
		}
		list[p] = meta.MissedOffsets{Count: list[p].Count + int64(start-max(list[p].Below, r.Pushed.Local)), Below: start}
		next.ChangeMerge(func(m *meta.PushDetails) { m.Missed = list })
		return []meta.Change{meta.PutPush(&next)}, nil
	})
	if err != nil {
		return errcode.Local(fmt.Errorf("store which records were not copied: %w", err))
	}
	return nil
}

// BeginsAt reports whether a replica has reached an offset, and has nothing below it.
func BeginsAt(remote source.Partition, start kafka.Offset) (bool, error) {
	if _, _, err := remote.Fetch(start, kafka.ReadUncommitted); err != nil {
		return false, err
	}
	_, _, err := remote.Fetch(start-1, kafka.ReadUncommitted)
	if kafka.CodeOf(err) == kafka.OffsetOutOfRange {
		return true, nil
	}
	return false, err
}

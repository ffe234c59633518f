package stored

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// A purge or a shorter retention on the live Kafka of a pair waits before it reaches the standby. A switch must not undo it, so it saves the
// standby's records in a quarantine topic, and then ends the wait (rule B3). This file says for which topics and offsets it does that.

// HasWaitingPurge reports whether the standby keeps records or configs of a topic that the live Kafka no longer has.
func HasWaitingPurge(m Mirror) bool {
	return m.Rec.Spared != nil || len(ConfigsOf(m).Held()) > 0
}

// MayRepeatPurge reports whether a switch may end that wait. After a mass deletion, applications need all that the standby has. And a standby
// whose copy has stopped can have other records than the live Kafka had at the same offsets.
func MayRepeatPurge(img *meta.Image, m Mirror) bool {
	isAccident := m.Rec.Spared.Lost() || MassDeletion(img, m.Rec.Link) != nil
	p := PushToStandby(img, m.Rec)
	isCopied := Running(p) && p.Error == "" && StageOf(p) == pushplan.Copying && !FillStep(p).Open()
	mayDiffer := len(m.Rec.Halted) > 0 || m.Rec.Overlap != nil
	return !isAccident && m.State.Steady() && isCopied && !mayDiffer && !isPurgedTable(m)
}

// isPurgedTable is for a table that has had the policy delete only for a purge. Kafka refuses to move the log start of the standby's table.
func isPurgedTable(m Mirror) bool {
	s, policy := m.Rec.Spared, m.Topic.Configs[configplan.CleanupPolicy]
	return s != nil && s.Records != 0 && s.CompactedMs == 0 && configplan.Compacts(policy) && !loss.RetentionOf(func(string) string { return policy }).Deletes
}

// PurgedRecords returns how many records the standby loses at most when the wait of a topic ends. It keeps those that the live Kafka never had,
// although they are below that Kafka's log start.
func PurgedRecords(rec *meta.Mirror) int64 {
	if rec.Spared == nil {
		return 0
	}
	n := rec.Spared.Records
	for p, start := range rec.Spared.Starts {
		n -= int64(start.Offset - SpareKept(KeptIn(rec.OnlyOnTarget, int32(p)), start.Offset))
	}
	return max(n, 0)
}

// PurgedRange returns the offsets of a partition that the standby can lose when the wait ends. onStandby has the bounds of its log there.
func PurgedRange(rec *meta.Mirror, d loss.Deletion, partition int32, onStandby pushplan.Bounds) meta.OffsetRange {
	early, kept := d.Parts[partition], KeptIn(rec.OnlyOnTarget, partition)
	from, to := early.From, SpareKept(kept, early.Deleted)
	switch {
	case d.Compacts:
		to = onStandby.High
	case early.Due > early.Deleted:
		to = early.Due
	}
	for _, r := range kept { // these have outlasted an earlier log start
		if r.From < to {
			from = min(from, r.From)
		}
	}
	from = min(max(from, onStandby.Start), onStandby.High)
	return meta.OffsetRange{From: from, To: max(from, min(to, onStandby.High))}
}

// PurgedTails returns the tails with which a quarantine topic has these ranges of all partitions. begun has the tails of an interrupted attempt, or
// is nil. It reports false if that copy lacks a partition, or begins too late.
func PurgedTails(begun []meta.Tail, ranges []meta.OffsetRange, nowMs int64) (tails []meta.Tail, fits bool) {
	if begun != nil && len(begun) != len(ranges) {
		return nil, false
	}
	for p, r := range ranges {
		t := meta.Tail{Partition: int32(p), AtMs: nowMs, From: r.From}
		if begun != nil {
			t = begun[p]
		}
		if t.From > r.From {
			return nil, false
		}
		t.Cut, t.End = r.To, max(t.End, r.To)
		t.Records = int64(t.Cut - t.From)
		tails = append(tails, t)
	}
	return tails, true
}

// BegunPurge returns the quarantine topic into which an interrupted switch has begun to save the records of a topic.
func BegunPurge(img *meta.Image, m Mirror) (_ Aside, exists bool) {
	for _, a := range SetAside(img, m.Rec.Link) {
		if a.Cause == meta.CausePurged && a.Original == m.Topic.ID && !a.IsSaved() {
			return a, true
		}
	}
	return Aside{}, false
}

// HasPurged reports whether a quarantine topic has records that a switch has deleted on a Kafka, and that no repair has written back.
func (a Aside) HasPurged() bool { return a.Cause == meta.CausePurged && a.IsSaved() && !a.Settled }

// AsSaved returns a quarantine topic whose tails are complete. It has the last copy from now on, so its time begins again.
func (a Aside) AsSaved(nowMs int64) Aside {
	a.Tails, a.SinceMs = slices.Clone(a.Tails), nowMs
	for i := range a.Tails {
		a.Tails[i].Saved = true
	}
	return a
}

// ReleasedUpTo returns the log starts that a switch lets go: those of the live Kafka, as far as the standby had the records when they were saved.
func ReleasedUpTo(rec *meta.Mirror, live []meta.Mark, savedEnds []kafka.Offset) (starts []meta.Mark) {
	for p, start := range live {
		start.Offset = max(min(start.Offset, savedEnds[p]), meta.MarkedOffset(rec.Released, int32(p), start.Truncations))
		starts = append(starts, start)
	}
	return starts
}

package stored

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// In an overlap, the standby of a pair has used an offset that the live Kafka has given to another record. Kafka cannot truncate a log, so the topic
// needs a new copy (rule B4). This file derives from the stored records how far that is, and package overlap does the work.

// OverlapStep is what an overlap needs next.
type OverlapStep int

// The steps, in their order.
const (
	NoOverlap        OverlapStep = iota
	OverlapSaving                // hawser saves the records that only the standby has
	OverlapRepairing             // the operator must confirm the plan of a repair
	OverlapChoosing              // the operator must choose about held-back records
	OverlapMirroring             // hawser mirrors the topic from its beginning
	OverlapReplacing             // hawser deletes the standby's topic, after which an ordinary copy begins
)

// OverlapOf returns the overlap of a mirror topic, or nil. A push that has halted for good has one before that is stored.
func OverlapOf(img *meta.Image, rec *meta.Mirror) *meta.Overlap {
	p := PushToStandby(img, rec)
	if rec.Overlap != nil || !HaltsForGood(p) || p.Target.ID.IsZero() || !NewMirror(rec, nil).State.Steady() {
		return rec.Overlap
	}
	why := "it has records that hawser has not written, or has lost some"
	if p.Error == string(mirror.PushedRecordsTruncated) {
		why = "it has records that the live Kafka has lost"
	}
	return &meta.Overlap{TargetID: p.Target.ID, Why: why}
}

// PushToStandby returns the push of a mirror topic of a pair, or nil.
func PushToStandby(img *meta.Image, rec *meta.Mirror) *meta.Push {
	target := TargetOf(img, rec.Link)
	if target == nil || !IsPair(img.Links[rec.Link]) {
		return nil
	}
	return img.Pushes[meta.PushID(target.ID, rec.Topic)]
}

// OverlapStepOf returns that step for a mirror topic. asides has the quarantine topics of its link.
func OverlapStepOf(img *meta.Image, rec *meta.Mirror, asides []Aside) OverlapStep {
	o := OverlapOf(img, rec)
	hasAny := func(test func(Aside) bool) bool {
		return slices.ContainsFunc(asides, func(a Aside) bool { return a.Original == rec.Topic && test(a) })
	}
	switch {
	case o == nil:
		return NoOverlap
	case !o.Saved:
		return OverlapSaving
	case !o.Confirmed, hasAny(func(a Aside) bool { return a.Owed(img) }):
		return OverlapRepairing
	case hasAny(func(a Aside) bool { return a.Held(img) > 0 }):
		return OverlapChoosing
	case !o.Whole:
		return OverlapMirroring
	}
	return OverlapReplacing
}

// Overlapping lists the mirror topics of a link that have an overlap.
func Overlapping(img *meta.Image, link kafka.TopicID) []Mirror {
	if !IsPair(img.Links[link]) {
		return nil
	}
	return slices.DeleteFunc(Mirrors(img, link), func(m Mirror) bool { return OverlapOf(img, m.Rec) == nil })
}

// AwaitsRepair reports whether the old Kafka of a pair may have records that the live one lacks, and no repair has finished with it since the
// failover. Only a planned switch that has drained every topic needs none.
func AwaitsRepair(img *meta.Image, link kafka.TopicID) bool {
	if !IsPair(img.Links[link]) || StepOf(img, link) != pushplan.StepHere || HasRepairedOutage(img, link) {
		return false
	}
	return !WasDrained(img, link) || slices.ContainsFunc(Mirrors(img, link), func(m Mirror) bool { return m.Rec.Gap > 0 })
}

// WasDrained reports whether the switch of a pair has given the standby all records that the old Kafka had then. Without a fence, that Kafka can
// have got more since, so the switch has still left a gap.
func WasDrained(img *meta.Image, link kafka.TopicID) bool {
	s := img.Switchovers[link]
	if s == nil || !s.Planned || s.Terms != nil && (s.Terms.Damaged || len(s.Terms.Lossy) > 0) {
		return false
	}
	return !slices.ContainsFunc(Mirrors(img, link), func(m Mirror) bool {
		p := MovePush(img, m.Rec)
		hasJoinedLater := m.Rec.Gap > 0 && m.Rec.StateMs > s.StepMs
		return hasJoinedLater || p != nil && EndedEarly(p)
	})
}

// IsRepaired reports whether nothing of a repair keeps the old Kafka of a pair from becoming the standby. The reversal deletes hawser's copies,
// and with them the progress of each repair. So it waits for a delivery of held-back records that has begun, but for no open choice.
func IsRepaired(img *meta.Image, link kafka.TopicID) bool {
	return !AwaitsRepair(img, link) && !IsDelivering(img, link)
}

// IsDelivering reports whether a choice has begun, and some of its held-back records are left.
func IsDelivering(img *meta.Image, link kafka.TopicID) bool {
	return slices.ContainsFunc(SetAside(img, link), func(a Aside) bool { return a.IsChosen(img) && a.Held(img) > 0 })
}

// HasRepairedOutage reports whether a repair has finished with the old Kafka of a pair since its last failover.
func HasRepairedOutage(img *meta.Image, link kafka.TopicID) bool {
	pair, s := img.Links[link], img.Switchovers[link]
	return pair != nil && pair.Pair != nil && s != nil && pair.Pair.RepairedMs != 0 && pair.Pair.RepairedMs >= s.FailoverMs
}

// AddOverlaps adds the overlaps that the operator has confirmed to the copies with which the successor of a pair begins.
func AddOverlaps(copies map[string]*meta.StandbyCopy, overlaps map[string]*meta.Overlap) {
	for name, o := range overlaps {
		next := meta.StandbyCopy{Seam: meta.Seam{TargetID: o.TargetID}}
		if c := copies[name]; c != nil && c.Seam.TargetID == o.TargetID {
			next = *c
		}
		next.Overlap = new(*o)
		if o.From == nil && o.Repaired != nil {
			next.Overlap.From = next.Seam.Ends
		}
		copies[name] = &next
	}
}

// CommonEnd returns the offset up to which the Kafka that a failover has opened has got the log of the old one. It is NoOffset for a partition
// that has not stopped.
func CommonEnd(img *meta.Image, rec *meta.Mirror, partition int32) kafka.Offset {
	stop := StopOf(img, rec.Topic, partition)
	if p := MovePush(img, rec); p != nil && EndedEarly(p) {
		return min(stop, PartOf(p, partition).Local)
	}
	return stop
}

// OutgrowsGap reports whether a partition of the old Kafka, which has this end, cannot be continued after a failover. A log keeps its own records
// where the live Kafka has only markers. A table cannot, because it would keep values that the live Kafka never had.
func OutgrowsGap(img *meta.Image, m Mirror, partition int32, end kafka.Offset) bool {
	if end <= max(CommonEnd(img, m.Rec, partition), 0) {
		return false
	}
	if p := MovePush(img, m.Rec); p != nil && EndedEarly(p) { // the live Kafka may have records of its own from there on
		return true
	}
	return configplan.Compacts(m.Topic.Configs[configplan.CleanupPolicy]) || end > MarkersEnd(img, m.Rec, partition)
}

// HaltsForGood reports whether the push to a standby has stopped in a way that only a new copy can end. p can be nil.
func HaltsForGood(p *meta.Push) bool {
	return Running(p) && (p.Error == string(mirror.PushedRecordsTruncated) || p.Error == string(mirror.TargetDiffers))
}

// LockAgain changes a copy of a push that AwaitsCommand. It stays halted, and a halted push keeps its topic locked.
func LockAgain(p *meta.Push) {
	p.Error, p.ErrorText = string(mirror.TargetDiffers), "the standby's topic was unlocked, and may have records that hawser has not written"
	p.ChangeMerge(func(m *meta.PushDetails) { m.Confirmed = nil })
}

// ReplacesTail reports whether a planned switch waits for the standby to get a new copy of a topic.
func ReplacesTail(img *meta.Image, m Mirror) bool {
	s := img.Switchovers[m.Rec.Link]
	isPreparing := StepOf(img, m.Rec.Link) == pushplan.StepFencing && s.Terms != nil && s.Terms.DrainMs == 0
	return isPreparing && slices.Contains(s.Terms.Replace, m.Topic.Name)
}

// ReplaceTail returns the changes that begin that copy: a confirmed overlap, and a push that halts with its lock. The repair before the reversal
// has decided about the kept records, so no repair offers them again.
func ReplaceTail(img *meta.Image, topic *meta.Topic, nowMs int64) []meta.Change {
	old := img.Mirrors[topic.ID]
	if old == nil || old.Overlap != nil || len(old.OnlyOnTarget) == 0 || !ReplacesTail(img, NewMirror(old, topic)) {
		return nil
	}
	o := meta.Overlap{Why: "it has kept its last records from before an emergency", FoundMs: nowMs, Repaired: make([]kafka.Offset, topic.Partitions)}
	for n := range topic.Partitions {
		for _, kept := range KeptIn(old.OnlyOnTarget, n) {
			o.Repaired[n] = max(o.Repaired[n], kept.To)
		}
	}
	return replaceCopy(img, old, o)
}

// Why hawser replaces a copy without a plan. They are stored as meta.Overlap.Why.
const (
	KeepsDeletedKeys = "it has keys whose tombstones expired before hawser could copy them"
	LacksExpired     = "the live Kafka has deleted so many records before hawser could copy them that a new copy costs less than their markers"
	LacksHistory     = "it has lost old records that the live Kafka keeps"
)

// IsForeignCopy is meta.Overlap.Why for a topic that the creation of its link has found on the standby, and may replace.
const IsForeignCopy = "another replicator has written it, with other offsets"

// MayRenewCopy reports whether hawser may replace the copy of a push for one of those reasons. It must not during a switch, or while the guard keeps
// records that the new copy would lack. A first copy is never replaced, so that cannot repeat itself.
func MayRenewCopy(img *meta.Image, p *meta.Push) bool {
	m := img.Mirrors[p.Topic]
	if m == nil || !PolicyOf(p).Final || StageOf(p) != pushplan.Copying || p.Error != "" || StepOf(img, m.Link).Open() {
		return false
	}
	return !InFirstCopy(p) && m.Overlap == nil && m.Spared == nil && len(m.Halted) == 0
}

// RenewCopy returns the changes that begin that. Below the offsets common, the standby has only records of the live Kafka, so they need no repair.
func RenewCopy(img *meta.Image, p *meta.Push, why string, common []kafka.Offset, nowMs int64) []meta.Change {
	if !MayRenewCopy(img, p) {
		return nil
	}
	m := *img.Mirrors[p.Topic]
	if why == LacksHistory {
		NoteUndone(&m, UndonePurge, time.UnixMilli(nowMs))
	}
	return replaceCopy(img, &m, meta.Overlap{Why: why, FoundMs: nowMs, From: common})
}

// replaceCopy returns the changes that store a confirmed overlap, and halt the push with its lock.
func replaceCopy(img *meta.Image, old *meta.Mirror, o meta.Overlap) []meta.Change {
	p := PushToStandby(img, old)
	if !Running(p) || p.Error != "" {
		return nil
	}
	rec, halted := *old, *p
	o.TargetID, o.Confirmed = p.Target.ID, true
	rec.Overlap = &o
	halted.Error, halted.ErrorText = string(mirror.TargetDiffers), "the standby gets a new copy of the topic, because "+o.Why
	return []meta.Change{meta.PutMirror(&rec), meta.PutPush(&halted)}
}

// HistoryOf returns the quarantine topic that has the older records of a deleted topic, or is getting them.
func (a Aside) HistoryOf(img *meta.Image) (_ Aside, exists bool) {
	for _, other := range SetAside(img, a.Link) {
		if other.Cause == meta.CauseHistory && other.Original == a.Topic.ID {
			return other, true
		}
	}
	return Aside{}, false
}

// IsSaved reports whether a quarantine topic has all records of its tails.
func (a Aside) IsSaved() bool {
	return !slices.ContainsFunc(a.Tails, func(t meta.Tail) bool { return !t.Saved })
}

// LacksHistory reports whether hawser's copy of a deleted topic lacks its older records, and no quarantine topic has them. Only the standby may
// have them then, so its topic must stay (rule B3). If they do not fit on hawser, it stays until a repair has given them to the live Kafka.
func (a Aside) LacksHistory(img *meta.Image) bool {
	if a.Whole == nil || a.Whole.Mirror.Seam == nil && !HasFreed(img, a.Topic.ID) {
		return false
	}
	if a.OnlyOnKafka {
		isDelivered := a.Settled || len(a.Awaited) > 0
		return !isDelivered || a.Owed(img)
	}
	history, exists := a.HistoryOf(img)
	return !exists || !history.IsSaved()
}

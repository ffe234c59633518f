package stored

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

// This file says who may use the copy that a push makes.

// FillsStart reports whether a push uses up the offsets below the log start with fillers, because no consumer is meant to read its target yet
// (rule F12). A failback waits until its topic has no consumers anyway.
func FillsStart(p *meta.Push) bool {
	m := p.Merged()
	isUnguarded := OfMove(p) && !p.NoLock && !m.HidesStart // below feature level 8, only this and Settled tell
	return p.Failback || !m.Readable && !m.Settled && !isUnguarded
}

// InFirstCopy reports whether no reader may be sent to the target of a push yet.
func InFirstCopy(p *meta.Push) bool {
	return LockedOf(p).Unread || OfMove(p) && MethodOf(p).KeepsOffsets() && !p.Merged().Settled
}

// StillDeniesRead reports whether a move has yet to lift the lock that hid its fillers. A topic that has stopped loses it with the rest.
func StillDeniesRead(p *meta.Push) bool {
	isLifting := OfMove(p) && !p.NoLock && !p.Finish
	return isLifting && !LockedOf(p).Unread && slices.ContainsFunc(PlanACLs(p.Target.Lock), aclplan.ACL.IsReadLock)
}

// MayBeLive is the error of a push that AwaitsCommand.
const MayBeLive = string(mirror.TargetMayBeLive)

// AwaitsCommand reports whether the topic of a move may have opened on its target while this cluster was away. Nothing of it may change there
// (rule F26). p can be nil.
func AwaitsCommand(p *meta.Push) bool { return Running(p) && p.Error == MayBeLive }

// OutlivesCopy reports whether a fence is that of a topic which a move has let go. The topic may be live on the target even if the link mirrors it
// again, so only a command lifts that fence. f can be nil.
func OutlivesCopy(img *meta.Image, f *meta.Fence) bool {
	return f != nil && img.Topics[f.Topic] == nil && TargetName(img.Links[f.Link]) != ""
}

// HasLostMove reports whether the topic of a move's push is no longer meant for its target, so that the push is about to be canceled.
func HasLostMove(img *meta.Image, p *meta.Push) bool {
	if IsHidden(img.Links[p.Link]) && ReturnIn(ServedReturn(img, p), ReturnCanceling) {
		return true
	}
	return OfMove(p) && !Moves(img, img.Mirrors[p.Topic], p.Link)
}

// StopOf returns where the mirroring of a partition has stopped, or NoOffset.
func StopOf(img *meta.Image, topic kafka.TopicID, partition int32) kafka.Offset {
	states := img.Partitions[topic]
	if states == nil || int(partition) >= len(states.List) || states.List[partition].Stop == nil {
		return kafka.NoOffset
	}
	return states.List[partition].Stop.Offset
}

// MayOpenDiverged reports whether the source of a move has lost records that the target has, and a failover can open that copy as it is. Fillers
// would reach consumers, so a copy with those stays closed. The standby of a pair also opens with records of another producer. p can be nil.
func MayOpenDiverged(p *meta.Push) bool {
	if !Running(p) || LockedOf(p).Unread {
		return false
	}
	hasOverlap := PolicyOf(p).Final && StageOf(p).Writes() && (HaltsForGood(p) || AwaitsCommand(p))
	return p.Error == string(mirror.PushedRecordsTruncated) || hasOverlap
}

// EndedEarly reports whether the topic of a move has opened as the target had it. Only a repair adds the other records of this cluster.
func EndedEarly(p *meta.Push) bool { return p.Merged().Left || p.Merged().Diverged }

// LeftHere returns the mirrored offsets that no push and no repair has taken, if the push has EndedEarly, and the topic has stopped (rule F26).
func LeftHere(img *meta.Image, p *meta.Push, partition int32) (_ meta.OffsetRange, is bool) {
	from, stop := PartOf(p, partition).Local, StopOf(img, p.Topic, partition)
	if !EndedEarly(p) || stop == kafka.NoOffset {
		return meta.OffsetRange{}, false
	}
	from = max(from, ReplayOf(img, p.Topic, partition, p.Topic, from).Done.Next)
	return meta.OffsetRange{From: min(from, stop), To: stop}, true
}

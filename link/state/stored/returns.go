package stored

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// A topic that has moved can return to its source. Two hidden links do that work as a second move, so for a while four links know the topic.
// This file lets each of them find the return, and the records of the others. Package link/state/wayback explains the procedure.

// The stages of a return. They are stored, so they never change.
const (
	ReturnSaving     = "SAVING"     // with --recreate: the records that only the source has go to a quarantine topic
	ReturnRecreating = "RECREATING" // the source's topic is deleted, and created again
	ReturnCopying    = "COPYING"    // the source gets the new records, while applications still write to the target
	ReturnLocking    = "LOCKING"    // the target is closed, and its last records are read
	ReturnOpening    = "OPENING"    // the source gets the group offsets, and loses its lock
	ReturnReleasing  = "RELEASING"  // the source is open. This cluster replaces its copies by a new mirror topic
	ReturnRejoining  = "REJOINING"  // the move compares the target, and locks it with a push of its own
	ReturnComplete   = "COMPLETE"
	ReturnCanceling  = "CANCELING"
	ReturnAbandoning = "ABANDONING" // the operator has canceled it although the source may have opened
	ReturnCanceled   = "CANCELED"
)

// ReturnIn reports whether a return is in one of some stages. ret can be nil.
func ReturnIn(ret *meta.TopicReturn, stages ...string) bool {
	return ret != nil && slices.Contains(stages, ret.Stage)
}

// ReturnRuns reports whether a return has work left. ret can be nil.
func ReturnRuns(ret *meta.TopicReturn) bool {
	return ret != nil && !ReturnIn(ret, ReturnComplete, ReturnCanceled)
}

// HasReturned reports whether a return has opened the source. ret can be nil.
func HasReturned(ret *meta.TopicReturn) bool {
	return ReturnIn(ret, ReturnReleasing, ReturnRejoining, ReturnComplete)
}

// LivesOnTarget reports whether a return that has not completed is about a topic that has begun on the target. The source has at most the return's
// own copy of it, which the move must not mirror. ret can be nil.
func LivesOnTarget(ret *meta.TopicReturn) bool {
	return ret != nil && ret.Stage != ReturnComplete && ret.Copy.IsZero() && (ret.SourceID.IsZero() || !ret.Replacement.IsZero())
}

// HasPushesOrReturns reports whether a list of pushes and failbacks can have an entry. A return has no push while this cluster replaces its copies,
// or after it was abandoned.
func HasPushesOrReturns(img *meta.Image) bool {
	for _, link := range img.Links {
		if len(link.Returns) > 0 {
			return true
		}
	}
	return len(img.Pushes) > 0
}

// ReturnLinkName returns the name of the hidden link that mirrors the target of a move.
func ReturnLinkName(move kafka.TopicID) string { return "hawser.back." + move.String() }

// ReturnLink returns that link, or nil. Its own target is the source of the move.
func ReturnLink(img *meta.Image, move kafka.TopicID) *meta.Link {
	if link := img.Links[img.LinkIDs[ReturnLinkName(move)]]; IsHidden(link) {
		return link
	}
	return nil
}

// ReturnOf returns the last return of a topic, or nil. link is the move or one of its hidden links, and topic is the name on both Kafkas.
func ReturnOf(img *meta.Image, link kafka.TopicID, topic string) *meta.TopicReturn {
	move := img.Links[link]
	if move != nil && !move.ReturnOf.IsZero() {
		move = img.Links[move.ReturnOf]
	}
	if move == nil {
		return nil
	}
	return move.Returns[topic]
}

// ReturnOfCopy returns the return that has begun since a mirror topic has moved, or nil.
func ReturnOfCopy(img *meta.Image, rec *meta.Mirror) *meta.TopicReturn {
	if ret := ReturnOf(img, rec.Link, rec.SourceTopic); ret != nil && ret.Copy == rec.Topic {
		return ret
	}
	return nil
}

// WithPresentSource is for a return with --recreate that was canceled after it had replaced the source's topic. A forgotten producer then writes to
// the new topic, after the copies that the return has left there. It returns the record of a moved topic with the ID of that topic, or rec itself.
func WithPresentSource(img *meta.Image, rec *meta.Mirror) *meta.Mirror {
	ret := ReturnOfCopy(img, rec)
	if ret == nil || ret.Replacement.IsZero() {
		return rec
	}
	present := *rec
	present.SourceTopicID = ret.Replacement
	return &present
}

// ReplacedFrom returns the offset from which a partition of such a topic can have records of producers. It takes the place of the stop.
func ReplacedFrom(img *meta.Image, rec *meta.Mirror, partition int32) (_ kafka.Offset, isReplaced bool) {
	ret := ReturnOfCopy(img, rec)
	if ret == nil || ret.Replacement.IsZero() {
		return 0, false
	}
	if int(partition) >= len(ret.Copied) {
		return 0, true
	}
	return ret.Copied[partition], true
}

// ServedReturn returns the running return that a push belongs to, or nil. That is the push to the source, or the next one to the target.
func ServedReturn(img *meta.Image, p *meta.Push) *meta.TopicReturn {
	if ret := ReturnOf(img, p.Merged().Move, p.Target.Name); ReturnRuns(ret) && ret.Copy != p.Topic {
		return ret
	}
	return nil
}

// opposite returns the move that goes the other way: the hidden one for a move, and the move for the hidden one. It is zero if there is none.
func opposite(img *meta.Image, move kafka.TopicID) (id kafka.TopicID) {
	if link := img.Links[move]; IsHidden(link) {
		return link.ReturnOf
	}
	if back := ReturnLink(img, move); back != nil {
		return back.ID
	}
	return id
}

// RelievedFence returns the fence that the lock of a push takes the place of, or nil. A return or a reversal closes a Kafka first by the fence
// of one link, and then by the lock of another. The push cannot write until that fence is gone.
func RelievedFence(img *meta.Image, p *meta.Push) *meta.Fence {
	if ServedReturn(img, p) == nil {
		return inheritedFence(img, p)
	}
	return img.Fences[meta.FenceID(opposite(img, p.Merged().Move), p.Target.Name)]
}

// RelievingPush is the reverse of RelievedFence.
func RelievingPush(img *meta.Image, f *meta.Fence) *meta.Push {
	if IsReplaced(img.Links[f.Link]) {
		return inheritingPush(img, f)
	}
	if !ReturnRuns(ReturnOf(img, f.Link, f.Name)) {
		return nil
	}
	for _, p := range img.Pushes {
		if p.Target.Name != f.Name || StageOf(p).Ended() {
			continue
		}
		if relieved := RelievedFence(img, p); relieved != nil && relieved.Link == f.Link {
			return p
		}
	}
	return nil
}

// Beginning is what a new mirror topic knows about the target of its link, because an earlier procedure has compared both Kafkas.
type Beginning struct {
	// Continues says that the target has the topic already. So the mirror topic must skip nothing, whatever mirror.start.offset.spec says.
	Continues bool
	// These are the fields of meta.Mirror.
	Seam                       *meta.Seam
	OnlyOnSource, OnlyOnTarget []meta.KeptRange
	Overlap                    *meta.Overlap
}

// BeginningOf returns that for a topic of a link's source. Whoever creates the mirror topic gets it, also auto-mirroring.
func BeginningOf(img *meta.Image, link kafka.TopicID, topic string, id kafka.TopicID) Beginning {
	if c := CopyOn(img.Links[link], topic); c != nil {
		return beginningOfCopy(c, id)
	}
	ret := ReturnOf(img, link, topic)
	switch {
	case ReturnRuns(ret) && IsHidden(img.Links[link]):
		return Beginning{OnlyOnTarget: ret.Kept}
	case !ReturnIn(ret, ReturnReleasing):
		return Beginning{}
	case ret.Seam == nil || ret.Seam.SourceID != id:
		return Beginning{Continues: true}
	}
	return Beginning{Continues: true, Seam: ret.Seam, OnlyOnSource: ret.Kept}
}

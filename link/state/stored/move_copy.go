package stored

import (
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

// Package wayback decides how a topic that has moved returns to the source of its move. It has no clock and no I/O. Package
// link/switchover/back carries out its steps. "Source" and "target" are always those of the move.
//
// A return is a second move in the other direction, over two hidden links. Its record stores the intent and a stage. Next looks at what exists,
// and names the one step that is missing, so a crash at any moment only repeats a step.
//
// # Invariants
//
// They are rule F35.
//
//  1. At most one Kafka accepts writes. A fence goes only when a lock has taken its place, and a lock only when the other Kafka is closed.
//  2. The target is closed before its last records are read.
//  3. Both Kafkas are closed only for a limited time. After that, the return is canceled, unless the source may have opened.
//     Then only the operator can abandon it, which gives up the first invariant, as a failover does.
//  4. The push to the source decides between opening and canceling, because its one record cannot reach both stages.
//  5. The move's own copy of the topic stays until the source is open. So a cancellation has nothing to rebuild but the fence.
//
// # Example
//
// orders has moved at offset 100, and is fenced on the source. The target has got 40 more records.
//
//	stage       source             target             this cluster
//	COPYING     fence, then lock   open               mirrors the target from offset 99, and pushes 100 to 139
//	LOCKING     lock               fence              finds that the target still ends at 140
//	OPENING     lock, then open    fence              commits the group offsets on the source
//	RELEASING   open               fence              deletes both copies, and mirrors the source from offset 139
//	REJOINING   open               fence, then lock   compares that record, and continues the target's log
package wayback

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// ClosedMax limits each of the two stages in which neither Kafka accepts writes.
const ClosedMax = time.Minute

// Topic is a return, with the records that belong to it. Each of those is nil if it does not exist.
type Topic struct {
	Name string
	*meta.TopicReturn
	// Back mirrors the target, and ToSource is its push.
	Back     *meta.Mirror
	ToSource *meta.Push
	// Moved is the move's stopped copy. Again is the mirror topic that replaces it, and ToTarget is the push of that one.
	Moved, Again *meta.Mirror
	ToTarget     *meta.Push

	SourceFence, TargetFence *meta.Fence

	// HasTarget is false if the operator has taken the target from the move.
	HasTarget bool
	// Overdue says that the topic has been in its stage for ClosedMax, while hawser was running.
	Overdue bool
	// Refusal is why the topic's push cannot begin, if that has lasted for some time.
	Refusal string
}

// Step is what a return does next.
type Step int

// The steps. Those that end a stage store the next one.
const (
	Wait Step = iota
	LiftTargetFence
	Cancel
	MirrorTarget
	FenceSource
	Save     // ends SAVING
	Recreate // ends RECREATING
	LiftSourceFence
	AwaitQuiet // ends COPYING, for the whole wave
	FenceTarget
	ReadLast // ends LOCKING, for the whole wave
	HandOver
	Open // ends OPENING
	DeleteCopies
	MirrorSource
	Rejoin   // ends RELEASING
	Complete // ends REJOINING
	Resume   // returns to OPENING, because the cancellation came too late
	DropFillers
	DeleteBack
	EndCancel
)

// Next returns the next step of a topic.
func Next(t Topic) Step {
	if t.Failure() != "" {
		return Cancel
	}
	switch t.Stage {
	case stored.ReturnSaving:
		return t.saving()
	case stored.ReturnRecreating:
		return Recreate
	case stored.ReturnCopying:
		return t.copying()
	case stored.ReturnLocking:
		return t.locking()
	case stored.ReturnOpening:
		return t.opening()
	case stored.ReturnReleasing:
		return t.releasing()
	case stored.ReturnRejoining:
		return t.rejoining()
	case stored.ReturnCanceling:
		return t.canceling()
	case stored.ReturnAbandoning:
		return t.abandoning()
	}
	return Wait
}

// MayHaveOpened reports whether applications may be writing to the source.
func (t Topic) MayHaveOpened() bool {
	isUnlocking := t.Back != nil && t.Back.Move != nil && t.Back.Move.Opened
	return isUnlocking || stored.HasReturned(t.TopicReturn) || t.Stage == stored.ReturnAbandoning
}

// OpenedAt returns where both logs ended when the source opened. It is nil if they were empty, or if that is not certain.
func (t Topic) OpenedAt() *meta.Seam {
	if !stored.Pushed(t.ToSource) || stored.EndedEarly(t.ToSource) || t.ToSource.Target.ID.IsZero() {
		return nil
	}
	seam := &meta.Seam{SourceID: t.ToSource.Target.ID, TargetID: t.TargetID, AtMs: t.StageMs}
	for _, part := range t.ToSource.Parts {
		seam.Ends = append(seam.Ends, part.Target)
	}
	if !slices.ContainsFunc(seam.Ends, func(end kafka.Offset) bool { return end > 0 }) {
		return nil
	}
	return seam
}

// ClosesTarget reports whether the return has begun its switch, and has not opened the source yet.
func (t Topic) ClosesTarget() bool {
	return stored.ReturnIn(t.TopicReturn, stored.ReturnLocking, stored.ReturnOpening)
}

// Failure says why hawser must cancel the return. It is empty if the return can go on.
func (t Topic) Failure() string {
	switch {
	case !stored.ReturnRuns(t.TopicReturn), t.Stage == stored.ReturnCanceling, t.MayHaveOpened():
	case t.Back != nil && t.Back.State == mirror.Failed.String():
		return "Hawser cannot read the target's topic any more: " + t.Back.ErrorText
	case t.Back != nil && t.Back.SourceTopicID != t.TargetID:
		return "The topic was deleted on the target, and created again."
	case t.ToSource != nil && t.ToSource.Error != "" && !stored.AwaitsCommand(t.ToSource):
		return "The copy to the source has failed. " + t.ToSource.ErrorText
	case !t.HasTarget:
		return "The link has no target any more."
	case t.Refusal != "":
		return t.Refusal
	case t.Overdue && t.Stage == stored.ReturnLocking:
		return "The target could not be closed and read to its end in time."
	case t.Overdue && t.ClosesTarget():
		return "The source could not become writable in time."
	}
	return ""
}

func isFenced(f *meta.Fence) bool { return f != nil && f.State == string(aclplan.Fenced) }

// stands reports whether a fence exists, and nobody has asked to lift it.
func stands(f *meta.Fence) bool { return f != nil && f.State != string(aclplan.FenceLifting) }

// hasLock reports whether all brokers show the lock of a push.
func hasLock(p *meta.Push) bool { return stored.Running(p) && stored.StageOf(p) != pushplan.Locking }

func (t Topic) saving() Step {
	switch {
	case t.Back == nil:
		return MirrorTarget
	case t.LocksSource && !stands(t.SourceFence):
		return FenceSource
	case t.LocksSource && !isFenced(t.SourceFence):
		return Wait
	}
	return Save
}

func (t Topic) copying() Step {
	switch {
	case t.Back == nil:
		return MirrorTarget
	case (hasLock(t.ToSource) || plant.On("fence-lifted-before-lock")) && stands(t.SourceFence):
		return LiftSourceFence
	case t.Finish && stored.StageOf(t.ToSource) == pushplan.Copying:
		return AwaitQuiet
	}
	return Wait
}

func (t Topic) locking() Step {
	switch {
	case t.LocksTarget && !stands(t.TargetFence):
		return FenceTarget
	case t.LocksTarget && !isFenced(t.TargetFence), t.Back == nil:
		return Wait
	}
	return ReadLast
}

func (t Topic) opening() Step {
	switch {
	case stored.Pushed(t.ToSource):
		return Open
	case t.Back != nil && t.Back.Move == nil:
		return HandOver
	}
	return Wait
}

func (t Topic) releasing() Step {
	switch {
	case t.Moved != nil, t.Back != nil:
		return DeleteCopies
	case t.Again == nil && t.HasTarget:
		return MirrorSource
	}
	return Rejoin
}

func (t Topic) rejoining() Step {
	hasLeftMove := t.Again == nil || !t.HasTarget
	switch {
	case !hasLock(t.ToTarget) && !stored.Pushed(t.ToTarget) && !hasLeftMove:
		return Wait
	case stands(t.TargetFence):
		return LiftTargetFence
	case t.TargetFence != nil:
		return Wait
	}
	return Complete
}

// canceling opens the target first, because that needs no answer of the source.
func (t Topic) canceling() Step {
	isUndoing := stored.StageOf(t.ToSource) == pushplan.Canceling
	switch {
	case t.MayHaveOpened():
		return Resume
	case stored.Running(t.ToSource): // its runner cancels it
		return Wait
	case stands(t.TargetFence):
		return LiftTargetFence
	case t.Fence != nil && !stands(t.SourceFence):
		return FenceSource
	case t.Fence == nil && stands(t.SourceFence):
		return LiftSourceFence
	case isUndoing && t.Recreate != nil && stored.FillStep(t.ToSource).MayShow():
		return DropFillers
	case isUndoing, t.TargetFence != nil:
		return Wait
	case t.Back != nil:
		return DeleteBack
	}
	return EndCancel
}

package switching

import (
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// An emergency failover stores its fences when all topics accept writes, or after lateFence.
	lateFence = 10 * time.Second
	// followMax is how long a reversal waits for the other cluster to mirror the topics.
	followMax = 10 * time.Second
)

// promote opens the topics after the drain. It does not need the source, unless a promotion or reversal must still stop its producers.
func (d *stepping) promote() {
	if d.awaitsReturn() {
		return
	}
	terms := d.terms()
	steady := those(d.Topics, func(t Topic) bool { return t.State.Steady() })
	// Feature level 3 has synced the last group offsets only in this step.
	unsynced := d.Record.Terms == nil && d.since(max(d.Record.StepMs, d.Memory.SinceMs)) < terms.Pause()
	if d.stopsProducers() || unsynced {
		verb := PromoteTopics
		if d.Settings.TwoWay {
			verb = ReverseTopics
		}
		if d.awaitsFor(verb, names(steady, in(mirror.Active, mirror.Paused))) {
			return
		}
		steady = those(steady, in(mirror.Failed))
	}
	sealed := func(t Topic) bool { // rule S3
		return t.Fence != nil && aclplan.FenceState(t.Fence.State) == aclplan.Fenced && d.Record.Terms != nil && !terms.MayLoseAny(t.Name)
	}
	if d.awaitsFor(StopDrained, names(steady, sealed)) || d.awaitsFor(StopTopics, names(steady, not(sealed))) {
		return
	}
	if d.Settings.TwoWay {
		awaited := func(t Topic) bool { return !d.MirroredThere[t.Name] && d.since(t.Rec.StateMs) < followMax }
		if d.needs(Action{Verb: AskOther}) || slices.ContainsFunc(d.Topics, awaited) {
			return
		}
	}
	d.arrive()
}

// stop opens the topics without the source.
func (d *stepping) stop() {
	begun := time.UnixMilli(max(d.Record.StepMs, d.Memory.SinceMs))
	if d.awaitsReturn() || d.needsUrgentPurges(begun.Add(urgentSaveMax)) {
		return
	}
	if cut := d.cut(); len(cut.Topics) > 0 {
		if d.rests() || d.awaitsLastWrites(cut) || d.needs(cut) {
			return
		}
		switch why := d.Results[StopAtCut].Text; {
		case why == "":
		case cut.AsOfMs != 0: // the present state is what the operator wants to get away from
			d.stuck(Note{Kind: NoEarlierState, Text: why}, obstacle.PresentState)
			d.retryLater()
			return
		default:
			d.Record.Consistent = false
			d.store(Amended).Warnings = []Note{{Kind: TornAfterAll, Text: why}}
			return
		}
	}
	if len(d.Cut.Unproven) > 0 && d.Record.Consistent { // the cut was planned again, and the report must have what it did
		d.Record.Consistent = false
		d.store(Amended).Warnings = []Note{{Kind: Unproven, Text: strings.Join(d.Cut.Unproven, " ")}}
		return
	}
	// A failover that removes records stops its other topics itself, also after a crash.
	rewinding := slices.ContainsFunc(d.Topics, func(t Topic) bool { return stored.Rewinding(t.Rec) && !t.Rec.Rewind.Done })
	if d.awaitsFor(StopTopics, names(d.Topics, func(t Topic) bool {
		if t.returns() {
			return !t.Failback.Stop
		}
		return t.mirrors() && t.State != mirror.Stopping && !d.hasReturnedSince(t) && !(rewinding && cuttable(t, d.terms().AsOfMs))
	})) {
		return
	}
	if d.Record.Fence && d.since(d.Record.StepMs) > lateFence { // one topic that cannot stop must not leave the others unfenced
		d.fenceWritable()
	}
	d.arrive()
}

// cut returns the action that chooses the state of the topics. It has no topics if that is not wanted, or has begun.
func (d *stepping) cut() Action {
	a := Action{Verb: StopAtCut, AsOfMs: d.terms().AsOfMs, Consistent: d.Record.Consistent}
	begun := slices.ContainsFunc(d.Topics, func(t Topic) bool {
		return t.Rec.StateMs >= d.Record.StepMs && !t.State.Steady() && (a.AsOfMs == 0 || t.Rec.Rewind != nil)
	})
	if !begun && (a.Consistent || a.AsOfMs != 0) {
		a.Topics = names(d.Topics, func(t Topic) bool { return cuttable(t, a.AsOfMs) })
	}
	return a
}

// cuttable reports whether a failover can choose the state of a topic. Without a time, one that has failed would hold all others back to its
// last record.
func cuttable(t Topic, asOfMs int64) bool {
	if asOfMs == 0 {
		return t.State.Steady() && t.State != mirror.Failed
	}
	return t.State.Steady() && t.Rec.Window != nil && t.Rec.Window.SinceMs <= asOfMs
}

// arrive ends a failover once all topics accept writes.
func (d *stepping) arrive() {
	if d.isPair() {
		d.arriveOnStandby()
		return
	}
	if d.stopsForTarget() {
		d.arriveOnTarget()
		return
	}
	if !slices.ContainsFunc(d.Topics, func(t Topic) bool { return t.mirrors() || stored.FailingBack(d.Image, t.Topic.ID) }) && !d.awaitsACLs() {
		d.store(Opened)
	}
}

// fenceWritable fences the source of each topic that can take records here. It reports whether there is no other.
func (d *stepping) fenceWritable() (done bool) {
	open := func(t Topic) bool { return t.Fence == nil || aclplan.FenceState(t.Fence.State) == aclplan.FenceLifting } // that of an earlier attempt
	todo := those(d.Topics, func(t Topic) bool { return open(t) && !t.returns() && in(mirror.Stopping, mirror.Stopped)(t) })
	if d.isMove() { // a topic that had moved before can be on its way back, or have had --no-fence
		todo = those(todo, func(t Topic) bool { return t.Rec.StateMs >= d.Record.StepMs })
	}
	if len(todo) > 0 && d.needs(Action{Verb: AskHere}) {
		return false
	}
	able := names(todo, func(t Topic) bool { return d.Here[t.Name].Unwritable == "" })
	if len(able) > 0 && d.awaits(Action{Verb: FenceTopics, Topics: able, Principal: d.terms().Principal}) {
		return false
	}
	if len(able) < len(todo) {
		d.wait(aboutEach(CannotWrite, d.unwritable(todo)))
	}
	return len(able) == len(todo)
}

// stayHere looks after the fences while this cluster is live, and notices if commands for single topics have returned all of them.
func (d *stepping) stayHere() {
	d.Idle = true
	stays := func(t Topic) bool { return !follows(t) && t.State != mirror.Failed }
	switch {
	case d.awaitsAside(names(d.Topics, neverCreated)):
	case (len(d.Topics) > 0 || d.released()) && !slices.ContainsFunc(d.Topics, stays):
		if !d.awaitsAside(d.away(nil).created) {
			d.finish()
		}
	case d.awaitsFor(Abandon, names(d.Topics, func(t Topic) bool { return returnsWithLink(t) && !t.Failback.Stop })):
	case d.Record.Fence:
		if d.fenceWritable() {
			d.Record.Fence = false
			d.Record.Unfenced = d.Fencing.Refusal
			d.store(Amended)
		}
	case d.Settings.TwoWay && d.awaitsUnfencing():
	case d.forgetsFences():
	case d.isPair():
		d.reversePair()
	}
}

func returnsWithLink(t Topic) bool { return t.returns() && stored.PolicyOf(t.Failback).Together }

// EmptyFence reports whether a fence has never reached the source.
func EmptyFence(f *meta.Fence) bool {
	return len(f.ACLs) == 0 && aclplan.FenceState(f.State) == aclplan.FencePending
}

// forgetsFences drops fences that were stored while the source was down, if that has turned out to have no authorizer. It reports whether the
// look ends.
func (d *stepping) forgetsFences() bool {
	switch {
	case !slices.ContainsFunc(d.Fences, EmptyFence):
		return false
	case d.needs(Action{Verb: Observe}), d.sourceAnswers() && d.needs(Action{Verb: AskFence}):
		return true
	case !d.Fencing.NoAuthorizer:
		return false
	case d.Record.Unfenced == "":
		d.store(Amended).Unfenced = &Note{Kind: NoAuthorizer}
		return true
	}
	return d.awaits(Action{Verb: ForgetFences})
}

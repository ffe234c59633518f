package switching

import (
	"cmp"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

// phase says which cluster is live, and which switch runs.
type phase int

const (
	standingBy     phase = iota // the source is live
	sourceDown                  // it was, and does not answer
	failingOver                 // to this cluster
	failedOver                  // this cluster is live, and nothing is copied back
	split                       // each cluster is live for some topics
	copying                     // back to the source
	prepared                    // that copy keeps up, and waits for a command
	unlocked                    // that copy has stopped, because the source has lost its lock
	switchingBack               // no cluster accepts writes
	opening                     // the source is live again, and this cluster begins to mirror it
	released                    // the source was made live without this cluster
	topicsReleased              // the same with single topics, for all that were live here
	liveOfTwo                   // this cluster is live, and the other one is a hawser
	restoring                   // it follows that one, to take the topics back
	reversing                   // it takes them back

	// A link that is no standby has the phase of its purpose, unless a switch runs.

	migrating
	sharing
	mirroring // without a purpose
)

func (p phase) isOfPurpose() bool { return p >= migrating }

func (p phase) in(list ...phase) bool { return slices.Contains(list, p) }

// returns reports whether a failback is on its way.
func (p phase) returns() bool {
	return p.in(copying, unlocked, switchingBack, opening, restoring, reversing)
}

// phaseOfLink returns the phase that the link has as a standby.
func (j *judging) phaseOfLink() phase {
	if j.isPair() {
		return j.phaseOfPair()
	}
	s := j.link
	topicsReturn := j.count(j.failsBack) > 0
	switch {
	case s.released() && j.TopicsHere > 0:
		return released
	case s.Step.Returns() && j.Observed.Standby.Unlocked:
		return unlocked
	case s.Step.Fences(), s.opensOnStandby():
		return failingOver
	case s.Step == pushplan.StepRestoring:
		return restoring
	case s.Step == pushplan.StepReversing:
		return reversing
	case s.Step == pushplan.StepOpening:
		return opening
	case s.Step == pushplan.StepSwitching:
		return switchingBack
	case j.waitsForSwitch() && j.standbyLag().Kind == None:
		return prepared
	case s.Step == pushplan.StepCopying, topicsReturn && (!s.Step.Open() || j.TopicsOnSource == 0):
		return copying
	case s.Settings.TwoWay && j.TopicsOnSource == 0:
		return liveOfTwo
	case j.TopicsHere > 0 && j.TopicsOnSource > 0 && (!s.Settings.TwoWay || s.Step.Open()):
		return split
	case j.TopicsOnSource == 0 && (len(j.topics) > 0 || s.Step.Open()):
		return failedOver
	case j.sourceIsDown() && len(j.topics)+len(s.returnable(0)) > 0:
		return sourceDown
	}
	return standingBy
}

func (j *judging) failsBack(t Topic) bool { return j.copied(t) && !j.Seen[t.Name].Stage.Ended() }

// phaseOfPurpose returns the phase of a link that is no standby. It does not apply while the status must see a switch through.
func (j *judging) phaseOfPurpose() (own phase, applies bool) {
	row := j.link.Settings.Purpose
	applies = row.Headline != "" && !j.isSwitch()
	switch {
	case row.Moves:
		return migrating, applies
	case row.Explicit:
		return sharing, applies
	}
	return mirroring, applies
}

// isSwitch reports whether the user's commands have begun something that the status must see through, whatever the link is for.
func (j *judging) isSwitch() bool {
	s := j.link
	// The failback of one team's topics must not hide those of the others.
	onlyTopicsReturn := j.phase == copying && !s.Step.Open() && s.Settings.Purpose.Explicit
	switch {
	case j.phase == failingOver && s.isMove(): // its rows say what each topic waits for
		return false
	case j.phase.returns() && !onlyTopicsReturn, j.phase.in(released, failingOver, prepared), len(s.unfenced()) > 0:
		return true
	case len(without(j.contest().all(), s.promoted())) > 0: // a promotion leaves a topic open on both of two hawsers on purpose
		return true
	case s.Settings.Purpose.Explicit:
		return s.Settings.TwoWay && s.Step.Open()
	case s.Settings.TwoWay:
		return j.TopicsHere > 0 || j.phase != standingBy
	}
	// Without a purpose, only a promotion shows that a topic is meant to stay here.
	hasFailedOver := j.count(func(t Topic) bool { return !t.mirrors() && !t.Rec.Promoted }) > 0
	return s.Step.Open() || hasFailedOver || j.phase == sourceDown
}

// live returns the cluster that producers belong to.
func (j *judging) live() string {
	switch {
	case j.isPair():
		return j.liveOfPair()
	case j.phase.in(split, reversing), j.phase == failingOver && j.TopicsHere > 0:
		return api.LiveBoth
	case j.phase.in(failedOver, copying, prepared, unlocked, switchingBack, liveOfTwo):
		return api.LiveHere
	}
	return api.LiveSource
}

// goesOn reports whether a switch continues without a command.
func (j *judging) goesOn() bool {
	switch j.phase {
	case released:
		return j.link.Step.Fences() || slices.ContainsFunc(j.topics, func(t Topic) bool {
			return t.Failback != nil && (!stored.StageOf(t.Failback).Ended() || t.Failback.Staging != "")
		})
	case failingOver:
		if j.failoverLacksSource() {
			return !j.LastContact.IsZero() && j.link.Now.Sub(j.LastContact) < silenceMax
		}
		return !j.wait.Stuck
	case restoring, reversing:
		return !j.wait.Stuck
	case copying:
		return j.copyGoesOn() && (!j.sourceIsDown() || j.finishes())
	case switchingBack:
		return j.failbacksRun()
	case opening:
		return j.failbacksRun() && !j.sourceIsDown() && len(j.lostInOpening()) == 0
	}
	return false
}

// failoverLacksSource reports whether a failover without loss waits for a source that does not answer.
func (j *judging) failoverLacksSource() bool {
	needsSource := j.link.Step == pushplan.StepFencing || j.count(func(t Topic) bool { return follows(t) && t.State != mirror.Active }) > 0
	return j.link.Step != pushplan.StepStopping && needsSource && j.sourceIsDown()
}

func (j *judging) failbacksRun() bool {
	ended := func(t Topic) bool {
		return j.Seen[t.Name].Stage == pushplan.PushFailed || j.Seen[t.Name].Stage == pushplan.Canceled
	}
	return !j.wait.Stuck && j.count(ended) == 0
}

func (j *judging) copyGoesOn() bool {
	if j.allKeepUp() && j.link.Step != pushplan.StepCopying { // failbacks of single topics make no standby, and can wait for a command
		return j.count(func(t Topic) bool { return stored.Running(t.Failback) && t.Failback.Finish }) > 0
	}
	return j.failbacksRun()
}

func (j *judging) lostInOpening() []string {
	return names(j.topics, func(t Topic) bool { return j.Seen[t.Name].Lost })
}

// finishes reports whether the command of a failback has asked for its switch.
func (j *judging) finishes() bool { return j.link.Record.Return != nil && j.link.Record.Return.Finish }

func (j *judging) keepsUp(t Topic) bool {
	return j.Seen[t.Name].KeepsUp && j.Seen[t.Name].Problem == ""
}

func (j *judging) allKeepUp() bool {
	n := j.count(j.keepsUp)
	return n > 0 && n == j.count(j.copied) && n >= j.TopicsHere
}

// waitsForSwitch reports whether the source has caught up with all topics, and the failback waits for a command.
func (j *judging) waitsForSwitch() bool {
	return j.link.Step == pushplan.StepCopying && j.allKeepUp() && !j.finishes() && j.wait.Kind == None && !j.sourceIsDown()
}

// progress returns how far the step of a switch is, or nil without one.
func (j *judging) progress() *api.SwitchProgress {
	var done func(Topic) bool
	switch j.phase {
	case failingOver, reversing:
		done = func(t Topic) bool { return t.isHere() && !stored.Underway(j.link.Image, t.Rec) }
	case restoring:
		done = in(mirror.Active)
	case copying, prepared:
		done = func(t Topic) bool { return j.Seen[t.Name].KeepsUp }
	case switchingBack:
		done = func(t Topic) bool { return j.copied(t) && stored.Handed(t.Failback) }
	case opening:
		done = Topic.mirrors
	default:
		return nil
	}
	step := j.link.Step
	p := &api.SwitchProgress{Step: string(cmp.Or(step, pushplan.StepCopying)), Topics: len(j.topics), TopicsDone: j.count(done)}
	if step == pushplan.StepCopying || step == pushplan.StepSwitching {
		p.Lag, p.LeftMs = j.leftToCopy()
	}
	return p
}

// leftToCopy returns the offsets and the time that a failback still needs. Each is nil if it is unknown for one topic.
func (j *judging) leftToCopy() (offsets, ms *int64) {
	var lag int64
	left := new(time.Duration)
	for _, t := range those(j.topics, j.copied) {
		seen := j.Seen[t.Name]
		lag += seen.Lag
		switch {
		case seen.Lag == Unknown:
			return nil, nil
		case seen.Left == nil && !seen.KeepsUp && seen.Lag > 0:
			left = nil
		case seen.Left != nil && left != nil:
			*left = max(*left, *seen.Left)
		}
	}
	return &lag, millis(left)
}

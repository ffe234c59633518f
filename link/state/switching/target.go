package switching

import (
	"cmp"
	"strings"
	"time"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

// The topics of a migration with a target have moved when they have opened there.

func (j *judging) isUnderway(t Topic) bool { return stored.Underway(j.link.Image, t.Rec) }

func (j *judging) hasMoved(t Topic) bool { return !t.mirrors() && !j.isUnderway(t) && !j.isOnlyHere(t) }

// isOnlyHere reports whether a topic had opened on this cluster before the link got its target.
func (j *judging) isOnlyHere(t Topic) bool {
	return j.Target != nil && !t.mirrors() && t.Rec.Move == nil && !stored.Pushed(j.link.pushToTarget(t))
}

// onFormerTarget lists the topics that have opened on a target which the link no longer has.
func (j *judging) onFormerTarget() []string {
	return names(j.topics, func(t Topic) bool { return j.Target == nil && t.Rec.Move != nil && t.Rec.Move.Opened })
}

// awaitsTarget reports whether the target must still get a topic, or open it.
func (j *judging) awaitsTarget(t Topic) bool {
	return j.Target != nil && !j.hasMoved(t) && !j.isOnlyHere(t) && !stored.MayOpenHere(j.link.Image, t.Rec) && !j.Target.Topics[t.Name].Complete
}

// isReadyOnTarget includes the offsets of the stopped groups, because these start as soon as the topic has moved.
func (j *judging) isReadyOnTarget(t Topic) bool {
	return j.Target == nil || j.Target.Obstacle(t.Name).Code == "" && len(j.Readers[t.Name].Arriving) == 0
}

// failedShown limits the errors about failed topics. Each has its own, with what its deletion would cost (rule F27).
const failedShown = 10

// target adds what holds up the topics on their way there.
func (j *judging) target() {
	img := j.link.Image
	j.Errors.about(OpensNowhere, names(j.topics, func(t Topic) bool { return stored.MayOpenHere(img, t.Rec) }))
	if j.count(Topic.mirrors) > 0 {
		j.Errors.about(SplitByTarget, j.onFormerTarget())
	}
	if j.Target == nil {
		return
	}
	j.Errors.about(OpenedBeforeTarget, names(j.topics, j.isOnlyHere))
	j.offerRoom()
	waiting := those(j.topics, j.awaitsTarget)
	failed := names(waiting, func(t Topic) bool { return t.State == mirror.Failed && stored.Running(j.link.pushToTarget(t)) })
	for _, name := range failed[:min(len(failed), failedShown)] {
		j.Errors.add(Note{Kind: LeftOnTarget, Names: []string{name}, Text: cmp.Or(j.Target.Topics[name].Stakes, "What only the target has is unknown.")})
	}
	if problem := j.Target.Problem; problem.Code != "" && len(waiting) > 0 {
		j.Errors.add(Note{Kind: TargetFails, Text: problem.Text, Yes: j.count(j.isUnderway) > 0})
		return
	}
	var stopped, noted []TopicText
	for _, t := range j.topics {
		c := j.Target.Topics[t.Name]
		if c.Problem.Code != "" && j.awaitsTarget(t) {
			stopped = append(stopped, TopicText{t.Name, c.Problem.Text})
		}
		for _, text := range c.Warnings {
			noted = append(noted, TopicText{t.Name, text})
		}
	}
	j.Errors.each(StopsOnTarget, stopped)
	j.Warnings.each(DiffersOnTarget, noted)
	for _, text := range j.Target.AccessWarnings {
		j.Warnings.add(Note{Kind: DiffersOnTarget, Text: text})
	}
	if problem := j.Target.QuotaProblem; problem.Code != "" {
		j.Warnings.add(Note{Kind: QuotasFailOnTarget, Text: problem.Text})
	}
	going := those(waiting, func(t Topic) bool { return j.Target.Topics[t.Name].Problem.Code == "" && t.State != mirror.Failed })
	j.Details.about(OpensOnTarget, names(going, j.isUnderway))
	j.copyingToTarget(those(going, func(t Topic) bool { return !j.isUnderway(t) && !j.Target.Topics[t.Name].KeepsUp }))
}

func (j *judging) copyingToTarget(topics []Topic) {
	if len(topics) == 0 {
		return
	}
	n := Note{Kind: CopiesToTarget, Names: names(topics, every), N: Unknown}
	if lag := j.lagOfTarget(topics); lag != nil {
		n.N = *lag
	}
	if left := j.leftToTarget(); left != nil && *left > 0 {
		n.Span = left
	}
	j.Details.add(n)
}

// lagOfTarget returns how many offsets of this cluster the target lacks, or nil if that is unknown for one of the topics.
func (j *judging) lagOfTarget(topics []Topic) *int64 {
	var sum int64
	for _, t := range topics {
		lag := j.Target.Topics[t.Name].Lag
		if lag == nil {
			return nil
		}
		sum = min(sum+min(*lag, backlogMost), backlogMost)
	}
	return &sum
}

// longest is nil if one of the times is.
func longest(topics []Topic, of func(Topic) *time.Duration) *time.Duration {
	var most time.Duration
	for _, t := range topics {
		one := of(t)
		if one == nil {
			return nil
		}
		most = max(most, *one)
	}
	return &most
}

// flowToTarget returns the lag from end to end, or nil for a link without a target. mirrored is that of the mirror topics.
func (j *judging) flowToTarget(mirrored *int64) *api.TargetFlow {
	if j.Target == nil {
		return nil
	}
	waiting := those(j.topics, j.awaitsTarget)
	flow := &api.TargetFlow{TopicsFailing: len(those(waiting, func(t Topic) bool {
		return cmp.Or(j.Target.Problem, j.Target.Topics[t.Name].Problem) != mirror.Problem{}
	}))}
	if j.Target.Problem.Code != "" && len(waiting) > 0 {
		return flow
	}
	j.addProgress(flow, waiting)
	if lag := j.lagOfTarget(j.advancing(waiting)); lag != nil && mirrored != nil {
		flow.Lag = new(min(*lag+*mirrored, backlogMost))
	}
	flow.RPOMs = millis(longest(waiting, func(t Topic) *time.Duration {
		behind, rpo := j.Target.Topics[t.Name].Behind, j.Seen[t.Name].RPO
		if behind == nil || rpo == nil {
			return nil
		}
		return new(*behind + *rpo)
	}))
	return flow
}

// offerRoom names the copies that only serve the watch for forgotten producers, when other topics need their disk.
func (j *judging) offerRoom() {
	if j.count(func(t Topic) bool { return strings.HasPrefix(j.Seen[t.Name].Problem, string(mirror.NoRoom)) }) > 0 {
		j.Details.about(MayLetGo, names(j.topics, func(t Topic) bool { return stored.OnTarget(j.link.Image, t.Rec) }))
	}
}

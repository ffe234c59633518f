package switching

import (
	"cmp"

	"github.com/hawserio/hawser/internal/cause"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

// The topics of a migration with a target have moved when they have opened there.

// isUnderway reports whether a topic has left its source, and has not opened on its target yet.
func (t Topic) isUnderway() bool { return t.Place.Switches(stored.Target) }

// onFormerTarget lists the topics that have opened on a target which the link no longer has.
func (j *judging) onFormerTarget() []string {
	return names(j.topics, func(t Topic) bool { return j.Target == nil && t.Rec.Move != nil && t.Rec.Move.Opened })
}

// awaitsTarget reports whether the target must still get a topic, or open it.
func (j *judging) awaitsTarget(t Topic) bool {
	isOnItsWay := t.Place.Copy == stored.Target && t.Place.Live != stored.Here
	return j.Target != nil && isOnItsWay && !j.Target.Topics[t.Name].Complete
}

// failedShown limits the errors about failed topics.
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
	j.Errors.about(OpenedBeforeTarget, names(j.topics, func(t Topic) bool { return t.Place.Live == stored.Here }))
	j.offerRoom()
	j.replacedSource()
	waiting := those(j.topics, j.awaitsTarget)
	failed := names(waiting, func(t Topic) bool { return t.State == mirror.Failed && stored.Running(j.link.pushToTarget(t)) })
	j.leftOnTarget(failed)
	if problem := j.Target.Problem; problem.Code != "" && len(waiting) > 0 {
		j.Errors.add(Note{Kind: TargetFails, Text: problem.Text, Yes: j.count(Topic.isUnderway) > 0})
		return
	}
	j.copiesOnTarget(func(Topic) bool { return false })
}

// copiesOnTarget adds the problems of single copies, apart from those that another note explains, and all warnings of the target.
func (j *judging) copiesOnTarget(isExplained func(Topic) bool) {
	var stopped, noted []TopicText
	for _, t := range j.topics {
		c := j.Target.Topics[t.Name]
		if c.Problem.Code != "" && j.awaitsTarget(t) && !isExplained(t) {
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
}

// leftOnTarget says what the deletion of each failed topic would cost (rule F27). Topics share an error only if that is the same.
func (j *judging) leftOnTarget(failed []string) {
	var byStakes cause.Groups[string]
	for _, name := range failed {
		stakes := cmp.Or(j.Target.Topics[name].Stakes, "What only the target has is unknown.")
		byStakes.Add(stakes, name, stakes)
	}
	for _, same := range byStakes.List[:min(len(byStakes.List), failedShown)] {
		j.Errors.add(Note{Kind: LeftOnTarget, Names: same.Topics, Text: same.Messages[0]})
	}
}

// copyingToTarget adds up what the target still lacks of the topics that have not caught up.
func (j *judging) copyingToTarget() {
	n := Note{Kind: CopiesToTarget}
	for _, row := range j.rows.Topics {
		if row.State != api.TopicCopying || row.CaughtUp {
			continue
		}
		n.Names = append(n.Names, row.Topic)
		if row.Lag == nil || n.N == Unknown {
			n.N = Unknown
		} else {
			n.N = min(n.N+*row.Lag, backlogMost)
		}
	}
	if j.Target == nil || len(n.Names) == 0 {
		return
	}
	if left := j.leftToTarget(); left != nil && *left > 0 {
		n.Span = left
	}
	j.Details.add(n)
}

// flowToTarget returns the totals of the rows, with an estimate of the rest. It is nil for a link without a target.
func (j *judging) flowToTarget() *api.TargetFlow {
	flow := cmp.Or(j.rows.Target, j.figures.Target)
	if flow != nil && j.Target.Problem.Code == "" {
		j.addProgress(flow, those(j.topics, j.awaitsTarget))
	}
	return flow
}

// offerRoom names the copies that only serve the watch for forgotten producers, when other topics need their disk.
func (j *judging) offerRoom() {
	if j.count(func(t Topic) bool { return j.Seen[t.Name].lacksRoom() }) > 0 {
		j.Details.about(MayLetGo, names(j.topics, func(t Topic) bool { return stored.OnTarget(j.link.Image, t.Rec) }))
	}
}

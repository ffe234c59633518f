package push

import (
	"slices"

	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
)

// refuseTaken stops a topic of a move whose name the target uses already. Only the operator knows whose topic that is.
func (e *execution) refuseTaken(a *assessment) (none obstacle.Obstacle) {
	isOwn := a.old != nil && a.target.ID == a.old.Target.ID
	if !e.cmd.ofMove || !a.target.Exists || isOwn && !a.plan.Obstacle.Blocks() || a.err != nil {
		return none
	}
	if isOwn {
		return obstacle.New(obstacle.TopicRefused, "Its earlier copy there cannot be continued. Delete that topic on the target, and hawser copies it again.")
	}
	if slices.ContainsFunc(a.facts.Parts, func(s plan.Survey) bool { return s.Target.End > 0 }) {
		return obstacle.New(obstacle.TopicRefused, "The target has a topic with this name already, with records. %s If applications use it, leave the "+
			"topic out of the link, or append to it with %s. Otherwise, delete it there, and hawser copies the topic.",
			e.continueOffer(a.topic.Name), e.command("create", a.topic.Name, "--translate-offsets"))
	}
	return obstacle.New(obstacle.TopicRefused, "The target has a topic with this name already, without records. If you delete it there, hawser copies "+
		"the topic. To copy into it as it is, run %s.", e.command("create", a.topic.Name))
}

package push

import (
	"cmp"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// What the link of a target tells the migration that names it.

// targetState is TargetState without the advice to delete.
func (r *Runner) targetState(img *meta.Image) plan.TargetState {
	s := plan.TargetState{Topics: map[string]plan.TargetCopy{}}
	link := img.Links[r.id]
	if link == nil {
		return s
	}
	for _, info := range r.Infos(img, link) {
		c := plan.TargetCopy{KeepsUp: info.KeepsUp, Complete: info.Stage == plan.Complete, Problem: cmp.Or(info.Error, info.Problem), Warnings: info.Warnings}
		if lag := info.Lag(); lag != LagUnknown {
			c.Lag, c.Behind = &lag, info.Behind
		}
		c.Progress = info.Progress
		if info.TimeLeft != plan.TimeUnknown {
			c.Left = &info.TimeLeft
		}
		r.addFindings(img, info.Topic, &c)
		s.Topics[info.Topic] = c
	}
	s.Problem, _ = r.link.Blocked()
	if link.PausedMs != 0 {
		s.Problem.Text = "its link is paused. Run '" + shellword.Command("hawser link resume", link.Name) + "'"
	}
	r.granter.state().addTo(&s)
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, why := range r.refusals {
		if topic := img.Topics[id]; topic != nil && !stored.Running(img.Pushes[meta.PushID(r.id, id)]) {
			s.Topics[topic.Name] = plan.TargetCopy{Problem: why.Problem, Complete: s.Topics[topic.Name].Complete}
		}
	}
	return s
}

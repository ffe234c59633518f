package back

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/meta"
)

// cancel needs neither Kafka.
func (s *survey) cancel(ctx context.Context) error {
	known := map[string]wayback.Topic{}
	for _, t := range wayback.Topics(s.img, s.id) {
		known[t.Name] = t
	}
	for i := range s.plan.Topics {
		out := &s.plan.Topics[i]
		switch t, has := known[out.Topic]; {
		case !has:
			refuse(out, obstacle.New(obstacle.TopicRefused, "Topic '%s' has no failback over cluster link '%s'.", out.Topic, s.name))
		case t.Stage == stored.ReturnAbandoning:
		case t.MayHaveOpened():
			s.checkAbandon(t, out)
		case t.Recreate != nil && t.Stage != stored.ReturnSaving:
			out.Warnings = append(out.Warnings, "The source's old topic may have been deleted. Only the target is sure to have all records.")
		}
	}
	s.keepWavesWhole()
	if s.cmd.ValidateOnly || s.plan.IsRefused() {
		return nil
	}
	return s.store(ctx, s.login, func(_ *meta.Image, all map[string]*meta.TopicReturn) error {
		for _, name := range s.cmd.Topics {
			switch ret := all[name]; {
			case known[name].MayHaveOpened() && stored.ReturnRuns(ret), stored.ReturnIn(ret, stored.ReturnAbandoning):
				all[name] = s.inStage(ret, stored.ReturnAbandoning)
			case stored.HasReturned(ret):
				return fmt.Errorf("topic '%s' has just returned", name)
			case stored.ReturnRuns(ret):
				all[name] = s.inStage(ret, stored.ReturnCanceling)
			case ret != nil: // the operator has seen why hawser has canceled it
				all[name] = new(*ret)
				all[name].Error = ""
			}
		}
		s.shareLogin(all)
		return nil
	})
}

// checkAbandon is for a return whose source may accept writes. The operator must say that the source is lost, and hawser must not know better.
func (s *survey) checkAbandon(t wayback.Topic, out *push.Outcome) {
	const tooLate = "The failback of topic '%s' can no longer be canceled, because the source may accept writes already. %s"
	t.Overdue = s.IsOverdue(t.StageMs)
	seemsLost := t.SeemsLost(s.links.SourceAnswers())
	switch {
	case t.Stage == stored.ReturnOpening && !seemsLost:
		refuse(out, obstacle.New(obstacle.TopicRefused, tooLate, t.Name, "If it has not ended in a minute, repeat this command."))
		return
	case !t.MayAbandon(), !seemsLost, t.CanFailOver():
		refuse(out, obstacle.New(obstacle.TopicRefused, tooLate, t.Name, "To use the target again, promote the topic once it can move, or fail it over."))
		return
	case !s.cmd.AcceptDifference:
		refuse(out, obstacle.New(obstacle.TopicRefused, tooLate, t.Name, wayback.IfSourceIsLost(s.name, t.Name)))
		return
	}
	out.Warnings = append(out.Warnings, "The target becomes writable without a gap, so a reader that stores its own offsets can skip records. Keep "+
		"producers away from the source, which may accept writes when it is back.")
	if t.Moved == nil {
		out.Warnings = append(out.Warnings, "No repair delivers the records that the source has got since the failback. Leave the topic out of the "+
			"link, and do not delete it on the target.")
	}
}

// keepWavesWhole is for a command that keeps topics on the target. The rest of their wave may wait only for them, and would then switch alone.
func (s *survey) keepWavesWhole() {
	others := byWave(slices.DeleteFunc(wayback.Topics(s.img, s.id), func(t wayback.Topic) bool {
		willSwitch := t.Finish && stored.ReturnRuns(t.TopicReturn) && t.Stage != stored.ReturnCanceling && !t.MayHaveOpened()
		return !willSwitch || slices.Contains(s.cmd.Topics, t.Name)
	}))
	for i, name := range s.cmd.Topics {
		ret := stored.ReturnOf(s.img, s.id, name)
		if !stored.ReturnRuns(ret) || len(others[ret.Wave]) == 0 {
			continue
		}
		var names []string
		for _, t := range others[ret.Wave] {
			names = append(names, t.Name)
		}
		refuse(&s.plan.Topics[i], obstacle.New(obstacle.TopicRefused, "These topics of the same failback would return without '%s': %s. Name them too.",
			name, brief.Quoted(names)))
	}
}

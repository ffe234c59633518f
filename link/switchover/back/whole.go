package back

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// OfLink returns the plan as the answer to 'hawser link failback'.
func (p Plan) OfLink(link string, cmd Command, rq api.FailbackRequest) api.SwitchPlan {
	out := api.SwitchPlan{Mode: api.FromTarget, Lines: []api.PlanLine{}, Warnings: []string{}, Obstacles: []api.Obstacle{}, Risks: []api.Risk{}}
	out.Done = len(p.Topics) == 0
	out.Summary = summaryOf(cmd)
	var recreated, unfit []string
	warned := map[string][]string{}
	for _, one := range p.Topics {
		one = one.Worded(func(o obstacle.Obstacle) string { return explain.ForReturn(link, o) })
		out.Topics = append(out.Topics, one.JSON())
		for _, text := range one.Warnings {
			warned[text] = append(warned[text], one.Topic)
		}
		if one.Method == pushplan.Recreate {
			recreated = append(recreated, one.Topic)
		}
		if slices.Contains(one.Obstacle.Remedies, obstacle.Recreate) {
			unfit = append(unfit, one.Topic)
		} else if one.Code != 0 {
			out.Obstacles = withObstacle(out.Obstacles, obstacleOf(one.Obstacle, one.Text, one.Topic))
		}
	}
	for _, why := range p.Obstacles {
		out.Obstacles = append(out.Obstacles, obstacleOf(why, explain.ForReturn(link, why), why.Topics...))
	}
	if len(unfit) > 0 {
		why := obstacle.New(obstacle.OffsetsDiffer, "The source has other records than the target at some offsets of %s.", brief.Quoted(unfit)).With(obstacle.Recreate)
		out.Obstacles = append(out.Obstacles, obstacleOf(why, explain.ForReturn(link, why), unfit...))
		out.NextCommand = withRecreate(link, rq, unfit)
		out.NeedsChoice = true
	}
	if len(recreated) > 0 {
		out.Lines = append(out.Lines, p.deletion(recreated))
	}
	if cmd.Verb == push.Failback && !out.Done {
		out.Lines = append(out.Lines, api.PlanLine{Verb: "Copy", Text: "the records and group offsets that the source lacks, at the same offsets"})
	}
	for _, text := range p.Changes {
		out.Lines = append(out.Lines, api.PlanLine{Text: text})
	}
	for _, text := range slices.Sorted(maps.Keys(warned)) {
		out.Warnings = append(out.Warnings, brief.Quoted(warned[text])+": "+text)
	}
	out.Warnings = append(out.Warnings, p.Warnings...)
	return out
}

// withObstacle adds the obstacle of one topic. Topics with the same message share it.
func withObstacle(list []api.Obstacle, one api.Obstacle) []api.Obstacle {
	i := slices.IndexFunc(list, func(other api.Obstacle) bool { return other.Message == one.Message })
	if i < 0 {
		return append(list, one)
	}
	list[i].Names = append(list[i].Names, one.Names...)
	return list
}

func (p Plan) deletion(topics []string) api.PlanLine {
	var total int64
	var counts []string
	for _, name := range topics {
		if n := p.OnNeither[name]; n > 0 {
			total += n
			counts = append(counts, fmt.Sprint(name, " ", n))
		}
	}
	text := "these topics on the source, and create them again: " + brief.Quoted(topics)
	if total > 0 {
		text += ". Up to " + explain.Count(int(total), "record") + " will then be on neither Kafka, and only in quarantine topics on hawser: " +
			brief.List(counts, namesShown)
	}
	return api.PlanLine{Verb: "Delete", Text: text}
}

func summaryOf(cmd Command) string {
	switch cancels := cmd.Verb == push.CancelFailback; {
	case cancels && len(cmd.Topics) == 0:
		return "No topic is returning, so there is nothing to cancel."
	case cancels:
		return "Cancel the failback of " + brief.Quoted(cmd.Topics) + ". The applications stay on the target, and the copied records stay on the source."
	case len(cmd.Topics) == 0:
		return "No topic is on the target, so there is nothing to return."
	}
	return "Return these topics from the target to the source: " + brief.Quoted(cmd.Topics) + "."
}

func obstacleOf(o obstacle.Obstacle, text string, topics ...string) api.Obstacle {
	out := api.Obstacle{Code: string(o.Code), Message: text, Names: topics, Passing: slices.Contains(o.Remedies, obstacle.Wait)}
	for _, remedy := range o.Remedies {
		out.Remedies = append(out.Remedies, string(remedy))
	}
	return out
}

// withRecreate returns the command of a request, with more topics to create again.
func withRecreate(link string, rq api.FailbackRequest, topics []string) string {
	flags := []string{"--recreate", strings.Join(slices.Concat(rq.Recreate, topics), ",")}
	add := func(isSet bool, words ...string) {
		if isSet {
			flags = append(flags, words...)
		}
	}
	add(len(rq.Leave) > 0, "--leave", strings.Join(rq.Leave, ","))
	add(rq.Prepare, "--prepare")
	add(rq.NoLock, "--no-lock")
	add(rq.AcceptDifference, "--accept-difference")
	add(rq.SourcePrincipal != "", "--principal", rq.SourcePrincipal)
	return shellword.Command("hawser link failback", link, flags...)
}

// GiveUp is for the deletion of the move. It cancels the returns, lets them undo their changes for a time, and then forgets them.
func (r *Runner) GiveUp(ctx context.Context, patience time.Duration) error {
	if anyRunning(r.broker.Metadata.Image().Links[r.id]) == nil {
		return nil
	}
	err := r.store(ctx, logins.Login{}, func(_ *meta.Image, all map[string]*meta.TopicReturn) error {
		for name, ret := range all {
			if stored.ReturnRuns(ret) && !stored.HasReturned(ret) && ret.Stage != stored.ReturnAbandoning {
				all[name] = r.inStage(ret, stored.ReturnCanceling)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for end := r.broker.Now().Add(patience); anyRunning(r.broker.Metadata.Image().Links[r.id]) != nil; {
		if r.broker.Now().After(end) || !backoff.Sleep(ctx, lookEvery) {
			r.broker.Logger.Warn("a link is deleted before its failbacks have ended. Their locks stay on both clusters", "link", r.name)
			break
		}
	}
	return r.store(ctx, logins.Login{}, func(_ *meta.Image, all map[string]*meta.TopicReturn) error {
		clear(all)
		return nil
	})
}

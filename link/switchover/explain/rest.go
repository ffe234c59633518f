package explain

import (
	"cmp"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/obstacle"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

// Plan returns the plan of a command as the REST API shows it.
func Plan(link string, cmd sw.Command, p sw.Plan) api.SwitchPlan {
	out := api.SwitchPlan{Mode: p.Mode, Done: p.Done, Summary: strings.Join(messages(link, p.Summary...), " "), Lines: lines(link, naming(p.Clusters, p.Lines)),
		Parts:    parts(link, cmd, p),
		Warnings: messages(link, p.Warnings...), Obstacles: []api.Obstacle{}, Risks: append([]api.Risk{}, p.Risks...)}
	for _, n := range p.Obstacles {
		o := api.Obstacle{Code: label(n), Message: Note(link, n), Names: n.Names, Passing: slices.Contains(n.Remedies, obstacle.Wait)}
		for _, r := range n.Remedies {
			o.Remedies = append(o.Remedies, string(r))
		}
		out.Obstacles = append(out.Obstacles, o)
	}
	for _, a := range p.Report.Assessed {
		out.Topics = append(out.Topics, a.Shown)
	}
	for _, c := range p.Report.ACLs {
		line := api.PlanLine{Verb: wordsOf(sw.Grants).label, Text: c.ACL.String()}
		if c.Remove {
			line.Verb = wordsOf(sw.Revokes).label
		}
		out.ACLs = append(out.ACLs, line)
	}
	if cmd.Failback != nil {
		out.NextCommand = nextFailback(link, *cmd.Failback, p.Obstacles)
		out.NeedsChoice = out.NextCommand != "" && out.NextCommand != Typed(link, obstacle.MirrorAgain, sw.Note{}) &&
			out.NextCommand != Typed(link, obstacle.UndoFailover, sw.Note{})
	}
	for i, o := range out.Obstacles {
		out.Obstacles[i] = withRemedies(link, p.Clusters, o, out.NextCommand)
	}
	return out
}

func lines(link string, notes sw.Notes) []api.PlanLine {
	list := []api.PlanLine{}
	for _, n := range notes {
		list = append(list, api.PlanLine{Verb: label(n), Text: Note(link, n)})
	}
	return list
}

// nextActions has the remedies that next_action names.
var nextActions = map[obstacle.Remedy]string{obstacle.Protect: api.ActionProtect, obstacle.FailOver: api.ActionFailover,
	obstacle.AcceptLoss: api.ActionFailover, obstacle.Prepare: api.ActionPrepare, obstacle.FailBack: api.ActionFailback,
	obstacle.PlanFailback: api.ActionFailback, obstacle.Repair: api.ActionRepair}

// Status returns the status of a link as the REST API shows it.
func Status(s sw.Status) api.LinkStatus {
	out := s.LinkStatus
	link := s.LinkName
	out.Summary = strings.Join(messages(link, naming(s.Clusters, s.Says)...), " ")
	for _, n := range naming(s.Clusters, s.Details) {
		out.Details = append(out.Details, messages(link, n)...)
	}
	out.Causes = []api.Cause{}
	add := func(severity string, notes sw.Notes) {
		for _, n := range notes {
			for _, text := range messages(link, n) {
				out.Causes = append(out.Causes, api.Cause{Code: label(n), Severity: severity, Message: text})
			}
		}
	}
	add(api.SeverityError, s.Errors)
	add(api.SeverityWarning, s.Warnings)
	out.NextCommand = cmp.Or(Typed(link, s.Next, sw.Note{}), s.Fix)
	if s.Next == obstacle.AcceptLoss {
		out.NextCommand = shellword.Command("hawser link failover", link, out.NextCommand)
	}
	if out.NextCommand != "" {
		out.NextAction = cmp.Or(nextActions[s.Next], api.ActionOther)
	}
	out.View = View(s, out.NextCommand)
	return out
}

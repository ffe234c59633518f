package explain

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/state/obstacle"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

// Plan returns the plan of a command as the REST API shows it.
func Plan(link string, cmd sw.Command, p sw.Plan) api.SwitchPlan {
	out := api.SwitchPlan{Mode: p.Mode, OffsetGap: p.Gap, Done: p.Done, Prepares: p.Prepares,
		Summary: strings.Join(messages(link, p.Summary...), " "), Lines: lines(link, naming(p.Clusters, p.Lines)),
		Parts:    parts(link, cmd, p),
		Warnings: messages(link, p.Warnings...), Obstacles: []api.Obstacle{}, Risks: append([]api.Risk{}, p.Risks...)}
	for _, n := range p.Obstacles {
		o := api.Obstacle{Code: label(n), Message: Note(link, n), Names: n.Names, Passing: slices.Contains(n.Remedies, obstacle.Wait)}
		for _, r := range n.Remedies {
			o.Remedies = append(o.Remedies, string(r))
		}
		o.ViewText, o.Actions = withButtons(link, p.Clusters, n)
		out.Obstacles = append(out.Obstacles, o)
	}
	for _, a := range p.Report.Assessed {
		out.Topics = append(out.Topics, a.Shown)
	}
	for _, c := range p.Report.ACLs {
		line := api.PlanLine{Verb: sw.Grants.Label(), Text: c.ACL.String()}
		if c.Remove {
			line.Verb = sw.Revokes.Label()
		}
		out.ACLs = append(out.ACLs, line)
	}
	if cmd.Failback != nil {
		out.NextCommand, out.NeedsChoice = nextFailback(link, *cmd.Failback, p.Obstacles)
	}
	return out
}

// withButtons words an obstacle with the buttons of its commands, if it has any. Only a status knows in which direction a failback goes.
func withButtons(link string, clusters api.LinkClusters, n sw.Note) (string, []api.Action) {
	on := &screen{clusters: clusters}
	text := view{n, link, on}.whole()
	if len(on.actions) == 0 || slices.ContainsFunc(on.actions, func(a api.Action) bool { return a.Name == api.ActionFailback }) {
		return "", nil
	}
	return text, on.actions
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
	obstacle.PlanFailback: api.ActionFailback, obstacle.FailBackAtOnce: api.ActionFailback, obstacle.Repair: api.ActionRepair}

// Status returns the status of a link as the REST API shows it.
func Status(s sw.Status) api.LinkStatus {
	out := s.LinkStatus
	link := s.LinkName
	out.Summary = strings.Join(messages(link, naming(s.Clusters, s.Says)...), " ")
	for _, n := range naming(s.Clusters, s.Details) {
		out.Details = append(out.Details, messages(link, n)...)
	}
	if out.Migration != nil {
		wordRows(out.Migration)
	}
	if out.Standby != nil {
		wordTopicRows(out.Standby.Behind)
	}
	out.Causes = []api.Cause{}
	add := func(severity string, notes sw.Notes) {
		for _, n := range namingTarget(s.Clusters, notes) {
			for _, text := range messages(link, n) {
				out.Causes = append(out.Causes, api.Cause{Code: label(n), Severity: severity, Message: text, Commands: commandsIn(text, n, s)})
			}
		}
	}
	add(api.SeverityError, s.Errors)
	add(api.SeverityWarning, s.Warnings)
	out.NextCommand = Command(link, s.Next)
	switch named := nextActions[s.Next.Remedy]; {
	case named != "" && s.Next.Typed == "":
		out.NextAction = named
	case out.NextCommand != "":
		out.NextAction = api.ActionOther
	}
	out.View = View(s)
	sw.AsTyped(&out)
	return out
}

package explain

import (
	"cmp"
	"slices"
	"strings"

	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

// losses are the notes about records, topics, offsets or ACLs that do not survive a plan, or that readers miss or get twice.
var losses = []sw.Kind{sw.AtRisk, sw.RiskUnknown, sw.AtRiskSinceOpening, sw.StaleSinceRelease, sw.LosesSome, sw.TakesOverAgain, sw.OpensFailed,
	sw.OpensUnstoppable, sw.OpensDamaged, sw.Rewinds, sw.RewindsReturning, sw.Misses, sw.SetsSuccessorsAside, sw.KeepsLost, sw.MayTear, sw.Unproven,
	sw.GroupsAhead, sw.Recreates, sw.Appends, sw.KeepsUnrelated, sw.KeepsTransactions, sw.Repairs, sw.Deletes, sw.Revokes,
	sw.RepeatsPurgeThere, sw.PurgesThere, sw.Saves, sw.ACLsLost, sw.DeletesCopies, sw.IncompleteCopies, sw.DropsGroups, sw.HidesDeleted, sw.TablesIncomplete,
	sw.GroupsUnsynced, sw.GroupsStay, sw.GroupsGoBack, sw.GroupsDoubtful, sw.GroupsBeyond, sw.TargetLacks,
	sw.TargetLacksTopics, sw.MayTearOnTarget, sw.PassedInput, sw.GapBelowLag, sw.OpensAsOnTarget,
	sw.LacksSinceSwitch, sw.ReusesOffsets, sw.TearsWithDiverged, sw.GivesUpOld, sw.GivesUpPurged, sw.ReplacesTail, sw.TailsAreSaved, sw.KeepsTails,
	sw.SpareLacksSince}

// earlyDuties are warnings that the operator must act on before the switch.
var earlyDuties = []sw.Kind{sw.CannotFence, sw.CannotLock, sw.PositionsChange, sw.StreamsLoseState, sw.CommitsOwed}

// briefly has hawser's own steps as they are shown in one line. An empty text leaves a step out of it. Other kinds are shown in full.
var briefly = map[sw.Kind]string{
	sw.Opens: "open {{.Count `topic`}} for writes", sw.Promotes: "promote {{.Count `topic`}}", sw.Reverses: "reverse {{.Count `topic`}}",
	sw.Fences: "fence {{.TheSource}} with ACLs", sw.FencesLater: "fence {{.TheSource}} with ACLs when it answers",
	sw.Pauses: "pause writes for at most {{.Duration}}", sw.KeepsWhole: "keep transactions whole",
	sw.KeepsOffsets: "return {{.Count `topic`}} at the same offsets", sw.Continues: "continue the copy of {{.Count `topic`}}",
	sw.Creates: "create {{.Count `topic`}}", sw.ChangesTopics: "change the configs or partitions of {{.Count `topic`}}",
	sw.Commits: "commit the offsets of {{.Count `group`}}", sw.Locks: "lock the source's topics with ACLs until the switch",
	sw.PausesFailback: "pause writes for at most {{.Duration}}", sw.Grants: "grant {{.Number `ACL`}}", sw.SetsQuotas: "set {{.Count `client quota`}}",
	sw.RestoresTopics: "restore {{.Count `topic`}} from the other cluster", sw.ReversesLater: "reverse {{.Number `topic`}}",
	sw.UndoesConfigs:  "undo its configs and ACLs on {{.Count `topic`}}",
	sw.RemovesMembers: "remove the old members of {{.Count `group`}}", sw.ChangesGroups: "change the configs of {{.Count `group`}}",
	sw.OpensOnTarget: "open {{.Count `topic`}} on {{.TheTarget}}", sw.OpensOnStandby: "open {{.Count `topic`}} on {{.TargetName}}",
	sw.LiftsOldFence: "lift the fence of {{.SourceName}}", sw.LeavesNoGap: "",
	sw.LeavesGapOnTarget: "leave a gap of {{.Number `offset`}}, {{.Why}}, which takes about {{.Duration}}",
	sw.LeavesGap:         "", sw.MarksGap: "", sw.StoresUndo: "", sw.StoresUndoLater: "", sw.Fills: "", sw.Cleans: "", sw.CreatesLog: "", sw.CreatesStreams: "",
	sw.Trusts: "", sw.KeepsUnmirrored: "", sw.KeepsRepaired: "",
}

func isLoss(n sw.Note) bool {
	return slices.Contains(losses, n.Kind) || n.Kind == sw.KeepsWhole && n.Yes
}

func isRestart(n sw.Note) bool {
	return label(n) == "Restart" || n.Kind == sw.SendsClients || n.Kind == sw.OpensRegistry
}

func title(cmd sw.Command, p sw.Plan) string {
	here, source := "this cluster"+apposed(p.Clusters.Here), "the source"+apposed(p.Clusters.Source)
	switch {
	case cmd.Cancel:
		return ""
	case p.Clusters.TargetIsStandby:
		return titleOfPair(cmd, p.Clusters)
	case cmd.Failback != nil && cmd.Failback.FalseAlarm:
		return "Undo the failover from " + source + " to " + here + "."
	case cmd.Failover != nil && p.Clusters.TargetLink != "":
		return "Failover from " + source + " to the target" + apposed(p.Clusters.Target) + "."
	case cmd.Failover != nil:
		return "Failover from " + source + " to " + here + "."
	case slices.ContainsFunc(p.Summary, func(n sw.Note) bool { return n.Kind == sw.TakesBack }):
		return "Failback from the other cluster" + apposed(p.Clusters.Source) + " to " + here + "."
	}
	return "Failback from " + here + " to " + source + "."
}

// parts sorts the notes of a plan by what they mean for the operator. It returns nil for a plan that does nothing.
func parts(link string, cmd sw.Command, p sw.Plan) *api.PlanParts {
	if len(p.Lines) == 0 && !p.ChangesSource {
		return nil
	}
	out := &api.PlanParts{Title: title(cmd, p), Clusters: p.Clusters, ChangesSource: p.ChangesSource}
	var summary, lost, early, late, steps, warnings sw.Notes
	for _, n := range p.Summary {
		if isLoss(n) {
			lost = append(lost, n)
		} else {
			summary = append(summary, n)
		}
	}
	for _, n := range p.Lines {
		switch {
		case isLoss(n):
			lost = append(lost, n)
		case n.Kind == sw.KeepsUnmirrored:
			steps = append(steps, n)
			lost = append(lost, sw.Note{Kind: sw.UnmirroredSkipped, Names: n.Names, N: n.N})
		case isRestart(n):
			late = append(late, n)
		default:
			steps = append(steps, n)
		}
	}
	for _, n := range p.Warnings {
		switch {
		case isLoss(n):
			lost = append(lost, n)
		case slices.Contains(earlyDuties, n.Kind):
			early = append(early, n)
		default:
			warnings = append(warnings, n)
		}
		if n.Kind == sw.CannotFence {
			lost = append(lost, sw.Note{Kind: sw.WrittenLater})
		}
	}
	out.Summary = strings.Join(messages(link, summary...), " ")
	if p.Clusters.TargetIsStandby {
		lost, steps = naming(p.Clusters, lost), naming(p.Clusters, steps)
	}
	out.Losses = items(link, p.Clusters, lost)
	out.Duties = items(link, p.Clusters, naming(p.Clusters, slices.Concat(early, p.Before, late, p.After)))
	out.DutiesBefore = len(early) + len(p.Before)
	out.Steps = lines(link, steps)
	out.StepsSummary = inOneLine(link, steps)
	out.Warnings = messages(link, warnings...)
	return out
}

// items is lines for notes of which some are whole sentences. Their label is a code, and no verb. One that names a command also gets a text that
// names its button.
func items(link string, clusters api.LinkClusters, notes sw.Notes) []api.PlanLine {
	list := lines(link, notes)
	for i, n := range notes {
		line, on := &list[i], &screen{clusters: clusters}
		if line.Verb == strings.ToUpper(line.Verb) {
			line.Verb = ""
		}
		if text := (view{n, link, on}).whole(); len(on.actions) > 0 {
			line.ViewText = strings.TrimSpace(cmp.Or(verbsOfButtons[line.Verb], line.Verb) + " " + text)
		}
	}
	return list
}

var verbsOfButtons = map[string]string{"Run": "Use"}

func inOneLine(link string, steps sw.Notes) string {
	var texts []string
	for _, n := range steps {
		text, known := briefly[n.Kind]
		if !known {
			first, _, _ := strings.Cut(Note(link, n), ". ")
			texts = append(texts, strings.TrimSpace(strings.ToLower(label(n))+" "+strings.TrimSuffix(first, ".")))
		} else if text != "" {
			texts = append(texts, view{Note: n, link: link}.fill(text))
		}
	}
	return cmp.Or(strings.Join(texts, "; "), "nothing else")
}

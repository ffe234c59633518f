package preview

import (
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/rest/api"
)

// refusals says which topics cannot move, and what will differ on the target.
func (w moveWords) refusals() []api.PlanLine {
	lines := slices.Concat([]api.PlanLine{}, byReason("Stops", w.Refused), byReason("Differs", w.Changed))
	if w.NoScratch != "" {
		lines = append(lines, line("No probe", "The %s goes on without its scratch topic, and compares each record as always: %s.", w.ifStandby("copy", "move"),
			strings.TrimSuffix(w.NoScratch, ".")))
	}
	if w.NoQuotas && w.set.Quotas.Enabled {
		lines = append(lines, line("Quotas", "Client quotas are not copied. Grant ALTER_CONFIGS on the target cluster."))
	}
	if w.Unlocked && !w.isStandby { // that has a warning in its overview
		lines = append(lines, line("No lock", "The target has no authorizer. Keep applications away from a topic there until it has moved."))
	}
	return lines
}

// byReason names each topic. Those whose reasons differ only in their names share a line.
func byReason(verb string, reasons map[string]string) (lines []api.PlanLine) {
	topics := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(reasons)) {
		why := withPlaceholder(reasons[name], name)
		topics[why] = append(topics[why], name)
	}
	for _, why := range slices.Sorted(maps.Keys(topics)) {
		names := topics[why]
		if first := reasons[names[0]]; len(names) == 1 {
			why = first
		} else if why != first { // the reason names its topic
			why = "For example: " + first
		}
		lines = append(lines, line(verb, "%s: %s", strings.Join(names, ", "), why))
	}
	return lines
}

// withPlaceholder makes reasons comparable. It replaces the name of a topic by TOPIC, where it is in quotes or in a command. Elsewhere, a name
// such as "records" or "retention" can be a word of the sentence.
func withPlaceholder(text, topic string) string {
	return strings.NewReplacer(
		"'"+topic+"'", "'TOPIC'",
		":"+topic+"/", ":TOPIC/", // the value of --acknowledge
		"push create "+topic+" ", "push create TOPIC ",
	).Replace(text)
}

func (w moveWords) steps(translated []string) []api.PlanLine {
	copied, _ := w.copied()
	steps := []api.PlanLine{
		line("Create", "each missing topic with the source's configs, and a scratch topic for a moment. Where the target's defaults for replication are safer, they apply."),
		line("Copy", "%s.%s", some(copied), w.ifStandby("", " What the target already has is not changed.")),
		line("Set", "temporary topic configs that keep timestamps and compression. Retention, compaction and segment.ms wait for the first comparison."),
	}
	if len(w.Declared) > 0 {
		steps = slices.Insert(steps, 1, line("Use", "%s: Each exists without records, and keeps its replicas and configs.", strings.Join(w.Declared, ", ")))
	}
	if !w.Unlocked {
		steps = append(steps, line("Lock", "each topic against other writers with ACLs, until %s.", w.ifStandby("a failover", "you promote it")))
	}
	if w.isStandby && !w.Unlocked {
		steps = append(steps, line("Deny", "consumers the groups whose offsets it copies, until a failover, and everything to SCRAM users whom the source deletes."))
	}
	if w.isStandby {
		steps = append(steps, line("Store", "these changes in a topic %sID, with ACLs that protect it. 'hawser link release' needs that if hawser is lost.",
			topicplan.UndoPrefix))
	}
	if len(translated) > 0 {
		steps = append(steps, line("Shift", "the offsets of %s, and of their groups. Retention and compaction stay off there until you promote them.",
			explain.List(translated)))
	}
	untried := line("Try", "later what a plan cannot: writes, ACLs, and a policy that only refuses changes of a new topic.")
	if len(w.Unknown) > 0 {
		untried.Text += " The target does not say which configs these topics would get: " + explain.List(w.Unknown) + "."
	}
	return append(steps, untried)
}

package link

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/switchover/explain"
	"github.com/hawserio/hawser/rest/api"
)

// refusals says which topics cannot move, and what will differ on the target.
func (w moveWords) refusals() []api.PlanLine {
	lines := slices.Concat([]api.PlanLine{}, byReason("Stops", w.Refused), byReason("Differs", w.Changed))
	if w.Unlocked {
		lines = append(lines, line("No lock", "The target has no authorizer. Keep applications away from a topic there until it has moved."))
	}
	return lines
}

func byReason(verb string, reasons map[string]string) (lines []api.PlanLine) {
	topics := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(reasons)) {
		topics[reasons[name]] = append(topics[reasons[name]], name)
	}
	for _, why := range slices.Sorted(maps.Keys(topics)) {
		lines = append(lines, line(verb, "%s: %s", explain.List(topics[why]), why))
	}
	return lines
}

func (w moveWords) steps(translated []string) []api.PlanLine {
	var copied []string
	for _, part := range []struct {
		is   bool
		what string
	}{{true, "records"}, {w.set.Offsets.Wanted(), "group offsets"}, {w.set.ACLs.Enabled, "ACLs"}, {w.set.Quotas.Enabled, "client quotas"}} {
		if part.is {
			copied = append(copied, part.what)
		}
	}
	steps := []api.PlanLine{
		line("Create", "each topic with the configs that apply on the source, and a scratch topic for a moment."),
		line("Copy", "%s. What the target has already stays.", some(copied)),
		line("Set", "temporary topic configs that keep timestamps and compression. Retention and compaction wait for the first comparison."),
	}
	if !w.Unlocked {
		steps = append(steps, line("Lock", "each topic against other writers with ACLs, until you promote it."))
	}
	if len(translated) > 0 {
		steps = append(steps, line("Shift", "the offsets of %s, and of their groups. Retention and compaction stay off there until you promote them.",
			explain.List(translated)))
	}
	return steps
}

package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// writeParts prints what can be lost, what the operator must do, and what hawser does. That takes one line, unless steps is set.
func writeParts(out io.Writer, plan api.SwitchPlan, mark string, steps bool) {
	p := plan.Parts
	fmt.Fprintln(out, mark+clean(strings.TrimSpace(p.Title+" "+p.Summary)))
	switch {
	case len(p.Losses) == 1 && (p.Losses[0].Verb == "" || !steps):
		fmt.Fprintln(out, "What you can lose:", sentenceOf(p.Losses[0]))
	case len(p.Losses) > 0:
		fmt.Fprintln(out, "What you can lose:")
		writeLines(out, p.Losses)
	case len(plan.Obstacles) > 0: // their remedies may lose something
	case len(p.Warnings) > 0:
		fmt.Fprintln(out, "What you can lose: nothing, unless a warning says so.")
	default:
		fmt.Fprintln(out, "What you can lose: nothing.")
	}
	if len(p.Duties) == 0 && len(plan.Obstacles) == 0 {
		fmt.Fprintln(out, "What you must do: nothing yet.")
	} else if len(p.Duties) > 0 {
		fmt.Fprintln(out, "What you must do, in this order:")
	}
	for i, duty := range p.Duties {
		fmt.Fprintf(out, "  %d. %s\n", i+1, sentenceOf(duty))
	}
	source := "does not change the source"
	if p.ChangesSource {
		source = "changes the source"
	}
	if steps && len(p.Steps) > 0 {
		fmt.Fprintf(out, "What hawser does (it %s):\n", source)
		writeLines(out, p.Steps)
		return
	}
	fmt.Fprintf(out, "What hawser does (it %s): %s. To list all steps, add --steps.\n", source, clean(p.StepsSummary))
}

func sentenceOf(line api.PlanLine) string {
	return strings.TrimSuffix(clean(line.Verb+" "+line.Text), ".") + "."
}

func writeLines(out io.Writer, lines []api.PlanLine) {
	for _, line := range lines {
		if line.Verb == "" {
			fmt.Fprintln(out, " ", clean(line.Text))
		} else {
			fmt.Fprintf(out, "  %-9s%s\n", clean(line.Verb), clean(line.Text))
		}
	}
}

// planTitle names the clusters at the beginning of a question.
func planTitle(p api.SwitchPlan) string {
	if p.Parts == nil || p.Parts.Title == "" {
		return ""
	}
	return clean(p.Parts.Title) + " "
}

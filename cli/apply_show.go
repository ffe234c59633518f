package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/manifest/live"
	"github.com/hawserio/hawser/rest/api"
)

// planData is a plan in JSON or YAML.
type planData struct {
	Steps []stepData `json:"steps"`
	Kept  []stepData `json:"kept"` // what --prune would delete or reset
	Notes []string   `json:"notes"`
	Held  []string   `json:"held,omitempty"` // why links keep their live side
}

type stepData struct {
	Action  string          `json:"action"`
	Kind    string          `json:"kind"`
	Name    string          `json:"name"`
	Changes []changeData    `json:"changes"`
	Note    string          `json:"note,omitempty"`
	Plan    *api.SwitchPlan `json:"plan,omitempty"` // of the failover or failback of a link
}

type changeData struct {
	Name   string  `json:"name"`
	From   *string `json:"from"` // null for a secret and for a new value
	To     *string `json:"to"`   // null for a secret and for a reset to the default
	Secret bool    `json:"secret"`
}

func stepsData(steps []manifest.Step) []stepData {
	list := []stepData{}
	for _, step := range steps {
		one := stepData{string(step.Action), string(step.Kind), step.Name, []changeData{}, step.Note, step.Shown}
		for _, c := range step.Changes {
			change := changeData{Name: c.Name, Secret: c.Secret}
			if !c.Secret && step.Action != manifest.CreateIt {
				change.From = &c.From
			}
			if !c.Secret && !c.Reset {
				change.To = &c.To
			}
			one.Changes = append(one.Changes, change)
		}
		list = append(list, one)
	}
	return list
}

// showPlan prints the differences, and what only --prune would remove.
func (a *app) showPlan(plan manifest.Plan, steps []manifest.Step, prune bool) error {
	var kept []manifest.Step
	if !prune {
		kept = plan.Extra
	}
	if a.format != "human" {
		return a.printData(planData{stepsData(steps), stepsData(kept), append([]string{}, plan.Notes...), plan.Held})
	}
	for _, step := range steps {
		a.showStep(step)
	}
	if len(steps) == 0 && len(plan.Held) == 0 {
		fmt.Fprintln(a.out, "No differences.")
	}
	for _, note := range plan.Notes {
		fmt.Fprintln(a.out, clean(note))
	}
	if len(kept) > 0 {
		fmt.Fprintf(a.out, "Not in the file, and kept without --prune: %s.\n", clean(kinds(kept)))
	}
	return nil
}

// signs show at a glance whether a step creates, changes or deletes something.
var signs = map[manifest.Action]string{manifest.CreateIt: "+", manifest.DeleteIt: "-"}

func (a *app) showStep(step manifest.Step) {
	fmt.Fprintf(a.out, "%s %s", cmp.Or(signs[step.Action], "~"), clean(step.String()))
	if step.Note != "" {
		fmt.Fprintf(a.out, " (%s)", clean(step.Note))
	}
	fmt.Fprintln(a.out)
	for _, c := range step.Changes {
		from, to := a.fitting(clean(c.From)), a.fitting(clean(c.To))
		switch {
		case c.Secret:
			fmt.Fprintf(a.out, "    %s: (secret)\n", clean(c.Name))
		case c.Reset:
			fmt.Fprintf(a.out, "    %s: %s -> (default)\n", clean(c.Name), from)
		case step.Action == manifest.CreateIt:
			fmt.Fprintf(a.out, "    %s: %s\n", clean(c.Name), to)
		default:
			fmt.Fprintf(a.out, "    %s: %s -> %s\n", clean(c.Name), cmp.Or(from, "(not set)"), to)
		}
	}
	for _, line := range append(live.PlanLines(step.Shown), live.MoveLines(step)...) {
		fmt.Fprintf(a.out, "    %s\n", clean(line))
	}
}

// kinds counts steps by what they change, for example "2 topics, 1 ACL".
func kinds(steps []manifest.Step) string {
	counts := map[manifest.Kind]int{}
	var order []manifest.Kind
	for _, step := range steps {
		kind, count := step.Kind, 1
		if step.Action == manifest.ChangeIt {
			kind, count = "config", len(step.Changes)
		}
		if counts[kind] == 0 {
			order = append(order, kind)
		}
		counts[kind] += count
	}
	var parts []string
	for _, kind := range order {
		plural := ""
		if counts[kind] != 1 {
			plural = "s"
		}
		parts = append(parts, fmt.Sprintf("%d %s%s", counts[kind], kind, plural))
	}
	return strings.Join(parts, ", ")
}

package live

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// PreviewMove is the dry run of a step that begins a move.
func PreviewMove(ctx context.Context, c *client.Client, step manifest.Step) (*api.MovePlan, error) {
	if err := checkKeepsMove(ctx, c, step); err != nil {
		return nil, err
	}
	switch {
	case step.Action == manifest.CreateIt:
		link := client.NewLink{Name: step.Name, Body: linkRequest(step.Link)}
		if t := step.NewTarget; t != nil {
			if !strings.EqualFold(t.AllConfigs()["link.mode"], "PUSH") { // the preview would add it, but the step that creates the link does not
				return nil, manifest.Impossible("its target " + t.Name + " needs link.mode: PUSH")
			}
			link.Body.Target = newTarget(*t)
		}
		preview, err := c.PreviewLink(ctx, link)
		return preview.Move, err
	case step.NewTarget != nil:
		return nil, manifest.Impossible("its target does not exist yet, so the cost of the move is unknown. First apply a file that has the link " +
			step.NewTarget.Name + ", but no target.link")
	}
	plan, err := c.PlanMove(ctx, step.Name, manifest.Alterations(withSecrets(step)))
	return &plan, err
}

// checkKeepsMove keeps a file that only lacks target.link from unlocking incomplete topics.
func checkKeepsMove(ctx context.Context, c *client.Client, step manifest.Step) error {
	if !step.EndsMove() {
		return nil
	}
	status, err := Status(ctx, c, step.Name)
	return cmp.Or(err, manifest.CheckMoveEnds(step.Name, status))
}

// MoveLines is the plan of a step that gives a link its target, as text. Other steps have no lines.
func MoveLines(step manifest.Step) (lines []string) {
	plan := step.Move
	if plan == nil {
		return nil
	}
	lines = append(lines, plan.Summary)
	if step.Link.IsPair() { // only the overview says what an emergency and a deletion do
		for _, line := range plan.Overview {
			lines = append(lines, line.Verb+" "+line.Text)
		}
		lines = slices.Concat(lines, plan.Notices, plan.Warnings)
	} else {
		for _, line := range plan.Costs {
			lines = append(lines, line.Text)
		}
	}
	for _, line := range plan.Refusals {
		lines = append(lines, line.Verb+": "+line.Text)
	}
	for _, line := range plan.Steps {
		lines = append(lines, "On the target: "+line.Verb+" "+line.Text)
	}
	return lines
}

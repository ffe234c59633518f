package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// Status reads which side of a link is live. It returns nil if the link is gone, or only hands out topics.
func Status(ctx context.Context, c *client.Client, link string) (*api.LinkStatus, error) {
	s, err := c.LinkStatus(ctx, link, false)
	if client.NotFound(err) || refusedAsWrong(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the status of link %q: %w", link, err)
	}
	return &s, nil
}

// FailedOver reports whether a link has left its source as a whole.
func FailedOver(ctx context.Context, c *client.Client, link string) (bool, error) {
	have, err := Link(ctx, c, manifest.Link{Name: link})
	return err == nil && have != nil && have.FailedOver(), err
}

// Blocked has the obstacles of a failover or failback that has not begun.
type Blocked struct {
	Plan api.SwitchPlan
}

// Error lists the obstacles, and the command that has options for them.
func (b *Blocked) Error() string {
	var lines []string
	for _, o := range b.Plan.Obstacles {
		lines = append(lines, o.Message)
	}
	if b.Plan.NextCommand != "" {
		lines = append(lines, "To do it by command instead, run: "+b.Plan.NextCommand)
	}
	return strings.Join(lines, "\n")
}

// send sends the failover or failback of a step, and returns what the cluster plans. With obstacles, the error is *Blocked.
func send(ctx context.Context, c *client.Client, step manifest.Step, mode client.Mode) (plan api.SwitchPlan, err error) {
	var confirmed []api.Risk
	if mode == client.Do {
		confirmed = step.Shown.Risks
	}
	if step.Action == manifest.FailoverIt {
		plan, err = c.FailOverLink(ctx, step.Name, api.FailoverRequest{Mode: api.Planned, Confirmed: confirmed}, mode)
	} else {
		rq := api.FailbackRequest{Confirmed: confirmed}
		if step.OfPair { // without a mode, it would be an emergency if the live Kafka is down
			rq.Mode = api.Planned
		}
		plan, err = c.FailBackLink(ctx, step.Name, rq, mode)
	}
	if err == nil && len(plan.Obstacles) > 0 {
		err = &Blocked{plan}
	}
	return plan, err
}

// Preview returns a failover or failback with what the cluster plans for it. The error is *Blocked if the cluster or the manifest forbid it.
func Preview(ctx context.Context, c *client.Client, step manifest.Step) (manifest.Step, error) {
	plan, err := send(ctx, c, step, client.ValidateOnly)
	if err != nil {
		return step, err
	}
	step.Shown = &plan
	if step.Action != manifest.FailoverIt && !step.OfPair {
		return step, nil
	}
	for _, risk := range plan.Risks {
		why, err := forbids(ctx, c, step, risk)
		if err != nil {
			return step, err
		}
		if why != "" {
			text := strings.Join(slices.Concat(plan.Warnings, []string{why}), "\n")
			return step, &Blocked{api.SwitchPlan{Obstacles: []api.Obstacle{{Code: risk.Code, Message: text}}}}
		}
	}
	return step, nil
}

// forbids returns why a manifest does not accept a risk of a failover, or "". Nobody may be there to read its plan.
func forbids(ctx context.Context, c *client.Client, step manifest.Step, risk api.Risk) (string, error) {
	want, link := step.Link, shellword.Quote(step.Name)
	switch {
	case risk.Code == api.RiskNoFence && step.OfPair && !want.AllowUnfenced:
		return "Without a fence, both Kafkas would accept writes. Stop the producers of the live Kafka, and set allow_unfenced to true.", nil
	case risk.Code == api.RiskNoFence && !want.AllowUnfenced:
		return "Without a fence, both clusters would accept writes. If it needs credentials, run 'hawser link update " + link +
			" --admin-config FILE'. Or stop the producers of the source, and set allow_unfenced to true.", nil
	case risk.Code == api.RiskLoss:
		mirrors, err := MirrorsOf(ctx, c, want.Name)
		// A topic whose mirroring has failed gets no more records, however long the link waits.
		losing := slices.DeleteFunc(slices.Clone(risk.Names), func(topic string) bool { return mirrors[topic].Status == "FAILED" })
		if len(losing) == 0 && len(risk.Names) > 0 {
			return "", err
		}
		return fmt.Sprintf("The %s could lose records of %s. Only a command accepts that: run 'hawser link %[1]s %[3]s'.", step.Action,
			cmp.Or(brief.Quoted(losing), "all topics"), link), err
	}
	return "", nil
}

// PlanLines returns a plan as lines of text, or none for nil.
func PlanLines(plan *api.SwitchPlan) []string {
	if plan == nil {
		return nil
	}
	lines := []string{plan.Summary}
	for _, line := range plan.Lines {
		lines = append(lines, line.Verb+" "+line.Text)
	}
	for _, warning := range plan.Warnings {
		lines = append(lines, "Warning: "+warning)
	}
	return lines
}

// runLive begins to move a link, and then stores that the side was applied. In the other order, a crash would lose the change.
func runLive(ctx context.Context, c *client.Client, step manifest.Step, mode client.Mode) (err error) {
	if step.Switches() && step.Shown == nil && (mode == client.Do || !step.AfterConfigs) {
		step, err = Preview(ctx, c, step)
	}
	if err != nil || mode == client.ValidateOnly {
		return err
	}
	if step.Switches() {
		if err := checkMark(ctx, c, step.Link); err != nil {
			return err
		}
		if _, err := send(ctx, c, step, mode); err != nil {
			return err
		}
	}
	if step.OfPair { // its topics always belong together
		return nil
	}
	return record(ctx, c, step.Link)
}

// checkMark compares the mark once more, because a plan can wait long for its confirmation.
func checkMark(ctx context.Context, c *client.Client, want manifest.Link) error {
	s, err := c.LinkStatus(ctx, want.Name, false)
	if err == nil && s.LiveFrom != want.LiveFrom {
		return manifest.Outdated(want, s)
	}
	return err
}

func record(ctx context.Context, c *client.Client, want manifest.Link) error {
	change := manifest.Change{Name: manifest.AppliedConfig, Reset: true}
	if want.Live != manifest.Source {
		s, err := c.LinkStatus(ctx, want.Name, false)
		if err != nil {
			return err
		}
		change.Reset, change.To = false, strconv.FormatInt(s.FailoverMs, 10)
	}
	return c.AlterLinkConfigs(ctx, want.Name, manifest.Alterations([]manifest.Change{change}), client.Do)
}

// Complete carries out a step. If that begins the failover or failback of a link, it waits for the end.
func Complete(ctx context.Context, c *client.Client, step manifest.Step) error {
	if err := Run(ctx, c, step, client.Do); err != nil || !step.Switches() {
		return err
	}
	for {
		s, err := c.LinkStatus(ctx, step.Name, false)
		switch {
		case err != nil || ctx.Err() != nil:
			return fmt.Errorf("the %s continues by itself, and 'hawser link status' shows its progress. Waiting for it has ended: %w", step.Action,
				errors.Join(err, ctx.Err()))
		case s.Switching:
		case manifest.Moves(s):
			return fmt.Errorf("the %s cannot finish. %s", step.Action, manifest.StatusText(s))
		case !strings.EqualFold(s.Live, string(step.Link.Live)):
			return fmt.Errorf("the %s was canceled or given up. %s", step.Action, manifest.StatusText(s))
		case step.Link.Live == manifest.Source:
			return nil
		default:
			return record(ctx, c, step.Link) // the time of the failover is final now
		}
		backoff.Sleep(ctx, lookAgain)
	}
}

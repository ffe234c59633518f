package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// tryFailback says what the trial changes before it runs it. The check prints the result.
func (a *app) tryFailback(ctx context.Context, c *client.Client, link string, rq api.FailbackTrialRequest, dryRun bool) error {
	planned, err := c.TryFailback(ctx, link, rq, mode(true))
	switch {
	case err != nil:
		return err
	case a.format != "human" && dryRun:
		return a.printData(planned)
	}
	to := a.out
	if a.format != "human" {
		to = a.err
	}
	if len(planned.Changes) == 0 {
		planned.Changes = []string{"Nothing, because the source lacks the requests for a failback."}
	}
	fmt.Fprintf(to, "%sThe trial does this on the source:\n", dryRunMark(dryRun))
	for _, change := range planned.Changes {
		fmt.Fprintf(to, "  %s\n", clean(change))
	}
	if dryRun {
		return nil
	}
	fmt.Fprintln(to)
	_, err = c.TryFailback(ctx, link, rq, client.Do)
	return err
}

var failbackWords = map[string]string{
	"SAME_OFFSETS": "a failback at the same offsets", "TRANSLATE_OFFSETS": "a failback only with --translate-offsets", api.NoFailback: "no failback",
}

// wayBackLines says what reading tells of the failback, and what the last trial has shown.
func wayBackLines(report api.Readiness, now time.Time) (lines []string) {
	if way := report.WayBack; way != nil {
		line := fmt.Sprintf("Way back: %s. The round trip is %.1f ms.", cmp.Or(failbackWords[way.Method], clean(way.Method)), way.RoundTripMs)
		if way.Agent {
			line += " An agent is connected."
		}
		lines = append(lines, line)
		for _, need := range way.Needs {
			lines = append(lines, "  It needs "+clean(need)+".")
		}
		if report.FailbackTrial == nil && way.Method != api.NoFailback {
			lines = append(lines, "  It was not tried. To try it with a scratch topic, add --try-failback.")
		}
	}
	trial := report.FailbackTrial
	if trial == nil {
		return lines
	}
	found := []string{cmp.Or(failbackWords[trial.Method], clean(trial.Method))}
	if trial.Lock && trial.Method != api.NoFailback {
		found = append(found, "with a lock")
	}
	if trial.Principal != "" {
		found = append(found, "as "+clean(trial.Principal))
	}
	lines = append(lines, fmt.Sprintf("Tried %s ago: %s.", ageOf(now.Sub(time.UnixMilli(trial.AtMs))), strings.Join(found, ", ")))
	for _, problem := range trial.Problems {
		lines = append(lines, "  "+clean(problem))
	}
	return lines
}

func ageOf(d time.Duration) string {
	const day = 24 * time.Hour
	if d >= 2*day {
		return fmt.Sprintf("%d days", d/day)
	}
	return max(d, 0).Round(time.Second).String()
}

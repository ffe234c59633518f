package cli

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// With a Kafka as the standby, some commands only store a decision, after which hawser gives the live Kafka a standby again. They wait for the
// first moments of that, and end with the status.

// hasKafkaStandby is false if the status cannot be read.
func hasKafkaStandby(ctx context.Context, c *client.Client, link string) bool {
	status, err := c.LinkStatus(ctx, link, false)
	return err == nil && status.Standby != nil
}

// showStandby follows a repair that has confirmed the reversal, or has ended a choice for which that may wait.
func (r *repairRun) showStandby(ctx context.Context, done api.Repair) error {
	confirms := slices.ContainsFunc(done.Lines, func(line api.PlanLine) bool { return line.Verb == "Then" })
	mayStartReversal := len(done.Lines) > 0 && (confirms || r.decides())
	if r.dryRun || !mayStartReversal || !hasKafkaStandby(ctx, r.c, r.link) {
		return nil
	}
	run := &switchRun{app: r.app, c: r.c, link: r.link}
	status, err := run.follow(ctx, nil)
	if err != nil {
		return err
	}
	return run.end(status, true)
}

// keepLive carries out a failback that switches nothing: it undoes a false alarm, or accepts a rebuilt standby.
func (r *switchRun) keepLive(ctx context.Context, send func(client.Mode) (api.SwitchPlan, error)) error {
	if err := r.start(ctx, send); err != nil || r.noWait {
		return err
	}
	status, err := r.follow(ctx, nil)
	if err != nil {
		return err
	}
	return r.end(status, status.State != api.FailedOver && !hasCause(status, "FENCE_LEFT"))
}

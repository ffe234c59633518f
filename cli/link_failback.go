package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) linkFailback() *cobra.Command {
	r := &switchRun{app: a}
	var rq api.FailbackRequest
	var limits switchFlags
	cmd := &cobra.Command{Use: "failback <link>", Short: "Return all topics of a link to its source, and mirror them again",
		Long: "Return everything to the source: old and new topics, group offsets, configs, ACLs and quotas.\n" +
			"The command shows its plan with all obstacles, copies while applications work on this cluster, and then switches all topics or none.\n" +
			"Repeat it to resume. Between two hawser clusters with a bidirectional link, run it on the old source.\n" +
			"In a move, it returns all moved topics from the target, with their records and group offsets.\n" +
			"With a Kafka as the standby, it is the switch of a failover in the other direction: planned if the live Kafka answers, else an emergency.",
		Example: "  hawser link failback prod\n  hawser link failback prod --prepare\n  hawser link failback prod --recreate _schemas --passwords-set --yes"}
	flags := cmd.Flags()
	flags.BoolVar(&rq.FalseAlarm, "false-alarm", false, "undo an emergency failover that no client has followed, and leave the source as it is. With a Kafka as the standby, "+
		"it undoes the last emergency switch in either direction.")
	flags.BoolVar(&rq.Prepare, "prepare", false, "copy and keep copying, but do not switch. The source is the standby meanwhile.")
	flags.StringSliceVar(&rq.Recreate, "recreate", nil, "delete these `topics` on the source and create them again. Their unmirrored records go to "+
		"quarantine topics.")
	flags.StringSliceVar(&rq.TranslateOffsets, "translate-offsets", nil, "append the records of these `topics` after those of the source, at other offsets")
	flags.StringSliceVar(&rq.Delete, "delete", nil, "delete these `topics` on the source, with all records. You have deleted them on this cluster.")
	flags.StringSliceVar(&rq.Leave, "leave", nil, "leave these `topics` on this cluster")
	flags.BoolVar(&rq.PasswordsSet, "passwords-set", false, "confirm that the source has the users and passwords that the plan names")
	flags.BoolVar(&rq.NewSinkUIDs, "new-sink-uids", false, "confirm that the Flink jobs that the plan names will start with a new uid for their sinks")
	flags.StringVar(&rq.NewClusterID, "new-cluster-id", "", "accept a source that was built again with this `id`. With a Kafka as the standby, "+
		"the rebuilt Kafka becomes the standby, and nothing switches.")
	flags.BoolVar(&rq.NoLock, "no-lock", false, "do not lock the source's topics with ACLs during the copy")
	flags.BoolVar(&rq.AcceptDifference, "accept-difference", false, "fail back although that undoes a recovery or a deletion, or tears a transaction that only the source has")
	flags.StringVar(&rq.SourcePrincipal, "principal", "", "`principal` of the credentials on the source, such as User:hawser, if the plan asks for it")
	const ofPair = "with a Kafka as the standby, "
	flags.BoolVar(&limits.acceptLoss, "accept-loss", false, ofPair+"switch at once, also if the live Kafka answers. Its unmirrored records stay there.")
	flags.DurationVar(&limits.maxRPO, "max-rpo", 0, ofPair+"refuse if the records of more than this `time` may be lost, or if that is unknown")
	flags.DurationVar(&limits.maxPause, "max-pause", 0, ofPair+"lift the fence if the topics cannot become writable within this `time`. The default is 1m.")
	flags.BoolVar(&rq.NoFence, "no-fence", false, ofPair+"do not fence the Kafka that is live now")
	flags.BoolVar(&rq.KeepTails, "keep-tails", false, keepTailsHelp)
	flags.BoolVar(&r.verbose, "verbose", false, "show each change of each topic, and each ACL")
	r.bind(cmd, "cancel the failback, and undo its configs and locks on the source", func(ctx context.Context, admin []api.ConfigData) error {
		if err := checkNotEmpty(cmd, "recreate", "translate-offsets", "delete", "leave"); err != nil {
			return err
		}
		rq.AdminConfigs = admin
		if err := limits.read(cmd, &rq.Mode, &rq.MaxRPOMs, &rq.MaxPauseMs); err != nil {
			return err
		}
		return r.failBack(ctx, rq)
	})
	return cmd
}

func (r *switchRun) failBack(ctx context.Context, rq api.FailbackRequest) error {
	send := func(mode client.Mode) (api.SwitchPlan, error) {
		rq.Confirmed = r.confirmed
		if isSwitchOfPair(r.confirmedMode) {
			rq.ConfirmedMode = r.confirmedMode
		}
		if r.confirmedMode == api.Planned { // as in a failover
			rq.Mode = api.Planned
		}
		return r.c.FailBackLink(ctx, r.link, rq, mode)
	}
	p, err := r.outwait(ctx, send)
	if err != nil {
		return err
	}
	if goOn, err := r.agree(ctx, p); !goOn {
		return err
	}
	if p.Mode == api.FromTarget {
		return r.returnMoved(ctx, p, send)
	}
	if (rq.FalseAlarm || rq.NewClusterID != "") && hasKafkaStandby(ctx, r.c, r.link) {
		return r.keepLive(ctx, send)
	}
	if p.Prepares {
		return r.reverseFirst(ctx, send, func() error { return r.failBack(ctx, rq) })
	}
	if isSwitchOfPair(p.Mode) {
		return r.switchBack(ctx, send, rq.Leave)
	}
	if !rq.Prepare && !rq.FalseAlarm && !r.yes && !r.noWait && len(p.Lines) > 0 { // a person chooses the moment of the switch, unless that has begun
		rq.Prepare = true
		if err := r.start(ctx, send); err != nil {
			return err
		}
		status, err := r.follow(ctx, nil)
		if err != nil {
			return err
		}
		if !status.HasStandby {
			return r.end(status, false)
		}
		if !r.ask(ctx, "The copy has caught up. The switch makes all topics read-only, and applications must then move.\nTo switch now, type yes: ", "yes") {
			return r.end(status, false)
		}
		rq.Prepare = false
	}
	if err := r.start(ctx, send); err != nil || r.noWait {
		return err
	}
	status, err := r.follow(ctx, nil)
	switch {
	case err != nil:
		return err
	case rq.Prepare:
		return r.end(status, status.HasStandby)
	case status.Progress != nil || hasCause(status, api.SwitchUndone):
		return r.end(status, false)
	}
	report, err := r.outageReport(ctx, r.c, r.link)
	if err != nil || report.Ended == "" {
		return errors.Join(err, r.end(status, false))
	}
	r.writeReturn(report)
	if status, err = settledStatus(ctx, r.c, r.link, protectPatience); err != nil {
		return err
	}
	return r.end(status, true)
}

// isSwitchOfPair reports whether the plan of a failback has a mode that only a link with a Kafka as its standby gives it.
func isSwitchOfPair(mode string) bool { return mode == api.Planned || mode == api.Emergency }

// reverseFirst carries out a plan that only makes the destination the standby. The switch then gets a plan of its own.
func (r *switchRun) reverseFirst(ctx context.Context, send func(client.Mode) (api.SwitchPlan, error), thenSwitch func() error) error {
	if err := r.start(ctx, send); err != nil || r.noWait {
		return err
	}
	if _, err := r.follow(ctx, nil); err != nil {
		return err
	}
	fmt.Fprintln(r.people())
	r.confirmed, r.confirmedMode = nil, ""
	return thenSwitch()
}

func (r *switchRun) switchBack(ctx context.Context, send func(client.Mode) (api.SwitchPlan, error), leave []string) error {
	if err := r.start(ctx, send); err != nil || r.noWait {
		return err
	}
	status, err := r.follow(ctx, nil)
	if err != nil {
		return err
	}
	return r.endOfPair(ctx, status, api.LiveSource, leave)
}

// writeReturn says what was verified, and gives the warnings that the plan did not have.
func (r *switchRun) writeReturn(report api.OutageReport) {
	back := report.Failback
	if back == nil {
		return
	}
	var result string
	if back.Compared != nil {
		result = fmt.Sprintf("Topics returned: %d. Offsets copied and compared: %d. ", back.Topics, *back.Compared)
	}
	if back.Unmirrored != nil && *back.Unmirrored > 0 {
		result += fmt.Sprintf("Up to %s had not been mirrored. ", numbered(*back.Unmirrored, "record"))
	}
	if result != "" {
		fmt.Fprintln(r.people(), result+"'hawser link report' has the signed report.")
	}
	const warningsShown = 5
	later := slices.DeleteFunc(slices.Clone(back.Warnings), func(text string) bool { return slices.Contains(r.warned, text) })
	r.warn(later[:min(len(later), warningsShown)])
}

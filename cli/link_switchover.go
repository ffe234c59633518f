package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

const (
	// switchTime limits one request. A plan compares every partition with the source.
	switchTime = 6 * time.Minute
	// obstaclePatience outlasts the default timeouts of transactions and group members, which a source has after its restart.
	obstaclePatience = 90 * time.Second
	// brokerPatience is how long a wait goes on without an answer, as while a broker restarts.
	brokerPatience = 30 * time.Second
	// progressEvery keeps the lines of progress few.
	progressEvery = 5 * time.Second
)

// recordsMayBeMissing is the warning about topics that have failed over to a target, until hawser has compared them with the source.
const recordsMayBeMissing = "RECORDS_MAY_BE_MISSING"

// switchRun is one run of link failover or link failback.
type switchRun struct {
	*app
	admin                       adminFlag
	dryRun, yes, cancel, noWait bool
	verbose, steps              bool
	timeout                     time.Duration

	c             *client.Client
	link          string
	result        switchResult
	warned        []string
	confirmed     []api.Risk // of the plan that the operator has agreed to; nil before that
	confirmedMode string     // of that plan
	begun         bool       // it has given a command that was no dry run
}

// switchResult is the output for programs.
type switchResult struct {
	Plan   api.SwitchPlan  `json:"plan"`
	Status *api.LinkStatus `json:"status,omitempty"`
}

func (r *switchRun) bind(cmd *cobra.Command, cancel string, run func(context.Context, []api.ConfigData) error) {
	flags := cmd.Flags()
	flags.BoolVar(&r.dryRun, "dry-run", false, "show the plan, and change nothing")
	flags.BoolVar(&r.steps, "steps", false, "list each of hawser's own steps in the plan, as a dry run does")
	flags.BoolVarP(&r.yes, "yes", "y", false, "do not ask")
	flags.BoolVar(&r.cancel, "cancel", false, cancel)
	flags.BoolVar(&r.noWait, "no-wait", false, "return when the command is stored. 'hawser link status' shows its progress.")
	flags.DurationVar(&r.timeout, "timeout", 0, "stop waiting after this `time`, such as 10m. The command stays in effect.")
	r.admin.bind(cmd, withoutAdminConfig)
	cmd.Args = exactArgs("<link>")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		admin, err := r.admin.read(r.app)
		if err != nil {
			return err
		}
		r.link, r.endpoint.patience = args[0], switchTime
		if r.c, err = r.client(cmd.Context()); err != nil {
			return err
		}
		if r.cancel {
			err = r.cancelSwitch(cmd.Context(), cmd.Name())
		} else {
			err = run(cmd.Context(), admin)
		}
		if r.format != "human" && r.result.Plan.Lines != nil {
			err = errors.Join(err, r.printData(r.result))
		}
		return err
	}
}

// people is where the plan and the progress go. Programs get their data on standard output.
func (r *switchRun) people() io.Writer {
	if r.format != "human" {
		return r.err
	}
	return r.out
}

// switchFlags are those that a failover shares with the failback of a standby that is a Kafka.
type switchFlags struct {
	acceptLoss       bool
	maxRPO, maxPause time.Duration
}

// read sets the fields of a request.
func (f switchFlags) read(cmd *cobra.Command, mode *string, maxRPOMs **int64, maxPauseMs *int64) error {
	if cmd.Flags().Changed("max-pause") && f.maxPause < time.Second {
		return errors.New("--max-pause must be at least 1s")
	}
	*maxPauseMs = f.maxPause.Milliseconds()
	if f.acceptLoss {
		*mode = api.Emergency
	}
	if cmd.Flags().Changed("max-rpo") {
		*maxRPOMs = new(f.maxRPO.Milliseconds())
	}
	return nil
}

const keepTailsHelp = "with a Kafka as the standby, copy no topic again of which it has kept records from before an emergency. Consumers can get those twice."

func (a *app) linkFailover() *cobra.Command {
	r := &switchRun{app: a}
	var rq api.FailoverRequest
	var limits switchFlags
	var recovery recoveryFlags
	cmd := &cobra.Command{Use: "failover <link>", Short: "Make the standby, or the target of a move, live for all topics of a link",
		Long: "Make the standby live for all topics of a link. That is a second Kafka, or this cluster. The command shows its plan, asks, and waits.\n" +
			"If the source answers, hawser fences it and copies its last records. The plan names the topics for which it cannot.\n" +
			"If not, hawser keeps transactions whole where it can, and fences the source when that returns.\n" +
			"If a second Kafka becomes live, the old one then becomes its standby. After an emergency, that needs 'hawser link repair'.\n" +
			"In a move whose source is lost, the command makes the remaining topics writable on the target, after a short gap. It sets no fence.",
		Example: "  hawser link failover prod --dry-run\n  hawser link failover prod\n  hawser link failover prod --accept-loss\n" +
			"  hawser link failover prod --yes --max-rpo 5m"}
	flags := cmd.Flags()
	flags.BoolVar(&limits.acceptLoss, "accept-loss", false, "fail over at once, also if the source answers. Its unmirrored records stay there.")
	flags.DurationVar(&limits.maxRPO, "max-rpo", 0, "refuse if the records of more than this `time` may be lost, or if that is unknown. It includes the "+
		"time since the source last answered.")
	flags.BoolVar(&rq.KeepTorn, "keep-torn", false, "keep every mirrored record, also parts of transactions")
	flags.BoolVar(&rq.NoFence, "no-fence", false, "create no ACLs on the source")
	flags.BoolVar(&rq.KeepTails, "keep-tails", false, keepTailsHelp)
	flags.StringSliceVar(&rq.Leave, "leave", nil, "leave these `topics` on the source. They stay mirror topics, and are not fenced.")
	flags.DurationVar(&limits.maxPause, "max-pause", 0, "lift the fence if the topics cannot become writable within this `time`. The default is 1m.")
	flags.StringVar(&recovery.asOf, "as-of", "", "return all topics and groups to this `time`, such as 2026-12-26T14:05:00Z or 15m. Later records go to "+
		"quarantine topics.")
	flags.StringVar(&rq.SourcePrincipal, "principal", "", "`principal` of the link's user on the source, such as User:hawser, if the plan asks for it")
	r.bind(cmd, "cancel a switch without loss that is still waiting, and lift its fence", func(ctx context.Context, admin []api.ConfigData) error {
		rq.AdminConfigs = admin
		state, _, err := recovery.read(cmd)
		if err = cmp.Or(err, checkNotEmpty(cmd, "leave")); err != nil {
			return err
		}
		rq.AsOfMs = state.AsOfMs
		if err := limits.read(cmd, &rq.Mode, &rq.MaxRPOMs, &rq.MaxPauseMs); err != nil {
			return err
		}
		return r.failOver(ctx, rq)
	})
	return cmd
}

func (r *switchRun) failOver(ctx context.Context, rq api.FailoverRequest) error {
	send := func(mode client.Mode) (api.SwitchPlan, error) {
		rq.Confirmed, rq.ConfirmedMode = r.confirmed, r.confirmedMode
		if r.confirmedMode == api.Planned { // an emergency is not asked for like this: it would leave records on a source that has returned
			rq.Mode = api.Planned
		}
		return r.c.FailOverLink(ctx, r.link, rq, mode)
	}
	p, err := r.outwait(ctx, send)
	if err != nil {
		return err
	}
	if goOn, err := r.agree(ctx, p); !goOn {
		return err
	}
	if p.Prepares {
		return r.reverseFirst(ctx, send, func() error { return r.failOver(ctx, rq) })
	}
	if err := r.start(ctx, send); err != nil || r.noWait {
		return err
	}
	status, err := r.follow(ctx, func(s api.LinkStatus) bool { // a failback that was given up goes on copying
		return s.State == api.Returning && s.Live == api.LiveHere && s.Progress.Step == "COPYING" && s.TopicsOnSource == 0
	})
	if err != nil {
		return err
	}
	if status.Standby != nil {
		return r.endOfPair(ctx, status, api.LiveTarget, rq.Leave)
	}
	if status.Migration != nil && status.Clusters.TargetLink != "" {
		return r.endOnTarget(ctx, status, rq.Leave)
	}
	if status.Live == api.LiveHere {
		mirrors, _ := r.c.Mirrors(ctx, r.link, "") // the failover has succeeded also without this list
		writeRepeats(r.people(), mirrors)
	}
	return r.end(status, status.Live == api.LiveHere)
}

// endOfPair ends a switch between two Kafkas, after which one of them should be live.
func (r *switchRun) endOfPair(ctx context.Context, status api.LinkStatus, live string, leave []string) error {
	if status.Live == live && status.State == api.FailedOver {
		return r.endOnTarget(ctx, status, leave)
	}
	return r.end(status, status.Live == live && !hasCause(status, "FENCE_LEFT"))
}

// endOnTarget ends the failover to a target, which has failed if a topic is still closed that the operator has not left out.
func (r *switchRun) endOnTarget(ctx context.Context, status api.LinkStatus, leave []string) error {
	mirrors, err := r.c.Mirrors(ctx, r.link, "")
	if err != nil {
		return fmt.Errorf("the failover is stored, but its result could not be read: %w", err)
	}
	var closed []string
	for _, m := range mirrors {
		if m.MirrorStatus != "STOPPED" && !slices.Contains(leave, m.MirrorTopicName) {
			closed = append(closed, m.MirrorTopicName)
		}
	}
	writeRepeats(r.people(), mirrors)
	if err := r.end(status, true); err != nil || len(closed) == 0 {
		return err
	}
	return fmt.Errorf("these topics are not writable on the target yet: %s", someOf(closed))
}

// warn prints each warning once.
func (r *switchRun) warn(texts []string) {
	for _, text := range texts {
		if !slices.Contains(r.warned, text) {
			r.warned = append(r.warned, text)
			fmt.Fprintln(r.people(), "Warning:", clean(text))
		}
	}
}

// outwait returns the plan once it has no obstacles that end by themselves, or has others too.
func (r *switchRun) outwait(ctx context.Context, send func(client.Mode) (api.SwitchPlan, error)) (api.SwitchPlan, error) {
	said := ""
	for end := time.Now().Add(obstaclePatience); ; {
		p, err := send(client.ValidateOnly)
		passing := slices.IndexFunc(p.Obstacles, func(o api.Obstacle) bool { return o.Passing })
		if err != nil || r.dryRun || passing < 0 || time.Now().After(end) {
			return p, err
		}
		// An open transaction hides what else its topic needs, so it is awaited also beside other obstacles.
		if text := p.Obstacles[passing].Message; said == "" {
			said = text
			fmt.Fprintf(r.people(), "Waiting up to %v: %s\n", obstaclePatience, clean(text))
		}
		if !backoff.Sleep(ctx, 2*time.Second) {
			return p, errors.New("interrupted. Nothing was changed")
		}
	}
}

// cancelSwitch first looks at the status, because the broker cancels a switch in either direction.
func (r *switchRun) cancelSwitch(ctx context.Context, verb string) error {
	status, err := r.c.LinkStatus(ctx, r.link, false)
	if err != nil {
		return err
	}
	command := func(verb string, flags ...string) string {
		return shellword.Command("hawser link "+verb, r.link, flags...)
	}
	switch failingOver := status.State == api.FailingOver; {
	case status.Clusters.Reversed && failingOver && verb == "failover":
		return fmt.Errorf("the link is failing back, and not over. Nothing was changed. To cancel the failback, run: %s", command("failback", "--cancel"))
	case status.Clusters.Reversed && failingOver:
	case verb == "failback" && failingOver:
		return fmt.Errorf("the link is failing over, and not back. Nothing was changed. To cancel the failover, run: %s", command("failover", "--cancel"))
	case verb == "failover" && status.Migration != nil && status.Clusters.TargetLink != "":
		return fmt.Errorf("the failover of a move cannot be canceled. Nothing was changed. To see the way back, run: %s", command("failback", "--dry-run"))
	case verb == "failback" || failingOver:
	case status.State == api.Returning || status.State == api.Prepared:
		return fmt.Errorf("the link is failing back, and not over. Nothing was changed. To cancel the failback, run: %s", command("failback", "--cancel"))
	case status.State == api.FailedOver && status.Standby != nil:
		return fmt.Errorf("it is too late to cancel, because the failover is complete. To see the next step, run: %s", command("status"))
	case status.State == api.FailedOver || status.FailoverMode != "":
		return fmt.Errorf("it is too late to cancel, because the failover is complete. To see the way back, run: %s", command("failback", "--dry-run"))
	}
	p, err := r.c.CancelSwitch(ctx, r.link, mode(r.dryRun))
	if err != nil {
		return err
	}
	return r.show(p)
}

// show prints a plan. It returns an error if that has obstacles.
func (r *switchRun) show(p api.SwitchPlan) error {
	r.result.Plan = p
	out := r.people()
	switch {
	case p.Parts != nil:
		writeParts(out, p, dryRunMark(r.dryRun), r.steps || r.dryRun || r.verbose)
		r.warned = append(r.warned, slices.DeleteFunc(slices.Clone(p.Warnings), func(text string) bool { return slices.Contains(p.Parts.Warnings, text) })...)
	case p.Summary != "":
		fmt.Fprintln(out, dryRunMark(r.dryRun)+clean(p.Summary))
		fallthrough
	default:
		writeLines(out, p.Lines)
	}
	if r.verbose {
		for _, line := range p.ACLs {
			fmt.Fprintf(out, "%s %s\n", clean(line.Verb), clean(line.Text))
		}
		for _, one := range p.Topics {
			fmt.Fprintln(out, cleanLines(strings.Join(outcomeLines(one, true), "\n")))
		}
	}
	r.warn(p.Warnings)
	if len(p.Obstacles) == 0 {
		return nil
	}
	for _, o := range p.Obstacles {
		fmt.Fprintln(out, "Blocked:", clean(o.Message))
	}
	if !r.begun {
		fmt.Fprintln(out, "Nothing was changed.")
	}
	if p.NeedsChoice {
		fmt.Fprintln(out, "If you choose that, run:", clean(r.admin.repeatIn(p.NextCommand)))
	} else if p.NextCommand != "" {
		fmt.Fprintln(out, "Next:", clean(r.admin.repeatIn(p.NextCommand)))
	}
	return errQuiet
}

// agree shows the plan, and reports whether to carry it out.
func (r *switchRun) agree(ctx context.Context, p api.SwitchPlan) (bool, error) {
	r.confirmed, r.confirmedMode = p.Risks, p.Mode
	switch err := r.show(p); {
	case err != nil || r.dryRun || p.Done:
		return false, err
	case r.yes:
		return true, nil
	case !isTerminal(r.in()):
		return false, errors.New("nothing was changed. To carry out this plan, add --yes")
	case !r.ask(ctx, planTitle(p)+"To continue, type the name of the link: ", r.link):
		return false, errors.New("nothing was changed")
	}
	return true, nil
}

// start gives the command, whose plan the operator has seen. If the plan has become worse, a person is asked again, and a script fails.
// If the source has returned, both get the plan without loss.
func (r *switchRun) start(ctx context.Context, send func(client.Mode) (api.SwitchPlan, error)) error {
	p, err := send(client.Do)
	if err != nil {
		return err
	}
	if len(p.Obstacles) > 0 && p.Obstacles[0].Code == api.PlanChanged {
		fmt.Fprintln(r.people(), "The plan has changed:")
		sourceIsBack := p.Mode == api.Planned && r.confirmedMode == api.Emergency
		if sourceIsBack && !slices.ContainsFunc(p.Risks, r.isNewRisk) || !r.yes {
			p.Obstacles = p.Obstacles[1:]
		}
		if goOn, err := r.agree(ctx, p); !goOn {
			return err
		}
		return r.start(ctx, send)
	}
	r.begun = true
	if len(p.Obstacles) > 0 {
		p.Summary, p.Lines, p.Parts = "", p.Lines[:0], nil
		return r.show(p)
	}
	r.warn(p.Warnings)
	return nil
}

func (r *switchRun) isNewRisk(risk api.Risk) bool {
	return !slices.ContainsFunc(r.confirmed, func(old api.Risk) bool { return old.Code == risk.Code })
}

// follow prints the progress until the link no longer goes on by itself, or until its status is enough.
func (r *switchRun) follow(ctx context.Context, enough func(api.LinkStatus) bool) (api.LinkStatus, error) {
	if r.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.timeout)
		defer cancel()
	}
	var step, line string
	said, heard, shown := map[string]bool{}, time.Now(), time.Now()
	for {
		status, err := r.c.LinkStatus(ctx, r.link, false)
		switch {
		case err == nil && (!status.Switching || enough != nil && enough(status)):
			return status, nil
		case err == nil:
			heard = time.Now()
			now := headline(status) + leftText(status.Progress)
			if p := status.Progress; p != nil && now != line && (p.Step != step && line != "" || time.Since(shown) >= progressEvery) {
				fmt.Fprintln(r.people(), now)
				step, line, shown = p.Step, now, time.Now()
			}
			for _, cause := range status.Causes {
				if cause.Code == recordsMayBeMissing { // its list grows with each topic that opens, and the status at the end has them all
					continue
				}
				if status.Standby != nil && cause.Severity != api.SeverityError && cause.Code != "WAITING" { // the status at the end has it too
					continue
				}
				// Without the topics and numbers, which change.
				reason := strings.Join(strings.FieldsFunc(cause.Message[strings.LastIndex(cause.Message, ": ")+1:], unicode.IsDigit), "")
				if !said[reason] && len(said) < 20 && time.Since(shown) >= progressEvery/2 {
					said[reason] = true
					fmt.Fprintln(r.people(), progressLabel(cause), clean(cause.Message))
				}
			}
		case ctx.Err() == nil && (time.Since(heard) > brokerPatience || client.NotFound(err)):
			return status, fmt.Errorf("the command is stored, and hawser continues with it when it can. Repeat it to see its progress, which cannot be read now: %s", err.Error())
		}
		if !backoff.Sleep(ctx, statusPoll) {
			return status, errors.New("stopped waiting. The command stays in effect: see 'hawser link status', or end it with --cancel")
		}
	}
}

// progressLabel tells what holds up a switch from the other warnings of its link.
func progressLabel(cause api.Cause) string {
	if cause.Severity == api.SeverityError || cause.Code == "WAITING" {
		return "  Waiting:"
	}
	return "  Warning:"
}

func (r *switchRun) end(status api.LinkStatus, reached bool) error {
	status.Applications = nil // they are still on their way
	r.result.Status = new(status)
	if p := r.result.Plan; p.Mode == api.Emergency && p.Parts != nil && reached && hasCause(status, api.SourceDown) { // its first duty has said it
		status.Causes = slices.DeleteFunc(slices.Clone(status.Causes), func(c api.Cause) bool { return c.Code == "NOT_FENCED" })
	}
	writeStatus(r.people(), status, false)
	if !reached {
		return errQuiet
	}
	return nil
}

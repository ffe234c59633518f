package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// repairRequestsMax ends a repair after about a day.
const repairRequestsMax = 3000

// repairRun is one 'link repair'.
type repairRun struct {
	*app
	c           *client.Client
	link        string
	rq          api.RepairRequest
	view        []string
	dryRun, yes bool
}

func (a *app) linkRepair() *cobra.Command {
	r := &repairRun{app: a, rq: api.RepairRequest{Advised: true}}
	var admin adminFlag
	cmd := &cobra.Command{Use: "repair <link>", Short: "Give the live cluster the records, topics and ACLs that it lacks", Args: exactArgs("<link>"),
		Long: "Give the live cluster, on either side, what it lacks: unmirrored records, lost log ends, and the topics and ACLs of a mass deletion.\n" +
			"The command shows its plan and asks first. You can repeat it, and it needs no failover.\n" +
			"It holds back each record that could harm a reader, and shows who lacks it and who would get it twice. You then choose.\n" +
			"In a move, it also copies the offsets that a stopped group has committed on the source after its topic has moved.",
		Example: "  hawser link repair prod\n  hawser link repair prod --topics customers\n" +
			"  hawser link repair prod --deliver-unread 'clicks-.*'"}
	flags := cmd.Flags()
	flags.Bool("advised", false, "write only records that no group gets twice, which is the default")
	flags.StringArrayVar(&r.rq.DeliverUnread, "deliver-unread", nil, "write the held-back records that some reader lacks, for a `topic` or a regular expression")
	flags.StringArrayVar(&r.rq.DeliverAll, "deliver-all", nil, "write all held-back records of a `topic` or a regular expression")
	flags.StringArrayVar(&r.rq.Discard, "discard", nil, "give up the held-back records of a `topic` or a regular expression")
	flags.StringArrayVar(&r.view, "view", nil, "list the held-back records of a `topic` or a regular expression, and change nothing")
	flags.StringSliceVar(&r.rq.Topics, "topics", nil, "repair only these `topics`, and bring them back if they were deleted")
	flags.BoolVar(&r.dryRun, "dry-run", false, "show the plan, and change nothing")
	flags.BoolVar(&r.yes, "yes", false, "do not ask")
	admin.bind(cmd, "They replace the stored ones for this command.")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		r.link = args[0]
		a.endpoint.patience = switchTime
		r.rq.AdminConfigs, err = admin.read(a)
		if err := cmp.Or(err, checkNotEmpty(cmd, "topics")); err != nil {
			return err
		}
		if r.c, err = a.client(cmd.Context()); err != nil {
			return err
		}
		for _, list := range []*[]string{&r.rq.DeliverUnread, &r.rq.DeliverAll, &r.rq.Discard, &r.view} {
			*list = topicsOrPatterns(*list)
		}
		if len(r.view) > 0 {
			return r.viewChoices(cmd.Context())
		}
		done, err := r.run(cmd.Context())
		if r.format != "human" {
			return err
		}
		if err := errors.Join(err, r.offerChoices(cmd.Context(), done.Choices)); err != nil {
			return err
		}
		return r.showStandby(cmd.Context(), done)
	}
	for _, other := range []string{"deliver-unread", "deliver-all", "discard"} {
		cmd.MarkFlagsMutuallyExclusive(other, "view", "topics")
	}
	return cmd
}

func (r *repairRun) decides() bool {
	return len(r.rq.DeliverUnread)+len(r.rq.DeliverAll)+len(r.rq.Discard) > 0
}

// run returns the last response.
func (r *repairRun) run(ctx context.Context) (none api.Repair, _ error) {
	planned, err := r.c.Repair(ctx, r.link, r.rq, mode(true))
	if err != nil {
		return none, err
	}
	people := r.err
	if r.format == "human" {
		people = r.out
	}
	writeRepair(people, planned, api.Repair{})
	if planned.More {
		fmt.Fprintln(people, "There are more records than the plan could read in its time.")
	}
	if r.dryRun || len(planned.Lines) == 0 {
		return planned, r.sum(planned)
	}
	if err := r.confirm(ctx); err != nil {
		return none, err
	}
	r.rq.PlanID = planned.PlanID
	done, err := r.repeat(ctx)
	writeRepair(people, api.Repair{Warnings: done.Warnings, Errors: done.Errors}, planned)
	if err != nil {
		fmt.Fprintln(r.err, "The repair may be incomplete. Run the command again. It writes no record twice.")
		return none, err
	}
	return done, r.sum(done)
}

// writeRepair leaves out the warnings and errors that were shown already.
func writeRepair(out io.Writer, p, shown api.Repair) {
	for _, line := range p.Lines {
		width := 9
		if line.Verb == "Then" { // it begins a sentence, and no row
			width = 0
		}
		fmt.Fprintf(out, "  %-*s %s\n", width, clean(line.Verb), clean(line.Text))
	}
	for _, text := range p.Warnings {
		if !slices.Contains(shown.Warnings, text) {
			fmt.Fprintln(out, "Warning:", clean(text))
		}
	}
	for _, text := range p.Errors {
		if !slices.Contains(shown.Errors, text) {
			fmt.Fprintln(out, "Error:", clean(text))
		}
	}
}

func (r *repairRun) confirm(ctx context.Context) error {
	if r.yes {
		return nil
	}
	if !isTerminal(r.in()) {
		return errors.New("nothing was changed. To confirm this plan, add --yes")
	}
	if r.prompt(ctx, "To confirm, type the name of the link: ") != r.link {
		return errors.New("nothing was changed")
	}
	return nil
}

// repeat sends the request until it needs no more time, and adds up the results.
func (r *repairRun) repeat(ctx context.Context) (all api.Repair, _ error) {
	for range repairRequestsMax {
		next, err := r.c.Repair(ctx, r.link, r.rq, mode(false))
		if err != nil {
			return all, err
		}
		next.Lines = slices.Insert(next.Lines, 0, all.Lines...)
		next.Warnings = joinTexts(next.Warnings, all.Warnings)
		next.Topics = joinTexts(next.Topics, all.Topics)
		next.Written += all.Written
		next.Held += all.Held
		next.Derived += all.Derived
		next.Kept += all.Kept
		all = next
		if !all.More {
			return all, nil
		}
		fmt.Fprintf(r.err, "Records written so far: %d\n", all.Written)
	}
	return all, fmt.Errorf("stopped after %d requests", repairRequestsMax)
}

func joinTexts(a, b []string) []string {
	a = append(a, b...)
	slices.Sort(a)
	return slices.Compact(a)
}

func (r *repairRun) sum(p api.Repair) (err error) {
	switch {
	case r.format != "human":
		err = r.printData(p)
	case len(p.Lines) > 0 && r.decides():
		err = r.say("%s%s %s.", dryRunMark(r.dryRun), would(r.dryRun, "Wrote", "Nothing was changed. Would write"), numbered(p.Written, "record"))
	case len(p.Errors) == 0 && r.decides():
		err = r.say("%sNo records of these topics are held back.", dryRunMark(r.dryRun))
	case len(p.Lines) > 0:
		err = r.say("%s%s %s, and %s back %d.", dryRunMark(r.dryRun), would(r.dryRun, "Wrote", "Nothing was changed. Would write"),
			numbered(p.Written, "record"), would(r.dryRun, "held", "hold"), p.Held)
	case len(p.Errors) == 0 && len(p.Choices) > 0: // they follow
	case len(p.Errors) == 0 && len(p.Warnings) > 0: // records may still be missing
		err = r.say("%sNothing can be repaired now. See the warnings above.", dryRunMark(r.dryRun))
	case len(p.Errors) == 0:
		err = r.say("%sLink %q has nothing to repair.", dryRunMark(r.dryRun), r.link)
	}
	if err == nil && len(p.Errors) > 0 {
		return errors.New("not everything can be repaired now. Correct the errors above, and run the command again")
	}
	return err
}

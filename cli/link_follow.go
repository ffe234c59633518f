package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
)

func (a *app) linkFollow() *cobra.Command {
	var rq api.FollowRequest
	var dryRun, yes bool
	cmd := &cobra.Command{Use: "follow <link>", Short: "Delete what the source has lost or deleted, without waiting", Args: exactArgs("<link>"),
		Long: "Delete the records, topics and ACLs that a link keeps although its source has lost or deleted them.\n" +
			"This can delete their last copy, so the command deletes only what you name, and asks first. Without a name, it lists what the link keeps.\n" +
			"To restore that instead, run 'hawser link repair'.",
		Example: "  hawser link follow prod --dry-run\n  hawser link follow prod --topics customers --yes"}
	cmd.Flags().StringSliceVar(&rq.Topics, "topics", nil, "give up the data of these `topics`, and skip their recovery window too")
	cmd.Flags().BoolVar(&rq.Offsets, "offsets", false, "give up the group offsets that the source has lost")
	cmd.Flags().BoolVar(&rq.ACLs, "acls", false, "give up the ACLs that the source has removed, also in a mass deletion")
	cmd.Flags().BoolVar(&rq.All, "all", false, "give up everything that the link keeps")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show the plan, and change nothing")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, link := cmd.Context(), args[0]
		c, err := a.client(ctx)
		if err = cmp.Or(checkNotEmpty(cmd, "topics"), err); err != nil {
			return err
		}
		p, err := c.FollowSource(ctx, link, rq, mode(dryRun || !yes || rq.NamesNothing()))
		wouldDelete := err == nil && !dryRun && len(p.Lines) > 0
		if wouldDelete && rq.NamesNothing() {
			writeFollowPlan(a.err, p)
			return errors.New("nothing was deleted. Name what to give up with --topics, --offsets, --acls or --all")
		}
		if wouldDelete && !yes {
			if err := a.confirmFollow(ctx, link, p); err != nil {
				return err
			}
			rq.PlanID = p.ID
			p, err = c.FollowSource(ctx, link, rq, mode(false))
		}
		switch {
		case err != nil:
			return err
		case a.format != "human":
			return a.printData(p)
		case len(p.Lines) == 0:
			return a.say("%sLink %q has nothing to give up.", dryRunMark(dryRun), link)
		case rq.PlanID == "":
			writeFollowPlan(a.out, p)
		}
		return a.say("%sLink %q %s its source.", dryRunMark(dryRun), link, would(dryRun, "follows", "would follow"))
	}
	return cmd
}

func writeFollowPlan(out io.Writer, p api.FollowPlan) {
	for _, line := range p.Lines {
		fmt.Fprintf(out, "  %-9s %s\n", clean(line.Verb), clean(line.Text))
	}
}

func (a *app) confirmFollow(ctx context.Context, link string, p api.FollowPlan) error {
	writeFollowPlan(a.err, p)
	if !isTerminal(a.in()) {
		return errors.New("nothing was deleted. To confirm this plan, add --yes")
	}
	if a.prompt(ctx, "To confirm, type the name of the link: ") != link {
		return errors.New("nothing was deleted")
	}
	return nil
}

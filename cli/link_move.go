package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// moveFlags belong to a link with a source and a target.
type moveFlags struct {
	files, configs []string
	planFlags
}

// planFlags say how the plan of a move is shown and confirmed.
type planFlags struct {
	yes, steps bool
	replaces   bool // the user agrees to MovePlan.ForeignCopies
	ofStandby  bool // the link has that purpose, so it is no move
}

func (f *moveFlags) bind(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.configs, "target-config", nil, "like --config, for the target of a link that also has a source: `key=value` or a "+
		"client properties file with its login")
	cmd.Flags().StringArrayVar(&f.files, "target-config-file", nil, "properties `file` with such configs")
	cmd.Flags().BoolVar(&f.replaces, "replace-copies", false, "delete the topics that MirrorMaker has copied to the standby under the same names, "+
		"and copy them again")
	f.planFlags.bind(cmd)
}

func (f *planFlags) bind(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.steps, "steps", false, "list all costs, assumptions and steps in the plan of a move")
	cmd.Flags().BoolVar(&f.yes, "yes", false, "confirm the plan of a move to a target without asking")
}

// moves reports whether the flags are about two Kafkas. The address of each can be in its file.
func (f *linkCreateFlags) moves() bool {
	hasTargetConfigs := len(f.move.files)+len(f.move.configs) > 0
	return hasTargetConfigs || f.target.used() && (f.source.used() || f.protect.on)
}

// newTarget returns the target of a move, or nil.
func (f *linkCreateFlags) newTarget(warnings io.Writer) (*api.NewTarget, error) {
	switch {
	case !f.moves():
		return nil, nil
	case f.destination.used() || f.remote.used():
		return nil, errors.New("a link with a target needs a source. Use --source-bootstrap-server for the other Kafka")
	case f.noValidate:
		return nil, errors.New("--no-validate cannot be used with a source and a target, because the plan needs both clusters")
	}
	set, err := readLinkConfigs(warnings, f.move.files, f.move.configs)
	if err != nil {
		return nil, fmt.Errorf("--target-config: %w", err)
	}
	if f.target.bootstrap != "" {
		set["bootstrap.servers"] = f.target.bootstrap
	}
	if set["bootstrap.servers"] == "" && set["connection.mode"] != "INBOUND" {
		return nil, errors.New("the address of the target is missing. Set --target-bootstrap-server HOST:PORT, or bootstrap.servers in --target-config")
	}
	if err := credentials(set, "", "target-api", f.target.apiKey, f.target.apiSecret); err != nil {
		return nil, err
	}
	return &api.NewTarget{ClusterID: f.target.cluster, Configs: configData(set)}, nil
}

// agreeToNewMove shows the plan of a new link that has a target. It reports whether the link is to be created.
func (a *app) agreeToNewMove(ctx context.Context, c *client.Client, link *client.NewLink, f planFlags) (bool, error) {
	preview, err := c.PreviewLink(ctx, *link)
	if err != nil {
		return false, err
	}
	if shown := preview.Move.Acknowledgements; len(shown) > 0 {
		set := map[string]string{}
		for _, one := range link.Body.Configs {
			set[one.Name] = kafka.OrEmpty(one.Value)
		}
		set[acknowledgedKey] = withEntries(set[acknowledgedKey], shown)
		link.Body.Configs = configData(set)
	}
	if link.ValidateOnly { // otherwise, the creation prints them
		preview.Move.Warnings = append(preview.Move.Warnings, preview.Warnings...)
	}
	if f.replaces {
		link.Body.ReplaceCopies = preview.Move.ForeignCopies
	}
	return a.agreeToMove(ctx, *preview.Move, link.ValidateOnly, f)
}

// agreeToTarget does the same for an update that gives a link its target. Other updates need no plan. It adds to set what the plan acknowledges.
func (a *app) agreeToTarget(ctx context.Context, c *client.Client, link string, set map[string]string, changes []api.AlterConfig, dryRun bool, f planFlags) error {
	if set[config.TargetLink] == "" {
		return nil
	}
	p, err := c.PlanMove(ctx, link, changes)
	if err == nil {
		_, err = a.agreeToMove(ctx, p, dryRun, f)
	}
	if err != nil || len(p.Acknowledgements) == 0 {
		return err
	}
	before, isGiven := set[acknowledgedKey]
	if !isGiven {
		before, err = acknowledged(ctx, c, link)
	}
	set[acknowledgedKey] = withEntries(before, p.Acknowledgements)
	return err
}

func (a *app) agreeToMove(ctx context.Context, p api.MovePlan, dryRun bool, f planFlags) (bool, error) {
	out := a.out
	if a.format != "human" {
		out = a.err
	}
	fmt.Fprintln(out, dryRunMark(dryRun)+clean(p.Summary))
	writeMovePlan(out, p, f.steps)
	question := "To begin the move, type yes: "
	if f.ofStandby {
		question = "To create the standby, type yes: "
	}
	switch {
	case len(p.ForeignCopies) > 0 && !f.replaces && !dryRun:
		return false, errors.New("nothing was changed. To replace those topics on the standby, add --replace-copies. If the standby needs " +
			"them, leave them out with --auto-mirror")
	case dryRun || f.yes:
		return !dryRun, nil
	case !isTerminal(a.in()):
		return false, errors.New("nothing was changed. To confirm this plan, add --yes")
	case !a.ask(ctx, question, "yes"):
		return false, errors.New("nothing was changed")
	}
	return true, nil
}

func writeMovePlan(out io.Writer, p api.MovePlan, steps bool) {
	for _, line := range p.Overview {
		fmt.Fprintf(out, "  %-12s%s\n", clean(line.Verb), clean(line.Text))
	}
	if len(p.Notices) > 0 {
		fmt.Fprintln(out, "What your applications can notice:")
	}
	for _, text := range p.Notices {
		fmt.Fprintln(out, " ", clean(text))
	}
	if len(p.Refusals) == 0 {
		fmt.Fprintln(out, "What the target refuses: nothing.")
	} else {
		fmt.Fprintln(out, "What the target refuses:")
		writeLines(out, p.Refusals)
	}
	if steps {
		fmt.Fprintln(out, "What it costs:")
		writeLines(out, p.Costs)
		fmt.Fprintln(out, "What hawser does on the target (it does not change the source):")
		writeLines(out, p.Steps)
	}
	for _, warning := range p.Warnings {
		fmt.Fprintln(out, "Warning: "+clean(warning))
	}
	if !steps {
		fmt.Fprintln(out, "To list all costs and steps, add --steps.")
	}
}

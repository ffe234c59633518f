package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

type fenceRow struct {
	Topic     string `human:"Source Topic" json:"source_topic_name"`
	State     string `human:"State" json:"state"`
	LockedOut string `human:"Locked Out" json:"locked_out"`
}

func (a *app) linkFence() *cobra.Command {
	return a.fenceCommand(false, &cobra.Command{Use: "fence <link> [topic …]", Short: "Deny writes on the source of topics that have left it",
		Long: "Deny writes on the source of topics that were failed over or promoted, or are being promoted. Without names, it fences all of them.\n" +
			"Hawser creates the ACLs as soon as it can reach the source. Super users cannot be fenced.",
		Example: "  hawser link fence prod --admin-config admin.properties --dry-run\n  hawser link fence prod orders --wait"})
}

func (a *app) linkUnfence() *cobra.Command {
	return a.fenceCommand(true, &cobra.Command{Use: "unfence <link> [topic …]", Short: "Allow writes on the source again"})
}

func (a *app) fenceCommand(lift bool, cmd *cobra.Command) *cobra.Command {
	var rq api.FenceRequest
	var admin adminFlag
	var dryRun, wait bool
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		return exactArgs("<link>")(cmd, args[:min(len(args), 1)])
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show who is locked out, and change nothing")
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until all brokers of the source show the change")
	admin.bindBothNames(cmd)
	send := (*client.Client).Unfence
	if !lift {
		send = (*client.Client).Fence
		cmd.Flags().StringVar(&rq.Principal, "principal", "", "`name` of the link's user on the source, such as User:hawser. Needed only for topics "+
			"without ACLs, if hawser cannot tell it.")
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		login, err := admin.read(a)
		if err != nil {
			return err
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		rq.TopicNames, rq.Configs = args[1:], login
		fences, err := send(c, cmd.Context(), args[0], rq, mode(dryRun))
		if err == nil && wait && !dryRun {
			fences, err = a.awaitFences(cmd.Context(), c, args[0], fences)
		}
		if err != nil {
			return err
		}
		return a.printFences(fences, fenceSummary(args[0], lift, dryRun, wait))
	}
	return cmd
}

func fenceSummary(link string, lift, dryRun, wait bool) (text string) {
	switch {
	case dryRun:
		text = dryRunMark(true) + "Nothing was changed."
	case !wait:
		text = fmt.Sprintf("Hawser changes the ACLs as soon as it can reach the source. To see the state, run 'hawser link fences %s'.", link)
	case lift:
		text = "The fences are lifted."
	default:
		text = "All brokers of the source have the ACLs."
	}
	if !lift {
		text += " Super users of the source cannot be fenced."
	}
	return text
}

// awaitFences waits until fences are in effect or gone, and returns those that remain.
func (a *app) awaitFences(ctx context.Context, c *client.Client, link string, asked []api.Fence) ([]api.Fence, error) {
	names, said := map[string]bool{}, ""
	for _, f := range asked {
		names[f.SourceTopicName] = true
	}
	for {
		list, err := c.Fences(ctx, link)
		if err != nil {
			return nil, fmt.Errorf("wait for the fences, whose command stays in effect: %w", err)
		}
		list = slices.DeleteFunc(list, func(f api.Fence) bool { return !names[f.SourceTopicName] })
		open := slices.IndexFunc(list, func(f api.Fence) bool { return f.State != api.Fenced })
		if open < 0 {
			return list, nil
		}
		if why := list[open].WaitingFor; why != nil && why.ErrorCode != said {
			said = why.ErrorCode
			fmt.Fprintf(a.err, "Waiting: %s: %s\n", said, clean(why.ErrorMessage))
		}
		if !backoff.Sleep(ctx, 200*time.Millisecond) {
			return nil, errors.New("stopped waiting. The command stays in effect")
		}
	}
}

// printFences prints each warning once, with the topics that have it.
func (a *app) printFences(fences []api.Fence, summary string) error {
	if a.format != "human" {
		return a.printData(fences)
	}
	var rows []fenceRow
	var notes []string
	topics := map[string][]string{}
	for _, f := range fences {
		row := fenceRow{f.SourceTopicName, f.State, cmp.Or(strings.Join(f.LockedOut, ", "), "nobody")}
		if f.WaitingFor != nil {
			f.Warnings = append(f.Warnings, f.WaitingFor.ErrorCode+": "+f.WaitingFor.ErrorMessage)
			if len(f.LockedOut) == 0 {
				row.LockedOut = "unknown"
			}
		}
		for _, text := range f.Warnings {
			topics[text] = append(topics[text], f.SourceTopicName)
			if len(topics[text]) == 1 {
				notes = append(notes, text)
			}
		}
		rows = append(rows, row)
	}
	if len(rows) > 0 || summary == "" {
		if err := printRows(a, rows); err != nil {
			return err
		}
	}
	for _, text := range notes {
		if err := a.say("Warning: %s: %s", someOf(topics[text]), text); err != nil {
			return err
		}
	}
	if summary == "" {
		return nil
	}
	return a.say("%s", summary)
}

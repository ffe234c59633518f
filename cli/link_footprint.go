package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) linkFences() *cobra.Command {
	var all bool
	cmd := &cobra.Command{Use: "fences <link>", Short: "List the fences, and all else that hawser has put on the source", Args: exactArgs("<link>")}
	cmd.Flags().BoolVar(&all, "all", false, "list each ACL, config and topic, with the command that removes it by hand")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if all {
			return a.printFootprint(cmd.Context(), c, args[0])
		}
		fences, err := c.Fences(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		var things []api.FootprintItem
		if a.format == "human" {
			things, _ = c.Footprint(cmd.Context(), args[0]) // the fences are of use without the summary
		}
		return a.printFences(fences, footprintSummary(args[0], things))
	})
	return cmd
}

// byReason groups things that are there for the same reason, in their order.
func byReason(things []api.FootprintItem) (groups [][]api.FootprintItem) {
	places := map[[3]string]int{}
	for _, one := range things {
		key := [3]string{one.Type, one.Reason, one.Until}
		if _, known := places[key]; !known {
			places[key], groups = len(groups), append(groups, nil)
		}
		groups[places[key]] = append(groups[places[key]], one)
	}
	return groups
}

func describeGroup(group []api.FootprintItem) string {
	one, noun := group[0], "ACL"
	switch one.Type {
	case api.FootprintConfig:
		noun = "config"
	case api.FootprintUndo:
		noun = "topic"
	}
	if len(group) > 1 {
		noun += "s"
	}
	return clean(fmt.Sprintf("%-8s %d %s, because %s. Until %s.", one.Type, len(group), noun, one.Reason, one.Until))
}

func footprintSummary(link string, things []api.FootprintItem) string {
	if len(things) == 0 {
		return ""
	}
	text := "Hawser has these on the source, or is about to create them:\n"
	for _, group := range byReason(things) {
		text += "  " + describeGroup(group) + "\n"
	}
	return text + fmt.Sprintf("To list each one, run 'hawser link fences %s --all'.", link)
}

func (a *app) printFootprint(ctx context.Context, c *client.Client, link string) error {
	things, err := c.Footprint(ctx, link)
	switch {
	case err != nil:
		return err
	case a.format != "human":
		return a.printData(things)
	case len(things) == 0:
		return a.say("Hawser has nothing on the source.")
	}
	for _, group := range byReason(things) {
		fmt.Fprintln(a.out, describeGroup(group))
		for _, one := range group {
			if one.Type == api.FootprintConfig {
				one.Description += " on " + one.SourceTopicName
			}
			fmt.Fprintf(a.out, "  %s\n    %s\n", clean(one.Description), clean(one.Command))
		}
	}
	return a.say("Use these commands only if hawser cannot remove a thing itself. While it runs, it creates again what it still needs.")
}

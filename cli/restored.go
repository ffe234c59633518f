package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// showList prints nothing without lines.
func (a *app) showList(title string, lines []string, advice string) {
	if len(lines) == 0 {
		return
	}
	fmt.Fprintln(a.out, title)
	for _, line := range lines {
		fmt.Fprintln(a.out, "  -", clean(line))
	}
	fmt.Fprint(a.out, advice)
}

func (a *app) showRestore(waiting, expiring []string, when string) {
	a.showList("Waiting for a confirmation:", waiting, "If all of this is still right, run 'hawser cluster confirm-restore' while the brokers run. "+
		"Otherwise, see its --help. In a drill, do not confirm.\n")
	a.showList("Deleted again, "+when+":", expiring, "To keep these records longer, run for example 'hawser cluster keep-restored 7d'.\n")
}

func (a *app) showRestoreStatus(status api.RestoreStatus) error {
	if a.format != "human" {
		return a.printData(status)
	}
	when := "from now on"
	if status.KeepUntilMs != 0 {
		when = "from " + time.UnixMilli(status.KeepUntilMs).UTC().Format(time.RFC3339)
	}
	if len(status.Waiting) == 0 {
		fmt.Fprintln(a.out, "Nothing waits for a confirmation.")
	}
	a.showRestore(api.RestoreMessages(status.Waiting), api.RestoreMessages(status.Expiring), when)
	return nil
}

func (a *app) restoreStatus() *cobra.Command {
	return &cobra.Command{Use: "restore-status", Short: "Show what waits after a restore, and which records are deleted again", Args: noArgs,
		RunE: a.withClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			status, err := c.RestoreStatus(cmd.Context())
			if err != nil {
				return err
			}
			return a.showRestoreStatus(status)
		})}
}

func (a *app) confirmRestore() *cobra.Command {
	var rq api.ConfirmRestoreRequest
	cmd := &cobra.Command{Use: "confirm-restore", Short: "Let a restored cluster change other clusters, direct clients and make backups", Args: noArgs,
		Long: "Continue what 'hawser cluster restore-status' lists. These are the decisions from the time of the backup.\n" +
			"If a fence, failback or push has ended since, add --discard. If clients have moved since, run 'hawser link switch' first.",
		Example: "  hawser cluster confirm-restore --dry-run\n  hawser cluster confirm-restore --link prod --discard"}
	cmd.Flags().StringVar(&rq.LinkName, "link", "", "confirm only the link with this `name` (default: all links, and the backups)")
	cmd.Flags().BoolVar(&rq.Discard, "discard", false, "forget the restored fences, failbacks and pushes. The other cluster stays as it is.")
	cmd.Flags().BoolVar(&rq.ValidateOnly, "dry-run", false, "validate the change without applying it")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if cmd.Flags().Changed("link") && rq.LinkName == "" {
			return errors.New("--link is empty. Name a link, or leave the flag out to confirm everything")
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		done, err := c.ConfirmRestore(cmd.Context(), rq)
		switch {
		case err != nil:
			return err
		case a.format != "human":
			return a.printData(done)
		case len(done.Continued)+len(done.Discarded) == 0:
			return a.say("%sNothing waits for a confirmation.", dryRunMark(rq.ValidateOnly))
		}
		a.showList(dryRunMark(rq.ValidateOnly)+"Discarded:", api.RestoreMessages(done.Discarded), "")
		a.showList(dryRunMark(rq.ValidateOnly)+"Confirmed:", api.RestoreMessages(done.Continued), "")
		return nil
	}
	return cmd
}

func (a *app) keepRestored() *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{Use: "keep-restored <duration>", Short: "Set for how long a restored cluster deletes no records", Args: exactArgs("<duration>"),
		Long:    "Pause retention and compaction of all topics for this time from now. New records take space meanwhile. 0 ends the pause.",
		Example: "  hawser cluster keep-restored 7d"}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "validate the change without applying it")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		d, err := duration(args[0])
		if err != nil {
			return err
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		ms := d.Milliseconds()
		status, err := c.KeepRestored(cmd.Context(), api.KeepRestoredRequest{KeepMs: &ms, ValidateOnly: dryRun})
		if err != nil {
			return err
		}
		if dryRun {
			fmt.Fprintln(a.err, "This was a dry run. Nothing was changed.")
		}
		return a.showRestoreStatus(status)
	}
	return cmd
}

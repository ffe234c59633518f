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

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

const (
	statusPoll = 250 * time.Millisecond
	// checkPatience is how long a status waits for a check that may clear its errors.
	checkPatience = 35 * time.Second
)

// errQuiet ends a command with exit code 1 after it has said why.
var errQuiet = errors.New("the command has printed its result")

func (a *app) linkStatus() *cobra.Command {
	cmd := &cobra.Command{Use: "status [<link>]", Short: "Show which cluster is live, and whether the link does what it is for", Args: cobra.MaximumNArgs(1),
		Long: "Show which cluster of a link is live, each cause of that state, and the next command. The only link of a cluster needs no name.\n" +
			"With the purpose migration or sharing, the exit code is 0 if there is no error. For other links, it is 0 only if the live cluster has a\n" +
			"usable standby: in the states PROTECTED and PREPARED."}
	var all bool
	cmd.Flags().BoolVar(&all, "all", false, "list all rows of the tables of topics and groups, however many there are")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		link, err := onlyLink(cmd.Context(), c, args)
		if err != nil {
			return err
		}
		status, err := checkedStatus(cmd.Context(), c, link)
		if err != nil {
			return err
		}
		if a.format == "human" {
			writeState(a.out, status, all)
			offerExplanation(a.out, status.Causes)
			writeNext(a.out, status)
		} else if err := a.printData(status); err != nil {
			return err
		}
		if !status.Succeeds() {
			return errQuiet
		}
		return nil
	})
	return cmd
}

func hasCause(status api.LinkStatus, codes ...string) bool {
	return slices.ContainsFunc(status.Causes, func(c api.Cause) bool { return slices.Contains(codes, c.Code) })
}

// checkedStatus returns a status whose errors are not those of an old check.
func checkedStatus(ctx context.Context, c *client.Client, link string) (api.LinkStatus, error) {
	status, err := c.LinkStatus(ctx, link, true)
	for end := time.Now().Add(checkPatience); err == nil && hasCause(status, api.CheckRunning) && time.Now().Before(end) && backoff.Sleep(ctx, statusPoll); {
		status, err = c.LinkStatus(ctx, link, false)
	}
	return status, err
}

// settledStatus gives a link some time to mirror its topics after a command.
func settledStatus(ctx context.Context, c *client.Client, link string, patience time.Duration) (api.LinkStatus, error) {
	for end := time.Now().Add(patience); ; {
		status, err := checkedStatus(ctx, c, link)
		passing := hasCause(status, "NO_TOPICS", "TOPIC_NOT_MIRRORED", "SCHEMAS_NOT_MIRRORED", "ACLS_NOT_SYNCED", "GROUP_NOT_SYNCED", "TOPIC_PROBLEM",
			"TRANSACTIONS_NOT_SYNCED", "FENCE_LEFT", api.MirrorBehind, api.StandbyBehind)
		if err != nil || status.Succeeds() || !passing || time.Now().After(end) || !backoff.Sleep(ctx, 2*statusPoll) {
			return status, err
		}
	}
}

func headline(status api.LinkStatus) string {
	return clean(strings.ReplaceAll(cmp.Or(status.Headline, status.State), "_", " ") + ". " + status.Summary)
}

// writeStatus ends another command with the status of its link.
func writeStatus(out io.Writer, status api.LinkStatus, allRows bool) {
	writeState(out, status, allRows)
	writeNext(out, status)
}

func writeState(out io.Writer, status api.LinkStatus, allRows bool) {
	fmt.Fprintln(out, headline(status)+leftText(status.Progress))
	if m := status.Migration; m != nil && len(m.TopicRows)+len(m.GroupRows) > 0 {
		writeStatusTables(out, status, allRows)
		writeCauses(out, status.Causes)
		writeDetails(out, status.Details) // they lead to the next command
	} else {
		writeStandbyTable(out, status.Standby, allRows)
		writeDetails(out, status.Details)
		writeCauses(out, status.Causes)
	}
	writeApplications(out, status.Applications)
	if status.Backlog != nil {
		fmt.Fprintln(out, backlogLine(*status.Backlog))
	}
}

// offerExplanation names 'hawser explain' once, with the first code as its example.
func offerExplanation(out io.Writer, causes []api.Cause) {
	isWorthExplaining := func(c api.Cause) bool { return c.Code != "" && c.Code != api.CheckRunning }
	if i := slices.IndexFunc(causes, isWorthExplaining); i >= 0 {
		fmt.Fprintln(out, "  To look up a code: hawser explain", clean(causes[i].Code))
	}
}

func writeNext(out io.Writer, status api.LinkStatus) {
	if status.NextCommand != "" {
		fmt.Fprintln(out, "Next:", clean(status.NextCommand))
	}
}

func writeDetails(out io.Writer, details []string) {
	for _, text := range details {
		fmt.Fprintln(out, "  "+clean(text))
	}
}

func writeCauses(out io.Writer, causes []api.Cause) {
	for _, cause := range causes {
		if cause.Code != api.CheckRunning || len(causes) == 1 {
			fmt.Fprintln(out, causeText(cause))
		}
	}
}

func backlogLine(b api.Backlog) string {
	line := fmt.Sprintf("  Copying: about %s to go, at %s/s", sizeText(b.Bytes), sizeText(b.BytesPerSecond))
	if b.LeftMs == nil && b.BytesPerSecond == 0 {
		return line + ". The time left is unknown until records arrive."
	}
	if b.LeftMs == nil {
		return line + ". That is not faster than the source grows."
	}
	return fmt.Sprintf("%s, for about %v.", line, max(time.Duration(*b.LeftMs)*time.Millisecond, time.Second).Round(time.Second))
}

// leftText says how much a failback still has to copy.
func leftText(p *api.SwitchProgress) string {
	switch {
	case p == nil || p.Lag == nil || *p.Lag == 0 || p.TopicsDone == p.Topics:
		return ""
	case p.LeftMs == nil || *p.LeftMs == 0:
		return fmt.Sprintf(" (%d offsets left)", *p.Lag)
	}
	return fmt.Sprintf(" (%d offsets left, about %v)", *p.Lag, max(time.Duration(*p.LeftMs)*time.Millisecond, time.Second).Round(time.Second))
}

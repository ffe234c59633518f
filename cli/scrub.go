package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// scrubPoll is how often the brokers are asked whether their scrubs have ended.
const scrubPoll = 500 * time.Millisecond

// lostRow is a range of lost records.
type lostRow struct {
	Topic     string `human:"Topic" json:"topic_name"`
	Partition int32  `human:"Partition" json:"partition_id"`
	First     int64  `human:"First Offset" json:"first_offset"`
	Last      string `human:"Last Offset" json:"last_offset"`
}

func lostRowOf(l api.LostRecords) lostRow {
	row := lostRow{l.TopicName, l.PartitionID, l.First, "unknown"}
	if l.Last != nil {
		row.Last = strconv.FormatInt(*l.Last, 10)
	}
	return row
}

// damageRow is a lostRow with its object.
type damageRow struct {
	Topic     string `human:"Topic" json:"topic_name"`
	Partition int32  `human:"Partition" json:"partition_id"`
	First     int64  `human:"First Offset" json:"first_offset"`
	Last      string `human:"Last Offset" json:"last_offset"`
	Problem   string `human:"Problem" json:"problem"`
	Object    string `human:"Object" json:"key"`
}

func (a *app) scrub() *cobra.Command {
	cmd := &cobra.Command{Use: "scrub", Short: "Check all records in the bucket, and name those that are lost", Args: noArgs,
		Long: "Make each broker read its objects from the bucket, and repair what it can. Wait for that, and list the lost records.\n" +
			"The exit code is 1 if records are lost, or if a broker has not finished. The brokers continue if you interrupt the command."}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return a.showScrub(cmd.Context(), awaitScrub) }
	show := &cobra.Command{Use: "show", Short: "List the lost records that the brokers know, without reading the bucket", Args: noArgs}
	show.RunE = func(cmd *cobra.Command, _ []string) error { return a.showScrub(cmd.Context(), (*client.Client).Scrub) }
	cmd.AddCommand(show, a.scrubSkip())
	return cmd
}

func awaitScrub(c *client.Client, ctx context.Context) (api.Scrub, error) {
	now, err := c.StartScrub(ctx)
	for err == nil && slices.ContainsFunc(now.Brokers, func(b api.BrokerScrub) bool { return b.State == api.ScrubRunning && b.Requested }) {
		select {
		case <-time.After(scrubPoll):
			now, err = c.Scrub(ctx)
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	for i, b := range now.Brokers {
		if !b.Requested && b.Error == "" {
			now.Brokers[i].Error = "it has started meanwhile. Run the command again"
		}
	}
	return now, err
}

func (a *app) showScrub(ctx context.Context, get func(*client.Client, context.Context) (api.Scrub, error)) error {
	c, err := a.client(ctx)
	if err != nil {
		return err
	}
	now, err := get(c, ctx)
	if err != nil {
		return err
	}
	var failed []error
	for _, b := range now.Brokers {
		fmt.Fprintln(a.err, scrubLine(b))
		if b.Error != "" {
			failed = append(failed, fmt.Errorf("the objects of broker %d are not all checked: %s", b.BrokerID, clean(b.Error)))
		}
	}
	rows := []damageRow{}
	for _, o := range now.Damaged {
		for _, l := range o.Lost {
			row := lostRowOf(l)
			rows = append(rows, damageRow{row.Topic, row.Partition, row.First, row.Last, o.Problem, o.Key})
		}
	}
	if len(rows) > 0 {
		failed = append(failed, errors.New("records are lost. Restore their objects from a copy or an older version of the bucket. Mirror topics are "+
			"copied from their source again. To continue without the records, run 'hawser scrub skip TOPIC PARTITION'"))
	}
	return errors.Join(printRows(a, rows), errors.Join(failed...))
}

func scrubLine(b api.BrokerScrub) string {
	line := fmt.Sprintf("Broker %d has checked %s of %s.", b.BrokerID, sizeText(b.CheckedBytes), sizeText(b.Bytes))
	switch b.State {
	case api.ScrubUnknown:
		return fmt.Sprintf("Broker %d does not answer.", b.BrokerID)
	case api.ScrubNone:
		line = fmt.Sprintf("Broker %d has not run a scrub since it started.", b.BrokerID)
	}
	if b.Repaired > 0 {
		line += fmt.Sprintf(" Objects repaired since its start: %d.", b.Repaired)
	}
	if b.WithoutChecksums > 0 {
		line += fmt.Sprintf(" Objects of earlier versions, of which only the size is checked: %d.", b.WithoutChecksums)
	}
	return line
}

func (a *app) scrubSkip() *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{Use: "skip <topic> <partition>", Short: "Give up the lost records of a partition, so that consumers continue after them",
		Long: "Remove the lost records from the partition for good. Restoring their objects later has no effect.\n" +
			"Transactions that are open where records are lost count as aborted. The partition is offline while its damaged segments are rewritten.",
		Example: "  hawser scrub skip orders 3 --dry-run", Args: exactArgs("<topic>", "<partition>")}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show the lost records without changing anything")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		partition, err := strconv.ParseInt(args[1], 10, 32)
		if err != nil {
			return fmt.Errorf("the partition must be a number, not %q", args[1])
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		lost, err := c.SkipLost(cmd.Context(), args[0], int32(partition), dryRun)
		if err != nil {
			return err
		}
		rows := make([]lostRow, len(lost))
		for i, l := range lost {
			rows[i] = lostRowOf(l)
		}
		return printRows(a, rows)
	}
	return cmd
}

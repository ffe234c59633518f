package cli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

type deletedRow struct {
	Name       string `human:"Name" json:"name"`
	ID         string `human:"ID" json:"topic_id"`
	Partitions int32  `human:"Partition Count" json:"partition_count"`
	Deleted    string `human:"Deleted" json:"deleted"`
	KeptUntil  string `human:"Kept Until" json:"kept_until"`
}

func deletedRowOf(t api.DeletedTopic) deletedRow {
	at := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
	return deletedRow{t.TopicName, t.TopicID, t.PartitionsCount, at(t.DeletedMs), at(t.KeptUntilMs)}
}

func (a *app) listDeleted(ctx context.Context, c *client.Client) error {
	topics, err := c.DeletedTopics(ctx)
	if err != nil {
		return err
	}
	var rows []deletedRow
	for _, t := range topics {
		rows = append(rows, deletedRowOf(t))
	}
	return printRows(a, rows)
}

func (a *app) topicUndelete() *cobra.Command {
	var rq api.UndeleteRequest
	cmd := &cobra.Command{Use: "undelete <topic>", Short: "Bring a deleted topic back with its records and configs", Args: exactArgs("<topic>"),
		Long:    "Bring a deleted topic back. The broker config hawser.topic.undelete.ms says for how long this is possible.",
		Example: "  hawser topic list --deleted\n  hawser topic undelete orders --as orders-old"}
	cmd.Flags().StringVar(&rq.NewName, "as", "", "new `name`, if another topic has the old one now")
	cmd.Flags().StringVar(&rq.TopicID, "id", "", "`ID` of the topic, if several had this name (default: the last deleted one)")
	cmd.Flags().BoolVar(&rq.ValidateOnly, "dry-run", false, "validate the change without applying it")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		was, err := c.UndeleteTopic(cmd.Context(), args[0], rq)
		if err != nil {
			return err
		}
		fmt.Fprintf(a.err, "Note: the offsets of consumer groups were deleted with the topic, at %s. Set them before you start its consumers.\n",
			deletedRowOf(was).Deleted)
		return a.say("%sUndeleted topic \"%s\".", dryRunMark(rq.ValidateOnly), cmp.Or(rq.NewName, args[0]))
	})
	return cmd
}

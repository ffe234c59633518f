package cli

import (
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// offsetRow is a changed offset. In JSON and YAML, it is null if none is committed.
type offsetRow struct {
	Group     string `human:"Consumer Group" screen:"Group" json:"consumer_group_id"`
	Topic     string `human:"Topic" json:"topic_name"`
	Partition int32  `human:"Partition" json:"partition_id"`
	Old       string `human:"Current Offset" json:"-"`
	New       string `human:"New Offset" json:"-"`

	Current *int64  `json:"current_offset"`
	Changed *int64  `json:"new_offset"`
	Note    *string `json:"note"`
	Synced  *string `json:"synced_by_link"`
	Error   *string `json:"error_message"`
}

func offsetRows(changes []api.ChangedOffset) []offsetRow {
	var rows []offsetRow
	for _, c := range changes {
		rows = append(rows, offsetRow{Group: c.ConsumerGroupID, Topic: c.TopicName, Partition: c.PartitionID, Old: offsetText(c.CurrentOffset),
			New: offsetText(c.NewOffset), Current: c.CurrentOffset, Changed: c.NewOffset, Note: c.Note, Synced: c.SyncedByLink, Error: c.ErrorMessage})
	}
	return rows
}

func offsetText(offset *int64) string {
	if offset == nil {
		return "none"
	}
	return strconv.FormatInt(*offset, 10)
}

// printOffsets prints changed offsets as a table or for --from-file, followed by notes.
func (a *app) printOffsets(rows []offsetRow, f *resetFlags, severalGroups bool) error {
	if f.export {
		return a.exportOffsets(rows, severalGroups)
	}
	if len(rows) > 0 {
		if f.dryRun && a.format == "human" {
			if err := a.say("[DRY RUN] Nothing was changed."); err != nil {
				return err
			}
		}
		if err := printRows(a, rows); err != nil {
			return err
		}
	}
	return a.noteOffsets(rows)
}

func (a *app) exportOffsets(rows []offsetRow, severalGroups bool) error {
	out := csv.NewWriter(a.out)
	for _, row := range rows {
		record := []string{row.Topic, strconv.Itoa(int(row.Partition)), row.New}
		if severalGroups {
			record = append([]string{row.Group}, record...)
		}
		if err := out.Write(record); err != nil {
			return fmt.Errorf("write the offsets: %w", err)
		}
	}
	out.Flush()
	return out.Error()
}

// notesMax is how many partitions get their own note.
const notesMax = 10

// noteOffsets explains offsets that differ from the request or will soon change again. It fails if some were not changed.
func (a *app) noteOffsets(rows []offsetRow) error {
	notes, failed := 0, 0
	warned := map[string]bool{}
	for _, row := range rows {
		why := kafka.OrEmpty(row.Error)
		if row.Error != nil {
			failed++
		} else if note := kafka.OrEmpty(row.Note); note != "" {
			why = "the new offset is " + row.New + ", because " + note + "."
		}
		if why != "" {
			notes++
			if notes <= notesMax {
				fmt.Fprintf(a.err, "%s, partition %d: %s\n", clean(row.Topic), row.Partition, clean(why))
			}
		}
		if by := kafka.OrEmpty(row.Synced); by != "" && !warned[row.Group+"\n"+by] {
			warned[row.Group+"\n"+by] = true
			fmt.Fprintf(a.err, "Warning: link \"%s\" syncs the offsets of consumer group \"%s\" from the source, and can undo this change: it copies "+
				"missing offsets, and those of a group that works there. To prevent that, exclude the group, for example with: hawser link update %s --sync-groups %s\n", clean(by), clean(row.Group), clean(by), shellword.Quote("*,!"+row.Group))
		}
	}
	if notes > notesMax {
		fmt.Fprintf(a.err, "%d more partitions have notes. To see them, use -o json.\n", notes-notesMax)
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d offsets were not changed. See the lines above", failed, len(rows))
	}
	return nil
}

func (a *app) groupDeleteOffsets() *cobra.Command {
	var topics []string
	var dryRun bool
	cmd := &cobra.Command{Use: "delete-offsets <group>", Short: "Delete the committed offsets of a consumer group on topics", Args: exactArgs("<group>"),
		Long: "Delete the committed offsets of a consumer group on topics that its consumers do not subscribe to. Consumers that read the topic later " +
			"start as their auto.offset.reset says. A share group must have no members, and loses its state on whole topics.",
		Example: "  hawser group delete-offsets billing --topic orders\n  hawser group delete-offsets billing --topic orders:0,1 --dry-run"}
	cmd.Flags().StringArrayVar(&topics, "topic", nil, "`TOPIC` or TOPIC:PARTITION,PARTITION. Can be repeated.")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show the offsets without deleting them")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		named, err := topicPartitions(topics)
		if err != nil {
			return err
		}
		if len(named) == 0 {
			return errors.New("--topic is missing. To delete all offsets of a group, use 'hawser group delete'")
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		changes, err := c.DeleteOffsets(cmd.Context(), args[0], api.DeleteOffsetsRequest{Topics: named, ValidateOnly: dryRun})
		if err != nil {
			return err
		}
		if len(changes) == 0 && a.format != "human" {
			return printRows(a, []offsetRow{})
		}
		if len(changes) == 0 {
			return a.say("Consumer group \"%s\" has no committed offsets there.", args[0])
		}
		return a.printOffsets(offsetRows(changes), &resetFlags{dryRun: dryRun}, false)
	}
	return cmd
}

func (a *app) groupDelete() *cobra.Command {
	cmd := &cobra.Command{Use: "delete <group-1> [group-2 …]", Short: "Delete consumer groups and their offsets", Args: atLeastOne("<group>"),
		Long: "Delete consumer groups and their committed offsets. Stop their consumers first."}
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		return a.each(slices.Compact(args), func(group string) error {
			if err := c.DeleteGroup(cmd.Context(), group); err != nil {
				return err
			}
			return a.say("Deleted consumer group \"%s\".", group)
		})
	})
	return cmd
}

package cli

import (
	"context"
	"path"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// partitionRow is a partition of a topic. Unknown numbers are -1.
type partitionRow struct {
	ID     int32  `human:"Partition" json:"partition_id"`
	Leader string `human:"Leader" json:"leader"`
	Start  int64  `human:"Start Offset" unit:"lag" json:"start_offset"`
	End    int64  `human:"End Offset" unit:"lag" json:"end_offset"`
	Bytes  int64  `human:"Size (Bytes)" screen:"Size" unit:"bytes" json:"size_bytes"`
}

// mirroredRow is a partition of a mirror topic.
type mirroredRow struct {
	partitionRow
	State string `human:"Mirror State" json:"mirror_state"`
	Lag   int64  `human:"Mirror Lag" unit:"lag" json:"mirror_lag"`
}

// topicDetail is the JSON or YAML output for a topic.
type topicDetail struct {
	topicRow
	PartitionList any `json:"partitions"`
}

func (a *app) topicDescribe() *cobra.Command {
	cmd := &cobra.Command{Use: "describe <topic>", Short: "Describe a topic and its partitions", Args: exactArgs("<topic>")}
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		t, err := c.Topic(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		partitions, err := c.Partitions(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		rows := []partitionRow{}
		for _, p := range partitions {
			rows = append(rows, partitionRowOf(p))
		}
		live, _, err := mirrorsAmong(cmd.Context(), c, args)
		if err != nil {
			return err
		}
		if m, is := live[args[0]]; is {
			return a.describeMirrored(cmd.Context(), c, t, rows, m)
		}
		if a.format != "human" {
			return a.printData(topicDetail{topicRowOf(t), rows})
		}
		if err := printOne(a, topicRowOf(t)); err != nil {
			return err
		}
		if err := a.say(""); err != nil {
			return err
		}
		return printRows(a, rows)
	})
	return cmd
}

func partitionRowOf(p api.Partition) partitionRow {
	known := func(n *int64) int64 {
		if n == nil {
			return -1
		}
		return *n
	}
	row := partitionRow{ID: p.PartitionID, Leader: "none", Start: known(p.StartOffset), End: known(p.EndOffset), Bytes: known(p.SizeBytes)}
	if p.Leader != nil {
		row.Leader = path.Base(p.Leader.Related)
	}
	return row
}

// describeMirrored adds the mirroring state to each partition.
func (a *app) describeMirrored(ctx context.Context, c *client.Client, t api.Topic, partitions []partitionRow, m api.Mirror) error {
	if full, err := c.Mirror(ctx, m.LinkName, m.MirrorTopicName); err == nil {
		m = full // it may have stopped in the meantime
	}
	rows := []mirroredRow{}
	for _, p := range partitions {
		row := mirroredRow{partitionRow: p, State: m.MirrorStatus, Lag: -1}
		for _, lag := range m.MirrorLags {
			if lag.Partition != p.ID {
				continue
			}
			row.Lag = lag.Lag
			switch lag.PartitionState {
			case "", "FETCHING", "WAITING": // the lag says how far it is
			default:
				row.State = lag.PartitionState
			}
		}
		rows = append(rows, row)
	}
	if a.format != "human" {
		return a.printData(topicDetail{topicRowOf(t), rows})
	}
	if err := printOne(a, topicRowOf(t)); err != nil {
		return err
	}
	if err := a.say(""); err != nil {
		return err
	}
	if err := printRows(a, rows); err != nil {
		return err
	}
	return a.say("\n"+
		`Mirror topic of "%s" on link "%s", %s. To see its progress, run 'hawser mirror describe %s'.`, m.SourceTopicName, m.LinkName, m.MirrorStatus,
		m.MirrorTopicName)
}

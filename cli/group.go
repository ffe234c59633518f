package cli

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) consumerGroup() *cobra.Command {
	return a.group("group", "Manage consumer groups, share groups and streams groups", a.groupList(), a.groupDescribe(), a.groupMembers(),
		a.groupResetOffsets(), a.groupDeleteOffsets(), a.groupDelete())
}

type groupRow struct {
	ID       string `human:"Consumer Group" json:"consumer_group_id"`
	State    string `human:"State" json:"state"`
	Type     string `human:"Type" json:"type"`
	Assignor string `human:"Partition Assignor" json:"partition_assignor"`
	Simple   bool   `human:"Simple" json:"is_simple"`
	Broker   string `human:"Coordinator" json:"coordinator"`
}

func groupRowOf(g api.Group) groupRow {
	return groupRow{g.ConsumerGroupID, g.State, g.Type, g.PartitionAssignor, g.IsSimple, path.Base(g.Coordinator.Related)}
}

func (a *app) groupList() *cobra.Command {
	var lag bool
	cmd := &cobra.Command{Use: "list", Short: "List the consumer groups, share groups and streams groups", Args: noArgs, SuggestFor: []string{"lag", "lags"},
		Example: "  hawser group list --lag"}
	cmd.Flags().BoolVar(&lag, "lag", false, "show how many records each group is behind")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		groups, err := c.Groups(cmd.Context())
		if err != nil {
			return err
		}
		if lag {
			return a.groupLags(cmd.Context(), c, groups)
		}
		var rows []groupRow
		for _, g := range groups {
			rows = append(rows, groupRowOf(g))
		}
		if len(rows) == 0 {
			a.noteHidden(cmd.Context(), c, "groups")
		}
		return printRows(a, rows)
	})
	return cmd
}

// groupLagSumRow is the lag of a group, or -1 if it is unknown.
type groupLagSumRow struct {
	ID        string `human:"Consumer Group" screen:"Group" json:"consumer_group_id"`
	State     string `human:"State" json:"state"`
	Total     int64  `human:"Total Lag" unit:"lag" json:"total_lag"`
	Max       int64  `human:"Max Lag" unit:"lag" json:"max_lag"`
	Topic     string `human:"Max Lag Topic" json:"max_lag_topic_name"`
	Partition int32  `human:"Max Lag Partition" screen:"Partition" json:"max_lag_partition_id"`
}

// groupLags lists the lag of all groups, the largest first.
func (a *app) groupLags(ctx context.Context, c *client.Client, groups []api.Group) error {
	sums, err := c.AllLags(ctx)
	if err != nil {
		return err
	}
	states := map[string]string{}
	for _, g := range groups {
		states[g.ConsumerGroupID] = g.State
	}
	var rows []groupLagSumRow
	for _, sum := range sums {
		rows = append(rows, groupLagSumRow{sum.ConsumerGroupID, states[sum.ConsumerGroupID], sum.TotalLag, sum.MaxLag, sum.MaxLagTopicName,
			sum.MaxLagPartitionID})
	}
	slices.SortStableFunc(rows, func(a, b groupLagSumRow) int { return cmp.Compare(b.Total, a.Total) })
	if len(rows) == 0 {
		a.noteHidden(ctx, c, "groups")
	}
	return printRows(a, rows)
}

type groupLagRow struct {
	Topic     string `human:"Topic" json:"topic_name"`
	Partition int32  `human:"Partition" json:"partition_id"`
	Current   int64  `human:"Current Offset" unit:"lag" json:"current_offset"`
	End       int64  `human:"Log End Offset" unit:"lag" json:"log_end_offset"`
	Lag       int64  `human:"Lag" unit:"lag" json:"lag"`
	Consumer  string `human:"Consumer" json:"consumer_id"`
	Instance  string `human:"Instance" json:"instance_id"`
	Client    string `human:"Client" json:"client_id"`
}

// shareLagRow is a partition of a share group. Its lag leaves out the finished records above the start offset.
type shareLagRow struct {
	Topic     string `human:"Topic" json:"topic_name"`
	Partition int32  `human:"Partition" json:"partition_id"`
	Start     int64  `human:"Start Offset" unit:"lag" json:"current_offset"`
	End       int64  `human:"Log End Offset" unit:"lag" json:"log_end_offset"`
	Lag       int64  `human:"Lag" unit:"lag" json:"lag"`
}

// groupDetail is the JSON or YAML output for a group.
type groupDetail struct {
	groupRow
	Lags []groupLagRow `json:"lags"`
}

func (a *app) groupDescribe() *cobra.Command {
	cmd := &cobra.Command{Use: "describe <group>", Short: "Describe a consumer group and its lag", Args: exactArgs("<group>")}
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		g, err := c.Group(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		lags, err := c.Lags(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		detail := groupDetail{groupRowOf(g), []groupLagRow{}}
		for _, lag := range lags {
			detail.Lags = append(detail.Lags, groupLagRow{lag.TopicName, lag.PartitionID, lag.CurrentOffset, lag.LogEndOffset, lag.Lag,
				lag.ConsumerID, kafka.OrEmpty(lag.InstanceID), lag.ClientID})
		}
		if a.format != "human" {
			return a.printData(detail)
		}
		if err := printOne(a, detail.groupRow); err != nil {
			return err
		}
		if err := a.say(""); err != nil {
			return err
		}
		if g.Type != "SHARE" {
			return printRows(a, detail.Lags)
		}
		var rows []shareLagRow
		for _, lag := range detail.Lags {
			rows = append(rows, shareLagRow{lag.Topic, lag.Partition, lag.Current, lag.End, lag.Lag})
		}
		return printRows(a, rows)
	})
	return cmd
}

type groupMemberRow struct {
	ID       string `human:"Consumer" json:"consumer_id"`
	Client   string `human:"Client" json:"client_id"`
	Instance string `human:"Instance" json:"instance_id"`
	Owns     string `human:"Assignment" json:"assignment"`
}

// groupMembers lists the members of a group with their partitions, for example topic:0,1.
func (a *app) groupMembers() *cobra.Command {
	cmd := &cobra.Command{Use: "members <group>", Short: "List the members of a consumer group and their partitions",
		Args: exactArgs("<group>")}
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		members, err := c.Consumers(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		var rows []groupMemberRow
		for _, m := range members {
			owned, err := c.Assignments(cmd.Context(), args[0], m.ConsumerID)
			if err != nil && !client.NotFound(err) { // it may have left in the meantime
				return err
			}
			rows = append(rows, groupMemberRow{m.ConsumerID, m.ClientID, kafka.OrEmpty(m.InstanceID), ownedText(owned)})
		}
		return printRows(a, rows)
	})
	return cmd
}

func ownedText(owned []api.Assignment) string {
	var b strings.Builder
	for i, o := range owned {
		switch {
		case i > 0 && owned[i-1].TopicName == o.TopicName:
			b.WriteString(",")
		case i > 0:
			b.WriteString(" " + o.TopicName + ":")
		default:
			b.WriteString(o.TopicName + ":")
		}
		b.WriteString(strconv.Itoa(int(o.PartitionID)))
	}
	return b.String()
}

func (a *app) cluster() *cobra.Command {
	return a.group("cluster", "View cluster information, and finish a restore", a.clusterDescribe(),
		a.restoreStatus(), a.confirmRestore(), a.keepRestored())
}

type brokerRow struct {
	ID      int32  `human:"Broker" json:"broker_id"`
	Address string `human:"Address" json:"address"`
	Rack    string `human:"Rack" json:"rack,omitempty"`
}

// clusterDetail is the JSON or YAML output for a cluster.
type clusterDetail struct {
	ID         string      `json:"cluster_id"`
	Controller string      `json:"controller,omitempty"`
	URL        string      `json:"rest_url"`
	ReportKey  string      `json:"report_key"`
	Brokers    []brokerRow `json:"brokers"`
}

func (a *app) clusterDescribe() *cobra.Command {
	cmd := &cobra.Command{Use: "describe", Short: "Describe the cluster and its brokers", Args: noArgs}
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		cluster, err := c.Cluster(cmd.Context())
		if err != nil {
			return err
		}
		brokers, err := c.Brokers(cmd.Context())
		if err != nil {
			return err
		}
		key, err := c.ReportKey(cmd.Context())
		if err != nil {
			return err
		}
		detail := clusterDetail{ID: cluster.ClusterID, URL: c.URL(), ReportKey: key.KeyID, Brokers: []brokerRow{}}
		if cluster.Controller != nil {
			detail.Controller = path.Base(cluster.Controller.Related)
		}
		for _, b := range brokers {
			detail.Brokers = append(detail.Brokers, brokerRow{b.BrokerID, addressOf(b), kafka.OrEmpty(b.Rack)})
		}
		if a.format != "human" {
			return a.printData(detail)
		}
		if err := a.say("Cluster:     %s\nREST URL:    %s\nController:  %s\nReport key:  %s\n", detail.ID, detail.URL, detail.Controller,
			detail.ReportKey); err != nil {
			return err
		}
		return printRows(a, detail.Brokers)
	})
	return cmd
}

func addressOf(b api.Broker) string {
	if b.Host == nil || b.Port == nil {
		return ""
	}
	return *b.Host + ":" + strconv.Itoa(int(*b.Port))
}

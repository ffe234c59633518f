package rest

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

// listGroups leaves out share groups and streams groups unless they are wanted, because generated clients reject a type that they do not know.
func listGroups(c *call) error {
	all, err := c.queryBool("all_types", false)
	if err != nil {
		return err
	}
	groups, missing, err := c.visibleGroups(func(g Group) bool { return all || g.Type != ShareGroup && g.Type != StreamsGroup })
	if err != nil {
		return err
	}
	var out []api.Group
	for _, g := range groups {
		out = append(out, c.groupJSON(g))
	}
	return listPart(c, api.KindGroupList, c.self("consumer-groups"), out, missing)
}

func getGroup(c *call) error {
	g, err := c.Groups.Group(c.r.Context(), c.groupID())
	if err != nil {
		return err
	}
	out := c.groupJSON(g)
	if out.AuthorizedOperations, err = c.operationsOn(groupResource(g.ID), Delete, Describe, Read); err != nil {
		return err
	}
	return c.json(http.StatusOK, out)
}

func (c *call) groupID() string { return c.r.PathValue("consumer_group_id") }

func (c *call) groupSelf(id string, rest ...string) string {
	return c.self(append([]string{"consumer-groups", escape(id)}, rest...)...)
}

func (c *call) groupJSON(g Group) api.Group {
	return api.Group{
		Kind:              api.KindGroup,
		Metadata:          c.metadata(c.groupSelf(g.ID), "/consumer-group="+g.ID),
		ClusterID:         c.Cluster.ID(),
		ConsumerGroupID:   g.ID,
		IsSimple:          g.Simple,
		PartitionAssignor: g.Assignor,
		State:             shout(cmp.Or(g.State, "Unknown")),
		Type:              shout(cmp.Or(g.Type, "classic")),
		Coordinator:       api.Related{Related: c.self("brokers", itoa(g.Coordinator))},
		Consumers:         api.Related{Related: c.groupSelf(g.ID, "consumers")},
		LagSummary:        api.Related{Related: c.groupSelf(g.ID, "lag-summary")},
	}
}

// shout converts PreparingRebalance to PREPARING_REBALANCE, as in the REST API.
func shout(word string) string {
	var b strings.Builder
	for i, c := range word {
		if i > 0 && c >= 'A' && c <= 'Z' {
			b.WriteByte('_')
		}
		b.WriteRune(c)
	}
	return strings.ToUpper(b.String())
}

func listConsumers(c *call) error {
	g, err := c.Groups.Group(c.r.Context(), c.groupID())
	if err != nil {
		return err
	}
	members := slices.SortedFunc(slices.Values(g.Members), func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	var out []api.Consumer
	for _, m := range members {
		out = append(out, c.consumerJSON(m))
	}
	return list(c, api.KindConsumerList, c.groupSelf(g.ID, "consumers"), out)
}

func (c *call) consumerJSON(m Member) api.Consumer {
	group := c.groupID()
	at := c.groupSelf(group, "consumers", escape(m.ID))
	return api.Consumer{
		Kind:            api.KindConsumer,
		Metadata:        c.metadata(at, "/consumer-group="+group+"/consumer="+m.ID),
		ClusterID:       c.Cluster.ID(),
		ConsumerGroupID: group,
		ConsumerID:      m.ID,
		InstanceID:      kafka.OrNull(m.InstanceID),
		ClientID:        m.ClientID,
		Assignments:     api.Related{Related: at + "/assignments"},
	}
}

// lags returns the lags of the group by topic and partition, on topics that the caller may DESCRIBE.
func (c *call) lags() ([]GroupLag, error) {
	lags, err := c.Groups.Lags(c.r.Context(), c.groupID())
	if err != nil {
		return nil, err
	}
	return c.visibleLags(lags), nil
}

func (c *call) visibleLags(lags []GroupLag) []GroupLag {
	var visible []GroupLag
	for _, lag := range lags {
		if c.allowed(Describe, topicResource(lag.Topic)) {
			visible = append(visible, lag)
		}
	}
	slices.SortFunc(visible, func(a, b GroupLag) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return visible
}

// lagUnknown is the lag on an offline partition, whose end offset is unknown, and on one with records but without a committed offset.
const lagUnknown = -1

// Records returns the lag in records, or -1 if it is unknown.
func (lag GroupLag) Records() int64 {
	switch {
	case lag.Empty && lag.Committed < 0: // many clients commit nothing until they have read a record
		return 0
	case lag.End < 0 || lag.Committed < 0:
		return lagUnknown
	}
	return max(lag.End-lag.Committed-lag.Unused, 0)
}

func listLags(c *call) error {
	lags, err := c.lags()
	if err != nil {
		return err
	}
	c.sendVersion(offsetLines(lags))
	var out []api.Lag
	for _, lag := range lags {
		out = append(out, c.lagJSON(lag))
	}
	return list(c, api.KindLagList, c.groupSelf(c.groupID(), "lags"), out)
}

func getLag(c *call) error {
	partition, err := c.pathInt("partition_id", "partition id")
	if err != nil {
		return err
	}
	lags, err := c.lags()
	if err != nil {
		return err
	}
	topic := c.r.PathValue("topic_name")
	for _, lag := range lags {
		if lag.Topic == topic && lag.Partition == partition {
			return c.json(http.StatusOK, c.lagJSON(lag))
		}
	}
	return notFound("Consumer group '%s' has no committed offset for partition %d of topic '%s'. To list its committed offsets, use GET …/lags.",
		c.groupID(), partition, topic)
}

func (c *call) lagJSON(lag GroupLag) api.Lag {
	group := c.groupID()
	return api.Lag{
		Kind: api.KindLag,
		Metadata: c.metadata(c.groupSelf(group, "lags", escape(lag.Topic), "partitions", itoa(lag.Partition)),
			"/consumer-group="+group+"/lag="+lag.Topic+"/partition="+itoa(lag.Partition)),
		ClusterID:       c.Cluster.ID(),
		ConsumerGroupID: group,
		TopicName:       lag.Topic,
		PartitionID:     lag.Partition,
		CurrentOffset:   lag.Committed,
		LogEndOffset:    lag.End,
		Lag:             lag.Records(),
		ConsumerID:      lag.Member.ID,
		InstanceID:      kafka.OrNull(lag.Member.InstanceID),
		ClientID:        lag.Member.ClientID,
		SyncedByLink:    lag.SyncedBy,
	}
}

func getLagSummary(c *call) error {
	lags, err := c.lags()
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, c.lagSummaryJSON(c.groupID(), lags))
}

// listLagSummaries sums the lag of every group up that the caller may DESCRIBE.
func listLagSummaries(c *call) error {
	withTopics, err := c.queryBool("include_topics", false)
	if err != nil {
		return err
	}
	lags, err := c.Groups.AllLags(c.r.Context())
	missing, err := incomplete(err)
	if err != nil {
		return err
	}
	var out []api.LagSummary
	for _, group := range slices.Sorted(maps.Keys(lags)) {
		if c.allowed(Describe, groupResource(group)) {
			visible := c.visibleLags(lags[group])
			one := c.lagSummaryJSON(group, visible)
			if withTopics {
				one.Topics = topicLags(visible)
			}
			out = append(out, one)
		}
	}
	return listPart(c, api.KindLagSummaryList, c.self("consumer-groups", "-", "lag-summary"), out, missing)
}

func (c *call) lagSummaryJSON(group string, lags []GroupLag) api.LagSummary {
	out := api.LagSummary{
		Kind:            api.KindLagSummary,
		Metadata:        c.metadata(c.groupSelf(group, "lag-summary"), "/consumer-group="+group+"/lag-summary"),
		ClusterID:       c.Cluster.ID(),
		ConsumerGroupID: group,
	}
	var worst GroupLag
	if len(lags) > 0 {
		worst = lags[0]
	}
	for _, lag := range lags {
		out.TotalLag += lag.Records()
		if lag.Records() > worst.Records() {
			worst = lag
		}
	}
	out.MaxLag = worst.Records()
	// If one lag is unknown, the sum and the maximum are unknown too.
	if i := slices.IndexFunc(lags, func(lag GroupLag) bool { return lag.Records() == lagUnknown }); i >= 0 {
		worst, out.MaxLag, out.TotalLag = lags[i], lagUnknown, lagUnknown
	}
	out.MaxLagTopicName, out.MaxLagPartitionID = worst.Topic, worst.Partition
	out.MaxLagConsumerID, out.MaxLagClientID, out.MaxLagInstanceID = worst.Member.ID, worst.Member.ClientID, kafka.OrNull(worst.Member.InstanceID)
	out.MaxLagConsumer = api.Related{Related: c.groupSelf(group, "consumers", escape(worst.Member.ID))}
	out.MaxLagPartition = api.Related{Related: c.self("topics", escape(worst.Topic), "partitions", itoa(worst.Partition))}
	return out
}

package source

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// Lister tells which groups and transactional IDs a cluster has. Kafka lists those that the principal may describe, and all groups
// if it may describe the cluster.
type Lister interface {
	// AllGroups lists the groups of all kinds.
	AllGroups(ctx context.Context) ([]string, error)
	// TransactionalIDs returns false if the cluster cannot list them, as before Kafka 3.0.
	TransactionalIDs(ctx context.Context) (ids []string, lists bool, _ error)
	// OpenTransactions returns, by topic, the IDs of the transactions that will still write a marker to it. It is empty if the cluster cannot
	// list them.
	OpenTransactions(ctx context.Context) (map[string][]string, error)
	MayDescribeGroup(ctx context.Context, name string) (bool, error)
	MayDescribeTransaction(ctx context.Context, id string) (bool, error)
}

// AllGroups implements Lister.
func (c *Cluster) AllGroups(ctx context.Context) ([]string, error) {
	byKind, err := c.groupsByKind(ctx)
	return slices.Concat(slices.Collect(maps.Values(byKind))...), err
}

// TransactionalIDs implements Lister.
func (c *Cluster) TransactionalIDs(ctx context.Context) (ids []string, lists bool, _ error) {
	byBroker, lists, err := c.listTransactions(ctx)
	for _, broker := range slices.Sorted(maps.Keys(byBroker)) {
		ids = append(ids, byBroker[broker]...)
	}
	return ids, lists, err
}

// listTransactions returns the transactional IDs that are in one of some states, or all, by their coordinators.
func (c *Cluster) listTransactions(ctx context.Context, states ...string) (_ map[int32][]string, lists bool, _ error) {
	offered, err := c.apiVersions(ctx)
	if err != nil || !slices.ContainsFunc(offered, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == kmsg.ListTransactions.Int16() }) {
		return nil, false, err
	}
	probe, err := c.Probe(ctx)
	if err != nil {
		return nil, false, err
	}
	ids := map[int32][]string{}
	for _, broker := range probe.Brokers {
		rq := kmsg.NewPtrListTransactionsRequest()
		rq.StateFilters = states
		resp, err := c.askBroker(ctx, broker.ID, rq)
		if err != nil {
			return nil, false, err
		}
		answer := resp.(*kmsg.ListTransactionsResponse)
		if kafka.ErrorCode(answer.ErrorCode).Retriable() {
			return nil, false, answered(answer.ErrorCode, "the transactions of broker %d", broker.ID)
		}
		if answer.ErrorCode != 0 {
			return nil, false, nil
		}
		for _, t := range answer.TransactionStates {
			ids[broker.ID] = append(ids[broker.ID], t.TransactionalID)
		}
	}
	return ids, true, nil
}

// OpenTransactions implements Lister.
func (c *Cluster) OpenTransactions(ctx context.Context) (map[string][]string, error) {
	byBroker, _, err := c.listTransactions(ctx, "Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence")
	if err != nil {
		return nil, err
	}
	open := map[string][]string{}
	for broker, ids := range byBroker {
		resp, err := c.askBroker(ctx, broker, &kmsg.DescribeTransactionsRequest{TransactionalIDs: ids})
		if err != nil {
			return nil, err
		}
		for _, t := range resp.(*kmsg.DescribeTransactionsResponse).TransactionStates {
			if t.ErrorCode != 0 && kafka.ErrorCode(t.ErrorCode) != kafka.TransactionalIDNotFound {
				return nil, answered(t.ErrorCode, "transactional ID '%s'", t.TransactionalID)
			}
			for _, topic := range t.Topics { // one that has ended meanwhile has none
				open[topic.Topic] = append(open[topic.Topic], t.TransactionalID)
			}
		}
	}
	return open, nil
}

// MayDescribeGroup implements Lister. Any broker tells that, and a search for the coordinator would create __consumer_offsets.
func (c *Cluster) MayDescribeGroup(ctx context.Context, name string) (bool, error) {
	resp, err := c.askAny(ctx, func() kmsg.Request { return &kmsg.DescribeGroupsRequest{Groups: []string{name}} })
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(resp.(*kmsg.DescribeGroupsResponse).Groups, func(g kmsg.DescribeGroupsResponseGroup) bool {
		return kafka.ErrorCode(g.ErrorCode) != kafka.GroupAuthorizationFailed
	}), nil
}

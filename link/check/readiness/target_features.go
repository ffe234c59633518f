package readiness

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
)

// Hawser's copy uses no transaction, and joins no group. So it can succeed on a target on which the applications could not start. This file tries
// what the applications of the source use.

// coordinatorKind is a kind of coordinator, with a key that nobody uses and the topic that has its state.
type coordinatorKind struct {
	id         int8
	key, topic string
}

var (
	ofTransactions = coordinatorKind{1, probeName, kafka.TransactionStateTopic}
	ofShares       = coordinatorKind{2, probeName + ":" + kafka.TopicID{1}.String() + ":0", kafka.ShareStateTopic}
)

// lacksCoordinator reports whether a Kafka cannot have such coordinators. Kafka creates their topic when a client first asks for one. So this asks,
// which creates the topic before the applications need it, or shows that Kafka cannot.
func lacksCoordinator(ctx context.Context, c Source, kind coordinatorKind) (bool, error) {
	const tries, pause = 10, 500 * time.Millisecond
	for range tries {
		_, err := c.Coordinator(ctx, kind.id, kind.key)
		if kafka.CodeOf(err) != kafka.CoordinatorNotAvailable {
			return false, err
		}
		found, err := c.Topics(ctx, []string{kind.topic})
		if err != nil || len(found) == 0 {
			return false, err
		}
		if kafka.CodeOf(found[0].Err) != kafka.UnknownTopicOrPartition { // the topic exists, and only this coordinator is away
			return false, found[0].Err
		}
		if !backoff.Sleep(ctx, pause) {
			return false, ctx.Err()
		}
	}
	return true, nil
}

// MissingProtocol is a group protocol that does not work on the target.
type MissingProtocol struct {
	Groups []string // of the source that use it
	// LacksTopic says that the protocol is enabled, but that the target cannot create the topic for the state of share groups.
	LacksTopic bool
}

// readProtocols tries those of the groups that would continue on the target. used has the groups of the source by their type.
func readProtocols(ctx context.Context, target Source, here Here, used map[string][]string) (map[string]MissingProtocol, error) {
	missing := map[string]MissingProtocol{}
	for _, kind := range slices.Sorted(maps.Keys(used)) {
		groups := slices.DeleteFunc(slices.Clone(used[kind]), func(name string) bool { return !here.SyncsGroup(name) })
		if len(groups) == 0 {
			continue
		}
		isOff, err := target.LacksGroupProtocol(ctx, kind, probeName)
		var lacksTopic bool
		if err == nil && !isOff && kind == source.ShareKind {
			lacksTopic, err = lacksCoordinator(ctx, target, ofShares)
		}
		// That question needs CLUSTER_ACTION. Without it, the sync of the groups makes the target create the topic, and names a failure.
		if err != nil && kafka.CodeOf(err) != kafka.ClusterAuthorizationFailed {
			return missing, err
		}
		if isOff || lacksTopic {
			missing[kind] = MissingProtocol{groups, lacksTopic}
		}
	}
	return missing, nil
}

// protocolNeeds says how a Kafka gets each protocol.
var protocolNeeds = map[string]string{
	source.ConsumerKind: "give the target Kafka 4.0 or later, with the feature group.version=1, and 'consumer' in group.coordinator.rebalance.protocols",
	source.ShareKind:    "give the target Kafka 4.2 or later, with the feature share.version=1",
	source.StreamsKind:  "give the target Kafka 4.2 or later, with the feature streams.version=1, and 'streams' in group.coordinator.rebalance.protocols",
}

func (f *findings) targetProtocols(target There) {
	const code = "GROUP_PROTOCOL_MISSING"
	for kind, one := range target.MissingProtocols {
		if one.LacksTopic {
			f.add(Error, code, kind, "start the target's missing brokers, or lower share.coordinator.state.topic.replication.factor and "+
				"share.coordinator.state.topic.min.isr there", "The target cannot create its topic %s, so these share groups could not run there: %s.",
				kafka.ShareStateTopic, brief.Quoted(one.Groups))
			continue
		}
		f.add(Error, code, kind, protocolNeeds[kind], "The target lacks the group protocol '%s', so these groups could not run there: %s.", kind,
			brief.Quoted(one.Groups))
	}
}

package readiness

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// Either Kafka of a pair can be the live one some day, so hawser must be able to read, write and close both. The plan of a new pair and its check
// ask each Kafka which of those rights hawser's user lacks.

// Rights are the operations that hawser needs on a Kafka.
type Rights struct {
	onTopics, onCluster []string
	commits             bool
}

// Mirroring a Kafka and copying into it both need ALTER on the cluster, for ACLs.
var (
	forReading = Rights{onTopics: []string{"READ", "DESCRIBE_CONFIGS"}, onCluster: []string{"DESCRIBE", "DESCRIBE_CONFIGS", "ALTER"}}
	forWriting = Rights{onTopics: []string{"READ", "WRITE", "DELETE", "ALTER", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"},
		onCluster: []string{"DESCRIBE", "ALTER", "ALTER_CONFIGS"}, commits: true}
	// ForBothWays has the rights for both.
	ForBothWays = Rights{onTopics: forWriting.onTopics, onCluster: append([]string{"DESCRIBE_CONFIGS"}, forWriting.onCluster...), commits: true}
)

// Lacking lists the rights that a login does not have. Of Kafka's internal topics, it needs only READ.
func (r Rights) Lacking(ctx context.Context, c source.Target, topics, groups []string) (list []aclplan.Permission, _ error) {
	onCluster, err := c.Denied(ctx)
	if err != nil {
		return nil, err
	}
	found, err := c.Describe(ctx, topics)
	if err != nil {
		return nil, err
	}
	if r.commits && slices.Contains(onCluster, "CREATE") { // the permission on the topics suffices too
		r.onTopics = append(slices.Clone(r.onTopics), "CREATE")
	}
	add := func(resourceType, name string, needed, denied []string) {
		for _, operation := range needed {
			if slices.Contains(denied, operation) {
				list = append(list, aclplan.Permission{Operation: operation, ResourceType: resourceType, Resource: name})
			}
		}
	}
	add("CLUSTER", "kafka-cluster", r.onCluster, onCluster)
	for _, name := range topics {
		needed := r.onTopics
		if kafka.IsInternal(name) {
			needed = []string{"READ"}
		}
		add("TOPIC", name, needed, slices.Concat(found[name].Denied, found[name].DeniedIfCreated))
	}
	if !r.commits || len(groups) == 0 {
		return list, nil
	}
	described, err := c.DescribeGroups(ctx, groups)
	for _, name := range groups {
		if described[name].Denied {
			list = append(list, aclplan.Permission{Operation: "READ", ResourceType: "GROUP", Resource: name})
		}
	}
	return list, err
}

// ListRights names some rights in a sentence. Topics that lack the same operations are named together.
func ListRights(list []aclplan.Permission) string {
	var onCluster, groups, parts []string
	onTopic := map[string][]string{}
	for _, p := range list {
		switch p.ResourceType {
		case "CLUSTER":
			onCluster = append(onCluster, p.Operation)
		case "GROUP":
			groups = append(groups, p.Resource)
		default:
			onTopic[p.Resource] = append(onTopic[p.Resource], p.Operation)
		}
	}
	if len(onCluster) > 0 {
		parts = append(parts, strings.Join(onCluster, ", ")+" on the cluster")
	}
	topics := map[string][]string{} // by their operations
	for _, name := range slices.Sorted(maps.Keys(onTopic)) {
		operations := strings.Join(onTopic[name], ", ")
		topics[operations] = append(topics[operations], name)
	}
	for _, operations := range slices.Sorted(maps.Keys(topics)) {
		parts = append(parts, operations+" on "+brief.Quoted(topics[operations]))
	}
	if len(groups) > 0 {
		parts = append(parts, "READ on the groups "+brief.Quoted(groups))
	}
	return strings.Join(parts, "; ")
}

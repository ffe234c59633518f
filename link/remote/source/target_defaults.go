package source

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/plan"
)

// TopicDefaults implements Target.
func (c *Cluster) TopicDefaults(ctx context.Context) (_ map[string]string, err error) {
	for _, id := range c.BrokerIDs() {
		var found config.Described
		found, err = c.describeBroker(ctx, id)
		if err == nil || slices.Contains([]kafka.ErrorCode{kafka.ClusterAuthorizationFailed, kafka.InvalidRequest, kafka.PolicyViolation}, kafka.CodeOf(err)) {
			return plan.TopicDefaults(config.Combine(found)), nil
		}
	}
	return nil, err
}

// PreviewTopics implements Target. The controller answers with the defaults of its own properties file, so those of a broker count first.
func (c *Cluster) PreviewTopics(ctx context.Context, topics map[string]plan.NewTopic) (map[string]plan.Target, error) {
	answers, err := c.askToCreate(ctx, topics, true)
	if err != nil || len(answers) == 0 {
		return nil, err
	}
	defaults, err := c.TopicDefaults(ctx)
	all := map[string]plan.Target{}
	for _, t := range answers {
		if t.ErrorCode != 0 || len(t.Configs) == 0 {
			continue
		}
		asked, values := topics[t.Topic], map[string]string{}
		for _, entry := range t.Configs {
			if entry.Value != nil {
				values[entry.Name] = cmp.Or(defaults[entry.Name], *entry.Value)
			}
		}
		maps.Copy(values, asked.Configs)
		all[t.Topic] = plan.Target{Partitions: asked.Partitions, Replicas: t.ReplicationFactor, Configs: values, Set: asked.Configs}
	}
	return all, err
}

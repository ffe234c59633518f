package source

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// TopicDefaults implements Target.
func (c *Cluster) TopicDefaults(ctx context.Context) (_ map[string]string, err error) {
	for _, id := range c.BrokerIDs() {
		var found config.Described
		found, err = c.describeBroker(ctx, id)
		if err == nil || slices.Contains([]kafka.ErrorCode{kafka.ClusterAuthorizationFailed, kafka.InvalidRequest, kafka.PolicyViolation}, kafka.CodeOf(err)) {
			return moveplan.TopicDefaults(config.Combine(found)), nil
		}
	}
	return nil, err
}

// PreviewTopics implements Target. The controller answers with the defaults of its own properties file, so those of a broker count first.
func (c *Cluster) PreviewTopics(ctx context.Context, topics map[string]configplan.NewTopic) (map[string]pushplan.Target, error) {
	var answers []kmsg.CreateTopicsResponseTopic
	_, err := TopicTrial(func(ctx context.Context, some map[string]configplan.NewTopic) (map[string]error, error) {
		more, err := c.askToCreate(ctx, some, true)
		answers = append(answers, more...)
		return refusedTopics(more), err
	}).ForConfigs(ctx, topics)
	if err != nil || len(answers) == 0 {
		return nil, err
	}
	defaults, err := c.TopicDefaults(ctx)
	all := map[string]pushplan.Target{}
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
		all[t.Topic] = pushplan.Target{Partitions: asked.Partitions, Replicas: t.ReplicationFactor, Configs: values, Set: asked.Configs}
	}
	return all, err
}

package source

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/plan"
)

// configsAsked is the maximum number of topics in one DescribeConfigs request.
const configsAsked = 250

// Topic is a source topic.
type Topic struct {
	Name       string
	ID         kafka.TopicID
	Shown      kafka.TopicID // the ID that other clients than links see
	Partitions int32
	Internal   bool
	Err        error // kafka.Error: UNKNOWN_TOPIC_OR_PARTITION, TOPIC_AUTHORIZATION_FAILED …
}

// Topics returns the topics with these names, or all topics for nil.
func (c *Cluster) Topics(ctx context.Context, names []string) ([]Topic, error) {
	if names != nil && len(names) == 0 {
		return nil, nil
	}
	var list []Topic
	if names == nil {
		return c.addTopics(ctx, list, nil)
	}
	for some := range slices.Chunk(names, topicsAsked) {
		var err error
		if list, err = c.addTopics(ctx, list, some); err != nil {
			return nil, err
		}
	}
	return list, nil
}

func (c *Cluster) addTopics(ctx context.Context, list []Topic, names []string) ([]Topic, error) {
	answer, err := c.metadata(ctx, names)
	if err != nil {
		return nil, err
	}
	for _, t := range answer.Topics {
		if t.Topic == nil {
			continue
		}
		list = append(list, Topic{
			Name:       *t.Topic,
			ID:         kafka.TopicID(t.TopicID),
			Shown:      shownID(&t),
			Partitions: int32(len(t.Partitions)),
			Internal:   t.IsInternal || strings.HasPrefix(orEmpty(t.Topic), plan.ScratchPrefix),
			Err:        answered(t.ErrorCode, "topic '%s'", *t.Topic),
		})
	}
	slices.SortFunc(list, func(a, b Topic) int { return strings.Compare(a.Name, b.Name) })
	return list, nil
}

// TopicConfigs has the effective configs of a topic or group, or the error.
type TopicConfigs struct {
	Values map[string]string
	Set    map[string]string // those that are set on the topic
	Err    error
}

// TopicConfigs returns the effective configs of topics. Each topic can have its own error.
func (c *Cluster) TopicConfigs(ctx context.Context, names []string) (map[string]TopicConfigs, error) {
	all := make(map[string]TopicConfigs, len(names))
	for some := range slices.Chunk(names, configsAsked) {
		resp, err := c.askAny(ctx, func() kmsg.Request { return describeTopicConfigs(some) })
		if err != nil {
			return nil, err
		}
		for _, r := range resp.(*kmsg.DescribeConfigsResponse).Resources {
			all[r.ResourceName] = readConfigs(r)
		}
	}
	for _, name := range names {
		if _, ok := all[name]; !ok {
			all[name] = TopicConfigs{Err: kafka.Errorf(kafka.UnknownServerError, "the response of the source does not include topic '%s'", name)}
		}
	}
	return all, nil
}

func describeTopicConfigs(topics []string) kmsg.Request {
	return describeConfigs(kmsg.ConfigResourceTypeTopic, topics)
}

func describeConfigs(kind kmsg.ConfigResourceType, names []string) kmsg.Request {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range names {
		resource := kmsg.NewDescribeConfigsRequestResource()
		resource.ResourceType, resource.ResourceName = kind, name
		req.Resources = append(req.Resources, resource)
	}
	return req
}

func readConfigs(r kmsg.DescribeConfigsResponseResource) TopicConfigs {
	if r.ErrorCode != 0 {
		text := "it gave no reason"
		if r.ErrorMessage != nil {
			text = *r.ErrorMessage
		}
		return TopicConfigs{Err: answered(r.ErrorCode, "configs of %s '%s': %s", resourceNoun(r.ResourceType), r.ResourceName, text)}
	}
	values, set := make(map[string]string, len(r.Configs)), map[string]string{}
	for _, config := range r.Configs {
		if config.Value == nil {
			continue
		}
		values[config.Name] = *config.Value
		if config.Source == kmsg.ConfigSourceDynamicTopicConfig || config.Source == kmsg.ConfigSourceGroupConfig {
			set[config.Name] = *config.Value
		}
	}
	return TopicConfigs{Values: values, Set: set}
}

package source

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// configsAsked is the maximum number of topics in one DescribeConfigs request.
const configsAsked = 250

// chunksAtOnce is how many requests for a long list of topics share a round trip.
const chunksAtOnce = 8

// Topic is a source topic.
type Topic struct {
	Name       string
	ID         kafka.TopicID
	Shown      kafka.TopicID // the ID that other clients than links see
	Partitions int32
	Replicas   int16 // 0 if unknown
	Internal   bool
	// IsYoung says that all its partitions still have their first leader epoch.
	IsYoung bool
	Err     error // kafka.Error: UNKNOWN_TOPIC_OR_PARTITION, TOPIC_AUTHORIZATION_FAILED …
}

// Topics returns the topics with these names, or all topics for nil.
func (c *Cluster) Topics(ctx context.Context, names []string) ([]Topic, error) {
	if names != nil && len(names) == 0 {
		return nil, nil
	}
	if names == nil {
		return c.listTopics(ctx)
	}
	list, err := inChunks(ctx, names, topicsAsked, func(ctx context.Context, some []string) ([]Topic, error) {
		answer, err := c.metadata(ctx, some)
		if err != nil {
			return nil, err
		}
		return readTopics(answer), nil
	})
	slices.SortFunc(list, byName)
	return list, err
}

// inChunks asks for so many names in each request, and sends several requests at once.
func inChunks[T any](ctx context.Context, names []string, each int, ask func(context.Context, []string) ([]T, error)) ([]T, error) {
	chunks := slices.Collect(slices.Chunk(names, each))
	found := make([][]T, len(chunks))
	var g errgroup.Group // a canceled request would close the connection that it shares with others
	g.SetLimit(chunksAtOnce)
	var failed atomic.Bool
	for i := 0; i < len(chunks) && !failed.Load(); i++ {
		g.Go(func() (err error) {
			if found[i], err = ask(ctx, chunks[i]); err != nil {
				failed.Store(true)
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return slices.Concat(found...), nil
}

func byName(a, b Topic) int { return strings.Compare(a.Name, b.Name) }

// ReplicasOf returns the lowest count, because a partition that moves has more.
func ReplicasOf(partitions []kmsg.MetadataResponseTopicPartition) (n int16) {
	for _, p := range partitions {
		if count := int16(len(p.Replicas)); count > 0 && (n == 0 || count < n) {
			n = count
		}
	}
	return n
}

// readTopics sorts them by name.
func readTopics(answer *kmsg.MetadataResponse) (list []Topic) {
	for _, t := range answer.Topics {
		if t.Topic == nil {
			continue
		}
		list = append(list, Topic{
			Name:       *t.Topic,
			ID:         kafka.TopicID(t.TopicID),
			Shown:      shownID(&t),
			Partitions: int32(len(t.Partitions)),
			Replicas:   ReplicasOf(t.Partitions),
			IsYoung:    !slices.ContainsFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.LeaderEpoch != 0 }),
			Internal:   t.IsInternal || topicplan.Temporary(*t.Topic),
			Err:        answered(t.ErrorCode, "topic '%s'", *t.Topic),
		})
	}
	slices.SortFunc(list, byName)
	return list
}

// TopicConfigs has the effective configs of a topic or group, or the error.
type TopicConfigs struct {
	Values map[string]string
	Set    map[string]string // those that are set on the topic
	Err    error
}

// TopicConfigs returns the effective configs of topics. Each topic can have its own error.
func (c *Cluster) TopicConfigs(ctx context.Context, names []string) (map[string]TopicConfigs, error) {
	return c.SomeTopicConfigs(ctx, names, nil)
}

// SomeTopicConfigs is TopicConfigs for the named configs, or for all with nil.
func (c *Cluster) SomeTopicConfigs(ctx context.Context, names, configs []string) (map[string]TopicConfigs, error) {
	return c.configsOf(ctx, kmsg.ConfigResourceTypeTopic, names, configs)
}

func (c *Cluster) configsOf(ctx context.Context, kind kmsg.ConfigResourceType, names, configs []string) (map[string]TopicConfigs, error) {
	resources, err := inChunks(ctx, names, configsAsked, func(ctx context.Context, some []string) ([]kmsg.DescribeConfigsResponseResource, error) {
		resp, err := c.askAny(ctx, func() kmsg.Request { return describeConfigs(kind, some, configs...) })
		if err != nil {
			return nil, err
		}
		return resp.(*kmsg.DescribeConfigsResponse).Resources, nil
	})
	if err != nil {
		return nil, err
	}
	all := make(map[string]TopicConfigs, len(names))
	for _, r := range resources {
		all[r.ResourceName] = readConfigs(r)
	}
	for _, name := range names {
		if _, ok := all[name]; !ok {
			all[name] = TopicConfigs{Err: kafka.Errorf(kafka.UnknownServerError, "the response of the %s does not include %s '%s'",
				c.side(), resourceNoun(kind), name)}
		}
	}
	return all, nil
}

func describeTopicConfigs(topics []string) kmsg.Request {
	return describeConfigs(kmsg.ConfigResourceTypeTopic, topics)
}

func describeConfigs(kind kmsg.ConfigResourceType, names []string, configs ...string) kmsg.Request {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range names {
		resource := kmsg.NewDescribeConfigsRequestResource()
		resource.ResourceType, resource.ResourceName = kind, name
		resource.ConfigNames = configs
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

package broker

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/hawserio/hawser/broker/topics"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// configs stores the configs of topics and brokers. It implements handler.Configs.
type configs struct{ b *Broker }

// Broker implements handler.Configs.
func (c *configs) Broker() (node, cluster, static map[string]string) {
	node, cluster, _ = c.b.ownConfigs()
	return node, cluster, c.b.static().all
}

// values returns all broker configs, including dynamic ones.
func (c *configs) values() config.Values {
	node, cluster, static := c.Broker()
	return config.Broker.Values(node, cluster, static)
}

// UpdateBroker implements handler.Configs.
func (c *configs) UpdateBroker(ctx context.Context, entity string, change func(map[string]string) (map[string]string, error)) error {
	err := c.Update(ctx, entity, func(old map[string]string) (map[string]string, error) {
		wanted, err := change(maps.Clone(old))
		if err != nil {
			return nil, err
		}
		return c.b.sealConfigs(entity, old, wanted)
	})
	if err != nil {
		return err
	}
	c.b.obey()
	// The value of a broker is the default for topics.
	for _, topic := range c.b.topics.All() {
		c.b.topics.Configure(topic)
	}
	return nil
}

// Update implements backend.Configs.
func (c *configs) Update(ctx context.Context, entity string, change func(map[string]string) (map[string]string, error)) error {
	return c.b.router.Announced().Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		next, err := change(maps.Clone(img.Configs[entity]))
		if err != nil {
			return nil, err
		}
		return []meta.Change{meta.PutConfigs(entity, next)}, nil
	})
}

// entityOf returns the key for the configs of a group or a client metrics subscription. They are stored beside those of brokers,
// whose keys are numbers.
func entityOf(kind kmsg.ConfigResourceType, name string) string {
	return entityPrefix(kind) + url.PathEscape(name)
}

func entityPrefix(kind kmsg.ConfigResourceType) string {
	if kind == kmsg.ConfigResourceTypeClientMetrics {
		return "client-metrics:"
	}
	return "group:"
}

// Resource implements handler.Configs.
func (c *configs) Resource(kind kmsg.ConfigResourceType, name string) map[string]string {
	return c.b.meta.Image().Configs[entityOf(kind, name)]
}

// Resources implements handler.Configs.
func (c *configs) Resources(kind kmsg.ConfigResourceType) []string {
	var names []string
	for entity := range c.b.meta.Image().Configs {
		if escaped, is := strings.CutPrefix(entity, entityPrefix(kind)); is {
			if name, err := url.PathUnescape(escaped); err == nil {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// UpdateResource implements handler.Configs.
func (c *configs) UpdateResource(ctx context.Context, kind kmsg.ConfigResourceType, name string,
	change func(map[string]string) (map[string]string, error)) error {
	return c.Update(ctx, entityOf(kind, name), change)
}

// groupConfigs returns the configs that apply to a group.
func (b *Broker) groupConfigs(group string) config.Values {
	return b.groupValues((&configs{b}).Resource(kmsg.ConfigResourceTypeGroupConfig, group))
}

func (b *Broker) groupValues(set map[string]string) config.Values {
	node, cluster, static := (&configs{b}).Broker()
	return config.GroupValues(set, node, cluster, static)
}

// UpdateTopic implements handler.Configs.
func (c *configs) UpdateTopic(ctx context.Context, id kafka.TopicID, change func(map[string]string) (map[string]string, error)) error {
	err := c.b.router.Announced().Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		topic := img.Topics[id]
		if topic == nil {
			return nil, topics.ErrNoTopic
		}
		next, err := change(maps.Clone(topic.Configs))
		if err != nil {
			return nil, err
		}
		changed := *topic
		changed.Configs = next
		return []meta.Change{meta.PutTopic(&changed)}, nil
	})
	if err != nil {
		return err
	}
	topic := c.b.topics.ByID(id)
	if topic == nil {
		return fmt.Errorf("apply configs: %w", topics.ErrNoTopic)
	}
	c.b.topics.Configure(topic)
	return nil
}

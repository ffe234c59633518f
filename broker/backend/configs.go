package backend

import (
	"context"
	"maps"
	"strconv"

	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// restConfigs provides the configs of brokers and groups to the REST API. It implements rest.Configs.
type restConfigs struct{ b *Backend }

// BrokerConfigs implements rest.Configs.
func (c *restConfigs) BrokerConfigs(ctx context.Context, broker int32) ([]rest.TopicConfig, error) {
	if broker == rest.EveryBroker {
		return c.ownConfigs(ctx, broker)
	}
	return routing.OnBroker(ctx, c.b.Router, broker, callBrokerConfigs, broker, c.ownConfigs)
}

// ownConfigs returns the configs of this broker, or the defaults of all, without secrets.
func (c *restConfigs) ownConfigs(_ context.Context, broker int32) ([]rest.TopicConfig, error) {
	node, cluster, static := c.b.Configs.Broker()
	var list []rest.TopicConfig
	for _, key := range config.Broker.KeysOf(node, cluster, static) {
		entry := rest.TopicConfig{Name: key.Name, ReadOnly: key.Fixed,
			Sensitive: key.IsSecret(node[key.Name]) || key.IsSecret(cluster[key.Name]) || key.IsSecret(static[key.Name])}
		if broker == rest.EveryBroker {
			value, ok := cluster[key.Name]
			if !ok {
				continue // only values that apply to all brokers are shown
			}
			addLayer(&entry, key.Name, "DYNAMIC_DEFAULT_BROKER_CONFIG", value, ok)
		} else {
			addBrokerLayers(&entry, key.Name, node, cluster, static)
			addLayer(&entry, key.Name, "DEFAULT_CONFIG", key.Default, !key.Unset)
		}
		entry = settled(entry)
		if entry.Sensitive {
			entry.Value, entry.Synonyms = nil, nil
		}
		list = append(list, entry)
	}
	return list, nil
}

func addBrokerLayers(entry *rest.TopicConfig, name string, node, cluster, static map[string]string) {
	value, ok := node[name]
	addLayer(entry, name, "DYNAMIC_BROKER_CONFIG", value, ok)
	value, ok = cluster[name]
	addLayer(entry, name, "DYNAMIC_DEFAULT_BROKER_CONFIG", value, ok)
	value, ok = static[name]
	addLayer(entry, name, "STATIC_BROKER_CONFIG", value, ok)
}

func addLayer(entry *rest.TopicConfig, name, source, value string, ok bool) {
	if ok {
		entry.Synonyms = append(entry.Synonyms, rest.Synonym{Name: name, Source: source, Value: &value})
	}
}

// settled uses the value of the layer that applies.
func settled(entry rest.TopicConfig) rest.TopicConfig {
	entry.Source = "DEFAULT_CONFIG"
	if len(entry.Synonyms) > 0 {
		entry.Value, entry.Source = entry.Synonyms[0].Value, entry.Synonyms[0].Source
	}
	entry.Default = entry.Source == "DEFAULT_CONFIG"
	return entry
}

// AlterBrokerConfigs implements rest.Configs.
func (c *restConfigs) AlterBrokerConfigs(ctx context.Context, request rest.BrokerConfigChange) error {
	node := request.Broker
	if node == rest.EveryBroker {
		node = c.b.Router.Self
	}
	_, err := routing.OnBroker(ctx, c.b.Router, node, callAlterBroker, request, c.alterOwn)
	return err
}

// alterOwn changes the configs of this broker, or the defaults of all. Some values can only be checked on the machine that uses them.
func (c *restConfigs) alterOwn(ctx context.Context, request rest.BrokerConfigChange) (struct{}, error) {
	entity := ""
	if request.Broker != rest.EveryBroker {
		entity = strconv.Itoa(int(request.Broker))
	}
	return struct{}{}, c.b.AlterBroker(ctx, entity, request.ValidateOnly, func(set map[string]string) (map[string]string, error) {
		return changed(config.Broker, set, request.Changes)
	})
}

// changed applies changes to the configs that were set.
func changed(table *config.Table, set map[string]string, changes []rest.ConfigChange) (map[string]string, error) {
	next := maps.Clone(set)
	if next == nil {
		next = map[string]string{}
	}
	for _, c := range changes {
		if c.Value != nil {
			next[c.Name] = *c.Value
			continue
		}
		if _, known := table.Key(c.Name); !known {
			return nil, kafka.Errorf(kafka.InvalidConfig, "Unknown %s config name: %s", table.Kind(), c.Name)
		}
		delete(next, c.Name)
	}
	return next, nil
}

// GroupConfigs implements rest.Configs.
func (c *restConfigs) GroupConfigs(group string) (list []rest.TopicConfig) {
	node, cluster, static := c.b.Configs.Broker()
	own := c.b.Configs.Resource(kmsg.ConfigResourceTypeGroupConfig, group)
	values := config.GroupValues(own, node, cluster, static)
	for _, key := range config.Group.Keys() {
		_, set := own[key.Name]
		entry := rest.TopicConfig{Name: key.Name, Default: !set}
		if set || !key.Unset {
			entry.Value = kmsg.StringPtr(values.Text(key.Name))
		}
		if set || !key.Internal {
			list = append(list, entry)
		}
	}
	return list
}

// AlterGroupConfigs implements rest.Configs.
func (c *restConfigs) AlterGroupConfigs(ctx context.Context, group string, changes []rest.ConfigChange, validateOnly bool) error {
	return c.b.AlterGroup(ctx, group, validateOnly, func(set map[string]string) (map[string]string, error) {
		return changed(config.Group, set, changes)
	})
}

package handler

import (
	"context"
	"errors"
	"maps"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
)

// tableOf returns the config table for a resource type.
func tableOf(kind kmsg.ConfigResourceType) *config.Table {
	switch kind {
	case kmsg.ConfigResourceTypeBroker:
		return config.Broker
	case kmsg.ConfigResourceTypeGroupConfig:
		return config.Group
	case kmsg.ConfigResourceTypeClientMetrics:
		return config.ClientMetrics
	}
	return config.Topic
}

// namedEntries returns all configs of a group or client metrics subscription. It need not exist, because configs can be set before
// the first member joins.
func (s *Server) namedEntries(kind kmsg.ConfigResourceType, name string) []entry {
	source := kmsg.ConfigSourceGroupConfig
	if kind == kmsg.ConfigResourceTypeClientMetrics {
		source = kmsg.ConfigSourceClientMetricsConfig
	}
	set := s.Configs.Resource(kind, name)
	var list []entry
	for _, key := range tableOf(kind).Keys() {
		key.Default, key.BrokerKey = s.brokerDefault(key), "" // as in Kafka, the broker's value is the default
		var found []synonym
		if value, ok := set[key.Name]; ok {
			found = append(found, synonym{key.Name, &value, source})
		}
		if len(found) == 0 && key.Internal {
			continue
		}
		e := entryOf(key, found)
		if len(found) > 0 && kind == kmsg.ConfigResourceTypeClientMetrics {
			e.synonyms = e.synonyms[:len(found)] // as in Kafka, there is no default entry in the list
		}
		list = append(list, e)
	}
	return list
}

// brokerDefault returns the default of a config from the broker configs.
func (s *Server) brokerDefault(key config.Key) string {
	if key.BrokerKey != "" {
		if found := lookUp(s.brokerLayers(), key.BrokerKey); len(found) > 0 {
			return *found[0].value
		}
	}
	return key.Default
}

// mayNamed returns an error if the caller may not do op on such a resource.
func (c *call) mayNamed(op kmsg.ACLOperation, kind kmsg.ConfigResourceType, name string) error {
	switch {
	case kind == kmsg.ConfigResourceTypeGroupConfig && !c.groupAllowed(op, name):
		return errGroupDenied
	case kind == kmsg.ConfigResourceTypeClientMetrics && !c.clusterAllowed(op):
		return errClusterDenied
	}
	return nil
}

func (c *call) describeNamed(kind kmsg.ConfigResourceType, name string) ([]entry, error) {
	if err := c.mayNamed(kmsg.ACLOperationDescribeConfigs, kind, name); err != nil {
		return nil, err
	}
	switch {
	case name == "" && kind == kmsg.ConfigResourceTypeGroupConfig:
		return nil, kafka.Errorf(kafka.InvalidRequest, "Group name must not be empty")
	case name == "":
		return nil, kafka.Errorf(kafka.InvalidRequest, "Client metrics subscription name must not be empty")
	}
	return c.namedEntries(kind, name), nil
}

func (c *call) alterNamed(ctx context.Context, r resource, validateOnly bool, change ConfigChange) error {
	if err := c.mayNamed(kmsg.ACLOperationAlterConfigs, r.kind, r.name); err != nil {
		return err
	}
	return c.changeNamed(ctx, r, validateOnly, change)
}

// AlterGroup checks and changes the configs of a group, as a request of a client with all permissions does.
func (s *Server) AlterGroup(ctx context.Context, name string, validateOnly bool, change ConfigChange) error {
	if err := s.changeNamed(ctx, resource{kind: kmsg.ConfigResourceTypeGroupConfig, name: name}, validateOnly, change); !errors.Is(err, errValidated) {
		return err
	}
	return nil
}

func (s *Server) changeNamed(ctx context.Context, r resource, validateOnly bool, change ConfigChange) error {
	switch {
	case r.name == "" && r.kind == kmsg.ConfigResourceTypeGroupConfig:
		return kafka.Errorf(kafka.InvalidRequest, "Default group resources are not allowed.")
	case r.name == "":
		return kafka.Errorf(kafka.InvalidRequest, "Subscription name can't be empty")
	}
	return s.Configs.UpdateResource(ctx, r.kind, r.name, func(old map[string]string) (map[string]string, error) {
		wanted, err := change(maps.Clone(old))
		if err != nil {
			return nil, err
		}
		if err := s.checkNamed(r.kind, old, wanted); err != nil {
			return nil, err
		}
		if validateOnly {
			return nil, errValidated
		}
		return wanted, nil
	})
}

func (s *Server) checkNamed(kind kmsg.ConfigResourceType, old, wanted map[string]string) error {
	configs, defaults := tableOf(kind), map[string]string{}
	for _, key := range configs.Keys() {
		defaults[key.Name] = s.brokerDefault(key)
	}
	err := invalidConfigs(configs.CheckChange(wanted, configs.Values(old, defaults), configs.Values(wanted, defaults)))
	// Of the configs of a subscription, Kafka answers INVALID_CONFIG only for "match".
	if err != nil && kind == kmsg.ConfigResourceTypeClientMetrics && configs.CheckOne("match", wanted["match"]) == nil {
		return kafka.Errorf(kafka.InvalidRequest, "%s", *kafka.MessageOf(err))
	}
	if err != nil || kind != kmsg.ConfigResourceTypeGroupConfig {
		return err
	}
	node, cluster, static := s.Configs.Broker()
	return invalidConfigs(config.CheckGroupLimits(wanted, config.Broker.Values(node, cluster, static)))
}

package stubtest

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
)

const endless = "9223372036854775807"

var topicDefaults = map[string]string{
	"cleanup.policy": "delete", "compression.type": "producer", "delete.retention.ms": "86400000", "max.compaction.lag.ms": endless,
	"max.message.bytes": "1048588", "message.timestamp.after.max.ms": "3600000", "message.timestamp.before.max.ms": endless,
	"message.timestamp.type": "CreateTime", "min.cleanable.dirty.ratio": "0.5", "min.compaction.lag.ms": "0", "min.insync.replicas": "1",
	"retention.bytes": "-1", "retention.ms": "604800000", "segment.bytes": "1073741824", "segment.ms": "604800000",
	"unclean.leader.election.enable": "false", "local.retention.ms": "-2", "remote.storage.enable": "false",
}

// brokerDefaults also has the levels of the features.
var brokerDefaults = map[string]string{
	"authorizer.class.name": "", "auto.create.topics.enable": "false", "delete.topic.enable": "true", "log.cleaner.enable": "true",
	"num.partitions": "1", "offsets.retention.minutes": "10080", "producer.id.expiration.ms": "86400000", "share.version": "1", "transaction.version": "2",
	"metadata.version": "33", "group.version": "1", "streams.version": "0",
}

func merged(layers ...map[string]string) map[string]string {
	all := map[string]string{}
	for _, layer := range layers {
		maps.Copy(all, layer)
	}
	return all
}

func (t *topic) config(name string) string { return cmp.Or(t.set[name], t.cluster.defaults[name]) }

func (t *topic) number(name string) int64 { return must(strconv.ParseInt(t.config(name), 10, 64)) }

func (t *topic) has(policy string) bool { return strings.Contains(t.config("cleanup.policy"), policy) }

func (c *Cluster) number(name string) int64 {
	return must(strconv.ParseInt(cmp.Or(c.settings[name], brokerDefaults[name]), 10, 64))
}

// SetBrokerConfig sets a config of all brokers, or the level of a feature.
func (c *Cluster) SetBrokerConfig(name, value string) {
	defer c.lock()()
	c.settings[name] = value
	maps.Copy(c.defaults, config.TopicDefaults(c.settings))
}

// Before4 gives the cluster the transactions and the cleaner of Kafka 3.9, and turns the newer group protocols off.
func (c *Cluster) Before4() {
	defer c.lock()()
	c.before4 = true
	c.settings["metadata.version"] = "21"
	c.settings["transaction.version"] = "0"
	c.settings["share.version"] = "0"
	c.settings["group.version"] = "0"
}

// Policy lets f refuse the configs that a topic would have set, with POLICY_VIOLATION. It must not use the cluster.
func (c *Cluster) Policy(f func(topic string, configs map[string]string) error) {
	c.change(func() { c.policy = f })
}

// CreatePolicy is Policy for new topics only, as create.topic.policy.class.name is.
func (c *Cluster) CreatePolicy(f func(topic string, configs map[string]string) error) {
	c.change(func() { c.createPolicy = f })
}

// Configs scripts the non-default configs in responses about topics, or their error code. configs is called for each requested topic, also
// concurrently.
func (c *Cluster) Configs(configs func(topic string) (map[string]string, kafka.ErrorCode)) {
	c.change(func() { c.configs = configs })
}

// SetConfig sets a config of a topic. The value "" removes it.
func (c *Cluster) SetConfig(topic, name, value string) error {
	defer c.lock()()
	return failure(c.configure(topic, map[string]string{name: value}, false))
}

func changed(set, changes map[string]string) map[string]string {
	set = merged(set, changes)
	maps.DeleteFunc(set, func(_, value string) bool { return value == "" })
	return set
}

func (c *Cluster) configure(name string, changes map[string]string, validateOnly bool) kafka.ErrorCode {
	t := c.topics[name]
	if t == nil {
		return kafka.UnknownTopicOrPartition
	}
	set := changed(t.set, changes)
	code := c.checkConfigs(name, set)
	if code == kafka.None && !validateOnly {
		t.set = set
	}
	return code
}

func (c *Cluster) checkConfigs(topic string, set map[string]string) kafka.ErrorCode {
	canTier := c.settings["remote.log.storage.system.enable"] == "true" && merged(c.defaults, set)["cleanup.policy"] == "delete"
	return cmp.Or(when(config.Topic.Check(set) != nil || set["remote.storage.enable"] == "true" && !canTier, kafka.InvalidConfig),
		when(c.policy != nil && !isInternal(topic) && c.policy(topic, set) != nil, kafka.PolicyViolation))
}

func (c *connection) describeConfigs(req *kmsg.DescribeConfigsRequest, resp *kmsg.DescribeConfigsResponse) {
	for _, r := range req.Resources {
		defaults, set, origin, code := c.configsOf(r.ResourceType, r.ResourceName)
		row := kmsg.DescribeConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName, ErrorCode: int16(code)}
		all := merged(defaults, set)
		for _, name := range sorted(all) {
			entry := kmsg.DescribeConfigsResponseResourceConfig{Name: name, Value: new(all[name]), Source: kmsg.ConfigSourceDefaultConfig}
			if _, is := set[name]; is {
				entry.Source = origin
			}
			if name == "super.users" || name == "allow.everyone.if.no.acl.found" { // Kafka hides the configs of plugins
				entry.Value = nil
				entry.IsSensitive = true
			}
			if code == kafka.None && (len(r.ConfigNames) == 0 || slices.Contains(r.ConfigNames, name)) {
				row.Configs = append(row.Configs, entry)
			}
		}
		resp.Resources = append(resp.Resources, row)
	}
}

func (c *connection) configsOf(kind kmsg.ConfigResourceType, name string) (defaults, set map[string]string, _ kmsg.ConfigSource, code kafka.ErrorCode) {
	switch script := c.configs; {
	case kind == kmsg.ConfigResourceTypeBroker:
		return brokerDefaults, c.settings, kmsg.ConfigSourceStaticBrokerConfig, c.onCluster("DESCRIBE_CONFIGS")
	case kind == kmsg.ConfigResourceTypeGroupConfig:
		return nil, c.groupConfigs[name], kmsg.ConfigSourceGroupConfig, c.may("DESCRIBE_CONFIGS", "GROUP", name)
	case script != nil:
		c.unlocked(func() { set, code = script(name) })
	case c.topics[name] == nil:
		code = kafka.UnknownTopicOrPartition
	case c.broker.behind != nil:
		set = c.broker.behind.configs[name]
		code = when(set == nil, kafka.UnknownTopicOrPartition)
	default:
		set = c.topics[name].set
	}
	return c.defaults, set, kmsg.ConfigSourceDynamicTopicConfig, cmp.Or(c.may("DESCRIBE_CONFIGS", "TOPIC", name), code)
}

func (c *connection) alterConfigs(req *kmsg.IncrementalAlterConfigsRequest, resp *kmsg.IncrementalAlterConfigsResponse) {
	for _, r := range req.Resources {
		name, changes := r.ResourceName, map[string]string{}
		for _, entry := range r.Configs {
			changes[entry.Name] = orEmpty(entry.Value)
		}
		code := kafka.InvalidRequest
		switch r.ResourceType {
		case kmsg.ConfigResourceTypeTopic:
			code = c.viaController("ALTER_CONFIGS", "TOPIC", name)
			if code == kafka.None {
				code = c.configure(name, changes, req.ValidateOnly)
			}
		case kmsg.ConfigResourceTypeGroupConfig:
			set := changed(c.groupConfigs[name], changes)
			code = cmp.Or(c.viaController("ALTER_CONFIGS", "GROUP", name), when(config.Group.Check(set) != nil, kafka.InvalidConfig))
			if code == kafka.None && !req.ValidateOnly {
				c.groupConfigs[name] = set
			}
		}
		resp.Resources = append(resp.Resources, kmsg.IncrementalAlterConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: name, ErrorCode: int16(code)})
	}
}

func (c *connection) listConfigResources(req *kmsg.ListConfigResourcesRequest, resp *kmsg.ListConfigResourcesResponse) {
	const kind = int8(kmsg.ConfigResourceTypeGroupConfig)
	resp.ErrorCode = int16(c.onCluster("DESCRIBE_CONFIGS"))
	for _, name := range sorted(c.groupConfigs) {
		if resp.ErrorCode == 0 && slices.Contains(req.ResourceTypes, kind) {
			resp.ConfigResources = append(resp.ConfigResources, kmsg.ListConfigResourcesResponseConfigResource{Name: name, Type: kind})
		}
	}
}

// SetQuota stores a client quota. Only the byte rates of a user slow its connections down. The limit 0 removes it.
func (c *Cluster) SetQuota(entity aclplan.QuotaEntity, key string, limit float64) {
	c.change(func() { c.setQuota(entity, key, limit) })
}

func (c *Cluster) setQuota(entity aclplan.QuotaEntity, key string, limit float64) {
	limits := map[string]float64{} // a copy, because Quotas shares them
	maps.Copy(limits, c.quotas[entity])
	limits[key] = limit
	maps.DeleteFunc(limits, func(_ string, limit float64) bool { return limit == 0 })
	c.quotas[entity] = limits
	if len(limits) == 0 {
		delete(c.quotas, entity)
	}
}

// Quotas returns all client quotas.
func (c *Cluster) Quotas() aclplan.Quotas {
	defer c.lock()()
	return maps.Clone(c.quotas)
}

func (c *connection) describeQuotas(_ *kmsg.DescribeClientQuotasRequest, resp *kmsg.DescribeClientQuotasResponse) {
	resp.ErrorCode = int16(c.onCluster("DESCRIBE_CONFIGS"))
	if resp.ErrorCode != 0 {
		return
	}
	quotas := c.known().quotas
	for _, e := range quotas.Entities() {
		var row kmsg.DescribeClientQuotasResponseEntry
		for _, part := range [][2]string{{"user", e.User}, {"client-id", e.ClientID}, {"ip", e.IP}} {
			if part[1] == "<default>" {
				row.Entity = append(row.Entity, kmsg.DescribeClientQuotasResponseEntryEntity{Type: part[0]})
			} else if part[1] != "" {
				row.Entity = append(row.Entity, kmsg.DescribeClientQuotasResponseEntryEntity{Type: part[0], Name: &part[1]})
			}
		}
		for _, key := range sorted(quotas[e]) {
			row.Values = append(row.Values, kmsg.DescribeClientQuotasResponseEntryValue{Key: key, Value: quotas[e][key]})
		}
		resp.Entries = append(resp.Entries, row)
	}
}

func (c *connection) alterQuotas(req *kmsg.AlterClientQuotasRequest, resp *kmsg.AlterClientQuotasResponse) {
	code := c.viaController("ALTER_CONFIGS", "CLUSTER", clusterName)
	for _, entry := range req.Entries {
		names := map[string]string{}
		for _, part := range entry.Entity {
			names[part.Type] = cmp.Or(orEmpty(part.Name), "<default>")
		}
		for _, op := range entry.Ops {
			if op.Remove {
				op.Value = 0
			}
			if code == kafka.None && !req.ValidateOnly {
				c.setQuota(aclplan.QuotaEntity{User: names["user"], ClientID: names["client-id"], IP: names["ip"]}, op.Key, op.Value)
			}
		}
		resp.Entries = append(resp.Entries, kmsg.AlterClientQuotasResponseEntry{ErrorCode: int16(code)})
	}
}

// SetGroupConfigs replaces the configs of a group.
func (c *Cluster) SetGroupConfigs(group string, set map[string]string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.groupConfigs[group] = set
}

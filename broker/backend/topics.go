package backend

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest"
)

// restTopics lets REST see and change topics by the rules of the Kafka listener. It
// implements rest.Topics.
type restTopics struct{ b *Backend }

// Topics implements rest.Topics.
func (t *restTopics) Topics(context.Context) ([]rest.Topic, error) {
	var list []rest.Topic
	for _, topic := range t.b.Topics.All() {
		list = append(list, t.describe(topic))
	}
	return list, nil
}

// Topic implements rest.Topics.
func (t *restTopics) Topic(ctx context.Context, name string) (rest.Topic, error) {
	topic, err := t.find(name)
	if err != nil {
		return rest.Topic{}, err
	}
	shown := t.describe(topic)
	var asked boundsAsked
	for _, p := range shown.Partitions {
		asked.Partitions = append(asked.Partitions, kafka.PartitionID{Topic: topic.ID, Partition: p.ID})
	}
	found := t.b.boundsOf(ctx, asked)
	for i, id := range asked.Partitions {
		p, m := &shown.Partitions[i], found[id]
		switch {
		case m.Problem == "":
			p.Log = &rest.PartitionLog{Start: int64(m.Start), End: int64(m.End), Bytes: m.Size}
		case m.code() == kafka.KafkaStorageError:
			p.Leader, p.Problem = -1, m.Problem // its leader cannot open it
		default:
			p.Problem = m.Problem
		}
	}
	return shown, nil
}

func (t *restTopics) find(name string) (*meta.Topic, error) {
	topic := t.b.Topics.ByName(name)
	if topic == nil {
		return nil, kafka.UnknownTopicError(name)
	}
	return topic, nil
}

func (t *restTopics) isMirror(topic *meta.Topic) bool {
	m := t.b.Metadata.Image().Mirrors[topic.ID]
	return m != nil && stored.NewMirror(m, nil).State.Live()
}

func (t *restTopics) describe(topic *meta.Topic) rest.Topic {
	shown := rest.Topic{ID: topic.ID.String(), Name: topic.Name, Internal: kafka.IsInternal(topic.Name), IsMirror: t.isMirror(topic),
		ReplicationFactor: int32(topic.ReplicationFactor)}
	for n := range topic.Partitions {
		id := kafka.PartitionID{Topic: topic.ID, Partition: n}
		on, leader := t.b.Router.Self, t.b.Router.Self
		elsewhere := false
		if t.b.Router.View != nil && !topic.ID.IsZero() {
			last, _, led := t.b.Router.View.Leader(id)
			on, elsewhere = last, led && last != t.b.Router.Self
		}
		if p := t.b.Partitions.Get(id); elsewhere {
			leader = on
		} else if !topic.ID.IsZero() && (p == nil || p.Err() != nil) {
			leader = -1
		}
		replicas := []int32{on}
		shown.Partitions = append(shown.Partitions, rest.Partition{ID: n, Leader: leader, Replicas: replicas, InSync: replicas})
	}
	return shown
}

// CreateTopic implements rest.Topics.
func (t *restTopics) CreateTopic(ctx context.Context, spec rest.TopicSpec) (rest.Topic, error) {
	if err := handler.CheckNewTopicName(spec.Name); err != nil {
		return rest.Topic{}, err
	}
	if err := config.Topic.Check(spec.Configs); err != nil {
		return rest.Topic{}, kafka.Errorf(kafka.InvalidConfig, "%v", err)
	}
	if err := readiness.CheckTopicConfigs(t.b.Metadata.Image(), nil, spec.Configs); err != nil {
		return rest.Topic{}, err
	}
	defaults := config.Broker.Values(t.b.Configs.Broker())
	wanted := handler.NewTopic{
		Name: spec.Name, Configs: spec.Configs,
		Partitions:        cmp.Or(spec.Partitions, int32(defaults.Int("num.partitions"))),
		ReplicationFactor: int16(cmp.Or(int64(spec.ReplicationFactor), defaults.Int("default.replication.factor"))),
	}
	if wanted.Partitions < 1 {
		return rest.Topic{}, kafka.Errorf(kafka.InvalidPartitions, "Number of partitions must be larger than 0.")
	}
	if wanted.ReplicationFactor < 1 {
		return rest.Topic{}, kafka.Errorf(kafka.InvalidReplicationFactor, "Replication factor must be larger than 0.")
	}
	make := t.b.Topics.Create
	if spec.ValidateOnly {
		make = t.b.Topics.Validate
	}
	topic, err := make(ctx, wanted)
	if err != nil {
		return rest.Topic{}, err
	}
	return t.describe(topic), nil
}

// DeleteTopic implements rest.Topics.
func (t *restTopics) DeleteTopic(ctx context.Context, name string) error {
	topic, err := t.find(name)
	if err != nil {
		return err
	}
	values := config.Broker.Values(t.b.Configs.Broker())
	if meta.IsOwnTopic(name) || t.isMirror(topic) {
		values = t.b.Values // a config of the source must not keep the operator from removing copies
	}
	if !values.Bool("delete.topic.enable") {
		return kafka.Errorf(kafka.TopicDeletionDisabled, "Topic deletion is disabled; set delete.topic.enable=true to allow it.")
	}
	if kafka.IsInternal(name) {
		return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' is internal and cannot be deleted.", name)
	}
	return t.b.Topics.Delete(ctx, topic.ID)
}

// AddPartitions implements rest.Topics.
func (t *restTopics) AddPartitions(ctx context.Context, name string, total int32) error {
	topic, err := t.find(name)
	if err != nil {
		return err
	}
	if err := t.b.Mirrors.ReadOnly(topic.ID); err != nil {
		return err
	}
	if kafka.IsInternal(name) { // the number of partitions decides where the entries of a group or transaction are
		return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' is internal. Its number of partitions cannot be changed.", name)
	}
	return t.b.Topics.Grow(ctx, topic.ID, total, nil)
}

// TopicConfigs implements rest.Topics.
func (t *restTopics) TopicConfigs(_ context.Context, name string) ([]rest.TopicConfig, error) {
	topic, err := t.find(name)
	if err != nil {
		return nil, err
	}
	entries := t.entries(topic.Configs)
	names := make([]string, len(entries))
	for i, entry := range entries {
		names[i] = entry.Name
	}
	synced := t.b.Links.SyncedConfigs(name, names)
	for i := range entries {
		entries[i].ReadOnly = entries[i].ReadOnly || slices.Contains(synced, entries[i].Name)
	}
	return entries, nil
}

// DefaultTopicConfigs implements rest.Topics.
func (t *restTopics) DefaultTopicConfigs(_ context.Context, name string) ([]rest.TopicConfig, error) {
	if err := kafka.CheckTopicName(name); err != nil {
		return nil, err
	}
	return t.entries(nil), nil
}

// entries is all configs of a topic with the layers that each may come from.
func (t *restTopics) entries(set map[string]string) []rest.TopicConfig {
	node, cluster, static := t.b.Configs.Broker()
	var list []rest.TopicConfig
	for _, key := range config.Topic.Keys() {
		entry := rest.TopicConfig{Name: key.Name, Sensitive: key.Sensitive, ReadOnly: key.Fixed}
		value, ok := set[key.Name]
		if !ok && key.Internal && key.Name != "internal.segment.bytes" { // programs may expect that one in the list
			continue
		}
		addLayer(&entry, key.Name, "DYNAMIC_TOPIC_CONFIG", value, ok)
		if key.BrokerKey != "" {
			addBrokerLayers(&entry, key.BrokerKey, node, cluster, static)
		}
		// The default can come from a broker config in another unit, such as log.retention.hours.
		otherwise, ofBroker := config.TopicDefault(key.Name, node, cluster, static)
		if !ofBroker || slices.ContainsFunc(entry.Synonyms, func(s rest.Synonym) bool { return s.Source != "DYNAMIC_TOPIC_CONFIG" }) {
			otherwise = key.Default
		}
		addLayer(&entry, cmp.Or(key.BrokerKey, key.Name), "DEFAULT_CONFIG", otherwise, !key.Unset)
		list = append(list, settled(entry))
	}
	return list
}

// AlterTopicConfigs implements rest.Topics.
func (t *restTopics) AlterTopicConfigs(ctx context.Context, request rest.TopicConfigChange) error {
	topic, err := t.find(request.Topic)
	if err != nil {
		return err
	}
	var names []string
	for _, c := range request.Changes {
		names = append(names, c.Name)
	}
	if err := t.b.Mirrors.CheckConfigs(topic.ID, names); err != nil {
		return err
	}
	change := func(set map[string]string) (map[string]string, error) {
		next, err := changed(config.Topic, set, request.Changes)
		if err != nil {
			return nil, err
		}
		if err := config.Topic.Check(next); err != nil {
			return nil, kafka.Errorf(kafka.InvalidConfig, "%v", err)
		}
		return next, readiness.CheckTopicConfigs(t.b.Metadata.Image(), set, next)
	}
	if request.ValidateOnly {
		_, err := change(topic.Configs)
		return err
	}
	return t.b.Configs.UpdateTopic(ctx, topic.ID, change)
}

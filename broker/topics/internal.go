package topics

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
)

// internalSpec completes the settings of a new internal topic. It rejects a number of partitions that differs from the
// configuration, and a topic that is not only compacted, because the coordinator could not use it. Other topics are not changed.
func (t *Topics) internalSpec(spec handler.NewTopic) (handler.NewTopic, error) {
	var key string
	var count int32
	switch spec.Name {
	case kafka.ConsumerOffsetsTopic:
		key, count = "offsets.topic.num.partitions", t.OffsetsPartitions()
	case kafka.TransactionStateTopic:
		key, count = "transaction.state.log.num.partitions", t.StatePartitions()
	case kafka.ShareStateTopic:
		key, count = "share.coordinator.state.topic.num.partitions", t.SharePartitions()
	default:
		if kafka.IsInternal(spec.Name) {
			return spec, kafka.Errorf(kafka.InvalidTopicException, "Topic names that begin with %s are reserved.", kafka.OwnPrefix)
		}
		return spec, checkCount(spec.Partitions)
	}
	configs := map[string]string{"cleanup.policy": "compact", "compression.type": "producer", "segment.bytes": "104857600"}
	maps.Copy(configs, spec.Configs)
	switch {
	case spec.Partitions != count:
		return spec, kafka.Errorf(kafka.InvalidPartitions, "Topic '%s' is internal and has %d partitions, not %d. To change this, set %s "+
			"before the first start of the cluster.", spec.Name, count, spec.Partitions, key)
	case configs["cleanup.policy"] != "compact":
		return spec, kafka.Errorf(kafka.InvalidConfig, "Topic '%s' is internal. Its cleanup.policy must be compact.", spec.Name)
	}
	spec.Configs = configs
	return spec, nil
}

// OffsetsPartitions returns the current or future number of partitions of the offsets topic.
func (t *Topics) OffsetsPartitions() int32 {
	if topic := t.ByName(kafka.ConsumerOffsetsTopic); topic != nil {
		return topic.Partitions
	}
	return int32(t.env.Values.Int("offsets.topic.num.partitions"))
}

// OffsetsPartition returns a partition of the offsets topic, which is created when it is first needed.
func (t *Topics) OffsetsPartition(ctx context.Context, n int32) (*partition.Partition, error) {
	return t.internal(ctx, kafka.ConsumerOffsetsTopic, t.OffsetsPartitions(), n)
}

// StatePartitions is how many partitions the transaction state topic has, or will have.
func (t *Topics) StatePartitions() int32 {
	if topic := t.ByName(kafka.TransactionStateTopic); topic != nil {
		return topic.Partitions
	}
	return int32(t.env.Values.Int("transaction.state.log.num.partitions"))
}

// StatePartition is one partition of the transaction state topic, which is made on first need.
func (t *Topics) StatePartition(ctx context.Context, n int32) (*partition.Partition, error) {
	return t.internal(ctx, kafka.TransactionStateTopic, t.StatePartitions(), n)
}

// SharePartitions returns the current or future number of partitions of the topic with the state of share groups.
func (t *Topics) SharePartitions() int32 {
	if topic := t.ByName(kafka.ShareStateTopic); topic != nil {
		return topic.Partitions
	}
	return int32(t.env.Values.Int("share.coordinator.state.topic.num.partitions"))
}

// SharePartition returns one partition of that topic.
func (t *Topics) SharePartition(ctx context.Context, n int32) (*partition.Partition, error) {
	return t.internal(ctx, kafka.ShareStateTopic, t.SharePartitions(), n)
}

// CreateShareTopic creates that topic if it is missing.
func (t *Topics) CreateShareTopic(ctx context.Context) error {
	_, err := t.coordinated(ctx, kafka.ShareStateTopic, t.SharePartitions(), "")
	return err
}

func (t *Topics) internal(ctx context.Context, name string, count, n int32) (*partition.Partition, error) {
	topic := t.ByName(name)
	if topic == nil {
		made, err := t.Create(ctx, handler.NewTopic{Name: name, Partitions: count, ReplicationFactor: 1})
		switch {
		case errors.Is(err, kafka.TopicAlreadyExists): // another request created it first
			topic = t.ByName(name)
		case err != nil:
			return nil, fmt.Errorf("create topic %s: %w", name, err)
		default:
			topic = made
		}
	}
	if topic == nil {
		return nil, kafka.Errorf(kafka.CoordinatorNotAvailable, "Topic %s was deleted.", name)
	}
	p := t.env.Partitions.Get(kafka.PartitionID{Topic: topic.ID, Partition: n})
	if p == nil {
		return nil, kafka.Errorf(kafka.CoordinatorNotAvailable, "Partition %d of topic %s is not open.", n, name)
	}
	return p, nil
}

// coordinated returns the partition of a coordinator's topic for an id. The topic is created when it is first needed.
func (t *Topics) coordinated(ctx context.Context, topic string, count int32, id string) (kafka.PartitionID, error) {
	found := t.ByName(topic)
	if found == nil {
		made, err := t.Create(ctx, handler.NewTopic{Name: topic, Partitions: count, ReplicationFactor: 1})
		if err != nil && kafka.CodeOf(err) != kafka.TopicAlreadyExists {
			return kafka.PartitionID{}, kafka.Errorf(kafka.CoordinatorNotAvailable, "Make topic %s: %v.", topic, err)
		}
		found = made
		if found == nil {
			found = t.ByName(topic)
		} else {
			t.env.Leads(slices.DeleteFunc(t.env.Partitions.Opened(), func(id kafka.PartitionID) bool { return id.Topic != made.ID }))
		}
	}
	if found == nil {
		return kafka.PartitionID{}, kafka.Errorf(kafka.CoordinatorNotAvailable, "Topic %s is being made.", topic)
	}
	return kafka.PartitionID{Topic: found.ID, Partition: kafka.PartitionFor(id, found.Partitions)}, nil
}

// Group implements handler.Coordinators.
func (t *Topics) Group(ctx context.Context, id string) (kafka.PartitionID, error) {
	return t.coordinated(ctx, kafka.ConsumerOffsetsTopic, t.OffsetsPartitions(), id)
}

// Transaction implements handler.Coordinators.
func (t *Topics) Transaction(ctx context.Context, id string) (kafka.PartitionID, error) {
	return t.coordinated(ctx, kafka.TransactionStateTopic, t.StatePartitions(), id)
}

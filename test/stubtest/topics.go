package stubtest

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

type topic struct {
	cluster *Cluster
	name    string
	id      kafka.TopicID
	set     map[string]string // configs
	parts   []*part
}

// Create creates a topic, or creates it again, with broker 1 as the only replica of all partitions in epoch 0. Without an id, it is like a topic
// of a Kafka version from before topic ids.
func (c *Cluster) Create(name string, id kafka.TopicID, partitions int) {
	c.change(func() {
		c.topics[name] = &topic{cluster: c, name: name, id: id}
		c.topics[name].grow(int32(partitions), 1, c.brokers[:1])
	})
}

// CreateTopic creates a topic as an operator does.
func (c *Cluster) CreateTopic(name string, partitions int32, configs map[string]string) error {
	defer c.lock()()
	return failure(c.create(name, configplan.NewTopic{Partitions: partitions, Replicas: -1, Configs: configs}, false))
}

func (c *Cluster) create(name string, want configplan.NewTopic, validateOnly bool) kafka.ErrorCode {
	if want.Partitions == -1 {
		want.Partitions = int32(c.number("num.partitions"))
	}
	if want.Replicas == -1 {
		want.Replicas = int16(c.number("default.replication.factor"))
	}
	code := cmp.Or(when(c.noController, kafka.RequestTimedOut), when(kafka.CheckTopicName(name) != nil, kafka.InvalidTopicException),
		when(c.topics[name] != nil, kafka.TopicAlreadyExists), c.checkConfigs(name, want.Configs), when(want.Partitions < 1, kafka.InvalidPartitions),
		c.checkReplicas(int(want.Replicas)))
	if code == kafka.None && !validateOnly {
		c.serial++
		sum := sha256.Sum256(fmt.Append(nil, c.ID, c.serial, name))
		c.topics[name] = &topic{cluster: c, name: name, id: kafka.TopicID(sum[:16]), set: maps.Clone(want.Configs)}
		c.topics[name].grow(want.Partitions, int(want.Replicas), c.registered())
	}
	return code
}

// registered returns the brokers that can get replicas. Kafka also uses those that are down.
func (c *Cluster) registered() []*Broker {
	return slices.DeleteFunc(slices.Clone(c.brokers), func(b *Broker) bool { return b.replaced })
}

func (c *Cluster) checkReplicas(n int) kafka.ErrorCode {
	return when(n < 1 || n > len(c.registered()) || len(c.live()) == 0, kafka.InvalidReplicationFactor)
}

func (t *topic) grow(partitions int32, replicas int, brokers []*Broker) {
	for n := len(t.parts); n < int(partitions); n++ {
		q := &part{topic: t, high: -1, stable: -1, starts: []kafka.EpochStart{{}}, producers: map[kafka.ProducerID]*producerState{}}
		for i := range replicas {
			q.replicas = append(q.replicas, brokers[(n+i)%len(brokers)].id)
		}
		q.leader = append(q.inSync(), -1)[0]
		t.parts = append(t.parts, q)
	}
}

// AddReplica gives each partition of a topic one more replica, as a reassignment does.
func (c *Cluster) AddReplica(name string) {
	c.change(func() {
		for _, q := range c.topics[name].parts {
			free := slices.DeleteFunc(c.registered(), func(b *Broker) bool { return slices.Contains(q.replicas, b.id) })
			q.replicas = append(q.replicas, free[0].id)
		}
	})
}

// KeepOneReplica leaves each partition of a topic only its leader, as a reassignment can.
func (c *Cluster) KeepOneReplica(name string) {
	c.change(func() {
		for _, q := range c.topics[name].parts {
			q.replicas = []int32{q.leader}
		}
	})
}

// Widen adds partitions up to this number.
func (c *Cluster) Widen(name string, partitions int32) error {
	defer c.lock()()
	return failure(c.widen(name, partitions, false))
}

func (c *Cluster) widen(name string, partitions int32, validateOnly bool) kafka.ErrorCode {
	switch t := c.topics[name]; {
	case t == nil:
		return kafka.UnknownTopicOrPartition
	case int(partitions) <= len(t.parts):
		return kafka.InvalidPartitions
	case !validateOnly:
		t.grow(partitions, len(t.parts[0].replicas), c.registered())
	}
	return kafka.None
}

// Delete removes a topic with its group offsets.
func (c *Cluster) Delete(name string) { c.change(func() { c.drop(name) }) }

func (c *Cluster) drop(name string) {
	delete(c.topics, name)
	if isInternal(name) {
		c.loadCoordinators()
	}
	c.deleteOffsets(func(_ string, tp kafka.TopicPartition) bool { return tp.Topic == name })
	c.note()
}

// Topics returns the names of all topics but the internal ones, sorted.
func (c *Cluster) Topics() []string {
	defer c.lock()()
	return slices.DeleteFunc(sorted(c.topics), isInternal)
}

// Topic describes a topic, which need not exist.
func (c *Cluster) Topic(name string) pushplan.Target {
	defer c.lock()()
	t := c.topics[name]
	if t == nil {
		return pushplan.Target{}
	}
	return pushplan.Target{Exists: true, ID: t.id, Partitions: int32(len(t.parts)), Replicas: int16(len(t.parts[0].replicas)),
		Configs: merged(c.defaults, t.set), Set: merged(t.set)}
}

// part returns nil for a partition that does not exist.
func (c *Cluster) part(tp kafka.TopicPartition) *part {
	if t := c.topics[tp.Topic]; t != nil && tp.Partition >= 0 && int(tp.Partition) < len(t.parts) {
		return t.parts[tp.Partition]
	}
	return nil
}

func (c *Cluster) parts() (all []*part) {
	for _, name := range sorted(c.topics) {
		all = append(all, c.topics[name].parts...)
	}
	return all
}

func (c *connection) metadata(req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
	resp.ClusterID = new(c.ID)
	resp.ControllerID = c.broker.id // with KRaft, it is any broker
	for _, b := range c.live() {
		resp.Brokers = append(resp.Brokers, b.described())
	}
	var names []string
	if req.Topics == nil {
		names = slices.DeleteFunc(sorted(c.topics), func(name string) bool { return c.may("DESCRIBE", "TOPIC", name) != kafka.None })
	}
	asked := map[string]bool{} // Kafka describes a topic once, however often a request names it
	for _, t := range req.Topics {
		if name := c.nameOf(orEmpty(t.Topic), t.TopicID); !asked[name] {
			asked[name] = true
			names = append(names, name)
		}
	}
	for _, name := range names {
		t, denied := c.topics[name], c.may("DESCRIBE", "TOPIC", name)
		row := kmsg.MetadataResponseTopic{Topic: &name, ErrorCode: int16(cmp.Or(denied, when(t == nil, kafka.UnknownTopicOrPartition))),
			IsInternal: isInternal(name), AuthorizedOperations: c.operations(req.IncludeTopicAuthorizedOperations && denied == kafka.None, "TOPIC", name)}
		if row.ErrorCode == 0 {
			row.TopicID = t.id
			for i, q := range t.parts {
				row.Partitions = append(row.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(i), Leader: q.leader,
					LeaderEpoch: int32(q.epoch), Replicas: slices.Clone(q.replicas), ISR: q.inSync(), ErrorCode: int16(when(q.leader < 0, kafka.LeaderNotAvailable))})
			}
		}
		resp.Topics = append(resp.Topics, row)
	}
}

func orEmpty(text *string) string { return *cmp.Or(text, new("")) }

func (c *connection) describeCluster(req *kmsg.DescribeClusterRequest, resp *kmsg.DescribeClusterResponse) {
	resp.ClusterID = c.ID
	resp.ControllerID = c.broker.id
	resp.ClusterAuthorizedOperations = c.operations(req.IncludeClusterAuthorizedOperations, "CLUSTER", clusterName)
	if req.IncludeClusterAuthorizedOperations && c.onCluster("DESCRIBE") != kafka.None {
		resp.ClusterAuthorizedOperations = 0
	}
	for _, b := range c.live() {
		resp.Brokers = append(resp.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: b.id, Host: b.described().Host, Port: b.described().Port})
	}
}

func (c *connection) describeQuorum(_ *kmsg.DescribeQuorumRequest, resp *kmsg.DescribeQuorumResponse) {
	resp.ErrorCode = int16(c.viaController("DESCRIBE", "CLUSTER", clusterName))
}

func (c *connection) describeLogDirs(_ *kmsg.DescribeLogDirsRequest, resp *kmsg.DescribeLogDirsResponse) {
	resp.ErrorCode = int16(c.onCluster("DESCRIBE"))
	if resp.ErrorCode != 0 {
		return
	}
	resp.Dirs = []kmsg.DescribeLogDirsResponseDir{{Dir: "/data"}}
	for _, name := range sorted(c.topics) {
		row := kmsg.DescribeLogDirsResponseDirTopic{Topic: name}
		for i, q := range c.topics[name].parts {
			if slices.Contains(q.replicas, c.broker.id) {
				row.Partitions = append(row.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: int32(i), Size: sizeOf(q.batches)})
			}
		}
		resp.Dirs[0].Topics = append(resp.Dirs[0].Topics, row)
	}
}

func (c *connection) createTopics(req *kmsg.CreateTopicsRequest, resp *kmsg.CreateTopicsResponse) {
	for _, t := range req.Topics {
		want := configplan.NewTopic{Partitions: t.NumPartitions, Replicas: t.ReplicationFactor, Configs: map[string]string{}}
		for _, entry := range t.Configs {
			want.Configs[entry.Name] = orEmpty(entry.Value)
		}
		code := cmp.Or(c.fate.Refuse, when(c.onCluster("CREATE") != kafka.None, c.may("CREATE", "TOPIC", t.Topic)))
		if code == kafka.None && c.createPolicy != nil && c.topics[t.Topic] == nil {
			code = when(c.createPolicy(t.Topic, want.Configs) != nil, kafka.PolicyViolation)
		}
		if code == kafka.None {
			code = c.create(t.Topic, want, req.ValidateOnly)
		}
		row := kmsg.CreateTopicsResponseTopic{Topic: t.Topic, ErrorCode: int16(code), ReplicationFactor: -1}
		if code == kafka.None && c.may("DESCRIBE_CONFIGS", "TOPIC", t.Topic) == kafka.None {
			row.ReplicationFactor = cmp.Or(max(want.Replicas, 0), int16(c.number("default.replication.factor")))
			for name, value := range merged(c.defaults, want.Configs) {
				row.Configs = append(row.Configs, kmsg.CreateTopicsResponseTopicConfig{Name: name, Value: &value})
			}
		}
		resp.Topics = append(resp.Topics, row)
	}
}

func (c *connection) deleteTopics(req *kmsg.DeleteTopicsRequest, resp *kmsg.DeleteTopicsResponse) {
	for _, t := range req.Topics {
		name := c.nameOf(orEmpty(t.Topic), t.TopicID)
		code := cmp.Or(c.fate.Refuse, when(c.noController, kafka.RequestTimedOut), when(c.settings["delete.topic.enable"] == "false", kafka.TopicDeletionDisabled),
			when(name == "", kafka.UnknownTopicID), when(c.onCluster("DELETE") != kafka.None, c.may("DELETE", "TOPIC", name)),
			when(c.topics[name] == nil, kafka.UnknownTopicOrPartition))
		if code == kafka.None {
			c.drop(name)
		}
		resp.Topics = append(resp.Topics, kmsg.DeleteTopicsResponseTopic{Topic: &name, TopicID: t.TopicID, ErrorCode: int16(code)})
	}
}

func (c *connection) createPartitions(req *kmsg.CreatePartitionsRequest, resp *kmsg.CreatePartitionsResponse) {
	for _, t := range req.Topics {
		code := c.viaController("ALTER", "TOPIC", t.Topic)
		if code == kafka.None {
			code = c.widen(t.Topic, t.Count, req.ValidateOnly)
		}
		resp.Topics = append(resp.Topics, kmsg.CreatePartitionsResponseTopic{Topic: t.Topic, ErrorCode: int16(code)})
	}
}

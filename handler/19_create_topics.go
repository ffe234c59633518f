package handler

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/quota"
)

// createPartitionsMax limits the number of partitions that one request can create (Kafka's MAX_PARTITIONS_PER_BATCH).
const createPartitionsMax = 10_000

// clusterMetadataTopic is the name of Apache Kafka's metadata log. As in Kafka, no topic can have it.
const clusterMetadataTopic = "__cluster_metadata"

// CreateTopics, key 19, versions 0-7. Creates topics, or mirror topics if they have the config hawser.mirror.link.
//
//	Each topic has its own result. validate_only changes nothing.
//	The replication factor is at most the number of brokers. The first replica of an assignment leads the partition.
//	v4 -1 means the default. v5 flexible encoding; configs, counts in the response. v6 refused
//	over the quota of mutations (KIP-599). v7 topic ids.
func createTopics(ctx context.Context, c *call, rq *kmsg.CreateTopicsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrCreateTopicsResponse()
	times, total := map[string]int{}, int64(0)
	for i := range rq.Topics {
		times[rq.Topics[i].Topic]++
		total += int64(max(rq.Topics[i].NumPartitions, 1, int32(len(rq.Topics[i].ReplicaAssignment))))
	}
	resp.Topics = make([]kmsg.CreateTopicsResponseTopic, 0, len(times))
	steps := c.steps()
	defer steps.wait()
	steps.inOrder = steps.inOrder || namesCollide(rq.Topics)
	answered := map[string]bool{}
	for i := range rq.Topics {
		in := &rq.Topics[i]
		if answered[in.Topic] {
			continue
		}
		answered[in.Topic] = true
		out := nextOf(&resp.Topics)
		steps.do(func(c *call) {
			var t *meta.Topic
			var err error
			switch {
			case times[in.Topic] > 1:
				err = kafka.Errorf(kafka.InvalidRequest, "Duplicate topic name.")
			case total > createPartitionsMax:
				err = kafka.Errorf(kafka.PolicyViolation, "Excessively large number of partitions per request: at most %d.",
					createPartitionsMax)
			default:
				t, err = c.createTopic(ctx, in, rq.ValidateOnly)
			}
			*out = c.createdAnswer(in, t, err)
		})
	}
	return resp, nil
}

// namesCollide reports whether two names differ at most in periods and underscores. Only the first of these topics can be created.
func namesCollide(topics []kmsg.CreateTopicsRequestTopic) bool {
	names := map[string]bool{}
	for i := range topics {
		names[strings.ReplaceAll(topics[i].Topic, ".", "_")] = true
	}
	return len(names) < len(topics)
}

func (c *call) createTopic(ctx context.Context, in *kmsg.CreateTopicsRequestTopic, validateOnly bool) (*meta.Topic, error) {
	if !c.clusterAllowed(kmsg.ACLOperationCreate) && !c.topicAllowed(kmsg.ACLOperationCreate, in.Topic) {
		return nil, topicDenied(in.Topic)
	}
	if err := CheckNewTopicName(in.Topic); err != nil {
		return nil, err
	}
	configs, mirror, err := splitConfigs(in.Configs)
	if err != nil {
		return nil, err
	}
	// As in Kafka, this comes before the settings and the quota. Applications that create their topics at each start ignore only this error.
	if len(mirror) == 0 && c.Topics.ByName(in.Topic) != nil {
		return nil, kafka.Errorf(kafka.TopicAlreadyExists, "Topic '%s' already exists.", in.Topic)
	}
	if err := invalidConfigs(config.Topic.Check(configs)); err != nil {
		return nil, err
	}
	if len(mirror) > 0 {
		return c.createMirror(ctx, in, configs, mirror, validateOnly)
	}
	if err := c.CheckTopicConfigs(nil, configs); err != nil {
		return nil, err
	}
	count, factor, leaders, err := c.counts(in)
	if err != nil {
		return nil, err
	}
	if err := c.mutate(int(count), strictFrom(c.version, 6)); err != nil {
		return nil, err
	}
	create := c.Topics.Create
	if validateOnly {
		create = c.Topics.Validate
	}
	return create(ctx, NewTopic{Name: in.Topic, Partitions: count, ReplicationFactor: factor, Configs: configs, Leaders: leaders})
}

// CheckNewTopicName returns an error if no topic can be created with this name.
func CheckNewTopicName(name string) error {
	if name == clusterMetadataTopic {
		return kafka.Errorf(kafka.InvalidRequest, "Creation of internal topic %s is prohibited.", name)
	}
	return kafka.CheckTopicName(name)
}

// splitConfigs separates topic configs from the configs that create a mirror topic.
func splitConfigs(list []kmsg.CreateTopicsRequestTopicConfig) (configs, mirror map[string]string, err error) {
	configs, mirror = map[string]string{}, map[string]string{}
	for _, in := range list {
		into := configs
		if strings.HasPrefix(in.Name, MirrorConfigPrefix) {
			into = mirror
		}
		_, again := into[in.Name]
		switch {
		case in.Value == nil:
			return nil, nil, kafka.Errorf(kafka.InvalidConfig, "Null value not supported for topic configs: %s", in.Name)
		case again:
			return nil, nil, kafka.Errorf(kafka.InvalidConfig, "Topic config %s is set twice.", in.Name)
		}
		into[in.Name] = *in.Value
	}
	return configs, mirror, nil
}

func (c *call) createMirror(ctx context.Context, in *kmsg.CreateTopicsRequestTopic, configs, mirror map[string]string,
	validateOnly bool) (*meta.Topic, error) {
	for name := range mirror {
		if name != MirrorLinkConfig && name != MirrorSourceConfig {
			return nil, kafka.Errorf(kafka.InvalidConfig, "Config %s cannot be set when a topic is created. Only %s and %s can.",
				name, MirrorLinkConfig, MirrorSourceConfig)
		}
	}
	switch {
	case kafka.IsInternal(in.Topic):
		return nil, kafka.Errorf(kafka.InvalidRequest, "Topic '%s' is internal and cannot be a mirror topic.", in.Topic)
	case c.Mirrors == nil:
		return nil, kafka.Errorf(kafka.InvalidConfig, "This broker has no cluster links. Remove %s.", MirrorLinkConfig)
	case mirror[MirrorLinkConfig] == "":
		return nil, kafka.Errorf(kafka.InvalidConfig, "%s needs the name of a cluster link. Set %s.", MirrorSourceConfig, MirrorLinkConfig)
	case in.NumPartitions > 0 || len(in.ReplicaAssignment) > 0:
		return nil, kafka.Errorf(kafka.InvalidRequest, "A mirror topic has the same number of partitions as its source. Do not set the number.")
	case c.closedNow().Link(mirror[MirrorLinkConfig]):
		return nil, errClosedLink
	case !c.hasClusterACL(kmsg.ACLOperationAlter) || !c.hasClusterACL(kmsg.ACLOperationAlterConfigs):
		return nil, errClusterDenied
	}
	spec := NewMirror{Topic: in.Topic, Link: mirror[MirrorLinkConfig], SourceTopic: mirror[MirrorSourceConfig],
		ReplicationFactor: in.ReplicationFactor, Configs: configs}
	if validateOnly {
		return c.Mirrors.Validate(ctx, spec)
	}
	// The number of partitions is known only afterwards.
	if err := c.mutate(0, strictFrom(c.version, 6)); err != nil {
		return nil, err
	}
	t, err := c.Mirrors.Create(ctx, spec)
	if err == nil {
		err = c.mutate(int(t.Partitions), quota.Permissive)
	}
	return t, err
}

// counts returns the requested number of partitions and replication factor, and the leaders if the client has chosen them.
func (c *call) counts(in *kmsg.CreateTopicsRequestTopic) (int32, int16, []int32, error) {
	if len(in.ReplicaAssignment) > 0 {
		return c.assigned(in)
	}
	count, factor := in.NumPartitions, in.ReplicationFactor
	if count == -1 {
		count = c.TopicSettings().NumPartitions
	}
	if factor == -1 {
		factor = c.TopicSettings().ReplicationFactor
	}
	places := c.places()
	brokers := len(places.live) + len(places.stopped)
	switch {
	case factor <= 0:
		return 0, 0, nil, kafka.Errorf(kafka.InvalidReplicationFactor,
			"Replication factor must be larger than 0, or -1 to use the default value.")
	case int(factor) > brokers && (c.TookOver == nil || !c.TookOver()): // the factor creates no copies
		return 0, 0, nil, kafka.Errorf(kafka.InvalidReplicationFactor, "Unable to replicate the partition %d time(s): "+
			"The target replication factor of %d cannot be reached because only %d broker(s) are registered.", factor, factor, brokers)
	case count <= 0:
		return 0, 0, nil, kafka.Errorf(kafka.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	}
	return count, factor, nil, nil
}

// assigned checks a manual assignment.
func (c *call) assigned(in *kmsg.CreateTopicsRequestTopic) (int32, int16, []int32, error) {
	switch {
	case in.ReplicationFactor != -1:
		return 0, 0, nil, kafka.Errorf(kafka.InvalidRequest,
			"A manual partition assignment was specified, but replication factor was not set to -1.")
	case in.NumPartitions != -1:
		return 0, 0, nil, kafka.Errorf(kafka.InvalidRequest, "A manual partition assignment was specified, but numPartitions was not set to -1.")
	}
	leaders := map[int32]int32{}
	factor := len(in.ReplicaAssignment[0].Replicas)
	for _, a := range in.ReplicaAssignment {
		if _, again := leaders[a.Partition]; again {
			return 0, 0, nil, kafka.Errorf(kafka.InvalidReplicaAssignment, "Found multiple manual partition assignments for partition %d",
				a.Partition)
		}
		leader, err := c.leaderAmong(a.Replicas)
		if err != nil {
			return 0, 0, nil, err
		}
		if len(a.Replicas) != factor {
			return 0, 0, nil, kafka.Errorf(kafka.InvalidReplicaAssignment, "The manual partition assignment has partitions with %d and %d replicas.",
				factor, len(a.Replicas))
		}
		leaders[a.Partition] = leader
	}
	list := make([]int32, len(in.ReplicaAssignment))
	for i := range list {
		leader, is := leaders[int32(i)]
		if !is {
			return 0, 0, nil, kafka.Errorf(kafka.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
		}
		list[i] = leader
	}
	return int32(len(list)), int16(factor), list, nil
}

// leaderAmong returns the first running broker of a list of replicas. All must be registered, and named once.
func (c *call) leaderAmong(nodes []int32) (int32, error) {
	if len(nodes) == 0 {
		return 0, kafka.Errorf(kafka.InvalidReplicaAssignment, "The manual partition assignment includes an empty replica list.")
	}
	places := c.places()
	for _, node := range nodes {
		if !slices.Contains(places.live, node) && !slices.Contains(places.stopped, node) {
			return 0, kafka.Errorf(kafka.InvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, but no such broker is registered.", node)
		}
	}
	for i, node := range nodes {
		if slices.Contains(nodes[:i], node) {
			return 0, kafka.Errorf(kafka.InvalidReplicaAssignment, "The manual partition assignment includes the broker %d more than once.", node)
		}
	}
	for _, node := range nodes {
		if slices.Contains(places.live, node) {
			return node, nil
		}
	}
	return 0, kafka.Errorf(kafka.InvalidReplicaAssignment, "All brokers in the manual partition assignment are stopped. Add one that runs.")
}

// createdAnswer describes the new topic. It leaves out what the caller may not see, with an error code.
func (c *call) createdAnswer(in *kmsg.CreateTopicsRequestTopic, t *meta.Topic, err error) kmsg.CreateTopicsResponseTopic {
	out := kmsg.NewCreateTopicsResponseTopic()
	out.Topic, out.NumPartitions, out.ReplicationFactor = in.Topic, -1, -1
	if err != nil {
		out.ErrorCode, out.ErrorMessage = code(err), kafka.MessageOf(err)
		out.Configs = []kmsg.CreateTopicsResponseTopicConfig{}
		return out
	}
	out.TopicID = c.idOf(t)
	if !c.topicAllowed(kmsg.ACLOperationDescribeConfigs, in.Topic) {
		out.ConfigErrorCode = int16(kafka.TopicAuthorizationFailed)
		return out
	}
	out.NumPartitions, out.ReplicationFactor = t.Partitions, t.ReplicationFactor
	out.Configs = []kmsg.CreateTopicsResponseTopicConfig{}
	for _, e := range c.topicEntries(t.Configs) {
		row := kmsg.NewCreateTopicsResponseTopicConfig()
		row.Name, row.Value, row.ReadOnly, row.Source, row.IsSensitive = e.key.Name, e.value, e.key.Fixed, int8(e.source), e.key.Sensitive
		out.Configs = append(out.Configs, row)
	}
	return out
}

// sortedNames returns the sorted keys of a map.
func sortedNames(set map[string]string) []string { return slices.Sorted(maps.Keys(set)) }

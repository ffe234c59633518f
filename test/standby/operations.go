package standby

import (
	"crypto/rand"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/eventually"
)

const timeoutMs = 60_000

// results has what one user got for each operation.
type results map[string]string

// disputedConfigs are topic configs that only some Kafkas accept.
var disputedConfigs = map[string]string{"segment.bytes": "10000", "message.format.version": "2.8", "message.downconversion.enable": "false",
	"message.timestamp.difference.max.ms": "60000", "remote.storage.enable": "true"}

// scratch names a topic that one user changes on one cluster. The owners of both clusters count as one user.
func scratch(purpose string, u, owner user, cluster string) string {
	if u == owner {
		u.name = "owner"
	}
	return "tmp." + purpose + "." + u.name + "." + cluster
}

// operate runs all operations. autoCreates says whether to wait for a topic that Metadata may create, because its response does not tell.
func (s *session) operate(autoCreates bool) results {
	if s.logIn() != nil {
		return results{"log in": "refused"}
	}
	got := results{"log in": allowed}
	try := func(operation func() string, name ...any) {
		got[strings.TrimSpace(fmt.Sprintln(name...))] = s.retry(operation)
	}
	try(s.listTopics, "list topics")
	try(func() string { return result(s.describeACLs().ErrorCode) }, "list ACLs")
	for _, topic := range topicNames {
		try(func() string { return s.fetch(topic) }, "read", topic)
		try(func() string { return s.produce(topic, 10, 0) }, "write", topic)
		try(func() string { return s.produce(topic, 70_000, 0) }, "write 70 KB to", topic)
		try(func() string { return s.configs(topic) }, "describe", topic)
	}
	for _, group := range groupNames {
		for _, size := range []int{0, 1000, 5000} {
			try(func() string { return s.commit(group, size) }, "commit for", group, "with metadata of", size)
		}
	}
	for _, ms := range []int32{2000, 8000, 45_000, 600_000, 3_000_000} {
		try(func() string { return s.join("audit.members", ms) }, "join with a session of", ms)
		try(func() string { return s.initProducer(new("job."+s.user.name), ms) }, "begin transactions of", ms)
	}
	try(func() string { return s.initProducer(nil, 0) }, "get a producer ID")
	own := func(purpose string) string { return scratch(purpose, s.user, s.owner, s.name) }
	for name, value := range disputedConfigs {
		try(func() string { return s.create(own("older"), 1, map[string]string{name: value}, true) }, "create a topic with", name)
		try(func() string { return s.alter(own("old"), name, value) }, "give a topic", name)
	}
	try(func() string { return s.autoCreate(own("auto"), autoCreates) }, "create a topic by using it")
	try(func() string { return s.delete(own("old")) }, "delete a topic")
	try(func() string { return s.create(own("new"), -1, nil, false) }, "create a topic")
	if got["create a topic"] != allowed {
		return got
	}
	s.awaitTopic(own("new"))
	try(func() string { return s.configs(own("new")) }, "describe a new topic")
	try(func() string { return fmt.Sprint(len(s.metadata(own("new"), false).Partitions)) }, "count the partitions of a new topic")
	for _, size := range []int{200_000, 1_500_000} {
		try(func() string { return s.produce(own("new"), size, 0) }, "write to a new topic, bytes:", size)
	}
	for _, ahead := range []time.Duration{-time.Hour, 30 * time.Minute, 5 * time.Hour} {
		try(func() string { return s.produce(own("new"), 10, ahead) }, "write to a new topic, ahead by", ahead)
	}
	return got
}

func (s *session) listTopics() string {
	var names []string
	for _, topic := range ask[*kmsg.MetadataResponse](s, &kmsg.MetadataRequest{}).Topics {
		if !topic.IsInternal && !strings.HasPrefix(*topic.Topic, "tmp.") {
			names = append(names, *topic.Topic)
		}
	}
	slices.Sort(names)
	return fmt.Sprint(names)
}

func (s *session) describeACLs() *kmsg.DescribeACLsResponse {
	return ask[*kmsg.DescribeACLsResponse](s, &kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeAny,
		ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny})
}

func (s *session) metadata(topic string, create bool) kmsg.MetadataResponseTopic {
	return ask[*kmsg.MetadataResponse](s, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}, AllowAutoTopicCreation: create}).Topics[0]
}

func (s *session) autoCreate(topic string, wait bool) (got string) {
	eventually.Within(s.t, patience/6, s.name+" creates "+topic, func() (bool, string) {
		got = result(s.metadata(topic, true).ErrorCode)
		return got != "LEADER_NOT_AVAILABLE" && (!wait || got != "UNKNOWN_TOPIC_OR_PARTITION"), got
	})
	return got
}

func (s *session) fetch(topic string) string {
	part := kmsg.NewFetchRequestTopicPartition()
	part.PartitionMaxBytes = 1000
	rq := kmsg.NewPtrFetchRequest()
	rq.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	return result(ask[*kmsg.FetchResponse](s, rq).Topics[0].Partitions[0].ErrorCode)
}

func (s *session) produce(topic string, size int, ahead time.Duration) string {
	record := kmsg.Record{Key: []byte("key"), Value: make([]byte, size)}
	_, _ = rand.Read(record.Value) // it never fails
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	at := time.Now().Add(ahead).UnixMilli()
	b := kmsg.RecordBatch{Magic: 2, FirstTimestamp: at, MaxTimestamp: at, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1,
		Records: record.AppendTo(nil)}
	const afterLength, afterCRC = 12, 21
	raw := b.AppendTo(nil)
	b.Length = int32(len(raw) - afterLength)
	b.CRC = int32(crc32.Checksum(raw[afterCRC:], crc32.MakeTable(crc32.Castagnoli)))
	resp, err := s.send(&kmsg.ProduceRequest{Acks: -1, TimeoutMillis: timeoutMs,
		Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.AppendTo(nil)}}}}})
	if err != nil {
		return "the connection is closed"
	}
	return result(resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
}

func (s *session) configs(topic string) string {
	names := []string{"cleanup.policy", "compression.type", "delete.retention.ms", "max.message.bytes", "message.timestamp.type", "retention.bytes",
		"retention.ms"}
	found := ask[*kmsg.DescribeConfigsResponse](s, &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: names}}}).Resources[0]
	values := map[string]string{}
	for _, c := range found.Configs {
		values[c.Name] = *c.Value
	}
	return fmt.Sprint(result(found.ErrorCode), " ", values)
}

func (s *session) create(topic string, partitions int32, configs map[string]string, validateOnly bool) string {
	wanted := kmsg.CreateTopicsRequestTopic{Topic: topic, NumPartitions: partitions, ReplicationFactor: -1}
	for name, value := range configs {
		wanted.Configs = append(wanted.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	rq := &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{wanted}, TimeoutMillis: timeoutMs, ValidateOnly: validateOnly}
	return result(ask[*kmsg.CreateTopicsResponse](s, rq).Topics[0].ErrorCode)
}

// alter only validates.
func (s *session) alter(topic, name, value string) string {
	rq := &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: true, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceName: topic,
		ResourceType: kmsg.ConfigResourceTypeTopic, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}}}}}
	return result(ask[*kmsg.IncrementalAlterConfigsResponse](s, rq).Resources[0].ErrorCode)
}

// delete does not say why it is refused. If there are two reasons, the versions of Kafka name different ones.
func (s *session) delete(topic string) string {
	rq := &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &topic}}, TimeoutMillis: timeoutMs}
	if topics := ask[*kmsg.DeleteTopicsResponse](s, rq).Topics; len(topics) == 0 || topics[0].ErrorCode != 0 {
		return "refused"
	}
	return allowed
}

// findCoordinator makes the broker create the coordinator's topic.
func (s *session) findCoordinator(kind int8, key string) {
	ask[*kmsg.FindCoordinatorResponse](s, &kmsg.FindCoordinatorRequest{CoordinatorType: kind, CoordinatorKey: key})
}

func (s *session) commit(group string, metadata int) string {
	s.findCoordinator(0, group)
	rq := kmsg.NewPtrOffsetCommitRequest()
	rq.Group = group
	rq.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topicNames[0],
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{LeaderEpoch: -1, Metadata: new(strings.Repeat("m", metadata))}}}}
	return result(ask[*kmsg.OffsetCommitResponse](s, rq).Topics[0].Partitions[0].ErrorCode)
}

// join makes only the first request, which gets MEMBER_ID_REQUIRED at once if the member is welcome.
func (s *session) join(group string, sessionMs int32) string {
	s.findCoordinator(0, group)
	return result(ask[*kmsg.JoinGroupResponse](s, &kmsg.JoinGroupRequest{Group: group, SessionTimeoutMillis: sessionMs, RebalanceTimeoutMillis: timeoutMs,
		ProtocolType: "test", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "test"}}}).ErrorCode)
}

func (s *session) initProducer(id *string, transactionMs int32) string {
	if id != nil {
		s.findCoordinator(1, *id)
	}
	rq := &kmsg.InitProducerIDRequest{TransactionalID: id, TransactionTimeoutMillis: transactionMs, ProducerID: -1, ProducerEpoch: -1}
	return result(ask[*kmsg.InitProducerIDResponse](s, rq).ErrorCode)
}

package stubtest

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/share/ranges"
)

// internalTopics has the logs of the coordinators, by their type in FindCoordinator.
var internalTopics = []string{kafka.ConsumerOffsetsTopic, kafka.TransactionStateTopic, kafka.ShareStateTopic}

// replicationFactors has the broker configs that can ask for more replicas than a cluster has brokers.
var replicationFactors = map[string]string{kafka.TransactionStateTopic: "transaction.state.log.replication.factor",
	kafka.ShareStateTopic: "share.coordinator.state.topic.replication.factor"}

func isInternal(topic string) bool { return slices.Contains(internalTopics, topic) }

// coordinators is what the internal topics add up to. Only replay changes it, so damage of those topics has the same effect as in Kafka.
type coordinators struct {
	offsets      map[string]map[kafka.TopicPartition]kmsg.OffsetCommitValue // by group
	undecided    map[openCommits][]batch.Record
	transactions map[string]kmsg.TxnMetadataValue
	shares       ranges.Replay
}

type openCommits struct {
	log      *part
	producer kafka.ProducerID
}

func (c *Cluster) loadCoordinators() {
	c.coordinators = coordinators{map[string]map[kafka.TopicPartition]kmsg.OffsetCommitValue{}, map[openCommits][]batch.Record{},
		map[string]kmsg.TxnMetadataValue{}, ranges.Replay{}}
	for _, q := range c.parts() {
		for _, set := range q.batches {
			c.replay(q, set)
		}
	}
}

func (c *coordinators) replay(q *part, b batch.Batch) {
	if !isInternal(q.name) {
		return
	}
	records, open := recordsOf(b), openCommits{q, b.ProducerID()}
	if b.IsControl() {
		records = c.undecided[open]
		delete(c.undecided, open)
		if kind, _, _ := b.Marker(); kind != batch.Commit {
			return
		}
	} else if b.IsTransactional() {
		c.undecided[open] = append(c.undecided[open], records...)
		return
	}
	for _, r := range records {
		switch q.name {
		case kafka.ConsumerOffsetsTopic:
			c.replayCommit(decode[kmsg.OffsetCommitKey](r.Key), r.Value)
		case kafka.TransactionStateTopic:
			c.transactions[decode[kmsg.TxnMetadataKey](r.Key).TransactionalID] = decode[kmsg.TxnMetadataValue](r.Value)
		default:
			state, _, err := ranges.ParseRecord(r.Key, r.Value)
			c.shares.Apply(must(state, err))
		}
	}
}

func (c *coordinators) replayCommit(key kmsg.OffsetCommitKey, value []byte) {
	if c.offsets[key.Group] == nil {
		c.offsets[key.Group] = map[kafka.TopicPartition]kmsg.OffsetCommitValue{}
	}
	delete(c.offsets[key.Group], at(key.Topic, key.Partition))
	if value != nil {
		c.offsets[key.Group][at(key.Topic, key.Partition)] = decode[kmsg.OffsetCommitValue](value)
	} else if len(c.offsets[key.Group]) == 0 {
		delete(c.offsets, key.Group)
	}
}

func decode[T any, P interface {
	*T
	ReadFrom([]byte) error
}](data []byte) (value T) {
	err := P(&value).ReadFrom(data)
	return must(value, err)
}

// logOf returns the partition of an internal topic that has a key. It creates the topic if it can.
func (c *Cluster) logOf(topic, key string) kafka.TopicPartition {
	const partitions = 2
	if c.topics[topic] == nil {
		replicas := int16(-1)
		if factor := replicationFactors[topic]; c.settings[factor] != "" {
			replicas = int16(c.number(factor))
		}
		// With too few brokers, the topic stays missing, and so does its coordinator.
		_ = c.create(topic, configplan.NewTopic{Partitions: partitions, Replicas: replicas, Configs: map[string]string{"cleanup.policy": "compact"}}, false)
	}
	return at(topic, kafka.PartitionFor(key, partitions))
}

// store appends the record of a coordinator.
func (c *Cluster) store(topic, key string, spec batch.Spec, r batch.Record) kafka.ErrorCode {
	q := c.part(c.logOf(topic, key))
	if q.writable() != kafka.None {
		return kafka.CoordinatorNotAvailable
	}
	r.Timestamp = cmp.Or(r.Timestamp, nowMs()+c.clockAhead.Milliseconds())
	q.add(pack(spec, r))
	return kafka.None
}

func (c *connection) coordinates(topic, key string) kafka.ErrorCode {
	return when(c.topics[topic] == nil || c.part(c.logOf(topic, key)).leader != c.broker.id, kafka.NotCoordinator)
}

func (c *connection) findCoordinator(req *kmsg.FindCoordinatorRequest, resp *kmsg.FindCoordinatorResponse) {
	for _, key := range req.CoordinatorKeys {
		code := []kafka.ErrorCode{c.may("DESCRIBE", "GROUP", key), c.may("DESCRIBE", "TRANSACTIONAL_ID", key), c.onCluster("CLUSTER_ACTION")}[req.CoordinatorType]
		row := kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: -1, Port: -1, ErrorCode: int16(cmp.Or(code, kafka.CoordinatorNotAvailable))}
		if code == kafka.None {
			if q := c.part(c.logOf(internalTopics[req.CoordinatorType], key)); q != nil && c.runs(q.leader) {
				b := c.brokers[q.leader-1].described()
				row = kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: b.NodeID, Host: b.Host, Port: b.Port}
			}
		}
		resp.Coordinators = append(resp.Coordinators, row)
	}
}

// SetClock shifts the timestamps of transaction markers, and of the records in internal topics.
func (c *Cluster) SetClock(ahead time.Duration) {
	defer c.lock()()
	c.clockAhead = ahead
}

//go:build e2e

package e2e

import (
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/test/stubtest"
)

// Clients bring transactions and leader epochs from the other Kafka, and a Kafka has its own clock and its own sick replicas.
func TestKafkaInMemoryKeepsTheRulesOfASwitch(t *testing.T) {
	tier.Nightly(t, "it starts two brokers, and waits for the timeout of a request")
	for version, libs := range map[string]string{"3.9": "HAWSER_KAFKA39_LIBS", "4.4": "HAWSER_KAFKA44_LIBS"} {
		t.Run(version, func(t *testing.T) {
			apache := NewKafka(t, KafkaOptions{Brokers: 2, Libs: tool(t, libs), Guarded: []plainUser{{"admin", "secret"}, {"app", "secret"}},
				Properties: []string{"super.users=User:ANONYMOUS;User:admin", "transaction.state.log.num.partitions=2", "broker.session.timeout.ms=120000"}})
			memory := stubtest.NewKafka(t, ports.Listen, 2)
			memory.Password("secret")
			memory.Authorize()
			c := contract{t, memory, newParty(t, memory.Bootstrap()[0]), newParty(t, apache.Logins()), time.Now().UnixMilli()}
			c.createOnBothBrokers("t")
			c.foreignEpochs()
			c.clockOfMarkers()
			c.foreignTransactions()
			c.stuckFollower(apache)
		})
	}
}

// createOnBothBrokers lets the first broker lead.
func (c contract) createOnBothBrokers(topic string) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2}}}}}
	_, err := req.RequestWith(c.Context(), c.apache.raw)
	c.succeed(err, c.ours.CreateTopic(c.Context(), topic, 1, 2, nil))
	c.memory.Partition(kafka.TopicPartition{Topic: topic}).Lead(1, 0)
	c.log(topic)
}

// foreignEpochs asks as a consumer that has read from a Kafka with higher leader epochs.
func (c contract) foreignEpochs() {
	c.produce("t", withoutProducer, 0, "a=1 b=2")
	const foreign = 50
	for _, epochs := range [][2]int32{{-1, foreign}, {foreign, foreign}} {
		c.same("the end of a foreign epoch", func(p *party) string {
			resp, err := p.raw.Broker(1).Request(p.ctx, &kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
				{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: epochs[0], LeaderEpoch: epochs[1]}}}}})
			c.succeed(err)
			answer := resp.(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
			return worded(kafka.ErrorCode(answer.ErrorCode), answer.LeaderEpoch, answer.EndOffset)
		})
	}
}

// clockOfMarkers commits a record from a producer whose clock is an hour behind. The marker has the time of the broker.
func (c contract) clockOfMarkers() {
	written := time.Now().Add(-time.Hour)
	ours, apache := c.memory.Producer(stubtest.Admin, "late"), c.apache.client(kgo.TransactionalID("late"))
	_, err := ours.Write(kafka.TopicPartition{Topic: "t"}, batch.Record{Timestamp: written.UnixMilli()})
	c.succeed(err, ours.End(true), apache.BeginTransaction(), apache.ProduceSync(c.Context(), &kgo.Record{Topic: "t", Timestamp: written}).FirstErr(),
		apache.EndTransaction(c.Context(), kgo.TryCommit))
	c.soon("the hours since each batch", func(p *party) (text string) {
		for b := range p.call(p.Cluster, "t", source.Call{Step: source.FetchRecords}).Read.All() {
			text += worded(b.IsControl(), time.Since(time.UnixMilli(b.MaxTimestamp())).Round(time.Hour))
		}
		return text
	})
}

// foreignTransactions commits transactions of another Kafka again. This one does not know the first ID, and has another producer for the second.
func (c contract) foreignTransactions() {
	other := stubtest.NewKafka(c.T, ports.Listen, 1)
	for _, id := range []string{"unknown", "late"} {
		job := other.Producer(stubtest.Admin, id)
		c.succeed(job.Init())
		resp, err := (&kmsg.EndTxnRequest{TransactionalID: id, ProducerID: 1 << 40, Commit: true}).RequestWith(c.Context(), c.apache.raw)
		c.succeed(err)
		if ours, apache := kafka.CodeOf(job.Resume(c.memory)), kafka.ErrorCode(resp.ErrorCode); ours != apache {
			c.Errorf("the commit of %s\nin memory: %s\nApache:    %s", id, ours, apache)
		}
	}
}

// stuckFollower deletes records beside a replica that is out of sync, and whose broker still counts as running. A failed disk leaves it so.
func (c contract) stuckFollower(apache *Kafka) {
	const timeout = 5 * time.Second
	follower := apache.nodes[1].process.cmd.Process
	c.succeed(follower.Signal(syscall.SIGSTOP))
	defer func() { c.succeed(follower.Signal(syscall.SIGCONT)) }()
	c.memory.FailDisk()
	c.produce("t", withoutProducer, 0, "c=3") // it returns when the follower is out of sync
	c.same("a deletion", func(p *party) string {
		began := time.Now()
		resp, err := p.raw.Broker(1).Request(p.ctx, &kmsg.DeleteRecordsRequest{TimeoutMillis: int32(timeout.Milliseconds()),
			Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 2}}}}})
		c.succeed(err)
		return worded(kafka.ErrorCode(resp.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode), time.Since(began) >= timeout,
			p.call(p.Cluster, "t", source.Call{Step: source.AskProducer}).Start)
	})
}

//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/share/ranges"
	"github.com/hawserio/hawser/test/stubtest"
)

// The simulators prove only as much as their Kafka is like the real one. So both get the same requests, mostly from the client of links.
func TestKafkaInMemoryKeepsTheContract(t *testing.T) {
	tier.Nightly(t, "it starts three versions of Kafka, and the Kafka in memory seldom changes")
	for version, libs := range map[string]string{"3.9": "HAWSER_KAFKA39_LIBS", "4.1": "HAWSER_KAFKA_LIBS", "4.4": "HAWSER_KAFKA44_LIBS"} {
		t.Run(version, func(t *testing.T) {
			options := KafkaOptions{Brokers: 1, Libs: tool(t, libs), Guarded: []plainUser{{"admin", "secret"}, {"app", "secret"}}, Properties: []string{
				"super.users=User:ANONYMOUS;User:admin", "transaction.partition.verification.enable=false", "producer.id.expiration.check.interval.ms=500",
				"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2", "log.initial.task.delay.ms=100",
				"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1", "share.coordinator.state.topic.num.partitions=2"}}
			memory := stubtest.NewKafka(t, ports.Listen, 1)
			memory.Password("secret")
			memory.Authorize()
			if version == "4.1" {
				memory.Before44()
			}
			if version == "3.9" {
				memory.Before4()
			}
			c := contract{t, memory, newParty(t, memory.Bootstrap()[0]), newParty(t, NewKafka(t, options).Logins()), time.Now().UnixMilli()}
			parts := []func(){c.topics, c.sequences, c.markers, c.deletion, c.compaction, c.groups, c.transactions, c.access}
			if version == "4.4" { // for share groups, which are only a preview in 4.1
				parts = []func(){c.topics, c.sequences, c.markers, c.shares, c.hiddenTopics}
			}
			parts = append(parts, c.segments, c.sizes, c.networks)
			for _, part := range parts {
				part()
			}
		})
	}
}

type contract struct {
	*testing.T
	memory       *stubtest.Cluster
	ours, apache *party
	now          int64
}

// party has the clients of one Kafka.
type party struct {
	*source.Cluster
	app     *source.Cluster
	raw     *kgo.Client
	t       *testing.T
	ctx     context.Context
	address string
}

func newParty(t *testing.T, address string) *party {
	dial := func(user string) *source.Cluster {
		c, err := source.Dial(source.Config{Bootstrap: []string{address}, Security: source.Security{Protocol: "SASL_PLAINTEXT", Mechanism: "PLAIN",
			JAAS: `org.apache.kafka.common.security.plain.PlainLoginModule required username="` + user + `" password="secret";`}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}
	p := &party{Cluster: dial("admin"), app: dial("app"), t: t, ctx: t.Context(), address: address}
	p.raw = p.client(kgo.MaxVersions(kversion.V3_9_0()))
	return p
}

func (p *party) client(more ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(more, kgo.SeedBrokers(p.address), kgo.SASL(plain.Auth{User: "admin", Pass: "secret"}.AsMechanism()))...)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(client.Close)
	return client
}

// worded prints results. Of an error, only the code counts.
func worded(results ...any) string {
	for i, result := range results {
		if err, is := result.(error); is && kafka.CodeOf(err) != kafka.UnknownServerError {
			results[i] = kafka.CodeOf(err)
		}
	}
	return fmt.Sprintf("%+v", results)
}

func (c contract) same(what string, do func(*party) string) {
	c.Helper()
	if ours, apache := do(c.ours), do(c.apache); ours != apache {
		c.Errorf("%s\nin memory: %s\nApache:    %s", what, ours, apache)
	} else {
		c.Logf("%s: %s", what, ours)
	}
}

// soon is same for a read of what Apache Kafka does in the background.
func (c contract) soon(what string, read func(*party) string) {
	c.Helper()
	c.memory.Maintain()
	for end := time.Now().Add(20 * time.Second); read(c.ours) != read(c.apache) && time.Now().Before(end); {
		time.Sleep(200 * time.Millisecond)
	}
	c.same(what, read)
}

func (p *party) call(as *source.Cluster, topic string, call source.Call) source.Call {
	_, err := as.Probe(p.ctx)
	broker, dialErr := as.Broker(p.ctx, 1)
	if err := cmp.Or(err, dialErr); err != nil {
		p.t.Fatal(err)
	}
	defer broker.Close()
	call.Partition.Topic = topic
	call.Landings = make([]source.Landing, len(call.Batches))
	call.MaxBytes = 1 << 20
	broker.Exchange([]*source.Call{&call})
	call.Read = slices.Clone(call.Read)
	return call
}

// log compares the offsets, the batches for both isolation levels, and what the partition knows of producer 7.
func (c contract) log(topic string) {
	c.Helper()
	c.soon("the log of "+topic, func(p *party) string {
		state := p.call(p.Cluster, topic, source.Call{Step: source.AskProducer, Producer: 7})
		text := worded(state.Producing, state.Err)
		for isolation, end := range []kafka.Offset{state.High, state.Stable} {
			aborted := map[kafka.Aborted]bool{}
			for at := state.Start; at < end; at++ { // Kafka reads one segment at a time
				read := p.call(p.Cluster, topic, source.Call{Step: source.FetchRecords, Offset: at, Isolation: kafka.Isolation(isolation)})
				for b := range read.Read.All() {
					at = b.LastOffset()
					text += fmt.Sprintf(" %d-%d/%t", b.BaseOffset(), at, b.HasDeleteHorizon())
					for r := range b.Records(1 << 20) {
						text += fmt.Sprintf(",%d:%x=%x", r.Offset, r.Key, r.Value)
					}
				}
				for _, a := range read.Aborted {
					aborted[a] = true
				}
			}
			text += worded(aborted)
		}
		return text
	})
}

func (c contract) create(topic string, configs map[string]string) {
	c.same("create "+topic, func(p *party) string { return worded(p.CreateTopic(p.ctx, topic, 1, 1, configs)) })
	c.log(topic)
}

func (c contract) configure(topic, name, value string) {
	c.same("set "+name, func(p *party) string {
		failed, err := p.Configure(p.ctx, map[string]map[string]*string{topic: {name: &value}})
		return worded(failed[topic], err)
	})
	c.describe(topic)
}

func (c contract) describe(topic string) {
	c.soon("describe "+topic, func(p *party) (text string) {
		for _, as := range []*source.Cluster{p.Cluster, p.app} {
			found, err := as.Describe(p.ctx, []string{topic})
			d := found[topic]
			text += worded(d.Exists, d.Partitions, d.Replicas, d.Set, d.Configs["retention.ms"], d.Denied, d.DeniedIfCreated, err)
		}
		return text
	})
}

// batchOf has a record for each word key=value. An empty part is null.
func (c contract) batchOf(spec batch.Spec, age time.Duration, words string) []batch.Batch {
	var records []batch.Record
	for i, word := range strings.Fields(words) {
		key, value, _ := strings.Cut(word, "=")
		records = append(records, batch.Record{Offset: kafka.Offset(i), Timestamp: c.now - age.Milliseconds(), Key: append([]byte(nil), key...),
			Value: append([]byte(nil), value...)})
	}
	b, err := batch.Build(spec, records)
	c.succeed(err)
	return []batch.Batch{b}
}

func (c contract) succeed(all ...error) {
	c.Helper()
	if err := errors.Join(all...); err != nil {
		c.Fatal(err)
	}
}

var withoutProducer = batch.Spec{ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}

func (c contract) produce(topic string, spec batch.Spec, age time.Duration, words string) {
	c.Helper()
	c.same(fmt.Sprintf("produce %.20s with epoch %d and sequence %d", words, spec.ProducerEpoch, spec.BaseSequence), func(p *party) string {
		landed := p.call(p.Cluster, topic, source.Call{Batches: c.batchOf(spec, age, words)}).Landings[0]
		return worded(landed.Base, landed.Err)
	})
}

func (c contract) mark(topic string, markers ...pushplan.Marker) {
	c.same(worded(markers), func(p *party) string {
		call := p.call(p.Cluster, topic, source.Call{Step: source.WriteMarkers, Markers: markers})
		return worded(call.Refusal, call.High, call.Err)
	})
}

func (c contract) abort(topic string, producer int64) {
	c.same("abort", func(p *party) string {
		_, err := p.raw.Broker(1).Request(p.ctx, &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{
			{ProducerID: producer, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic, Partitions: []int32{0}}}}}})
		return worded(err)
	})
}

func (p *party) idOf(topic string) kafka.TopicID {
	leaders, _ := p.Leaders(p.ctx, topic, true)
	return leaders.TopicID
}

func (c contract) topics() {
	c.create("t", map[string]string{"max.message.bytes": "200", "message.timestamp.after.max.ms": "3600000"})
	c.same("wrong topics", func(p *party) string {
		failed, err := p.TryTopics(p.ctx, map[string]configplan.NewTopic{"tried": {Partitions: 1, Replicas: 1}, "a b": {Partitions: 1, Replicas: 1},
			"copies": {Partitions: 1, Replicas: 2}, "empty": {Replicas: 1}, "odd": {Partitions: 1, Replicas: 1, Configs: map[string]string{"odd": "1"}}})
		return worded(failed["tried"], failed["a b"], failed["copies"], failed["empty"], failed["odd"], err, p.Widen(p.ctx, "tried", 2), p.Widen(p.ctx, "t", 2))
	})
	c.configure("tried", "retention.ms", "1")
	c.configure("t", "retention.ms", "soon")
	c.produce("tried", withoutProducer, 0, "a=1")
	c.produce("t", withoutProducer, 0, "a="+strings.Repeat("x", 200))
	c.produce("t", withoutProducer, -2*time.Hour, "future=1")
	c.produce("t", batch.Spec{ProducerID: -1, LastDelta: 3}, 0, "gap=1")
	c.configure("t", "message.timestamp.type", "LogAppendTime")
	c.produce("t", withoutProducer, time.Hour, "a=1")
	c.same("the cluster", func(p *party) string {
		return worded(p.LacksController(p.ctx, time.Minute)) + worded(p.TopicBytes(p.ctx)) + worded(p.ProducerExpiration(p.ctx))
	})
}

func (c contract) sequences() {
	c.create("sequences", nil)
	for _, s := range [][2]int32{{1, 10}, {1, 10}, {1, 13}, {1, 11}, {1, 12}, {1, 14}, {1, 16}, {1, 18}, {1, 10}, {1, 20}, {1, 10}, {0, 22}, {2, 22}, {2, 0}} {
		c.produce("sequences", batch.Spec{ProducerID: 7, ProducerEpoch: int16(s[0]), BaseSequence: s[1]}, 0, "a=1 b=2")
	}
	c.log("sequences")
	c.create("forgotten", nil)
	for range 2 { // by the timestamp of the batch, so that its duplicate is stored
		c.produce("forgotten", batch.Spec{ProducerID: 7, BaseSequence: 5}, 48*time.Hour, "a=1")
		c.log("forgotten")
	}
}

func (c contract) markers() {
	c.create("markers", nil)
	marker := func(epoch int16, coordinator int32) pushplan.Marker {
		return pushplan.Marker{Producer: 7, Epoch: epoch, CoordinatorEpoch: coordinator}
	}
	for _, list := range [][]pushplan.Marker{{marker(1, 5)}, {marker(1, 5)}, {marker(0, 6)}, {marker(1, 4)}, {marker(2, 4)}, {marker(1, 4), marker(1, 6), marker(2, 6)}} {
		c.mark("markers", list...)
	}
	c.mark("missing", marker(1, 1))
	c.produce("markers", batch.Spec{ProducerID: 7, ProducerEpoch: 2, BaseSequence: 3}, 0, "a=1")
	c.same("a transactional ID", func(p *party) string { return worded(p.MayDescribeTransaction(p.ctx, "none")) })
}

func (c contract) deletion() {
	c.create("deleted", map[string]string{"segment.ms": "60000"})
	for _, age := range []time.Duration{5 * time.Hour, 4 * time.Hour, 0, 4 * time.Hour} {
		c.produce("deleted", withoutProducer, age, "a=1 b=2")
	}
	for _, offset := range []kafka.Offset{9, 1, 0} {
		c.same("delete records", func(p *party) string {
			tp := kafka.TopicPartition{Topic: "deleted"}
			return worded(p.call(p.Cluster, "deleted", source.Call{Step: source.DeleteRecords, Offset: offset}).Err,
				p.call(p.Cluster, "deleted", source.Call{Step: source.FetchRecords, Offset: offset}).Err) +
				worded(p.ListOffset(p.ctx, tp, c.now+int64(offset))) + worded(p.EpochEnd(p.ctx, tp, -1, kafka.LeaderEpoch(offset)))
		})
	}
	c.log("deleted")
	c.configure("deleted", "retention.ms", "3600000")
	c.log("deleted")
}

// inTransaction writes without a coordinator, so that both clusters have the same producer IDs.
func (c contract) inTransaction(topic string, producer kafka.ProducerID, words string) {
	c.same("produce in a transaction", func(p *party) string {
		resp, err := p.raw.Broker(1).Request(p.ctx, &kmsg.ProduceRequest{TransactionID: new("raw"), Acks: -1, Topics: []kmsg.ProduceRequestTopic{{Topic: topic,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Records: c.batchOf(batch.Spec{ProducerID: producer, Transactional: true}, 0, words)[0]}}}}})
		c.succeed(err)
		return worded(resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
	})
}

func (c contract) compaction() {
	c.create("keys", map[string]string{"segment.ms": "1200000"})
	c.produce("keys", withoutProducer, 0, "a=1 =filler b=1 c=1")
	c.produce("keys", withoutProducer, 0, "a=2")
	c.inTransaction("keys", 7, "c=aborted")
	c.inTransaction("keys", 8, "a=3 b=")
	c.produce("keys", batch.Spec{ProducerID: 7, BaseSequence: 1}, 0, "outside=1")
	c.log("keys")
	c.abort("keys", 7)
	c.log("keys")
	c.mark("keys", pushplan.Marker{Producer: 8}, pushplan.Marker{Producer: 9})
	c.produce("keys", withoutProducer, 0, "=filler")
	c.produce("keys", withoutProducer, -30*time.Minute, "a=4")
	c.log("keys")
	c.configure("keys", "cleanup.policy", "compact")
	c.log("keys")
	c.produce("keys", withoutProducer, 0, "=filler")
	c.same("delete compacted records", func(p *party) string {
		return worded(p.call(p.Cluster, "keys", source.Call{Step: source.DeleteRecords, Offset: 1}).Err)
	})
}

func (p *party) commit(as *source.Cluster, group, topic string) error {
	return as.Commit(p.ctx, group, []offsetplan.Commit{{TopicPartition: kafka.TopicPartition{Topic: topic}, Offset: 99, Metadata: "note"}},
		map[string]kafka.TopicID{topic: p.idOf(topic)})
}

func (c contract) group(name string) {
	c.soon("group "+name, func(p *party) string {
		return worded(p.DescribeGroups(p.ctx, []string{name})) + worded(p.GroupOffsets(p.ctx, []string{name}, nil)) + worded(p.Groups(p.ctx))
	})
}

func (c contract) groups() {
	c.group("g")
	// It sends no heartbeat in time to notice that it was removed.
	member := c.apache.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("deleted"), kgo.DisableAutoCommit(), kgo.SessionTimeout(20*time.Minute),
		kgo.HeartbeatInterval(10*time.Minute), kgo.Balancers(kgo.RangeBalancer()))
	c.memory.Join("g", false, "deleted")
	c.group("g")
	c.same("commits", func(p *party) string {
		return worded(p.commit(p.Cluster, "g", "deleted"), p.RemoveMembers(p.ctx, []string{"g"}), p.commit(p.Cluster, "g", "deleted"), p.commit(p.Cluster, "g", "missing"))
	})
	member.Close()
	c.group("g")
	c.same("delete a topic", func(p *party) string {
		return worded(p.commit(p.Cluster, "g", "t"), p.DeleteTopic(p.ctx, "deleted", p.idOf("deleted")))
	})
	c.group("g")
}

// transactions compares what a link reads of the coordinator.
func (c contract) transactions() {
	c.create("paid", nil)
	ours, apache := c.memory.Producer(stubtest.Admin, "pay"), c.apache.client(kgo.TransactionalID("pay"))
	for _, commit := range []bool{true, false, true} {
		_, err := ours.Write(kafka.TopicPartition{Topic: "paid"}, batch.Record{Value: []byte("1")})
		c.succeed(err, ours.End(commit), apache.BeginTransaction(), apache.ProduceSync(c.Context(), &kgo.Record{Topic: "paid", Value: []byte("1")}).FirstErr(),
			apache.EndTransaction(c.Context(), kgo.TransactionEndTry(commit)))
	}
	c.log("paid")
	c.soon("transaction states", func(p *party) (text string) {
		log := source.Call{Step: source.FetchRecords, Partition: kafka.TopicPartition{Partition: kafka.PartitionFor("pay", 2)}}
		for b := range p.call(p.Cluster, kafka.TransactionStateTopic, log).Read.All() {
			for r := range b.Records(1 << 20) {
				var v kmsg.TxnMetadataValue
				c.succeed(v.ReadFrom(r.Value))
				text += worded(r.Key, v.Version, v.State, v.ProducerEpoch, len(v.Topics), v.State == kmsg.TransactionStatePrepareCommit && v.ClientTransactionVersion == 2)
			}
		}
		return text
	})
}

func (c contract) access() {
	var all []aclplan.ACL
	for _, line := range []string{"ALLOW app READ GROUP LITERAL *", "ALLOW app WRITE TOPIC PREFIXED pa", "DENY * WRITE TOPIC LITERAL paid", "ALLOW app ALL TOPIC LITERAL *",
		"ALLOW app ALTER_CONFIGS CLUSTER LITERAL kafka-cluster", "ALLOW app ALTER CLUSTER LITERAL kafka-cluster", "DENY app READ TOPIC PREFIXED p",
		"DENY app ALL GROUP LITERAL g", "DENY app DESCRIBE TOPIC LITERAL paid"} {
		w := strings.Fields(line)
		all = append(all, aclplan.ACL{Permission: w[0], Principal: "User:" + w[1], Operation: w[2], ResourceType: w[3], PatternType: w[4], Resource: w[5], Host: "*"})
		c.same(line, func(p *party) string { return worded(p.CreateACLs(p.ctx, all)) })
		c.soon("ACLs", func(p *party) string { return worded(p.ACLs(p.ctx)) })
		c.describe("paid")
		c.describe("pact")
		c.same("records of a user", func(p *party) string {
			call := p.call(p.app, "paid", source.Call{Batches: c.batchOf(withoutProducer, 0, "a=1"), Step: source.FetchRecords})
			return worded(call.Landings[0].Err, call.Err, p.call(p.app, "paid", source.Call{Step: source.DeleteRecords}).Err,
				p.call(p.app, "paid", source.Call{Step: source.AskProducer}).Err, p.commit(p.app, "g", "paid")) + worded(p.app.DescribeGroups(p.ctx, []string{"g"}))
		})
		c.same("the cluster for a user", func(p *party) string {
			return worded(p.app.Denied(p.ctx)) + worded(p.app.Principal(p.ctx)) + worded(p.app.TryWrites(p.ctx, true)) + worded(p.app.ScramUsers(p.ctx)) +
				worded(p.app.MayDescribeGroup(p.ctx, "g")) +
				worded(p.app.MayDescribeTransaction(p.ctx, "pay")) + worded(p.app.CreateACLs(p.ctx, all), p.app.Widen(p.ctx, "paid", 1),
				p.app.AlterQuotas(p.ctx, aclplan.Quotas{{User: "<default>", ClientID: "c"}: {"producer_byte_rate": 1e6, "consumer_byte_rate": 0}}))
		})
	}
	c.same("delete ACLs", func(p *party) string { return worded(p.DeleteACLs(p.ctx, all[1:])) })
	c.soon("what is left", func(p *party) string {
		return worded(p.ACLs(p.ctx)) + worded(p.Quotas(p.ctx)) + worded(p.app.ACLs(p.ctx))
	})
}

func (c contract) shares() {
	c.soon("commit", func(p *party) string { return worded(p.commit(p.Cluster, "g", "t")) })
	state := []offsetplan.Share{{TopicPartition: kafka.TopicPartition{Topic: "sequences"},
		Snapshot: ranges.Snapshot{Start: 2, Ranges: []ranges.Range{{First: 4, Last: 7, State: ranges.Acknowledged}}}}}
	for _, group := range []string{"g", "jobs"} {
		c.soon("set the shares of "+group, func(p *party) string { return worded(p.SetShares(p.ctx, group, p.idOf("sequences"), state, true)) })
	}
	c.soon("shares", func(p *party) string {
		found, err := p.Shares(p.ctx, []string{"jobs"}, nil)
		var states []ranges.Snapshot
		for _, s := range found["jobs"].List {
			states = append(states, s.Snapshot)
		}
		return worded(states, found["jobs"].Err, err, p.commit(p.Cluster, "jobs", "t")) + worded(p.OtherGroups(p.ctx))
	})
}

//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
	"github.com/hawserio/hawser/test/market"
)

// Unlike in the simulator, no broker lags, groups have no members, and no days pass.
func TestLives_TwinsOfAMigration(t *testing.T) {
	tier.Nightly(t, "the life simulator runs the same stories")
	t.Parallel()
	for seed := range tier.Seeds(t, "HAWSER_MIGRATIONS", 1, 5) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			var stayed market.Seen
			if t.Run("staying", func(t *testing.T) { stayed = market.Staying(market.Plot{Seed: seed}, newRealMigration(t, seed)) }) {
				t.Run("migrating", func(t *testing.T) { market.Migrating(market.Plot{Seed: seed}, newRealMigration(t, seed), stayed) })
			}
		})
	}
}

// realMigration is a market.Clusters with a stock Kafka.
type realMigration struct {
	t           *testing.T
	k           *Kafka
	h           *Hawser
	there, here *realCluster
}

func newRealMigration(t *testing.T, seed uint64) *realMigration {
	const retention = "log.retention.check.interval.ms=1000"
	properties := []string{"offsets.topic.num.partitions=2", "auto.create.topics.enable=false", retention}
	for name, value := range market.BrokerDefaults(seed) {
		properties = append(properties, name+"="+value)
	}
	m := &realMigration{t: t, h: StartHawser(t, "--set", retention), k: NewKafka(t, KafkaOptions{Brokers: 1, Properties: properties})}
	m.there, m.here = newRealCluster(t, m.k.Bootstrap()), newRealCluster(t, m.h.Kafka)
	return m
}

func (m *realMigration) Note(format string, args ...any) { m.t.Logf(format, args...) }
func (m *realMigration) Fail(format string, args ...any) { m.t.Errorf(format, args...) }
func (m *realMigration) Kafka() market.Cluster           { return m.there }
func (m *realMigration) Destination() market.Cluster     { return m.here }
func (m *realMigration) Members(string, string, bool)    {}
func (m *realMigration) Lag(time.Duration)               {}
func (m *realMigration) TurnOffKafka()                   { m.k.Kill(m.t, 1) }
func (m *realMigration) Pause()                          { backoff.Sleep(testContext(m.t), 500*time.Millisecond) }
func (m *realMigration) Skip(time.Duration)              { backoff.Sleep(testContext(m.t), 3*time.Second) }

func (m *realMigration) Type(command string) string {
	return m.h.says(0, strings.TrimPrefix(command, "hawser "))
}

func (m *realMigration) Migrate() {
	m.Type("link create prod --purpose migration --auto-mirror * --config promote.quiet.ms=300,consumer.offset.sync.ms=500 --source-bootstrap-server " +
		m.k.Bootstrap())
}

func (m *realMigration) Status() (api.LinkStatus, string) {
	screen, _ := m.h.CLI("link", "status", "prod")
	client, err := rest.New(m.h.HTTP, rest.Options{Token: m.h.Token()})
	fatal(m.t, err)
	status, err := client.LinkStatus(testContext(m.t), "prod", false)
	fatal(m.t, err)
	return status, screen
}

// realCluster is a market.Cluster with one broker.
type realCluster struct {
	t         *testing.T
	address   string
	client    *kgo.Client
	admin     *kadm.Client
	producers map[string]*kgo.Client // by transactional ID
}

func newRealCluster(t *testing.T, address string) *realCluster {
	client := producerFor(t, address, kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	return &realCluster{t: t, address: address, client: client, admin: kadm.NewClient(client), producers: map[string]*kgo.Client{}}
}

// asRefusal returns the code alone, which both clusters must share.
func (c *realCluster) asRefusal(err error) error {
	if refused := (*kerr.Error)(nil); errors.As(err, &refused) {
		return kafka.ErrorCode(refused.Code)
	}
	fatal(c.t, err)
	return nil
}

func recordFor(to kafka.TopicPartition, r market.Record) *kgo.Record {
	record := &kgo.Record{Topic: to.Topic, Partition: to.Partition, Value: []byte(r.Value)}
	if r.Key != "" {
		record.Key = []byte(r.Key)
	}
	return record
}

func (c *realCluster) Write(to kafka.TopicPartition, r market.Record, age time.Duration) error {
	record := recordFor(to, r)
	record.Timestamp = time.Now().Add(-age)
	c.client.PurgeTopicsFromProducing(to.Topic) // the topic may have grown
	return c.asRefusal(c.client.ProduceSync(testContext(c.t), record).FirstErr())
}

func (c *realCluster) Read(from kafka.TopicPartition) (list []market.Record) {
	ctx, cancel := context.WithTimeout(testContext(c.t), time.Minute)
	defer cancel()
	start, end, err := ends(ctx, c.client, from.Topic, from.Partition)
	if errors.Is(err, kerr.UnknownTopicOrPartition) || err == nil && start == end { // a mirror topic gets new partitions later
		return nil
	}
	fatal(c.t, err)
	reader := Client(c.t, c.address, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{from.Topic: {from.Partition: kgo.NewOffset().At(start)}}))
	defer reader.Close()
	for at := start; at < end; {
		fetches := reader.PollFetches(ctx)
		fatal(c.t, fetches.Err())
		for _, r := range fetches.Records() {
			at = r.Offset + 1
			if !r.Attrs.IsControl() {
				list = append(list, market.Record{Offset: kafka.Offset(r.Offset), Key: string(r.Key), Value: string(r.Value)})
			}
		}
	}
	return list
}

func (c *realCluster) Committed(group string, at kafka.TopicPartition) (next kafka.Offset) {
	eventually.Within(c.t, time.Minute, "the coordinator of "+group+" answers", func() (bool, error) {
		found, err := c.admin.FetchOffsets(kadm.RequireStable(testContext(c.t)), group)
		if one, has := found.Lookup(at.Topic, at.Partition); has {
			next, err = kafka.Offset(one.At), one.Err
		}
		return err == nil || errors.Is(err, kerr.GroupIDNotFound), err
	})
	return next
}

func (c *realCluster) Commit(group string, at kafka.TopicPartition, next kafka.Offset) error {
	commitText(c.t, c.admin, group, at.Topic, at.Partition, int64(next), "")
	return nil
}

func (c *realCluster) Transact(group string, at kafka.TopicPartition, next kafka.Offset, to kafka.TopicPartition, records []market.Record) error {
	if c.producers[group] == nil {
		c.producers[group] = producerFor(c.t, c.address, kgo.TransactionalID(group), kgo.ProducerLinger(0))
	}
	ctx, p := testContext(c.t), c.producers[group]
	p.ForceMetadataRefresh()
	eventually.Within(c.t, time.Minute, "the producer knows "+to.String(), func() (bool, error) {
		leader, _, err := p.PartitionLeader(to.Topic, to.Partition)
		first, _, _ := p.PartitionLeader(to.Topic, 0)
		return leader >= 0 || first < 0, err
	})
	fatal(c.t, p.BeginTransaction())
	var err error
	for _, r := range records {
		err = cmp.Or(err, p.ProduceSync(ctx, recordFor(to, r)).FirstErr())
	}
	if err == nil {
		c.commitIn(p, group, at, next)
	}
	fatal(c.t, p.EndTransaction(ctx, kgo.TransactionEndTry(err == nil)))
	waitStable(c.t, c.client, to.Topic)
	return c.asRefusal(err)
}

func (c *realCluster) commitIn(p *kgo.Client, group string, at kafka.TopicPartition, next kafka.Offset) {
	ctx := testContext(c.t)
	id, epoch, err := p.ProducerID(ctx)
	fatal(c.t, err)
	topics, err := c.admin.ListTopics(ctx, at.Topic) // the newest version of the request has only the ID
	fatal(c.t, err)
	eventually.Within(c.t, time.Minute, "the transaction takes the offset", func() (bool, error) {
		added, err := (&kmsg.AddOffsetsToTxnRequest{TransactionalID: group, ProducerID: id, ProducerEpoch: epoch, Group: group}).RequestWith(ctx, p)
		if err != nil || added.ErrorCode != 0 {
			return false, cmp.Or(err, kerr.ErrorForCode(added.ErrorCode))
		}
		done, err := (&kmsg.TxnOffsetCommitRequest{TransactionalID: group, Group: group, ProducerID: id, ProducerEpoch: epoch, Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: at.Topic, TopicID: topics[at.Topic].ID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{
				{Partition: at.Partition, Offset: int64(next), LeaderEpoch: -1}}}}}).RequestWith(ctx, p)
		if err == nil {
			err = kerr.ErrorForCode(done.Topics[0].Partitions[0].ErrorCode)
		}
		return err == nil, err
	})
}

func (c *realCluster) Create(topic string, partitions int32, configs map[string]string) error {
	values := map[string]*string{}
	for name, value := range configs {
		values[name] = &value
	}
	made, err := c.admin.CreateTopic(testContext(c.t), partitions, -1, values, topic)
	if err == nil {
		c.awaitLeaders(topic, made.NumPartitions)
	}
	return c.asRefusal(err)
}

func (c *realCluster) awaitLeaders(topic string, partitions int32) {
	eventually.Within(c.t, time.Minute, topic+" has its partitions", func() (bool, error) {
		_, _, err := ends(testContext(c.t), c.client, topic, partitions-1)
		return err == nil, err
	})
}

func (c *realCluster) Grow(topic string, partitions int32) error {
	done, err := c.admin.UpdatePartitions(testContext(c.t), int(partitions), topic)
	if err = cmp.Or(err, done.Error()); err == nil {
		c.awaitLeaders(topic, partitions)
	}
	return c.asRefusal(err)
}

func (c *realCluster) Define(topic string, configs map[string]string) error {
	var list []kadm.AlterConfig
	for name, value := range configs {
		list = append(list, kadm.AlterConfig{Name: name, Value: &value})
	}
	done, err := c.admin.AlterTopicConfigsState(testContext(c.t), list, topic)
	fatal(c.t, err)
	if done[0].Err == nil {
		eventually.Within(c.t, time.Minute, topic+" has its configs", func() (bool, map[string]string) {
			_, set := c.configs(topic)
			return maps.Equal(set, configs), set
		})
	}
	return c.asRefusal(done[0].Err)
}

func (c *realCluster) SetDefault(name, value string) error {
	done, err := c.admin.AlterBrokerConfigs(testContext(c.t), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: name, Value: &value}})
	fatal(c.t, err)
	backoff.Sleep(testContext(c.t), 3*time.Second) // no request shows when Kafka has given it to its logs
	return c.asRefusal(done[0].Err)
}

func (c *realCluster) configs(topic string) (values, set map[string]string) {
	found, err := c.admin.DescribeTopicConfigs(testContext(c.t), topic)
	fatal(c.t, err)
	values, set = map[string]string{}, map[string]string{}
	for _, one := range found[0].Configs {
		values[one.Key] = one.MaybeValue()
		if one.Source == kmsg.ConfigSourceDynamicTopicConfig && !strings.HasPrefix(one.Key, "hawser.") {
			set[one.Key] = one.MaybeValue()
		}
	}
	return values, set
}

func (c *realCluster) Describe(topic string) (int32, map[string]string) {
	rq := kmsg.NewPtrMetadataRequest()
	rq.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	found, err := rq.RequestWith(testContext(c.t), c.client)
	fatal(c.t, err)
	values, _ := c.configs(topic)
	return int32(len(found.Topics[0].Partitions)), values
}

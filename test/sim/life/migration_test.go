package life

import (
	"cmp"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/market"
	"github.com/hawserio/hawser/test/stubtest"
)

func TestTwinsOfAMigration(t *testing.T) {
	t.Parallel()
	tier.Search(t, tier.Seeds(t, "HAWSER_MIGRATIONS", 12, 1000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_MIGRATIONS=1 go test ./test/sim/life -run TestTwinsOfAMigration", seed)
		var stayed market.Seen
		simulate(t, seed, func(w *world) { stayed = market.Staying(market.Plot{Seed: seed}, newMigration(w)) })
		simulate(t, seed, func(w *world) { market.Migrating(market.Plot{Seed: seed}, newMigration(w), stayed) })
	})
}

// migrationTwin is a market.Clusters.
type migrationTwin struct {
	*world
	members map[string]string // the topic of each group that has members on Kafka
	lag     *time.Timer
}

func newMigration(w *world) *migrationTwin {
	defaults := market.BrokerDefaults(w.seed)
	for _, name := range slices.Sorted(maps.Keys(defaults)) {
		w.do("kafka broker-config %s %s", name, defaults[name])
	}
	return &migrationTwin{world: w, members: map[string]string{}}
}

func (m *migrationTwin) Note(format string, args ...any) { m.note(format, args...) }
func (m *migrationTwin) Fail(format string, args ...any) { m.fail(format, args...) }
func (m *migrationTwin) Kafka() market.Cluster           { return toolsOf(m.kafka) }
func (m *migrationTwin) Destination() market.Cluster {
	return hawserTools{clientsOf{m.here()}, here{m.world}}
}
func (m *migrationTwin) Type(command string) string { return m.do("%s", command) }
func (m *migrationTwin) TurnOffKafka()              { m.do("kafka down") }
func (m *migrationTwin) Pause()                     { m.do("pass 3s") }
func (m *migrationTwin) Skip(d time.Duration)       { m.script("skip "+d.String(), "pass 25s") }

func (m *migrationTwin) Migrate() {
	m.do("hawser link create prod --source-bootstrap-server KAFKA --config-file testdata/admin.properties --purpose migration --auto-mirror *")
}

func (m *migrationTwin) Status() (api.LinkStatus, string) {
	screen, _ := m.try("hawser link status prod")
	return m.status(), screen
}

func (m *migrationTwin) Members(group, topic string, has bool) {
	delete(m.members, group)
	if has {
		m.members[group] = topic
		m.do("kafka join %s %s", group, topic)
	} else {
		m.do("kafka leave %s", group)
	}
}

func (m *migrationTwin) Lag(d time.Duration) {
	if m.lag != nil {
		m.lag.Stop()
	}
	m.do("kafka lag 2")
	m.lag = time.AfterFunc(d, m.kafka.Broker(2).CatchUp)
}

// clientsOf is what the applications of a market.Cluster do.
type clientsOf struct{ side side }

func (c clientsOf) Write(to kafka.TopicPartition, r market.Record, age time.Duration) error {
	record := stamped(r)
	record.Timestamp -= age.Milliseconds()
	_, err := c.side.Write(app, to, record)
	return refusal(int16(kafka.CodeOf(err)))
}

func (c clientsOf) Read(from kafka.TopicPartition) (list []market.Record) {
	for _, r := range read(c.side, from) {
		list = append(list, market.Record{Offset: r.Offset, Key: string(r.Key), Value: string(r.Value)})
	}
	return list
}

func (c clientsOf) Committed(group string, at kafka.TopicPartition) kafka.Offset {
	return c.side.Committed(group)[at]
}

func (c clientsOf) Commit(group string, at kafka.TopicPartition, next kafka.Offset) error {
	return c.side.Commit(app, group, at, next)
}

func (c clientsOf) Transact(group string, at kafka.TopicPartition, next kafka.Offset, to kafka.TopicPartition, records []market.Record) error {
	p := c.side.producer(app, group)
	err := p.Commit(group, at, next)
	for i := 0; i < len(records) && err == nil; i++ {
		_, err = p.Write(to, stamped(records[i]))
	}
	return cmp.Or(err, p.End(err == nil))
}

type kafkaTools struct {
	clientsOf
	kafka *stubtest.Cluster
}

func toolsOf(k *stubtest.Cluster) kafkaTools { return kafkaTools{clientsOf{there{k}}, k} }

func (k kafkaTools) Create(topic string, partitions int32, configs map[string]string) error {
	return refusal(int16(kafka.CodeOf(k.kafka.CreateTopic(topic, partitions, configs))))
}

func (k kafkaTools) Define(topic string, configs map[string]string) (err error) {
	names := k.kafka.Topic(topic).Set
	maps.Copy(names, configs)
	for name := range names {
		err = cmp.Or(err, k.kafka.SetConfig(topic, name, configs[name]))
	}
	return err
}

func (k kafkaTools) Grow(topic string, partitions int32) error {
	return k.kafka.Widen(topic, partitions)
}

func (k kafkaTools) SetDefault(name, value string) error {
	k.kafka.SetBrokerConfig(name, value)
	return nil
}

func (k kafkaTools) Describe(topic string) (int32, map[string]string) {
	t := k.kafka.Topic(topic)
	return t.Partitions, t.Configs
}

type hawserTools struct {
	clientsOf
	h here
}

func (h hawserTools) Create(topic string, partitions int32, configs map[string]string) error {
	rq := kmsg.CreateTopicsRequestTopic{Topic: topic, NumPartitions: partitions, ReplicationFactor: -1}
	for name, value := range configs {
		rq.Configs = append(rq.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	return refusal(ask[*kmsg.CreateTopicsResponse](h.h, stubtest.Admin, &kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: 30_000,
		Topics: []kmsg.CreateTopicsRequestTopic{rq}}).Topics[0].ErrorCode)
}

func (h hawserTools) Define(topic string, configs map[string]string) error {
	rq := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}
	for name, value := range configs {
		rq.Configs = append(rq.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	return refusal(ask[*kmsg.AlterConfigsResponse](h.h, stubtest.Admin, &kmsg.AlterConfigsRequest{Version: 1,
		Resources: []kmsg.AlterConfigsRequestResource{rq}}).Resources[0].ErrorCode)
}

func (h hawserTools) Grow(topic string, partitions int32) error {
	return refusal(ask[*kmsg.CreatePartitionsResponse](h.h, stubtest.Admin, &kmsg.CreatePartitionsRequest{Version: 1, TimeoutMillis: 30_000,
		Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: partitions}}}).Topics[0].ErrorCode)
}

func (h hawserTools) SetDefault(name, value string) error {
	return refusal(ask[*kmsg.IncrementalAlterConfigsResponse](h.h, stubtest.Admin, &kmsg.IncrementalAlterConfigsRequest{
		Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}}}}}).Resources[0].ErrorCode)
}

func (h hawserTools) Describe(topic string) (int32, map[string]string) {
	configs := map[string]string{}
	for _, c := range ask[*kmsg.DescribeConfigsResponse](h.h, stubtest.Admin, &kmsg.DescribeConfigsRequest{Version: 1,
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}}}).Resources[0].Configs {
		if c.Value != nil {
			configs[c.Name] = *c.Value
		}
	}
	return h.h.image().TopicByName(topic).Partitions, configs
}

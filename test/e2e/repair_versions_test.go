//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

func TestRepair_ADeletedTopicReturnsAsItWas(t *testing.T) {
	tier.Nightly(t, "it needs three versions of Kafka, with two brokers each")
	t.Parallel()
	for version, libs := range map[string]string{"2.8": "HAWSER_KAFKA28_SERVER_LIBS", "3.5": "HAWSER_KAFKA35_LIBS", "4.1": "HAWSER_KAFKA_LIBS"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			k := NewKafka(t, KafkaOptions{Brokers: 2, Libs: tool(t, libs), ZooKeeper: version == "2.8", Guarded: []plainUser{{"link", "secret"}},
				Properties: []string{"super.users=User:ANONYMOUS;User:link", "auto.create.topics.enable=false"}})
			source := Client(t, k.Bootstrap())
			h, _ := startSecured(t)
			admin := kadm.NewClient(source)
			CreateTopic(t, source, "pay", 2, 2, map[string]string{"min.insync.replicas": "2", "segment.ms": "3600000", "compression.type": "gzip",
				"retention.ms": "86400000", "message.timestamp.type": "LogAppendTime"})
			allowOn(t, source, kadm.NewACLs().Topics("pay"), "team", kadm.OpRead)
			produce(t, producerFor(t, k.Bootstrap()), &kgo.Record{Topic: "pay", Value: []byte("a")}, &kgo.Record{Topic: "pay", Value: []byte("b")})
			commit(t, source, "billing", "pay", 1)
			h.says(0, "link create east --protect --source-bootstrap-server "+k.Logins()+
				" --config security.protocol=SASL_PLAINTEXT,sasl.mechanism=PLAIN,sasl.username=link,sasl.password=secret")
			waitCommitted(t, Client(t, h.Kafka), "billing", "pay", 1)
			alterTopic(t, source, "pay", "max.message.bytes", "2000000")
			eventually.Within(t, time.Minute, "config sync has read the topic", func() (bool, string) {
				limit := describedConfig(t, Client(t, h.Kafka), "pay", "max.message.bytes")
				return limit == "2000000", limit
			})
			h.waitSays("acl list", "team")
			describe := func() string { return describeTopic(t, k, "pay") }
			before, records := describe(), seen(visible(t, k.Bootstrap(), "pay", 0))

			_, err := admin.DeleteTopic(t.Context(), "pay")
			fatal(t, err)
			_, err = admin.DeleteACLs(t.Context(), kadm.NewACLs().Topics("pay").ResourcePatternType(kadm.ACLPatternLiteral).Allow().AllowHosts().Operations(kadm.OpAny))
			fatal(t, err)
			h.waitSays("link status east", "has deleted 1 topic")
			h.says(0, "link repair east --topics pay --yes", "Wrote 2 records, and held back 0.")
			eventually.Within(t, time.Minute, "the topic is "+before, func() (bool, string) {
				now := describe()
				return now == before, now
			})
			sameText(t, records, seen(visible(t, k.Bootstrap(), "pay", 0)))
			waitCommitted(t, source, "billing", "pay", 1)
		})
	}
}

// describeTopic has the partitions, replicas, own configs and ACLs of a topic.
func describeTopic(t *testing.T, k *Kafka, topic string) string {
	client := Client(t, k.Bootstrap())
	defer client.Close()
	admin := kadm.NewClient(client)
	found, err := admin.ListTopics(t.Context(), topic)
	fatal(t, err)
	configs, err := admin.DescribeTopicConfigs(t.Context(), topic)
	fatal(t, err)
	var set []string
	for _, c := range configs[0].Configs {
		if c.Source.String() == "DYNAMIC_TOPIC_CONFIG" {
			set = append(set, c.Key+"="+c.MaybeValue())
		}
	}
	slices.Sort(set)
	return fmt.Sprint(len(found[topic].Partitions), found[topic].Partitions.NumReplicas(), set, topicACLs(t, client, topic))
}

//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
)

func emptyPartition(t *testing.T, client *kgo.Client, topic string) {
	t.Helper()
	var ends kadm.Offsets
	ends.AddOffset(topic, 0, -1, -1)
	done, err := kadm.NewClient(client).DeleteRecords(testContext(t), ends)
	fatal(t, cmp.Or(err, done.Error()))
}

func waitStart(t *testing.T, client *kgo.Client, topic string, want int64) {
	t.Helper()
	eventually.Within(t, 3*time.Minute, "the log start of "+topic+" moves", func() (bool, int64) {
		start, _ := Ends(t, client, topic, 0)
		return start == want, start
	})
}

// One deletion is meant, and is followed. Then all ACLs go, and a failover undoes that.
func TestDamage_FollowOrFailOver(t *testing.T) {
	t.Parallel()
	source, _ := startSecured(t)
	h, _ := startSecured(t)
	there, here := producerFor(t, source.Kafka), producerFor(t, h.Kafka)
	for _, topic := range []string{"orders", "customers"} {
		CreateTopic(t, there, topic, 1, 1, nil)
		produce(t, there, texts(topic, "before", 0, 5)...)
	}
	application := may("bob", "orders", kadm.OpRead, kadm.OpWrite).Allow("User:bob", "User:eve") // those of one user would be a revocation
	acl(t, kadm.NewClient(there), "add", application)
	h.says(0, "link create prod --protect --source-bootstrap-server "+source.Kafka+quickLink+",acl.sync.ms=500")
	h.waitSays("link status prod", "PROTECTED. The source is live. This cluster mirrors 2 topics")

	emptyPartition(t, there, "customers")
	h.waitSays("link status prod", "5 records of customers")
	h.says(0, "link status prod", "PROTECTED", "this cluster keeps them until")
	if n, _ := h.Metric("hawser_link_only_copy_records"); n != 5 {
		t.Errorf("the metric has %v records", n)
	}
	h.says(1, "link follow prod --all", "5 records of customers", "add --yes")
	h.says(1, "link follow prod --yes --topics nothing", "Nothing was changed")
	h.says(0, "link follow prod --dry-run", "would follow")
	waitStart(t, here, "customers", 0)
	h.says(0, "link follow prod --all --yes")
	waitStart(t, here, "customers", 5)
	h.says(0, "link status prod")

	emptyPartition(t, there, "orders")
	acl(t, kadm.NewClient(there), "remove", application)
	h.waitSays("link status prod", "User:bob")
	h.waitSays("link status prod", "User:eve")
	h.waitSays("link status prod", "5 records")
	h.says(1, "link status prod", "SOURCE DAMAGED", "hawser link failover prod")
	h.says(0, "link failover prod --yes", "Keep", "User:bob", "FAILED OVER")
	sameText(t, "[ALLOW User:bob READ ALLOW User:bob WRITE ALLOW User:eve READ ALLOW User:eve WRITE]", fmt.Sprint(topicACLs(t, here, "orders")))
	waitStart(t, here, "orders", 0)
	h.says(1, "link follow prod --all --yes", "has begun a failover")
}

func TestDamage_ADeletedTopicReturnsWithItsDenies(t *testing.T) {
	t.Parallel()
	source, _ := startSecured(t)
	h, _ := startSecured(t)
	there := producerFor(t, source.Kafka)
	lost := []string{"deleted", "recreated", "translated"}
	for _, topic := range append([]string{"a"}, lost...) {
		CreateTopic(t, there, topic, 1, 1, nil)
		produce(t, there, texts(topic, "before", 0, 2)...)
	}
	for _, topic := range lost {
		source.says(0, "acl create --deny --principal User:bob --operations READ --topic "+topic)
	}
	h.says(0, "link create prod --protect --source-bootstrap-server "+source.Kafka+quickLink+",acl.sync.ms=500")
	for _, topic := range lost {
		h.waitSays("acl list", topic)
		WaitCaughtUp(t, there, Client(t, h.Kafka), topic, 1, time.Minute)
	}
	for _, topic := range lost {
		source.says(0, "topic delete "+topic+" --force")
		source.says(0, "acl delete --principal User:bob --topic "+topic)
	}
	h.says(0, "link failover prod --yes")
	CreateTopic(t, there, "recreated", 1, 1, nil)
	CreateTopic(t, there, "translated", 1, 1, nil)

	h.says(0, "link failback prod --prepare --recreate recreated --translate-offsets translated --yes", "3 ACLs of User:bob")
	for _, topic := range lost {
		if acls := fmt.Sprint(topicACLs(t, there, topic)); !strings.Contains(acls, "DENY User:bob READ") {
			t.Errorf("the records of %s are back, with the ACLs %s", topic, acls)
		}
	}
	h.says(0, "link failback prod --yes")
	for _, topic := range lost {
		sameText(t, "[DENY User:bob READ]", fmt.Sprint(topicACLs(t, there, topic)))
	}
}

// The link's user is no super user, and may write only because the source allows what has no ACL.
func TestDamage_ADenyDoesNotShutTheFailbackOut(t *testing.T) {
	t.Parallel()
	args, _ := securedArgs(t)
	source := StartHawser(t, append(args, "--set", "allow.everyone.if.no.acl.found=true", "--set", "super.users=User:eve", "--store", "")...)
	args, _ = securedArgs(t)
	h := StartHawser(t, append(args, "--set", "allow.everyone.if.no.acl.found=true")...)
	there := producerFor(t, source.Kafka)
	here := producerFor(t, h.Kafka)
	CreateTopic(t, there, "orders", 1, 1, nil)
	h.says(0, "link create prod --protect --source-bootstrap-server "+source.Kafka+quickLink)
	h.waitSays("link status prod", "mirrors 1 topic")
	h.says(0, "link failover prod --yes")
	CreateTopic(t, here, "payroll", 1, 1, nil)
	produce(t, here, texts("payroll", "outage", 0, 2)...)
	h.says(0, "acl create --deny --principal User:bob --operations READ --topic payroll")
	h.says(0, "link failback prod --prepare --yes", "PREPARED")
	sameText(t, "[ALLOW User:ANONYMOUS ALL DENY User:bob READ]", fmt.Sprint(topicACLs(t, there, "payroll")))
}

// A canary that hawser does not know writes and reads as a super user, during a whole round trip.
func TestDamage_UnknownServiceDoesNotBlock(t *testing.T) {
	t.Parallel()
	source, _ := startSecured(t)
	h, _ := startSecured(t)
	there, here := producerFor(t, source.Kafka), producerFor(t, h.Kafka)
	for _, topic := range []string{"orders", "idle", "__pulse"} {
		CreateTopic(t, there, topic, 1, 1, nil)
	}
	canary, err := kgo.NewClient(kgo.SeedBrokers(source.Kafka), kgo.ConsumerGroup("pulse"), kgo.ConsumeTopics("__pulse"), kgo.AutoCommitInterval(time.Second))
	fatal(t, err)
	t.Cleanup(canary.Close)
	go func() {
		for backoff.Sleep(t.Context(), 100*time.Millisecond) {
			canary.Produce(t.Context(), &kgo.Record{Topic: "__pulse"}, nil)
			canary.PollFetches(t.Context())
		}
	}()
	h.says(0, "link create prod --protect --source-bootstrap-server "+source.Kafka+quickLink)
	h.waitSays("link status prod", "PROTECTED. The source is live. This cluster mirrors 3 topics")
	h.says(0, "link failover prod --yes", "FAILED OVER")
	produce(t, here, texts("orders", "during", 0, 5)...)
	h.says(0, "link failback prod --yes --prepare --principal User:ANONYMOUS", "mirrored as it is")
	h.says(0, "link failback prod --yes --principal User:ANONYMOUS")
	h.waitSays("link status prod", "PROTECTED. The source is live. This cluster mirrors 3 topics")
}

// watchForDamage fails the test if the link counts its source as damaged at any time before the returned function is called.
func watchForDamage(t *testing.T, h *Hawser) (stop func()) {
	c, err := rest.New(h.HTTP, rest.Options{Token: h.Token()})
	fatal(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		for backoff.Sleep(ctx, time.Second) {
			if s, err := c.LinkStatus(ctx, "prod", false); err == nil && s.State == api.SourceDamaged {
				t.Errorf("a false alarm: %+v", s.Causes)
				return
			}
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

func TestDamage_NoFalseAlarm(t *testing.T) {
	tier.Nightly(t, "restarts three Kafka brokers")
	t.Parallel()
	k := NewKafka(t, KafkaOptions{Brokers: 3, Quorum: true, Guarded: []plainUser{{"bob", "bob-secret"}},
		Properties: []string{"log.initial.task.delay.ms=1000", "replica.lag.time.max.ms=30000", "broker.session.timeout.ms=18000"}})
	h, _ := startSecured(t)
	there, here := producerFor(t, k.Bootstrap()), producerFor(t, h.Kafka)
	admin := kadm.NewClient(there)
	for topic, configs := range map[string]map[string]string{"orders": {"min.insync.replicas": "2"}, "short": {"retention.ms": "10000"},
		"prices": {"cleanup.policy": "compact", "segment.ms": "100"}, "sums-by-key-repartition": {"retention.ms": "-1"}, "unused": nil} {
		CreateTopic(t, there, topic, 1, 3, configs)
		produce(t, there, allKeys(topic, "first", 5)...)
	}
	CreateTopic(t, there, "moving", 1, 2, nil)
	commit(t, there, "idle", "short", 0)
	acl(t, admin, "add", may("bob", "orders", kadm.OpRead, kadm.OpWrite))
	h.says(0, "link create prod --protect --source-bootstrap-server "+k.Bootstrap()+" --config recovery.window.ms=0,failover.offset.gap=1000")
	h.waitSays("link status prod", "PROTECTED. The source is live. This cluster mirrors 6 topics")
	defer watchForDamage(t, h)()

	produce(t, there, allKeys("short", "second", 5)...)
	emptyPartition(t, there, "sums-by-key-repartition")
	acl(t, admin, "remove", may("bob", "orders", kadm.OpWrite))
	_, err := admin.DeleteTopic(testContext(t), "unused")
	fatal(t, err)
	inSync := func() {
		eventually.Within(t, 3*time.Minute, "all replicas are in sync", func() (whole bool, _ error) {
			topics, err := admin.ListTopics(testContext(t))
			whole = err == nil && len(topics["moving"].Partitions[0].Replicas) == 2
			topics.EachPartition(func(p kadm.PartitionDetail) { whole = whole && len(p.ISR) == len(p.Replicas) })
			return whole, err
		})
	}
	for _, replicas := range [][]int32{{1, 2}, {3, 1}} {
		_, err = admin.AlterPartitionAssignments(testContext(t), kadm.AlterPartitionAssignmentsReq{"moving": {0: replicas}})
		fatal(t, err)
		produce(t, there, allKeys("moving", "on", 5)...)
		inSync()
	}
	for id := 1; id <= 3; id++ {
		k.Stop(t, id)
		produce(t, there, append(allKeys("orders", "later", 5), allKeys("prices", "later", 5)...)...)
		k.Start(t, id)
		inSync()
	}
	waitStart(t, here, "short", 10)
	waitStart(t, here, "sums-by-key-repartition", 5)
	h.waitSays("link status prod", "PROTECTED. The source is live. This cluster mirrors")
	if n, _ := h.Metric("hawser_link_source_damage", "SOURCE_TOPIC_DELETED", "WARNING"); n != 1 {
		t.Errorf("there are %v findings, want one warning for the deleted topic", n)
	}
	h.says(0, "link failover prod --yes", "FAILED OVER")
	sameText(t, seen(visible(t, k.Bootstrap(), "orders", 0)), seen(visible(t, h.Kafka, "orders", 0)))
	sameText(t, "[ALLOW User:bob READ]", fmt.Sprint(topicACLs(t, here, "orders")))
}

// The link mirrors Kafka's index of remote segments, as links of earlier versions do.
func TestDamage_TieredStorageSurvivesARoundTrip(t *testing.T) {
	tier.Nightly(t, "needs the tier of Kafka's own tests")
	t.Parallel()
	k := NewKafka(t, KafkaOptions{Brokers: 1, Libs: tool(t, "HAWSER_KAFKA_TIERED_LIBS"), Properties: []string{"remote.log.storage.system.enable=true",
		"remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage", "rsm.config.dir=" + t.TempDir(),
		"remote.log.metadata.manager.listener.name=PLAINTEXT", "rlmm.config.remote.log.metadata.topic.replication.factor=1",
		"rlmm.config.remote.log.metadata.topic.num.partitions=1", "remote.log.manager.task.interval.ms=1000", "log.initial.task.delay.ms=1000"}})
	h := StartHawser(t)
	fill := func(address string) {
		client := producerFor(t, address, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(100_000))
		produce(t, client, texts("orders", strings.Repeat("x", 1000), 0, 4000)...)
	}
	offloaded := func(offset int) {
		eventually.Within(t, 3*time.Minute, "only the tier has the first records", func() (bool, []string) {
			logs, _ := filepath.Glob(filepath.Join(k.dir, "data-1", "orders-0", "*.log"))
			return len(logs) > 0 && filepath.Base(logs[0]) >= fmt.Sprintf("%020d", offset), logs
		})
	}
	CreateTopic(t, Client(t, k.Bootstrap()), "orders", 1, 1,
		map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1000", "segment.bytes": "1048576"})
	fill(k.Bootstrap())
	offloaded(2000)
	h.says(0, "link create prod --protect --source-bootstrap-server "+k.Bootstrap()+quickLink)
	h.waitSays("link status prod", "PROTECTED. The source is live. This cluster mirrors 1 topic")
	h.says(0, "mirror create __remote_log_metadata --link prod --wait")
	h.says(0, "link failover prod --yes")
	fill(h.Kafka)
	want := visible(t, h.Kafka, "orders", 0)
	h.says(0, "link failback prod --yes --prepare")
	offloaded(6000)
	h.says(0, "link failback prod --yes")
	k.Stop(t, 1)
	k.Start(t, 1)
	eventually.Within(t, 3*time.Minute, "Kafka serves all records", func() (bool, string) {
		got, err := tryValues(testContext(t), k.Bootstrap(), "orders", kgo.ReadCommitted(), len(want))
		return len(got) == 8000 && fmt.Sprint(got) == fmt.Sprint(valuesOf(want)), fmt.Sprint(len(got), err)
	})
}

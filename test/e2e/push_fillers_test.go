//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka/batch"
)

var cleanedAtOnce = map[string]string{"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0.01"}

// writeSparse leaves keys records in partition 0, one in every spacing offsets, and one more after them. Their timestamps begin two days ago.
func writeSparse(t *testing.T, bootstrap, topic string, keys, spacing int) {
	t.Helper()
	client, first := producerFor(t, bootstrap), time.Now().Add(-48*time.Hour)
	records := make([]*kgo.Record, keys*spacing)
	for n := range records {
		records[n] = &kgo.Record{Topic: topic, Key: fmt.Append(nil, n/spacing), Value: fmt.Append(nil, n), Timestamp: first.Add(time.Duration(n) * time.Millisecond)}
	}
	produce(t, client, records...)
	eventually.Within(t, pushPatience, "the topic is compacted", func() (bool, int) {
		produce(t, client, &kgo.Record{Topic: topic, Key: fmt.Append(nil, time.Now().UnixNano()), Value: []byte("roll")})
		n := len(visible(t, bootstrap, topic, 0))
		return n < 2*keys, n
	})
}

// keylessOn counts the records without a key in the log of one broker, which may be a follower.
func keylessOn(t *testing.T, client *kgo.Client, broker int, topic string) (n int) {
	t.Helper()
	id, _ := kadm.NewClient(client).ListTopics(testContext(t), topic)
	_, end := Ends(t, client, topic, 0)
	for at := int64(0); at < end; {
		rq, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		p.FetchOffset, p.PartitionMaxBytes = at, 1<<20
		rq.MinBytes, rq.MaxWaitMillis = 1, 1000
		rq.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: id[topic].ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		resp, err := rq.RequestWith(testContext(t), client.Broker(broker))
		fatal(t, err)
		read := resp.Topics[0].Partitions[0]
		if read.ErrorCode != 0 {
			t.Fatalf("broker %d answers with the error %d", broker, read.ErrorCode)
		}
		for b, err := range batch.Batches(read.RecordBatches).All() {
			if err != nil {
				break // the response ends within a batch
			}
			at = int64(b.NextOffset())
			for record := range b.Records(1 << 26) {
				if record.Key == nil {
					n++
				}
			}
		}
	}
	return n
}

func sameSearches(t *testing.T, own, target *kgo.Client, topic string, records []*kgo.Record) {
	t.Helper()
	for _, r := range []*kgo.Record{records[0], records[len(records)/2], records[len(records)-2], records[len(records)-1]} {
		for _, ms := range []int64{r.Timestamp.UnixMilli() - 1, r.Timestamp.UnixMilli(), r.Timestamp.UnixMilli() + 1} {
			var found [2]int64
			for i, client := range []*kgo.Client{own, target} {
				listed, err := kadm.NewClient(client).ListOffsetsAfterMilli(testContext(t), ms, topic)
				fatal(t, err)
				found[i] = listed[topic][0].Offset
			}
			if found[0] != found[1] {
				t.Errorf("a search near offset %d finds %d here, and %d on the target", r.Offset, found[0], found[1])
			}
		}
	}
}

// Fillers use up the holes of a compacted topic. When the push has caught up, no replica has one.
func TestPush_FillersAreGoneFromAllReplicas(t *testing.T) {
	t.Parallel()
	k, h, topic := SharedKafka(t), StartHawser(t, "--set", "log.cleaner.backoff.ms=100"), again("sparse")
	own, target := Client(t, h.Kafka), Client(t, k.Bootstrap())
	CreateTopic(t, own, topic, 2, 1, cleanedAtOnce)
	writeSparse(t, h.Kafka, topic, 700, 20)
	h.says(0, "link create to-new --target-bootstrap-server "+k.Bootstrap())
	h.says(0, "push create --link to-new --dry-run "+topic, "get markers", "add --no-lock")
	h.says(0, "push create --link to-new --no-lock --replication-factor 3 --wait "+topic, "without a key", "has caught up")
	for broker := 1; broker <= 3; broker++ {
		if n := keylessOn(t, target, broker, topic); n > 0 {
			t.Errorf("broker %d has %d fillers", broker, n)
		}
	}
	h.says(0, "push complete --wait "+topic, "is complete")
	records := visible(t, h.Kafka, topic, 0)
	sameText(t, seen(records), seen(visible(t, k.Bootstrap(), topic, 0)))
	sameSearches(t, own, target, topic, records)
	sameText(t, fmt.Sprint(cleanedAtOnce), fmt.Sprint(setConfigs(t, target, topic)))
	h.says(0, "mirror verify --link to-new "+topic, "EQUIVALENT")
}

// --recreate keeps the consumers of the source out for as long as it has fillers.
func TestFailback_RecreatesACompactedTopicWithFillers(t *testing.T) {
	t.Parallel()
	k, topic := GuardedKafka(t), again("sparse-back")
	w := newPairTo(t, k, fastLink, "--set", "log.cleaner.backoff.ms=100")
	CreateTopic(t, w.source, topic, 1, 1, cleanedAtOnce)
	allowOn(t, w.source, kadm.NewACLs().Topics(topic), "reader", kadm.OpRead)
	w.failOver(topic, 1, "")
	alterTopic(t, w.mirror, topic, "segment.ms", "100")
	alterTopic(t, w.mirror, topic, "min.cleanable.dirty.ratio", "0.01")
	writeSparse(t, w.h.Kafka, topic, 700, 20)
	want := seen(visible(t, w.h.Kafka, topic, 0))
	w.h.says(0, "mirror failback --recreate --force --prepare --principal User:ANONYMOUS --wait "+topic, "DENY User:reader READ", "without a key")
	eventually.Within(t, pushPatience, "the reader is let in again", func() (bool, []string) {
		acls := topicACLs(t, w.source, topic)
		return !slices.Contains(acls, "DENY User:reader READ"), acls
	})
	sameText(t, want, seen(visible(t, k.Bootstrap(), topic, 0)))
	w.h.says(0, "mirror failback --force --wait "+topic)
	sameText(t, want, seen(visible(t, w.h.Kafka, topic, 0)))
	sameText(t, "[ALLOW User:reader READ]", fmt.Sprint(topicACLs(t, w.source, topic)))
}

func TestPush_FillersIntoAHawser(t *testing.T) {
	t.Parallel()
	h, to := StartHawser(t, "--set", "log.cleaner.backoff.ms=100"), StartHawser(t, "--set", "log.cleaner.backoff.ms=100")
	CreateTopic(t, Client(t, h.Kafka), "sparse", 1, 1, cleanedAtOnce)
	writeSparse(t, h.Kafka, "sparse", 700, 20)
	h.says(0, "link create to-new --target-bootstrap-server "+to.Kafka)
	h.says(0, "push create --link to-new --no-lock --wait sparse", "without a key", "has caught up")
	sameText(t, seen(visible(t, h.Kafka, "sparse", 0)), seen(visible(t, to.Kafka, "sparse", 0)))
}

// A tool removes segment.ms while the batch that should begin a segment is on its way to Kafka.
func TestPush_FillersAreGoneAfterAResetOfSegmentMs(t *testing.T) {
	t.Parallel()
	tier.Nightly(t, "the simulator has the same case")
	k, h, topic := SharedKafka(t), StartHawser(t, "--set", "log.cleaner.backoff.ms=100"), again("sparse-reset")
	target := Client(t, k.Bootstrap())
	CreateTopic(t, Client(t, h.Kafka), topic, 1, 1, cleanedAtOnce)
	writeSparse(t, h.Kafka, topic, 700, 20)
	for range 3 {
		produce(t, Client(t, h.Kafka), &kgo.Record{Topic: topic, Key: fmt.Append(nil, time.Now().UnixNano()), Value: []byte("last")})
	}
	mapping, bootstrap, proxies := ProxyAll(t, k)
	var resets atomic.Int64
	admin := kadm.NewClient(target)
	sealedOn := func(broker int) bool {
		rq := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{"segment.ms"}}}}
		rs, err := rq.RequestWith(t.Context(), target.Broker(broker))
		return err == nil && len(rs.Resources) > 0 && slices.ContainsFunc(rs.Resources[0].Configs,
			func(c kmsg.DescribeConfigsResponseResourceConfig) bool { return c.Value != nil && *c.Value == "1" })
	}
	sealed := func() bool { return slices.ContainsFunc([]int{1, 2, 3}, sealedOn) }
	reset := func() {
		if !sealed() || resets.Add(1) > 2 {
			return
		}
		_, _ = admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "segment.ms"}}, topic) // the warning shows it
		// This runs in the proxy, which must not end the test.
		for tries := 0; tries < 200 && sealed(); tries++ {
			backoff.Sleep(t.Context(), 50*time.Millisecond)
		}
	}
	for _, proxy := range proxies {
		proxy.BeforeProduce.Store(&reset)
	}
	h.CreateLink("to-new", bootstrap, map[string]string{"link.mode": "PUSH", "bootstrap.address.map": mapping})
	h.says(0, "push create --link to-new --no-lock --replication-factor 3 --wait "+topic, "has caught up")
	for broker := 1; broker <= 3; broker++ {
		if n := keylessOn(t, target, broker, topic); n > 0 {
			t.Errorf("broker %d has %d fillers", broker, n)
		}
	}
	h.says(0, "push complete --wait "+topic, "changed segment.ms", "is complete")
	sameText(t, seen(visible(t, h.Kafka, topic, 0)), seen(visible(t, k.Bootstrap(), topic, 0)))
	sameText(t, "map[cleanup.policy:compact min.cleanable.dirty.ratio:0.01]", fmt.Sprint(setConfigs(t, target, topic))) // the tool's change lasts
	if n := resets.Load(); n < 3 {
		t.Errorf("only %d batches were sent with segment.ms=1", n)
	}
}

//go:build bench

package bench

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/rest/api"
)

// TestMoveWave measures the promotion of 100 topics whose producers have just stopped. Each topic has a group, and an ACL that the lock denies.
func TestMoveWave(t *testing.T) {
	const quiet = 5 // seconds, the default of promote.quiet.ms
	size := shrunk(t, 100)
	tr := &traffic{source: startKafkaAt(t, "source", guarded)}
	target := startKafkaAt(t, "target", guarded)
	tr.grow(t, firstPlain+size*runsEach(t))
	allowed := kadm.NewACLs().Allow("User:app").Topics(tr.topics...).Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral)
	if results, err := kadm.NewClient(tr.source.client).CreateACLs(t.Context(), allowed); err != nil || results[0].Err != nil {
		t.Fatal(results, err)
	}
	producer := tr.producer(t)
	tr.touchAll(t, producer)
	commitForAll(t, tr.source.client, tr.topics, 0)
	h := startIn(t, t.TempDir(), hawserBinary(t), profilesOn)
	h.mustSay(t, moveCommand(tr.source, target, "*"), "Created")
	h.awaitPushes(t, targetLink, len(tr.topics), api.Push.CaughtUp)
	waves := slices.Collect(slices.Chunk(tr.topics[firstPlain:], size))
	m := sideBySide(t, []string{"100 topics"}, []string{commandSeconds}, func(t *testing.T, _ string) (f figures) {
		wave := waves[0]
		waves = waves[1:]
		produceAll(t, producer, int64(size*steadyWidth), func(n int64) *kgo.Record {
			return &kgo.Record{Topic: wave[n/steadyWidth], Partition: int32(n % steadyWidth), Value: make([]byte, recordBytes)}
		})
		begun := time.Now()
		out := h.command(t, "mirror promote --link move --wait "+strings.Join(wave, " "))
		f.add(commandSeconds, time.Since(begun).Seconds())
		denies, err := kadm.NewClient(target.client).DescribeACLs(t.Context(),
			kadm.NewACLs().Topics(wave...).Deny().DenyHosts().Operations().ResourcePatternType(kadm.ACLPatternMatch))
		if err != nil || slices.ContainsFunc(denies, func(r kadm.DescribeACLsResult) bool { return len(r.Described) > 0 }) {
			t.Errorf("the target is still locked: %v\n%s", err, out)
		}
		if n, err := landed(t.Context(), target.client, wave[size-1], steadyWidth); n != 2*steadyWidth {
			t.Errorf("the target has %d records: %v\n%s", n, err, out)
		}
		return f
	})
	atMost(t, commandSeconds, m.of("100 topics", commandSeconds), quiet+3)
}

// TestMoveRates measures what a move is planned with. Each kind of data has its own topic, and counts until hawser has compared it.
func TestMoveRates(t *testing.T) {
	const nearby, offsetRate, commitRate = "nearby", "million offsets a second", "commits a second"
	target := startFarKafka(t)
	h := startPusher(t, "", target.kafkaBroker)
	transactions := pushed{"transactions", kgo.NoCompression(), int64(shrunk(t, 50)) * 40, 40}
	createTopic(t, h.client, transactions.topic, bulkPartitions, nil)
	transactions.write(t, h.kafka)
	high := highStart(t, h, int64(shrunk(t, 12_500_000)))
	perSecond := func(r result) float64 { return r.mbs * 1e6 / recordBytes }
	measure := func(t *testing.T, place string) (f figures) {
		target.line.Set(0, lineWindow)
		if place != nearby {
			target.line.Set(farAway, lineWindow)
		}
		syncDisk(t)
		f.add(offsetRate, perSecond(h.pushRun(t, high, target.kafkaBroker, true, nil))/1e6)
		f.add(commitRate, perSecond(h.pushRun(t, transactions, target.kafkaBroker, true, nil))/float64(transactions.perTransaction))
		return f
	}
	measure(t, nearby) // the target's code is compiled from here on
	sideBySide(t, []string{nearby, "50 ms"}, []string{offsetRate, commitRate}, measure)
}

// highStart creates a topic whose partitions begin near an offset, with records that are two days old. It returns it with the sum of its ends.
func highStart(t *testing.T, h *hawser, start int64) pushed {
	const each = 50_000
	p := pushed{topic: "high"}
	createTopic(t, h.client, p.topic, bulkPartitions, nil)
	filler, err := batch.Filler(each, time.Now().Add(-48*time.Hour).UnixMilli())
	if err != nil {
		t.Fatal(err)
	}
	described, err := kadm.NewClient(h.client).ListTopics(t.Context(), p.topic)
	if err != nil {
		t.Fatal(err)
	}
	topic := kmsg.ProduceRequestTopic{Topic: p.topic, TopicID: described[p.topic].ID}
	for n := range int32(bulkPartitions) {
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: n, Records: filler})
	}
	var starts kadm.Offsets
	for ; p.records < start*bulkPartitions; p.records += each * bulkPartitions {
		rq := kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{topic}}
		if _, err := rq.RequestWith(t.Context(), h.client.SeedBrokers()[0]); err != nil {
			t.Fatal(err)
		}
	}
	for n := range int32(bulkPartitions) {
		starts.AddOffset(p.topic, n, p.records/bulkPartitions-1, -1)
	}
	eventuallyAsked(t, time.Minute, "the records are deleted", func(ctx context.Context) (bool, string) {
		deleted, err := kadm.NewClient(h.client).DeleteRecords(ctx, starts)
		return err == nil && deleted.Error() == nil, fmt.Sprint(err, deleted.Error())
	})
	return p
}

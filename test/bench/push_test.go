//go:build bench

package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/rest/api"
)

// pushed is a kind of data to push.
type pushed struct {
	topic   string
	codec   kgo.CompressionCodec
	records int64
	// perTransaction is how many records a transaction has. Every tenth is aborted. 0: there are none.
	perTransaction int64
}

// compacted creates a topic in which compaction has left every other offset, and returns it with the number of its offsets.
func compacted(t *testing.T, h *hawser, offsets int64) pushed {
	t.Helper()
	p := pushed{topic: "compacted", records: offsets}
	createTopic(t, h.client, p.topic, bulkPartitions, map[string]*string{"cleanup.policy": kadm.StringPtr("compact"), "segment.ms": kadm.StringPtr("100"),
		"min.cleanable.dirty.ratio": kadm.StringPtr("0.001")})
	c := client(t, h.kafka, append(h.options, kgo.DefaultProduceTopic(p.topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	record := func(n int64) *kgo.Record {
		return &kgo.Record{Partition: int32(n % bulkPartitions), Key: fmt.Append(nil, n%bulkPartitions, n/bulkPartitions/2), Value: make([]byte, recordBytes)}
	}
	produceAll(t, c, offsets, record)
	time.Sleep(200 * time.Millisecond) // the next record then ends the segment
	produceAll(t, c, bulkPartitions, record)
	eventuallyAsked(t, copyWithin, "the topic is compacted", func(ctx context.Context) (bool, string) {
		dirs, err := kadm.NewClient(h.client).DescribeAllLogDirs(ctx, nil)
		var size int64
		dirs.Each(func(dir kadm.DescribedLogDir) {
			for _, part := range dir.Topics[p.topic] {
				size += part.Size
			}
		})
		return err == nil && size < offsets*recordBytes*55/100, fmt.Sprint(size, err)
	})
	return p
}

// write produces records whose values zstd shrinks to about a half, in batches of 1 MB.
func (p pushed) write(t *testing.T, bootstrap string, options ...kgo.Opt) {
	t.Helper()
	options = append(options, kgo.DefaultProduceTopic(p.topic), kgo.ProducerBatchCompression(p.codec), kgo.ProducerBatchMaxBytes(1<<20),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MaxBufferedRecords(40000), kgo.ProducerLinger(5*time.Millisecond))
	if p.perTransaction > 0 {
		options = append(options, kgo.TransactionalID(p.topic))
	}
	c := client(t, bootstrap, options...)
	defer c.Close()
	random, values := rand.New(rand.NewPCG(1, 2)), make([]byte, 8<<20)
	for i := range values {
		values[i] = 'a' + byte(random.IntN(16))
	}
	record := func(n int64) *kgo.Record {
		at := int(n) * recordBytes % len(values)
		return &kgo.Record{Partition: int32(n % bulkPartitions), Value: values[at : at+recordBytes]}
	}
	if p.perTransaction == 0 {
		produceAll(t, c, p.records, record)
		return
	}
	for n := range p.records / p.perTransaction {
		if err := c.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		produceAll(t, c, p.perTransaction, record)
		if err := c.EndTransaction(t.Context(), n%10 != 9); err != nil {
			t.Fatal(err)
		}
	}
}

// TestPush writes the same records into Kafka with a producer, a push and MirrorMaker 2, in turn.
func TestPush(t *testing.T) {
	records, runs := int64(envInt(t, "HAWSER_BENCH_MB", 1024))<<20/recordBytes, envInt(t, "HAWSER_BENCH_RUNS", 3)
	source, target := startKafka(t, "source"), startKafka(t, "target")
	plain, zstd := pushed{"plain", kgo.NoCompression(), records, 0}, pushed{"zstd", kgo.ZstdCompression(), records, 0}
	transactions := pushed{"transactions", kgo.NoCompression(), records / 1600 * 400, 400}
	h := startPusher(t, "", target)
	for _, p := range []pushed{plain, transactions} {
		createTopic(t, h.client, p.topic, bulkPartitions, nil)
		p.write(t, h.kafka)
	}
	gaps := compacted(t, h, records/32)
	createTopic(t, source.client, zstd.topic, bulkPartitions, nil)
	zstd.write(t, source.bootstrap)
	ways := []struct {
		name string
		run  func() result
	}{
		{"producer (kgo)", func() result { return producerRun(t, plain, target) }},
		{"push, written", func() result { return h.pushRun(t, plain, target, false, nil) }},
		{"push, written and compared", func() result { return h.pushRun(t, plain, target, true, nil) }},
		{"push of transactions", func() result { return h.pushRun(t, transactions, target, true, nil) }},
		{"push of compacted records", func() result { return h.pushRun(t, gaps, target, true, nil) }},
		{"Kafka to Kafka, hawser", func() result {
			between := startPusher(t, source.bootstrap, target)
			defer between.remove()
			return between.pushRun(t, zstd, target, true, source)
		}},
		{"Kafka to Kafka, MirrorMaker 2", func() result {
			return mirrorMakerRun(t, source, target, copied{zstd.topic, bulkPartitions, records}, nil)
		}},
	}
	producerRun(t, plain, target) // the target's code is compiled from here on
	results := make([][]result, len(ways))
	for run := range runs {
		for i, way := range ways {
			syncDisk(t)
			results[i] = append(results[i], way.run())
			fmt.Printf("run %d  %-32s %s\n", run+1, way.name, results[i][run])
		}
	}
	for i, way := range ways {
		fmt.Printf("median %-32s %s\n", way.name, medianOf(results[i]))
	}
	fmt.Printf("a push: %.0f %% of the producer. From Kafka to Kafka: %.1f times MirrorMaker 2\n",
		100*medianOf(results[1]).mbs/medianOf(results[0]).mbs, medianOf(results[5]).mbs/medianOf(results[6]).mbs)
}

func startPusher(t *testing.T, source string, target *kafkaBroker) *hawser {
	t.Helper()
	h := startHawser(t, source, "log.cleaner.backoff.ms=500", "hawser.http.profiles.enable=true")
	h.linkTo(t, target)
	return h
}

func (h *hawser) linkTo(t *testing.T, target *kafkaBroker) {
	t.Helper()
	h.post(t, "/links?link_name=out", map[string]any{"configs": []map[string]string{{"name": "bootstrap.servers", "value": target.bootstrap},
		{"name": "link.mode", "value": "PUSH"}}})
}

// TestPushAtADistance pushes to a Kafka with its default buffers, over a round trip of 50 ms.
func TestPushAtADistance(t *testing.T) {
	f := regions(t)
	f.set(t, 0, 0, "reno")
	target := startKafkaAt(t, "target", place{host: f.source.host, buffers: kafkaBuffers, within: f.source.command(), dialer: f.source.dial})
	h := f.startHawser(t, hawserBinary(t), "--set", "log.cleaner.backoff.ms=500")
	near := kgo.Dialer(f.mirror.dial)
	h.client, h.options = client(t, h.kafka, near), []kgo.Opt{near}
	h.linkTo(t, target)
	plain, transactions := pushed{"plain", kgo.NoCompression(), 64 << 10, 0}, pushed{"transactions", kgo.NoCompression(), 16_000, 400}
	for _, p := range []pushed{plain, transactions} {
		createTopic(t, h.client, p.topic, bulkPartitions, nil)
		p.write(t, h.kafka, near)
	}
	gaps := compacted(t, h, 1600)
	f.set(t, 50*time.Millisecond, 0, "reno")
	for range envInt(t, "HAWSER_BENCH_RUNS", 3) {
		fmt.Printf("%-14s %s\n", "producer", producerRun(t, plain, target, near))
		for _, p := range []pushed{plain, transactions, gaps} {
			r := h.pushRun(t, p, target, false, nil)
			fmt.Printf("%-14s %s  %.0f offsets/s\n", p.topic, r, r.mbs*1e6/recordBytes)
		}
	}
}

func producerRun(t *testing.T, p pushed, target *kafkaBroker, options ...kgo.Opt) result {
	t.Helper()
	p.topic = "produced"
	createTopic(t, target.client, p.topic, bulkPartitions, nil)
	defer deleteTopic(t, target.client, p.topic)
	w := startWatch(t, []int{target.pid()}, os.Getpid())
	p.write(t, target.bootstrap, options...)
	return w.stop(t, p.records)
}

// pushRun measures from the stage COPYING until the target has all records, or until they are compared too. With a source, the topic is mirrored
// from there meanwhile. What is mirrored before the push has begun does not count, as the start of MirrorMaker 2 does not.
func (h *hawser) pushRun(t *testing.T, p pushed, target *kafkaBroker, compared bool, source *kafkaBroker) result {
	t.Helper()
	others, topics := []int{target.pid(), os.Getpid()}, map[string]any{"topic_names": []string{p.topic}}
	mirrors, before := map[string]any{"mirror_topic_names": []string{p.topic}}, int64(0)
	if source != nil {
		h.mirror(t, p.topic)
		h.post(t, mirrorsPath+":pause", mirrors)
	}
	h.post(t, "/links/out/pushes:create", topics)
	h.awaitPushes(t, "out", 1, func(p api.Push) bool { return p.State == api.PushCopying && (source == nil || p.CaughtUp()) })
	w := startWatch(t, others, h.pid())
	if source != nil {
		var err error
		if before, err = landed(t.Context(), target.client, p.topic, bulkPartitions); err != nil {
			t.Fatal(err)
		}
		w = startWatch(t, []int{source.pid(), os.Getpid()}, h.pid(), target.pid())
		h.post(t, mirrorsPath+":resume", mirrors)
	}
	if dir := os.Getenv("HAWSER_BENCH_PROFILES"); dir != "" {
		var profiled sync.WaitGroup
		defer profiled.Wait()
		profiled.Go(func() { h.profile(t, filepath.Join(dir, "push-"+p.topic)) })
	}
	eventuallyAsked(t, copyWithin, "the target has all records", func(ctx context.Context) (bool, string) {
		n, err := landed(ctx, target.client, p.topic, bulkPartitions)
		return n >= p.records, fmt.Sprintf("%d of %d records, %v", n, p.records, err)
	})
	if compared {
		h.awaitPushes(t, "out", 1, api.Push.CaughtUp)
	}
	r := w.stop(t, p.records-before)
	h.post(t, "/links/out/pushes:delete", topics)
	h.awaitPushes(t, "out", 0, nil)
	deleteTopic(t, target.client, p.topic)
	return r
}

// awaitPushes waits until a link has n pushes, and all pass a test.
func (h *hawser) awaitPushes(t *testing.T, link string, n int, ok func(api.Push) bool) {
	t.Helper()
	eventuallyAsked(t, copyWithin, "the pushes are ready", func(context.Context) (bool, string) {
		var list api.List[api.Push]
		text := getWith(t, &h.web, h.cluster+"/links/"+link+"/pushes")
		if err := json.Unmarshal([]byte(text), &list); err != nil || strings.Contains(text, `"state":"FAILED"`) {
			t.Fatal(err, text)
		}
		return len(list.Data) == n && !slices.ContainsFunc(list.Data, func(p api.Push) bool { return !ok(p) }), text
	})
}

// TestFailback measures how long 100 prepared topics are unwritable: from the command until the source's topics are open.
func TestFailback(t *testing.T) {
	source := startKafka(t, "source")
	var names []string
	for n := range 100 {
		names = append(names, fmt.Sprintf("%s%04d", manyPrefix, n))
	}
	if created, err := kadm.NewClient(source.client).CreateTopics(t.Context(), 1, 1, nil, names...); err != nil || created.Error() != nil {
		t.Fatal(err, created.Error())
	}
	h := startHawser(t, source.bootstrap)
	h.mirrorAll(t, names)
	write := func() {
		produceAll(t, h.client, 10_000, func(n int64) *kgo.Record { return &kgo.Record{Topic: names[n%100], Value: make([]byte, recordBytes)} })
	}
	for run := range envInt(t, "HAWSER_BENCH_RUNS", 3) {
		h.post(t, mirrorsPath+":failover", map[string]any{"mirror_topic_names": names})
		eventuallyAsked(t, startWithin, "all topics are stopped", func(context.Context) (bool, string) {
			return strings.Count(get(t, h.cluster+mirrorsPath), `"mirror_status":"STOPPED"`) == len(names), ""
		})
		write()
		h.post(t, mirrorsPath+":failback", api.PushRequest{TopicNames: names, NoLock: true, Prepare: true})
		h.awaitPushes(t, "east", len(names), api.Push.CaughtUp)
		write()
		begun := time.Now()
		h.post(t, mirrorsPath+":failback", api.PushRequest{TopicNames: names})
		h.awaitPushes(t, "east", len(names), func(p api.Push) bool {
			return slices.Contains([]string{"FETCHING", "REPLACING", api.PushComplete}, p.State)
		})
		open := time.Since(begun)
		h.awaitPushes(t, "east", len(names), func(p api.Push) bool { return p.State == api.PushComplete })
		fmt.Printf("run %d: the source is open after %.2f s, and mirrored again after %.2f s\n", run+1, open.Seconds(), time.Since(begun).Seconds())
	}
}

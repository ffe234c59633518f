//go:build bench

package bench

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
)

// shareShape is a load of share consumers that accept every record at once.
type shareShape struct {
	name                       string
	partitions, workers, poll  int // poll is the number of records in a fetch
	records, bytes, batchBytes int
	goal                       bool
}

var shareShapes = []shareShape{
	{"500 records in a fetch", 4, 4, 500, 1_000_000, 100, 16 << 10, true},
	{"1 record in a fetch", 4, 16, 1, 40_000, 100, 512, false},
}

// shareWarmUp is the CPU time that Kafka gets for each shape before the first round, in seconds.
const shareWarmUp = 40

// shareSide is a cluster in TestShareGroups.
type shareSide struct {
	name, address string
	pids          []int
	goal          float64 // as a part of Kafka's rate
	rates, cpu    []float64
}

// TestShareGroups measures share consumers on Apache Kafka 4.4, on one hawser, and on three with fast acknowledgements. They take turns in
// short rounds, so that other load on the machine hits all of them.
func TestShareGroups(t *testing.T) {
	t.Setenv("HAWSER_KAFKA_LIBS", os.Getenv("HAWSER_KAFKA44_LIBS"))
	beats := []string{"group.share.min.heartbeat.interval.ms=500", "group.share.heartbeat.interval.ms=500"} // as Kafka has, so that rounds begin soon
	kafka, one, careless, cloud := startKafka(t, "kafka"), startHawser(t, "", beats...), startHawser(t, "", append(beats, unsynced)...), startCloud(t, 3)
	three := startHawsersIn(t, cloud, slices.Concat(cloud.settings(250), beats, []string{"hawser.store.fast.acks.enable=true"}))
	sides := []*shareSide{
		{name: "Kafka 4.4", address: kafka.bootstrap, pids: []int{kafka.pid()}},
		{name: "hawser", address: one.kafka, pids: []int{one.pid()}, goal: 1},
		{name: "hawser without syncs", address: careless.kafka, pids: []int{careless.pid()}},
		{name: "three hawsers", address: three.address, goal: 0.5},
	}
	for _, p := range slices.Concat(three.brokers, three.services) {
		sides[3].pids = append(sides[3].pids, p.pid())
	}
	for i, shape := range shareShapes {
		if !shape.goal && os.Getenv("HAWSER_BENCH_SHORT") != "" {
			continue
		}
		topic := fmt.Sprint("jobs-", i)
		for _, side := range sides {
			side.fill(t, topic, shape)
			side.rates, side.cpu = nil, nil
		}
		// The JVM's compiler needs many requests, however long they take.
		for round, begun := 0, cpuSeconds(t, kafka.pid()); cpuSeconds(t, kafka.pid())-begun < shareWarmUp; round++ {
			sides[0].work(t, topic, fmt.Sprint(topic, "-warm-", round), shape, 20*time.Second)
		}
		sides[0].rates, sides[0].cpu = nil, nil
		for round := range envInt(t, "HAWSER_BENCH_RUNS", 5) {
			for _, side := range sides {
				side.work(t, topic, fmt.Sprint(topic, "-", round), shape, 2*time.Second)
			}
		}
		for _, side := range sides {
			ratios := make([]float64, len(side.rates))
			for round, rate := range side.rates {
				ratios[round] = rate / sides[0].rates[round]
			}
			fmt.Printf("%s | %s | %.0f records/s | %.2f of Kafka's, in the rounds %.2f | %.2f CPU s per million | load %.1f\n", shape.name, side.name,
				centralValue(side.rates), centralValue(ratios), ratios, centralValue(side.cpu), load())
			if shape.goal && centralValue(ratios) < side.goal {
				tier.TooSlow(t, "%s reaches %.2f of Kafka's rate. The goal is %.1f", side.name, centralValue(ratios), side.goal)
			}
		}
	}
}

func centralValue(list []float64) float64 { return slices.Sorted(slices.Values(list))[len(list)/2] }

func (s *shareSide) fill(t *testing.T, topic string, shape shareShape) {
	t.Helper()
	c := client(t, s.address, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MaxBufferedRecords(100_000),
		kgo.ProducerBatchMaxBytes(int32(shape.batchBytes)), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer c.Close()
	createTopic(t, c, topic, int32(shape.partitions), nil)
	value := make([]byte, shape.bytes)
	var failed atomic.Pointer[error]
	for i := range shape.records {
		c.Produce(t.Context(), &kgo.Record{Partition: int32(i % shape.partitions), Value: value}, func(_ *kgo.Record, err error) {
			if err != nil {
				failed.Store(&err)
			}
		})
	}
	if err := c.Flush(t.Context()); err != nil || failed.Load() != nil {
		t.Fatal(err, failed.Load())
	}
}

// work lets a new group read the topic. It measures from the time when every worker has had records, until most has passed or 80 % are finished.
func (s *shareSide) work(t *testing.T, topic, group string, shape shareShape, most time.Duration) {
	t.Helper()
	s.configure(t, group)
	ctx, cancel := context.WithTimeout(t.Context(), startWithin)
	var workers sync.WaitGroup
	defer func() { cancel(); workers.Wait() }()
	var finished atomic.Int64
	var begun sync.WaitGroup
	begun.Add(shape.workers)
	enough := make(chan struct{})
	end := sync.OnceFunc(func() { close(enough) })
	for range shape.workers {
		options := []kgo.Opt{kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.ShareMaxRecords(int32(shape.poll)), kgo.FetchMaxWait(100 * time.Millisecond)}
		if shape.poll == 1 {
			options = append(options, kgo.ShareMaxRecordsStrict())
		}
		c := client(t, s.address, options...)
		workers.Go(func() {
			defer c.Close()
			// Nobody runs before all have joined. Each keeps its first records until then, so the window must have room for them.
			for first := true; ctx.Err() == nil; {
				n := c.PollFetches(ctx).NumRecords() // the next poll accepts them
				if first && (n > 0 || ctx.Err() != nil) {
					first = false
					begun.Done()
					begun.Wait()
				}
				if finished.Add(int64(n)) > int64(shape.records)*8/10 {
					end()
				}
			}
		})
	}
	begun.Wait()
	from, since, cpu := finished.Load(), time.Now(), cpuSeconds(t, s.pids...)
	select {
	case <-enough:
	case <-time.After(most):
	}
	n, took := float64(finished.Load()-from), time.Since(since)
	if ctx.Err() != nil || n == 0 {
		t.Fatalf("the workers of %s get no records", s.name)
	}
	s.rates, s.cpu = append(s.rates, n/took.Seconds()), append(s.cpu, (cpuSeconds(t, s.pids...)-cpu)/n*1e6)
}

func (s *shareSide) configure(t *testing.T, group string) {
	t.Helper()
	c := client(t, s.address)
	defer c.Close()
	resp, err := (&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: kmsg.StringPtr("earliest")}},
	}}}).RequestWith(t.Context(), c)
	if err != nil || resp.Resources[0].ErrorCode != 0 {
		t.Fatal(resp, err)
	}
}

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
)

// cluster is several brokers with one etcd and one bucket.
type cluster struct {
	t       *testing.T
	brokers []*Hawser
	// all has the addresses of all brokers, for clients and tools.
	all *Hawser
}

func startCluster(t *testing.T, n int, args ...string) *cluster {
	t.Helper()
	c := newCluster(t, n, args...)
	c.start()
	return c
}

// newCluster is a cluster whose brokers have not been started.
func newCluster(t *testing.T, n int, args ...string) *cluster {
	t.Helper()
	return newBrokers(t, n, append(args, bucketArgs(startEtcd(t), startS3(t))...))
}

// startProductionCluster starts three brokers with three etcd members and the default flush interval, for tests that measure time.
func startProductionCluster(t *testing.T) *cluster {
	t.Helper()
	etcd, _ := startEtcds(t, 3)
	c := newBrokers(t, 3, []string{"--set", storeKey, "--set", "hawser.metadata.endpoints=" + etcd, "--store", "s3://hawser/production?endpoint=" + startS3(t).URL})
	c.start()
	return c
}

// newBrokers prepares n brokers. The arguments name their etcd and their bucket.
func newBrokers(t *testing.T, n int, args []string) *cluster {
	t.Helper()
	c := &cluster{t: t, all: &Hawser{t: t}}
	for id := range n {
		h := newHawser(t, nil, append([]string{"--node-id", fmt.Sprint(id + 1), "--set", "broker.rack=" + string(rune('a'+id)),
			"--set", "offsets.topic.num.partitions=9", "--set", "transaction.state.log.num.partitions=9"}, args...)...)
		c.brokers = append(c.brokers, h)
	}
	return c
}

func (c *cluster) start() {
	c.t.Helper()
	var starting sync.WaitGroup
	for _, h := range c.brokers {
		starting.Go(h.Start)
	}
	starting.Wait()
	var addresses []string
	for _, h := range c.brokers {
		addresses = append(addresses, h.Kafka)
	}
	c.all.Kafka = strings.Join(addresses, ",")
	c.meet()
}

// meet waits until each broker knows all others.
func (c *cluster) meet() {
	c.t.Helper()
	for _, h := range c.brokers {
		eventually.Within(c.t, time.Minute, "the brokers know each other", func() (bool, any) {
			code, answer := h.Call("GET", h.path("/brokers"), nil)
			list, _ := answer["data"].([]any)
			for _, b := range list {
				if b.(map[string]any)["state"] != "RUNNING" {
					return false, answer
				}
			}
			return code == 200 && len(list) == len(c.brokers), answer
		})
	}
}

// leads waits until live brokers lead all partitions, each about as many, and the others none.
func (c *cluster) leads(live ...int32) {
	c.t.Helper()
	client := kadm.NewClient(Client(c.t, c.all.Kafka))
	seen := map[string]bool{} // on a busy machine, other brokers lose their leases too, and more partitions must move
	eventually.Progress(c.t, fmt.Sprintf("brokers %v lead all partitions", live), func() (bool, int, string) {
		ctx, cancel := context.WithTimeout(testContext(c.t), 5*time.Second)
		defer cancel()
		topics, err := client.ListTopicsWithInternal(ctx)
		if err != nil {
			return false, len(seen), err.Error()
		}
		counts := map[int32]int{}
		topics.EachPartition(func(p kadm.PartitionDetail) { counts[p.Leader]++ })
		brokers := slices.Sorted(maps.Keys(counts))
		most, least := slices.Max(slices.Collect(maps.Values(counts))), slices.Min(slices.Collect(maps.Values(counts)))
		seen[fmt.Sprint(counts)] = true
		return slices.Equal(brokers, live) && most-least <= 1, len(seen), fmt.Sprint(counts)
	})
}

// TestCluster_SurvivesItsBrokers kills, pauses, stops and starts brokers under producers, transactions and a consumer group. Nothing
// acknowledged may be lost or doubled, and no committed offset or high watermark may fall.
func TestCluster_SurvivesItsBrokers(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	const partitions = 6
	client := Client(t, c.all.Kafka)
	CreateTopic(t, client, "events", partitions, 3, nil)
	CreateTopic(t, client, "pairs", 2, 1, nil)
	events, pairs, group := startEvents(t, c.all, partitions), startPairs(t, c.all), startReaders(t, c.all)
	running := func() { events.more(100) }
	running()

	t.Log("kill -9 of broker 1")
	c.brokers[0].Kill()
	if out, code := c.brokers[1].CLI("topic", "list", "--bootstrap-server", c.brokers[1].Kafka); code != 0 || !strings.Contains(out, "events") {
		t.Errorf("the CLI fails while the killed broker is still registered: exit %d\n%s", code, out)
	}
	c.leads(2, 3)
	running()
	c.brokers[0].Start()
	c.leads(1, 2, 3)
	running()

	t.Log("broker 2 is paused for longer than its lease")
	if err := syscall.Kill(c.brokers[1].Pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	c.leads(1, 3)
	if err := syscall.Kill(c.brokers[1].Pid, syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	c.leads(1, 2, 3)
	running()

	t.Log("broker 3 stops and starts")
	c.brokers[2].Stop()
	c.leads(1, 2)
	running()
	c.brokers[2].Start()
	c.leads(1, 2, 3)
	running()

	sent := events.stop()
	committed, unsure := pairs.stop()
	group.stop()
	events.check(readCommitted(t, c.all.Kafka, "events", partitions))
	checkPairs(t, readCommitted(t, c.all.Kafka, "pairs", 2), committed, unsure)
	t.Logf("%d acknowledged records, longest wait %v; %d committed transactions and %d without an answer", sent, events.longest, len(committed),
		len(unsure))
}

// events writes numbers to each partition of a topic, with one idempotent producer.
type events struct {
	t      *testing.T
	cancel context.CancelFunc
	done   sync.WaitGroup

	mu      sync.Mutex // guards what follows
	acked   []map[int]bool
	longest time.Duration // that a record waited for its answer
}

func startEvents(t *testing.T, to *Hawser, partitions int) *events {
	ctx, cancel := context.WithCancel(testContext(t))
	e := &events{t: t, cancel: cancel}
	client := Client(t, to.Kafka, kgo.DefaultProduceTopic("events"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordRetries(1_000_000),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }))
	for p := range partitions {
		e.acked = append(e.acked, map[int]bool{})
		e.done.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				begun := time.Now()
				record := &kgo.Record{Partition: int32(p), Value: []byte(strconv.Itoa(n))}
				if err := client.ProduceSync(testContext(t), record).FirstErr(); err != nil {
					t.Errorf("write record %d to partition %d: %v", n, p, err)
					return
				}
				e.mu.Lock()
				e.acked[p][n] = true
				e.longest = max(e.longest, time.Since(begun))
				e.mu.Unlock()
				backoff.Sleep(ctx, 2*time.Millisecond)
			}
		})
	}
	return e
}

// more waits for n more records in each partition.
func (e *events) more(n int) {
	e.t.Helper()
	counts := func() (list []int) {
		e.mu.Lock()
		defer e.mu.Unlock()
		for _, acked := range e.acked {
			list = append(list, len(acked))
		}
		return list
	}
	awaitMore(e.t, "all partitions accept records", n, counts)
}

// awaitMore waits until each of some counts has risen by n. The slowest one is the progress.
func awaitMore[N int | int64](t *testing.T, what string, n N, counts func() []N) {
	t.Helper()
	before := counts()
	eventually.Progress(t, what, func() (bool, int, string) {
		now, least := counts(), n
		for i := range now {
			least = min(least, now[i]-before[i])
		}
		return least == n, int(least), fmt.Sprint(now, " after ", before)
	})
}

func (e *events) stop() (sent int) {
	e.cancel()
	e.done.Wait()
	for _, acked := range e.acked {
		sent += len(acked)
	}
	return sent
}

// check expects each acknowledged record once, in order.
func (e *events) check(records []*kgo.Record) {
	e.t.Helper()
	last := map[int32]int{}
	for _, r := range records {
		n, err := strconv.Atoi(string(r.Value))
		if before, is := last[r.Partition]; err != nil || is && n <= before {
			e.t.Errorf("partition %d has %q after %d at offset %d", r.Partition, r.Value, before, r.Offset)
		}
		last[r.Partition] = n
		delete(e.acked[r.Partition], n)
	}
	for p, lost := range e.acked {
		if len(lost) > 0 {
			e.t.Errorf("partition %d has lost %d acknowledged records", p, len(lost))
		}
	}
}

// readers is a consumer group that commits what it has read. Its offsets and the high watermarks of its topic must never fall.
type readers struct {
	cancel context.CancelFunc
	done   sync.WaitGroup
	// commits and ends count how often a committed offset or a high watermark was seen to rise.
	commits, ends atomic.Int64
}

// startReaders returns when the group has offsets that a fault could lose.
func startReaders(t *testing.T, from *Hawser) *readers {
	ctx, cancel := context.WithCancel(testContext(t))
	g := &readers{cancel: cancel}
	for range 2 {
		member := Client(t, from.Kafka, kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("events"), kgo.AutoCommitInterval(100*time.Millisecond),
			kgo.SessionTimeout(20*time.Second))
		g.done.Go(func() {
			for ctx.Err() == nil {
				member.PollFetches(ctx)
			}
		})
	}
	admin := kadm.NewClient(Client(t, from.Kafka))
	g.done.Go(func() {
		neverFalls(ctx, t, "committed offset", &g.commits, func(ctx context.Context, see func(int32, int64)) {
			offsets, _ := admin.FetchOffsets(ctx, "readers")
			offsets.Each(func(o kadm.OffsetResponse) {
				if o.Err == nil {
					see(o.Partition, o.At)
				}
			})
		})
	})
	g.done.Go(func() {
		neverFalls(ctx, t, "high watermark", &g.ends, func(ctx context.Context, see func(int32, int64)) {
			ends, _ := admin.ListEndOffsets(ctx, "events")
			ends.Each(func(o kadm.ListedOffset) {
				if o.Err == nil {
					see(o.Partition, o.Offset)
				}
			})
		})
	})
	g.goOn(t)
	return g
}

// goOn waits until the topic has grown and the group has committed more.
func (g *readers) goOn(t *testing.T) {
	t.Helper()
	commits, ends := g.commits.Load(), g.ends.Load()
	eventually.Within(t, 5*time.Minute, "the group commits new offsets", func() (bool, string) {
		commits, ends := g.commits.Load()-commits, g.ends.Load()-ends
		return commits > 0 && ends > 0, fmt.Sprintf("%d committed offsets and %d high watermarks rose", commits, ends)
	})
}

// neverFalls asks for an offset of each partition until ctx ends.
func neverFalls(ctx context.Context, t *testing.T, what string, rises *atomic.Int64, ask func(ctx context.Context, see func(partition int32, offset int64))) {
	highest := map[int32]int64{}
	for ; ctx.Err() == nil; backoff.Sleep(ctx, 100*time.Millisecond) {
		asked, end := context.WithTimeout(ctx, 5*time.Second)
		ask(asked, func(partition int32, offset int64) {
			if offset < highest[partition] {
				t.Errorf("the %s of partition %d fell from %d to %d", what, partition, highest[partition], offset)
			}
			if offset > highest[partition] {
				highest[partition] = offset
				rises.Add(1)
			}
		})
		end()
	}
}

func (g *readers) stop() {
	g.cancel()
	g.done.Wait()
}

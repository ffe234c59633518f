//go:build bench

package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	mathrand "math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
)

const (
	steadyWidth       = 10 // partitions of a topic
	steadyGroups      = 200
	steadyCommitEvery = 5 * time.Second

	transactionTopic = 0
	firstPlain       = 1 // the first topic without transactions
)

// traffic is what applications do to a Kafka.
type traffic struct {
	source  *kafkaBroker
	tap     *tap
	tapped  bool // the next hawser reaches the source through the tap
	topics  []string
	maker   func() standby // returns the suspended MirrorMaker 2
	rate    int            // records per second, each sent without waiting for others
	ends    []atomic.Int64 // by partition of all topics
	records atomic.Int64   // outside of transactions
	batches atomic.Int64
	bytes   atomic.Int64
}

func newTraffic(t *testing.T) *traffic { return newTrafficAt(t, here) }

func newTrafficAt(t *testing.T, at place) *traffic {
	at.more += "log.retention.check.interval.ms=86400000\n" // or a run would pay for deleting the segments of the one before it
	at.tap = new(tap)
	return &traffic{source: startKafkaAt(t, "source", at), tap: at.tap}
}

// grow adds topics until there are this many.
func (tr *traffic) grow(t *testing.T, topics int) {
	had := len(tr.topics)
	for n := had; n < topics; n++ {
		tr.topics = append(tr.topics, fmt.Sprintf("steady-%04d", n))
	}
	tr.ends = make([]atomic.Int64, topics*steadyWidth)
	tr.createTopics(t, tr.source.client, "", had)
}

func (tr *traffic) named(prefix string) (names []string) {
	for _, name := range tr.topics {
		names = append(names, prefix+name)
	}
	return names
}

func (tr *traffic) createTopics(t *testing.T, c *kgo.Client, prefix string, first int) {
	admin := kadm.NewClient(c)
	admin.SetTimeoutMillis(120_000)
	for some := range slices.Chunk(tr.named(prefix)[first:], 50) {
		if created, err := admin.CreateTopics(t.Context(), steadyWidth, 1, nil, some...); err != nil || created.Error() != nil {
			t.Fatal(err, created.Error())
		}
	}
	tr.await(t, c, prefix, 0)
}

// await waits until the end offsets of the topics without transactions have at least a sum, and returns theirs.
func (tr *traffic) await(t *testing.T, c *kgo.Client, prefix string, want int64) (sum int64) {
	t.Helper()
	eventuallyAsked(t, copyWithin, "all records have arrived", func(ctx context.Context) (bool, string) {
		backoff.Sleep(ctx, 500*time.Millisecond)
		list, err := kadm.NewClient(c).ListEndOffsets(ctx, tr.named(prefix)[firstPlain:]...)
		sum = 0
		list.Each(func(o kadm.ListedOffset) { sum += o.Offset })
		return err == nil && list.Error() == nil && sum >= want, fmt.Sprint(sum, " of ", want, err, list.Error())
	})
	return sum
}

// trim deletes the records of earlier runs, so that no copy begins with a backlog.
func (tr *traffic) trim(t *testing.T) {
	admin := kadm.NewClient(tr.source.client)
	for some := range slices.Chunk(tr.topics, 50) {
		list, err := admin.ListEndOffsets(t.Context(), some...)
		deleted, again := admin.DeleteRecords(t.Context(), list.Offsets())
		if err := errors.Join(err, again, deleted.Error()); err != nil {
			t.Fatal(err)
		}
	}
}

// OnProduceBatchWritten is a hook of kgo.
func (tr *traffic) OnProduceBatchWritten(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.ProduceBatchMetrics) {
	tr.batches.Add(1)
	tr.bytes.Add(int64(m.UncompressedBytes))
}

func (tr *traffic) producer(t *testing.T, more ...kgo.Opt) *kgo.Client {
	return client(t, tr.source.bootstrap, append(more, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.WithHooks(tr))...)
}

func (tr *traffic) send(t *testing.T, c *kgo.Client, partition int, value []byte, acked func()) {
	tr.records.Add(1)
	record := &kgo.Record{Topic: tr.topics[partition/steadyWidth], Partition: int32(partition % steadyWidth), Value: value}
	c.Produce(t.Context(), record, func(r *kgo.Record, err error) {
		if err != nil {
			t.Error(err)
		}
		tr.ends[partition].Store(r.Offset + 1)
		acked()
	})
}

// touchAll gives each partition a record, so that the copy has created its files before the measurement.
func (tr *traffic) touchAll(t *testing.T, c *kgo.Client) {
	for p := steadyWidth; p < len(tr.ends); p++ {
		tr.send(t, c, p, []byte("first"), func() {})
	}
	if err := c.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// paced calls do at fixed times until ctx ends.
func paced(ctx context.Context, every time.Duration, do func(n int)) {
	began := time.Now()
	for n := 0; ctx.Err() == nil; n++ {
		do(n)
		backoff.Sleep(ctx, time.Duration(n+1)*every-time.Since(began))
	}
}

// run works until ctx ends. A tenth of the partitions gets almost half of the batches. Their times are random, because fixed ones would
// never let a batch wait behind another.
func (tr *traffic) run(ctx context.Context, t *testing.T, c *kgo.Client, lags *lags) {
	var beside sync.WaitGroup
	defer beside.Wait()
	beside.Go(func() { tr.commit(ctx, t) })
	beside.Go(func() { tr.transact(ctx, t) })
	random, values := mathrand.New(mathrand.NewPCG(1, 2)), make([]byte, 16<<10)
	rand.Read(values)
	for due := time.Now(); backoff.Sleep(ctx, time.Until(due)); {
		p := steadyWidth + int(math.Pow(random.Float64(), 3)*float64(len(tr.ends)-steadyWidth))
		value, acked := lags.mark(p, values[:int(1024*math.Pow(16, random.Float64()))])
		tr.send(t, c, p, value, acked)
		due = due.Add(time.Duration(random.ExpFloat64() * float64(time.Second) / float64(tr.rate)))
	}
	if err := c.Flush(t.Context()); err != nil {
		t.Error(err)
	}
}

// commit lets each group commit the ends of one topic.
func (tr *traffic) commit(ctx context.Context, t *testing.T) {
	admin := kadm.NewClient(tr.source.client)
	paced(ctx, steadyCommitEvery/steadyGroups, func(n int) {
		var offsets kadm.Offsets
		topic := firstPlain + n%steadyGroups%(len(tr.topics)-1)
		for p := range steadyWidth {
			offsets.AddOffset(tr.topics[topic], int32(p), tr.ends[topic*steadyWidth+p].Load(), -1)
		}
		if err := admin.CommitAllOffsets(t.Context(), fmt.Sprint("group-", n%steadyGroups), offsets); err != nil {
			t.Error(err)
		}
	})
}

// transact commits a transaction over two partitions for every 200 batches.
func (tr *traffic) transact(ctx context.Context, t *testing.T) {
	c := tr.producer(t, kgo.TransactionalID("steady"), kgo.DefaultProduceTopic(tr.topics[transactionTopic]))
	defer c.Close()
	record := func(n int) *kgo.Record {
		return &kgo.Record{Partition: int32(n % steadyWidth), Value: make([]byte, recordBytes)}
	}
	paced(ctx, 200*time.Second/time.Duration(tr.rate), func(n int) {
		err := errors.Join(c.BeginTransaction(), c.ProduceSync(t.Context(), record(n), record(n+1)).FirstErr(), c.EndTransaction(t.Context(), kgo.TryCommit))
		if err != nil {
			t.Error(err)
		}
	})
}

//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/test/e2e/history"
)

const (
	chaosPartitions = 6
	chaosPairs      = 3
	// chaosRequest bounds each request of the load.
	chaosRequest = 30 * time.Second
)

// chaosLoad has clients write, read and commit, and notes all that they are told.
type chaosLoad struct {
	t         *testing.T
	bootstrap string
	pace      time.Duration // the unit of the clients' pauses
	history   *history.History
	ctx       context.Context
	cancel    context.CancelFunc
	clients   sync.WaitGroup
	sent      [chaosPartitions]atomic.Int64 // acknowledged records
	pairs     atomic.Int64                  // committed transactions
	commits   atomic.Int64
}

func startChaosLoad(t *testing.T, bootstrap string, seed uint64, pace time.Duration) *chaosLoad {
	t.Helper()
	setup := Client(t, bootstrap)
	CreateTopic(t, setup, "events", chaosPartitions, 1, nil)
	CreateTopic(t, setup, "pairs", chaosPairs, 1, nil)
	ctx, cancel := context.WithCancel(testContext(t))
	l := &chaosLoad{t: t, bootstrap: bootstrap, pace: pace, history: history.New(), ctx: ctx, cancel: cancel}
	t.Cleanup(cancel)
	number := 0
	run := func(do func(client int, rng *rand.Rand)) {
		number++
		client := number
		l.clients.Go(func() { do(client, rand.New(rand.NewPCG(seed, uint64(client)))) })
	}
	for range 3 {
		run(l.produce)
	}
	for p := range int32(chaosPartitions) {
		run(func(client int, _ *rand.Rand) { l.consume(client, history.Place{Topic: "events", Partition: p}) })
	}
	for range 2 {
		run(l.transact)
		run(l.commit)
		run(l.askEnds)
	}
	return l
}

// client returns a client that runs until the load ends.
func (l *chaosLoad) client(options ...kgo.Opt) *kgo.Client {
	options = append([]kgo.Opt{kgo.SeedBrokers(splitComma(l.bootstrap)...), kgo.MetadataMinAge(50 * time.Millisecond), kgo.MetadataMaxAge(2 * time.Second),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordRetries(1_000_000), kgo.RequestTimeoutOverhead(5 * time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond })}, options...)
	client, err := kgo.NewClient(options...)
	if err != nil {
		l.t.Errorf("make a client: %v", err)
		l.cancel()
	}
	return client
}

// produce writes one record after the other, each to a partition of its choice.
func (l *chaosLoad) produce(client int, rng *rand.Rand) {
	cl := l.client(kgo.DefaultProduceTopic("events"))
	defer cl.Close()
	for n := 0; l.ctx.Err() == nil; n++ {
		to := history.Place{Topic: "events", Partition: rng.Int32N(chaosPartitions)}
		value := fmt.Sprintf("%d of client %d", n, client)
		err := l.history.Send(client, to, value, func() (int64, error) {
			r, err := cl.ProduceSync(context.Background(), &kgo.Record{Partition: to.Partition, Value: []byte(value)}).First()
			return r.Offset, err
		})
		if closed := (*kgo.ErrFirstReadEOF)(nil); errors.As(err, &closed) {
			continue // franz-go gives a record up if the broker stops before it has answered anything. It may be stored or not
		}
		if err != nil {
			l.t.Errorf("client %d could not write: %v", client, err) // Kafka's clients repeat all that a failover causes
			return
		}
		l.sent[to.Partition].Add(1)
		backoff.Sleep(l.ctx, time.Duration(rng.IntN(10))*l.pace)
	}
}

// consume reads a partition from its start.
func (l *chaosLoad) consume(client int, from history.Place) {
	cl := l.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{from.Topic: {from.Partition: kgo.NewOffset().At(0)}}))
	defer cl.Close()
	position := int64(0)
	for l.ctx.Err() == nil {
		_ = l.history.Fetch(client, from, position, func() (records []history.Record, err error) {
			fetches := cl.PollFetches(l.ctx)
			fetches.EachRecord(func(r *kgo.Record) {
				records = append(records, history.Record{Offset: r.Offset, Value: string(r.Value)})
				position = r.Offset + 1
			})
			if len(records) == 0 {
				return nil, errors.New("nothing was read")
			}
			return records, nil
		})
	}
}

// askEnds asks for ends of partitions, as lag tools do.
func (l *chaosLoad) askEnds(client int, rng *rand.Rand) {
	cl := l.client()
	defer cl.Close()
	admin := kadm.NewClient(cl)
	for l.ctx.Err() == nil {
		of := history.Place{Topic: "events", Partition: rng.Int32N(chaosPartitions)}
		_ = l.history.End(client, of, func() (int64, error) {
			ctx, cancel := context.WithTimeout(l.ctx, chaosRequest)
			defer cancel()
			ends, err := admin.ListEndOffsets(ctx, of.Topic)
			end, _ := ends.Lookup(of.Topic, of.Partition)
			return end.Offset, errors.Join(err, end.Err)
		})
		backoff.Sleep(l.ctx, 50*l.pace)
	}
}

// commit sets offsets of a group without members, and asks for them.
func (l *chaosLoad) commit(client int, rng *rand.Rand) {
	cl := l.client()
	defer cl.Close()
	admin := kadm.NewClient(cl)
	for n := int64(0); l.ctx.Err() == nil; n++ {
		ctx, cancel := context.WithTimeout(l.ctx, chaosRequest)
		group, of := fmt.Sprint("group ", rng.IntN(3)), history.Place{Topic: "events", Partition: rng.Int32N(2)}
		err := l.history.Commit(client, group, of, 2*n+int64(client%2), func() error {
			offsets := kadm.Offsets{}
			offsets.AddOffset(of.Topic, of.Partition, 2*n+int64(client%2), -1)
			answer, err := admin.CommitOffsets(ctx, group, offsets)
			return errors.Join(err, answer.Error())
		})
		if err == nil {
			l.commits.Add(1)
		}
		_ = l.history.Position(client, group, of, func() (int64, error) {
			answer, err := admin.FetchOffsets(ctx, group)
			if err != nil {
				return 0, err
			}
			if o, found := answer.Lookup(of.Topic, of.Partition); found {
				return o.At, o.Err
			}
			return -1, nil
		})
		cancel()
		backoff.Sleep(l.ctx, 50*l.pace)
	}
}

// transact writes transactions to all partitions of a topic, and aborts some. After an error, it uses a new client.
func (l *chaosLoad) transact(client int, rng *rand.Rand) {
	for n := 0; l.ctx.Err() == nil; {
		cl := l.client(kgo.TransactionalID(fmt.Sprint("chaos ", client)), kgo.DefaultProduceTopic("pairs"), kgo.TransactionTimeout(20*time.Second),
			kgo.RecordDeliveryTimeout(chaosRequest))
		for healthy := true; healthy && l.ctx.Err() == nil; n++ {
			healthy = l.transaction(cl, fmt.Sprintf("txn:%d of client %d", n, client), rng.IntN(5) == 0)
			backoff.Sleep(l.ctx, 20*l.pace)
		}
		cl.Close()
	}
}

// transaction writes and ends one transaction. It reports whether the client is still usable.
func (l *chaosLoad) transaction(cl *kgo.Client, name string, abort bool) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 2*chaosRequest)
	defer cancel()
	if cl.BeginTransaction() != nil {
		return false
	}
	values := map[history.Place][]string{}
	var records []*kgo.Record
	for p := range int32(chaosPairs) {
		value := fmt.Sprintf("%s in %d", name, p)
		values[history.Place{Topic: "pairs", Partition: p}] = []string{value}
		records = append(records, &kgo.Record{Partition: p, Value: []byte(value)})
	}
	if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil || abort {
		l.history.Transaction(values, history.Aborted) // nobody has asked for a commit
		return errors.Join(err, cl.EndTransaction(ctx, kgo.TryAbort)) == nil
	}
	if cl.EndTransaction(ctx, kgo.TryCommit) != nil {
		l.history.Transaction(values, history.Unknown)
		return false
	}
	l.history.Transaction(values, history.Committed)
	l.pairs.Add(1)
	return true
}

// counts is how much was acknowledged, by partition.
func (l *chaosLoad) counts() (list []int64) {
	for p := range chaosPartitions {
		list = append(list, l.sent[p].Load())
	}
	return list
}

// check ends the load and looks at all that was noted.
func (l *chaosLoad) check() {
	l.t.Helper()
	l.cancel()
	l.clients.Wait()
	final := map[history.Place][]history.Record{}
	for topic, partitions := range map[string]int32{"events": chaosPartitions, "pairs": chaosPairs} {
		for _, r := range readCommitted(l.t, l.bootstrap, topic, partitions) {
			p := history.Place{Topic: topic, Partition: r.Partition}
			final[p] = append(final[p], history.Record{Offset: r.Offset, Value: string(r.Value)})
		}
	}
	for _, fault := range l.history.Faults(final) {
		l.t.Error(fault)
	}
	l.t.Logf("%v records by partition, %d transactions and %d commits of offsets", l.counts(), l.pairs.Load(), l.commits.Load())
	if l.pairs.Load() == 0 || l.commits.Load() == 0 {
		l.t.Error("the load did not run")
	}
}

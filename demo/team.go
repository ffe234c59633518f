package demo

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
)

// team is a producer and a consumer group of one topic, which move together. The producer numbers its records, so the consumer can tell which one
// must come next in each partition, also on another cluster.
type team struct {
	topic, group  string
	written, read atomic.Int64
	readOf        [partitions]int // only the running consumer uses it

	// finish lets both clients end their requests, and cancel does not. They are nil before the first start.
	finish, cancel context.CancelFunc
	running        sync.WaitGroup

	mu  sync.Mutex
	err error // the first one; guarded by mu
}

func (t *team) String() string {
	return fmt.Sprintf("%d records written, %d read", t.written.Load(), t.read.Load())
}

func (t *team) start(ctx context.Context, on *cluster) error {
	client, err := dial(on, kgo.ConsumerGroup(t.group), kgo.ConsumeTopics(t.topic), kgo.DisableAutoCommit(), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.AllowIdempotentProduceCancellation())
	if err != nil {
		return err
	}
	ctx, t.cancel = context.WithCancel(ctx)
	working, finish := context.WithCancel(ctx)
	t.finish = finish
	t.running.Go(func() {
		defer client.Close()
		var both sync.WaitGroup
		both.Go(func() { t.note(t.produce(ctx, working, client)) })
		both.Go(func() { t.note(t.consume(ctx, working, client)) })
		both.Wait()
	})
	return nil
}

func (t *team) produce(ctx, working context.Context, client *kgo.Client) error {
	for backoff.Sleep(working, 50*time.Millisecond) {
		n := int(t.written.Load())
		record := order(n)
		record.Topic = t.topic
		record.Partition = int32(n % partitions)
		if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
			return fmt.Errorf("produce to %s: %w", t.topic, err)
		}
		t.written.Add(1)
	}
	return nil
}

func (t *team) consume(ctx, working context.Context, client *kgo.Client) error {
	for backoff.Sleep(working, 200*time.Millisecond) {
		for _, r := range client.PollFetches(working).Records() {
			due := order(t.readOf[r.Partition]*partitions + int(r.Partition))
			if string(r.Value) != string(due.Value) {
				return fmt.Errorf("group %s has read %s where %s was due", t.group, r.Value, due.Value)
			}
			t.readOf[r.Partition]++
			t.read.Add(1)
		}
		if err := client.CommitUncommittedOffsets(ctx); err != nil {
			return fmt.Errorf("commit the offsets of group %s: %w", t.group, err)
		}
	}
	return nil
}

func (t *team) note(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.err = cmp.Or(t.err, err)
}

func (t *team) problem() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.err
}

// stop shuts both clients down as an operator would: the group commits, and leaves.
func (t *team) stop() error {
	t.finish()
	t.running.Wait()
	t.cancel()
	return t.problem()
}

// abandon waits for no request, because the cluster may be gone.
func (t *team) abandon() {
	if t.cancel != nil {
		t.cancel()
		t.running.Wait()
	}
}

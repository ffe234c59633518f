package fetcher_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/test/stubtest"
)

// manyPartitions get four sessions for quiet ones.
const manyPartitions = 320

// counted is a source that knows the partitions of its sessions, and can limit them.
type counted struct {
	fetcher.Source
	most  int
	waits bool // further connections wait, as at max.connections

	mu       sync.Mutex
	sizes    []int // of each session that was opened
	open     int
	refused  int
	compared int // reads of the first batch
}

type countedSession struct {
	fetcher.Session
	of   *counted
	n    int
	free func()
}

func (s countedSession) Close() {
	s.Session.Close()
	s.free()
}

type waitingSession struct{ fetcher.Session }

func (waitingSession) Greet(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func (c *counted) Session(ctx context.Context, broker int32) (fetcher.Session, error) {
	s, err := c.Source.Session(ctx, broker)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == c.most {
		c.refused++
		if c.waits {
			return waitingSession{s}, nil
		}
		s.Close()
		return nil, errors.New("too many connections")
	}
	c.sizes = append(c.sizes, 0)
	c.open++
	return countedSession{s, c, len(c.sizes) - 1, sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.open--
	})}, nil
}

func (s countedSession) Fetch(ctx context.Context, wanted []fetcher.Want, ask fetcher.Ask) ([]fetcher.Fetched, error) {
	list, err := s.Session.Fetch(ctx, wanted, ask)
	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	s.of.sizes[s.n] = len(wanted)
	for _, f := range list {
		if f.Offset == 0 && len(f.Batches) > 0 {
			s.of.compared++
		}
	}
	return list, err
}

func (c *counted) seen() (sizes []int, refused, compared int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.sizes), c.refused, c.compared
}

// large mirrors manyPartitions with one batch each, over at most so many connections. rateMax is 0 for no limit.
func (b *bench) large(connections int, rateMax int64) (*counted, []kafka.TopicPartition, []*stubtest.Target) {
	source := &counted{Source: b.cluster, most: connections}
	b.pool = fetcher.New(source, fetcher.Config{Backoff: 100 * time.Millisecond, RateMax: rateMax}, b.note)
	b.Cleanup(b.pool.Close)
	b.stub.Create("t", topicID, manyPartitions)
	var all []kafka.TopicPartition
	for p := range int32(manyPartitions) {
		all = append(all, kafka.TopicPartition{Topic: "t", Partition: p})
		b.stub.Partition(all[p]).Produce(1, "first")
	}
	targets := b.mirror(topicID, all...)
	for _, target := range targets {
		b.reach(target, 1)
	}
	return source, all, targets
}

func TestQuietPartitionsLeaveTheSessionOfABusyOne(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		source, all, targets := b.large(100, 0)
		for n := range kafka.Offset(60) {
			b.stub.Partition(zero).Produce(1, "busy")
			b.reach(targets[0], n+2)
			backoff.Sleep(b.ctx, 100*time.Millisecond)
			uncompared := slices.DeleteFunc(slices.Clone(all), func(tp kafka.TopicPartition) bool { return b.pool.Status(tp).Compared })
			if len(uncompared) > 4 {
				t.Fatalf("%d partitions count as not compared while they move", len(uncompared))
			}
		}
		sizes, _, compared := source.seen()
		if !slices.Equal(slices.Sorted(slices.Values(sizes)), []int{0, 0, 0, 0, 1, 79, 80, 80, 80}) || compared > manyPartitions+4 {
			t.Fatalf("the sessions have %v partitions, and %d batches were read again", sizes, compared-manyPartitions)
		}
		begun := time.Now()
		for p := 1; p < manyPartitions; p += 40 {
			b.stub.Partition(all[p]).Produce(1, "quiet")
			b.reach(targets[p], 2)
			b.same(targets[p], all[p])
		}
		if took := time.Since(begun); took > 0 {
			t.Errorf("single batches of quiet partitions have waited for %v", took)
		}
	})
}

// TestQuietPartitionsAreComparedAfterARestart checks rule E6.
func TestQuietPartitionsAreComparedAfterARestart(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		_, all, targets := b.large(100, 0)
		backoff.Sleep(b.ctx, 5*time.Second)
		b.stub.Broker(1).Down()
		for _, tp := range all[:20] {
			p := b.stub.Partition(tp)
			p.Cut(0)
			p.Produce(1, "other")
			p.Produce(1, "other")
		}
		b.stub.Broker(1).Up()
		b.stub.Partition(all[20]).Produce(1, "more")
		b.reach(targets[20], 2)
		backoff.Sleep(b.ctx, 5*time.Second)
		for p, tp := range all[:20] {
			if end, s := targets[p].Offsets().LogEnd, b.pool.Status(tp); end != 1 || s.Fault != fetchplan.Truncated {
				t.Fatalf("%s continued to %d behind a record that the source does not have: %+v", tp, end, s)
			}
		}
	})
}

func TestOneConnectionIsEnoughForALargeLink(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		source, all, targets := b.large(1, 0)
		backoff.Sleep(b.ctx, 10*time.Second)
		for p, tp := range all {
			b.stub.Partition(tp).Produce(1, "more")
			b.reach(targets[p], 2)
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		if _, refused, _ := source.seen(); refused != 1 || len(b.events) != 1 || b.events[0].Kind != fetcher.NoRoom {
			t.Errorf("%d connections were refused, and the events are %v", refused, b.events)
		}
	})
}

func TestASourceThatLimitsConnectionsHasOneLeftForAPromotion(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		source, _, _ := b.large(3, 0)
		backoff.Sleep(t.Context(), 20*time.Second)
		verdicts := b.pool.CaughtUp(t.Context(), []fetcher.Checked{{Topic: "t", Led: []int32{0}, Count: manyPartitions}})
		if _, refused, _ := source.seen(); refused == 0 || !verdicts[0].CaughtUp() {
			t.Errorf("%d connections were refused, and the verdict is %+v", refused, verdicts[0])
		}
	})
}

func TestALinkLeavesRoomForApplications(t *testing.T) {
	for most, want := range map[int]int{5: 1, 8: 1, 9: 4} { // the main session ends without busy partitions
		bubble.Alone(t, func(t *testing.T) {
			source, _, _ := newBench(t, 1, nil).large(most, 0)
			source.mu.Lock()
			source.waits = true
			source.mu.Unlock()
			backoff.Sleep(t.Context(), time.Minute)
			source.mu.Lock()
			defer source.mu.Unlock()
			if source.open != want || source.refused > 1 {
				t.Errorf("of %d connections, the link has %d, and %d have waited", most, source.open, source.refused)
			}
		})
	}
}

func TestALinkWithARateLimitHasOneSession(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		source, _, _ := newBench(t, 1, nil).large(100, 100<<10)
		backoff.Sleep(t.Context(), 10*time.Second)
		if sizes, _, _ := source.seen(); len(sizes) != 1 {
			t.Errorf("the sessions have %v partitions, and each can fetch the bytes of a whole second", sizes)
		}
	})
}

// hinted notes whether the last append was unhurried.
type hinted struct {
	*stubtest.Target
	unhurried atomic.Bool
}

func (h *hinted) AppendMirrored(ctx context.Context, m partition.Mirrored) error {
	h.unhurried.Store(m.Unhurried)
	return h.Target.AppendMirrored(ctx, m)
}

func TestOnlyCopiesOfInternalTopicsAreUnhurried(t *testing.T) {
	for topic, want := range map[string]bool{"t": false, kafka.ConsumerOffsetsTopic: true, kafka.TransactionStateTopic: true} {
		bubble.Alone(t, func(t *testing.T) {
			b, tp, target := newBench(t, 1, nil), kafka.TopicPartition{Topic: topic}, &hinted{Target: stubtest.NewTarget(0)}
			b.pool = fetcher.New(b.cluster, fetcher.Config{Backoff: 100 * time.Millisecond}, b.note)
			b.Cleanup(b.pool.Close)
			b.stub.Create(topic, topicID, 1)
			b.stub.Partition(tp).Produce(1, "first")
			b.pool.Assign([]fetcher.Assignment{{Source: tp, SourceID: topicID, Mirror: tp, Target: target}})
			b.reach(target.Target, 1)
			if got := target.unhurried.Load(); got != want {
				t.Errorf("an append to %s is unhurried: %v", topic, got)
			}
		})
	}
}

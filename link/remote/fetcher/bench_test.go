package fetcher_test

import (
	"bytes"
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/test/stubtest"
)

// bench has a stub cluster and a pool that mirrors from it.
type bench struct {
	*testing.T
	ctx     context.Context
	network network
	stub    *stubtest.Cluster
	cluster *source.Cluster
	pool    *fetcher.Pool
	list    []fetcher.Assignment

	mu      sync.Mutex
	events  []fetcher.Event
	changed chan struct{}
}

// newBench must be called in a bubble; see package bubble.
func newBench(t *testing.T, brokers int, change func(*fetcher.Config)) *bench {
	t.Helper()
	return newBenchOn(t, &bubble.Network{}, brokers, change)
}

type network interface {
	Listen(network, address string) (net.Listener, error)
	Dial(ctx context.Context, network, address string) (net.Conn, error)
}

// loopback is the network of a test that measures real time.
type loopback struct{}

func (loopback) Listen(network, address string) (net.Listener, error) {
	return net.Listen(network, address)
}

func (loopback) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return (&net.Dialer{}).DialContext(ctx, network, address)
}

func newBenchOn(t *testing.T, on network, brokers int, change func(*fetcher.Config)) *bench {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	t.Cleanup(cancel)
	b := &bench{T: t, ctx: ctx, network: on, changed: make(chan struct{})}
	b.stub = stubtest.NewClusterOn(t, b.network.Listen, brokers)
	b.cluster = b.dial(source.Config{RequestTimeout: 5 * time.Second})
	cfg := fetcher.Config{MaxWait: 200 * time.Millisecond, Backoff: 100 * time.Millisecond, MetadataAge: time.Second}
	if change != nil {
		change(&cfg)
	}
	b.pool = fetcher.New(b.cluster, cfg, b.note)
	t.Cleanup(b.pool.Close)
	return b
}

// dial connects to the stub.
func (b *bench) dial(cfg source.Config) *source.Cluster {
	b.Helper()
	cfg.Bootstrap, cfg.Dial = b.stub.Bootstrap(), b.network.Dial
	c, err := source.Dial(cfg)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(c.Close)
	return c
}

func (b *bench) note(e fetcher.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.events = append(b.events, e)
	close(b.changed)
	b.changed = make(chan struct{})
}

// await returns the first event of this kind from index on, and its index.
func (b *bench) await(kind fetcher.EventKind, from int) (fetcher.Event, int) {
	b.Helper()
	for {
		b.mu.Lock()
		events, changed := b.events, b.changed
		b.mu.Unlock()
		for i := from; i < len(events); i++ {
			if events[i].Kind == kind {
				return events[i], i
			}
		}
		select {
		case <-changed:
		case <-b.ctx.Done():
			b.Fatalf("no event %q; there were %v", kind, events)
		}
	}
}

var (
	topicID = kafka.TopicID{1}
	zero    = kafka.TopicPartition{Topic: "t"}
	one     = kafka.TopicPartition{Topic: "t", Partition: 1}
)

// mirror assigns partitions. Each has its own target, which starts at 0.
func (b *bench) mirror(id kafka.TopicID, parts ...kafka.TopicPartition) []*stubtest.Target {
	var targets []*stubtest.Target
	for _, tp := range parts {
		target := stubtest.NewTarget(0)
		targets = append(targets, target)
		b.list = append(b.list, fetcher.Assignment{Source: tp, SourceID: id, Mirror: tp, Target: target})
	}
	b.pool.Assign(b.list)
	return targets
}

func (b *bench) reach(target *stubtest.Target, end kafka.Offset) {
	b.Helper()
	if !target.Await(b.ctx, func(o partition.Offsets) bool { return o.LogEnd >= end }) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.Fatalf("mirror ends at %d, not %d; status %+v, events %v", target.Offsets().LogEnd, end, b.pool.Status(zero), b.events[:min(len(b.events), 20)])
	}
	if got := target.Offsets().LogEnd; got != end {
		b.Fatalf("mirror ends at %d, not %d", got, end)
	}
}

func (b *bench) startsAt(target *stubtest.Target, start kafka.Offset) {
	b.Helper()
	if !target.Await(b.ctx, func(o partition.Offsets) bool { return o.LogStart == start }) {
		b.Fatalf("mirror starts at %d, not %d", target.Offsets().LogStart, start)
	}
}

func (b *bench) same(target *stubtest.Target, tp kafka.TopicPartition) {
	b.Helper()
	if !bytes.Equal(target.Batches(), b.stub.Partition(tp).Bytes()) {
		b.Fatalf("mirror of %s differs from the source", tp)
	}
}

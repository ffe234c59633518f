package fetcher_test

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/internal/distance"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/test/stubtest"
)

// farCluster connects to broker 1 of the stub over a long distance.
func (b *bench) farCluster(roundTrip time.Duration, window int, timeout time.Duration) (*source.Cluster, *distance.Line) {
	b.Helper()
	broker := b.stub.Broker(1).Address()
	line, err := distance.NewOn(b.network.Listen, b.network.Dial, broker, roundTrip, window)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(line.Close)
	return b.dial(source.Config{Map: map[string]string{broker: line.Addr()}, RequestTimeout: timeout}), line
}

// far returns a new pool that reaches broker 1 of the stub over a long distance.
func (b *bench) far(roundTrip time.Duration, window int, timeout time.Duration) (*fetcher.Pool, *distance.Line) {
	b.Helper()
	cluster, line := b.farCluster(roundTrip, window, timeout)
	pool := fetcher.New(cluster, fetcher.Config{MetadataAge: time.Second, Backoff: 100 * time.Millisecond}, b.note)
	b.Cleanup(pool.Close)
	return pool, line
}

// fill writes this many bytes to each partition of a topic, in batches of one size.
func (b *bench) fill(partitions int32, bytes, size int) (list []fetcher.Assignment, targets []*stubtest.Target) {
	b.stub.Create("t", topicID, int(partitions))
	value := strings.Repeat("x", size)
	for p := range partitions {
		tp := kafka.TopicPartition{Topic: "t", Partition: p}
		var sets [][]byte
		for i := range bytes / size {
			sets = append(sets, stubtest.Build(kafka.Offset(i), 0, 1, value))
		}
		b.stub.Partition(tp).Append(sets...)
		target := stubtest.NewTarget(0)
		list, targets = append(list, fetcher.Assignment{Source: tp, SourceID: topicID, Mirror: tp, Target: target}), append(targets, target)
	}
	return list, targets
}

// overOne returns how long one connection needs for this many bytes. It measures a part of them.
func overOne(t *testing.T, roundTrip time.Duration, window, bytes int) time.Duration {
	t.Helper()
	const part = 4
	var network bubble.Network
	server, err := network.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	go func() {
		if conn, err := server.Accept(); err == nil {
			defer conn.Close()
			_, _ = conn.Write(make([]byte, bytes/part))
		}
	}()
	line, err := distance.NewOn(network.Listen, network.Dial, server.Addr().String(), roundTrip, window)
	if err != nil {
		t.Fatal(err)
	}
	defer line.Close()
	begun := time.Now()
	conn, err := network.Dial(t.Context(), "tcp", line.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if n, err := io.Copy(io.Discard, conn); err != nil || n != int64(bytes/part) {
		t.Fatalf("%d bytes came: %v", n, err)
	}
	return part * time.Since(begun)
}

// TestDistance_BacklogsAreFetchedInParallel compares the time with that of one connection, which is limited to one window per round trip.
func TestDistance_BacklogsAreFetchedInParallel(t *testing.T) {
	for _, c := range []struct {
		trip       time.Duration
		window     int
		partitions int32
		bytes      int // of all partitions
		batch      int
	}{
		{2 * time.Millisecond, 16 << 10, 1, 16 << 20, 4 << 10},
		{5 * time.Millisecond, 16 << 10, 12, 12 << 20, 16 << 10},
		{20 * time.Millisecond, 64 << 10, 1, 12 << 20, 1 << 20},
		{80 * time.Millisecond, 128 << 10, 1, 8 << 20, 16 << 10},
		{80 * time.Millisecond, 128 << 10, 12, 12 << 20, 16 << 10},
		{160 * time.Millisecond, 256 << 10, 1, 12 << 20, 64 << 10},
	} {
		t.Run(fmt.Sprintf("%v_%d_partitions_%d_KiB_batches", c.trip, c.partitions, c.batch>>10), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				b := newBench(t, 1, nil)
				list, targets := b.fill(c.partitions, c.bytes/int(c.partitions), c.batch)
				pool, line := b.far(c.trip, c.window, 10*time.Second)
				begun := time.Now()
				pool.Assign(list)
				for _, target := range targets {
					b.reach(target, kafka.Offset(c.bytes/int(c.partitions)/c.batch))
				}
				took := time.Since(begun)
				for i, target := range targets {
					b.same(target, list[i].Source)
				}
				alone := overOne(t, c.trip, c.window, c.bytes)
				t.Logf("%v, one connection takes %v, at most %d were open", took, alone, line.Most())
				if most := line.Most(); most > 64+4 {
					t.Errorf("%d connections were open at once", most)
				}
				if took > alone*7/10 {
					t.Errorf("%v for what one connection carries in %v", took, alone)
				}
				b.mu.Lock()
				defer b.mu.Unlock()
				if len(b.events) > 0 {
					t.Errorf("events: %v", b.events)
				}
			})
		})
	}
}

// TestDistance_ManySmallBacklogsAreFetchedInParallel has partitions that each fit into one response.
func TestDistance_ManySmallBacklogsAreFetchedInParallel(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const partitions, bytes, batchBytes, trip, window = 48, 1 << 20, 16 << 10, 20 * time.Millisecond, 64 << 10
		b := newBench(t, 1, nil)
		list, targets := b.fill(partitions, bytes, batchBytes)
		pool, _ := b.far(trip, window, 10*time.Second)
		begun := time.Now()
		pool.Assign(list)
		for i, target := range targets {
			b.reach(target, bytes/batchBytes)
			b.same(target, list[i].Source)
		}
		took := time.Since(begun)
		alone := overOne(t, trip, window, partitions*bytes)
		t.Logf("%v, one connection takes %v", took, alone)
		if took > alone/3 {
			t.Error("want at most a third of that time")
		}
	})
}

// TestDistance_FirstRecordsArriveSoon uses a connection that needs half a minute for a normal response, as with packet loss.
func TestDistance_FirstRecordsArriveSoon(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		list, targets := b.fill(1, 16<<20, 16<<10)
		pool, _ := b.far(80*time.Millisecond, 16<<10, 30*time.Second)
		begun := time.Now()
		pool.Assign(list)
		if !targets[0].Await(b.ctx, func(o partition.Offsets) bool { return o.LogEnd > 0 }) {
			t.Fatal("nothing arrives")
		}
		if took := time.Since(begun); took > 4*time.Second {
			t.Errorf("the first record arrived after %v", took)
		}
	})
}

// TestDistance_UnusedConnectionsAreClosed counts the connections after a backlog was copied.
func TestDistance_UnusedConnectionsAreClosed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		list, targets := b.fill(1, 8<<20, 16<<10)
		pool, line := b.far(20*time.Millisecond, 64<<10, 10*time.Second)
		pool.Assign(list)
		b.reach(targets[0], 512)
		if most := line.Most(); most < 5 {
			t.Errorf("only %d connections were open at once", most)
		}
		look := time.NewTicker(50 * time.Millisecond)
		defer look.Stop()
		for line.Open() > 3 {
			select {
			case <-look.C:
			case <-b.ctx.Done():
				t.Fatalf("%d connections are still open", line.Open())
			}
		}
		b.stub.Partition(zero).Produce(1, "after")
		b.reach(targets[0], 513)
	})
}

// TestDistance_DroppedFullSizePacketsAreNamed loses long responses, and delivers short ones.
func TestDistance_DroppedFullSizePacketsAreNamed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		list, targets := b.fill(1, 1<<10, 1<<10)
		pool, line := b.far(5*time.Millisecond, 64<<10, 500*time.Millisecond)
		pool.Assign(list)
		b.reach(targets[0], 1)
		line.DropFullSize(true)
		b.stub.Partition(zero).Produce(1, strings.Repeat("x", 100<<10))
		fault, _ := b.await(fetcher.Failed, 0)
		if fault.Fault != fetchplan.SourceUnreachable || !strings.Contains(fault.Err.Error(), "MTU") {
			t.Errorf("fault is %v", fault)
		}
		if s := pool.Status(zero); s.LagRecords == 0 {
			t.Errorf("a mirror that lacks a record shows %+v", s)
		}
		line.DropFullSize(false)
		b.reach(targets[0], 2)
		b.await(fetcher.Healed, 0)
	})
}

// TestDistance_ReaderUsesSeveralConnections reads a partition in order without mirroring it, as a verification does.
func TestDistance_ReaderUsesSeveralConnections(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		const bytes, trip, window = 8 << 20, 80 * time.Millisecond, 128 << 10
		b.fill(1, bytes, 16<<10)
		alone := overOne(t, trip, window, bytes)
		cluster, line := b.farCluster(trip, window, 10*time.Second)
		leaders, err := cluster.Leaders(b.ctx, "t", false)
		if err != nil {
			t.Fatal(err)
		}
		read := func(from, to kafka.Offset) (all batch.Batches, err error) {
			want := fetcher.Want{TopicPartition: zero, TopicID: topicID, Offset: from, CurrentEpoch: leaders.List[0].Epoch}
			r := fetcher.NewReader(b.ctx, cluster, 1, want, to, 16<<20)
			defer r.Close()
			for {
				got, err := r.Next()
				if err != nil || got == nil {
					return all, err
				}
				all = append(all, got...)
			}
		}
		begun := time.Now()
		all, err := read(0, 512)
		if want := b.stub.Partition(zero).Bytes(); err != nil || string(all) != string(want) {
			t.Fatalf("%d bytes were read of %d: %v", len(all), len(want), err)
		}
		took := time.Since(begun)
		t.Logf("%v, one connection takes %v, at most %d were open", took, alone, line.Most())
		if took > alone*7/10 {
			t.Errorf("%v for what one connection carries in %v", took, alone)
		}
		b.stub.Partition(zero).Trim(100)
		if _, err := read(50, 512); kafka.CodeOf(err) != kafka.OffsetOutOfRange {
			t.Errorf("reading what was removed: %v", err)
		}
	})
}

// TestDistance_DistantLinksDoNotDelayANearOne measures the delay of single records to a near mirror, before and while 64 distant links catch up.
func TestDistance_DistantLinksDoNotDelayANearOne(t *testing.T) {
	tier.Bench(t)
	const links, memory = 64, 256 << 20
	near := newBenchOn(t, loopback{}, 1, nil)
	near.stub.Create("t", topicID, 1)
	target := near.mirror(topicID, zero)[0]
	end := kafka.Offset(0)
	lag := func() time.Duration {
		var all []time.Duration
		for range 60 {
			begun := time.Now()
			near.stub.Partition(zero).Produce(1, "v")
			end++
			near.reach(target, end)
			all = append(all, time.Since(begun))
		}
		slices.Sort(all)
		return all[len(all)/2]
	}
	lag() // the connections are open from now on
	before := lag()

	far := newBenchOn(t, loopback{}, 1, nil)
	far.fill(1, 4<<20, 16<<10)
	cluster, line := far.farCluster(80*time.Millisecond, 16<<10, 10*time.Second)
	var targets []*stubtest.Target
	for range links {
		pool := fetcher.New(cluster, fetcher.Config{MemoryMax: memory / links}, nil)
		t.Cleanup(pool.Close)
		target := stubtest.NewTarget(0)
		targets = append(targets, target)
		pool.Assign([]fetcher.Assignment{{Source: zero, SourceID: topicID, Mirror: zero, Target: target}})
	}
	if !targets[0].Await(far.ctx, func(o partition.Offsets) bool { return o.LogEnd > 0 }) {
		t.Fatal("nothing arrives from afar")
	}
	during := lag()
	behind := 0
	for _, target := range targets {
		if target.Offsets().LogEnd < 256 {
			behind++
		}
	}
	t.Logf("a record takes %v, and %v while %d of %d links catch up over %d connections", before, during, behind, links, line.Most())
	if behind < links/2 {
		t.Errorf("only %d links were still catching up: nothing was measured", behind)
	}
	if during > 3*before+20*time.Millisecond {
		t.Errorf("a record takes %v, and %v while others catch up", before, during)
	}
	if most := line.Most(); most > links*8 {
		t.Errorf("%d connections for %d links", most, links)
	}
}

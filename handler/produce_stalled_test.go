package handler

import (
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/store/storetest"
)

// stalledWorld has the topics t and u, whose store has hung for long enough to count as stalled. Each has one record from before that.
type stalledWorld struct {
	*world
	network bubble.Network
	address string
	hanging chan struct{}
}

func newStalledWorld(t *testing.T, queuedMax int64) *stalledWorld {
	w, st := &stalledWorld{hanging: make(chan struct{})}, storetest.NewMemory()
	w.world = newWorldOver(t, st, func(in *world, d *Deps) {
		d.Settings.RequestMaxBytes, d.Settings.QueuedMaxBytes = 1<<20, queuedMax
		in.bind = func(address string) (net.Listener, error) {
			l, err := w.network.Listen("tcp", address)
			if err == nil {
				w.address = l.Addr().String()
			}
			return l, err
		}
	}).serve()
	w.make("t", 1, nil)
	w.make("u", 1, nil)
	st.Hook(func(op storetest.Op) error {
		if op.Kind == "sync" {
			<-w.hanging
		}
		return nil
	})
	t.Cleanup(w.move)
	c := w.connect()
	c.write(w.request("t", -1, time.Hour, 1))
	c.write(w.request("u", -1, time.Hour, 1))
	time.Sleep(11 * time.Second)
	w.holds("t", 1)
	return w
}

func (w *stalledWorld) move() {
	select {
	case <-w.hanging:
	default:
		close(w.hanging)
	}
	time.Sleep(time.Second)
}

func (w *stalledWorld) connect() *client {
	nc, err := w.network.Dial(w.t.Context(), "tcp", w.address)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = nc.Close() })
	return &client{t: w.t, nc: nc}
}

func (w *stalledWorld) request(topic string, acks int16, timeout time.Duration, records int) *kmsg.ProduceRequest {
	rq := produceRequest(w.t, topic, acks, rawBatch(w.t, records, noProducer()))
	rq.Version, rq.TimeoutMillis = 9, int32(timeout.Milliseconds())
	return rq
}

func (w *stalledWorld) holds(topic string, want kafka.Offset) {
	w.t.Helper()
	synctest.Wait()
	if got := w.partition(topic, 0).Offsets().LogEnd; got != want {
		w.t.Fatalf("%s ends at %d, want %d", topic, got, want)
	}
}

// next reads a response, and returns its offset.
func (w *stalledWorld) next(c *client, want kafka.ErrorCode) int64 {
	w.t.Helper()
	resp, err := c.read(&kmsg.ProduceRequest{Version: 9})
	if err != nil {
		w.t.Fatal(err)
	}
	got := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	if kafka.ErrorCode(got.ErrorCode) != want {
		w.t.Fatalf("got %v, want %v", kafka.ErrorCode(got.ErrorCode), want)
	}
	return got.BaseOffset
}

func (w *stalledWorld) refusedAt(c *client, since time.Time, want time.Duration) {
	w.t.Helper()
	w.next(c, kafka.NotEnoughReplicas)
	if took := time.Since(since); took < want || took > want+2*aheadAfter {
		w.t.Errorf("refused after %v, want %v", took, want)
	}
}

func TestProduceWaitsForAHangingStore(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newStalledWorld(t, 0)
		c := w.connect()
		for n, acks := range []int16{-1, 1, -1} {
			c.write(w.request("t", acks, 30*time.Second, n+1))
		}
		time.Sleep(28 * time.Second)
		w.holds("t", 1)
		w.move()
		if got := []int64{w.next(c, kafka.None), w.next(c, kafka.None), w.next(c, kafka.None)}; !slices.Equal(got, []int64{1, 2, 4}) {
			t.Errorf("the batches are at %v", got)
		}
	})
}

func TestAWaitingProduceCountsItsTimeoutFromItsArrival(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newStalledWorld(t, 0)
		c, begun := w.connect(), time.Now()
		c.write(w.request("t", -1, 30*time.Second, 1))
		time.Sleep(5 * time.Second)
		c.write(w.request("u", -1, 30*time.Second, 1))
		w.refusedAt(c, begun, 29*time.Second)
		w.refusedAt(c, begun, 34*time.Second)
		w.move()
		w.holds("t", 1)
		w.holds("u", 1)
	})
}

func TestNoBatchOvertakesOneThatWasRefusedInAHang(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newStalledWorld(t, 0)
		c, begun := w.connect(), time.Now()
		first, second := w.request("t", -1, 10*time.Second, 1), w.request("t", -1, 10*time.Second, 2)
		c.write(first)
		time.Sleep(8 * time.Second)
		c.write(second)
		w.refusedAt(c, begun, 9*time.Second)
		w.move()
		w.next(c, kafka.NotEnoughReplicas)
		c.write(first)
		c.write(second)
		if got := []int64{w.next(c, kafka.None), w.next(c, kafka.None)}; !slices.Equal(got, []int64{1, 2}) {
			t.Errorf("the batches are at %v", got)
		}
	})
}

func TestAWaitingProduceIsDroppedWithItsClient(t *testing.T) {
	for _, requests := range []int{1, 500} {
		bubble.Alone(t, func(t *testing.T) {
			w := newStalledWorld(t, 0)
			c := w.connect()
			for range requests {
				c.write(w.request("t", -1, time.Hour, 100))
			}
			time.Sleep(time.Second)
			_ = c.nc.Close()
			time.Sleep(time.Second)
			if n, kept := w.Connections(), w.readAhead.Load(); n != 1 || kept != 0 {
				t.Errorf("%d connections keep %d bytes", n, kept)
			}
			w.move()
			w.holds("t", 1)
		})
	}
}

func TestProduceWithoutAcksDoesNotWaitInAHang(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newStalledWorld(t, 0)
		c, begun := w.connect(), time.Now()
		c.write(w.request("t", 0, time.Hour, 1))
		c.closed("a refused batch")
		if took := time.Since(begun); took > 0 {
			t.Errorf("closed after %v", took)
		}
	})
}

func TestWaitingProducesLeaveMemoryForOthers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const limit, producers = 4 << 20, 20
		w := newStalledWorld(t, limit)
		large, err := batch.Build(noProducer(), []batch.Record{{Value: make([]byte, 400<<10)}})
		if err != nil {
			t.Fatal(err)
		}
		rq := w.request("t", -1, time.Hour, 1)
		rq.Topics[0].Partitions[0].Records = large
		var clients []*client
		for range producers {
			clients = append(clients, w.connect())
			clients[len(clients)-1].write(rq)
			time.Sleep(time.Second)
		}
		if !w.memory.TryAcquire(limit - limit/stalledShare) {
			t.Fatal("the waiting requests keep more than their share")
		}
		w.memory.Release(limit - limit/stalledShare)
		begun := time.Now()
		if got := ask[*kmsg.MetadataResponse](w.connect(), 9, &kmsg.MetadataRequest{}); len(got.Topics) != 2 || time.Since(begun) > 0 {
			t.Errorf("%d topics after %v", len(got.Topics), time.Since(begun))
		}
		// A refusal at once would cost a client all its retries.
		last := clients[producers-1]
		_ = last.nc.SetReadDeadline(time.Now().Add(time.Minute))
		if _, err := last.read(rq); err == nil {
			t.Fatal("a request without room was refused while the store hangs")
		}
		_ = last.nc.SetReadDeadline(time.Time{})
		w.move()
		w.next(clients[0], kafka.None)
		w.next(last, kafka.NotEnoughReplicas)
	})
}

func TestReadingAheadIsBounded(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newStalledWorld(t, 0)
		const producers = 10
		for range producers {
			c := w.connect()
			c.write(w.request("t", -1, time.Hour, 1))
			go func() { _, _ = c.nc.Write(make([]byte, 2*aheadMost)) }()
			time.Sleep(time.Second)
		}
		if kept := w.readAhead.Load(); kept < aheadTotal || kept > aheadTotal+producers*(aheadLeast+aheadRead) {
			t.Errorf("the connections keep %d bytes", kept)
		}
	})
}

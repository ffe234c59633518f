package source_test

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/test/stubtest"
)

// flipper changes the length of responses after it is set.
type flipper struct {
	flip atomic.Pointer[func(length uint32) uint32]
	seen atomic.Int64 // number of responses with a changed length
}

// through connects through the flipper.
func (f *flipper) through(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	near, far := net.Pipe()
	go func() {
		defer conn.Close()
		_, _ = io.Copy(conn, near) // ends when either side closes the connection
	}()
	go func() {
		defer near.Close()
		for {
			var head [4]byte
			if _, err := io.ReadFull(conn, head[:]); err != nil {
				return
			}
			length := binary.BigEndian.Uint32(head[:])
			body := make([]byte, length)
			if _, err := io.ReadFull(conn, body); err != nil {
				return
			}
			if change := f.flip.Load(); change != nil {
				if changed := (*change)(length); changed != length {
					length = changed
					f.seen.Add(1)
				}
			}
			binary.BigEndian.PutUint32(head[:], length)
			if _, err := near.Write(append(head[:], body...)); err != nil {
				return
			}
		}
	}()
	return far, nil
}

func (f *flipper) set(change func(length uint32) uint32) { f.flip.Store(&change) }

// fetchOnce reads partition 0 of t from its start in a new session.
func fetchOnce(t *testing.T, cluster *source.Cluster, asked int) ([]fetcher.Fetched, error) {
	t.Helper()
	session, err := cluster.Session(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	defer session.Close()
	leaders, err := cluster.Leaders(t.Context(), "t", false)
	if err != nil {
		t.Fatal(err)
	}
	want := fetcher.Want{TopicPartition: kafka.TopicPartition{Topic: "t"}, TopicID: leaders.TopicID, LastEpoch: kafka.NoEpoch, CurrentEpoch: leaders.List[0].Epoch, MaxBytes: asked}
	return session.Fetch(t.Context(), []fetcher.Want{want}, fetcher.Ask{MaxWait: 10 * time.Millisecond, MinBytes: 1, MaxBytes: asked, Memory: new(fetcher.Memory)})
}

func flipped(t *testing.T, timeout time.Duration) (*flipper, *source.Cluster) {
	t.Helper()
	stub := stubtest.NewCluster(t, 1)
	stub.Create("t", kafka.TopicID{1}, 1)
	stub.Partition(kafka.TopicPartition{Topic: "t"}).Produce(2, strings.Repeat("a", 50<<10))
	f := &flipper{}
	cluster := dial(t, source.Config{Bootstrap: stub.Bootstrap(), RequestTimeout: timeout, Dial: f.through})
	if _, err := fetchOnce(t, cluster, 1<<20); err != nil {
		t.Fatal(err)
	}
	return f, cluster
}

func TestInvalidResponseLengthIsRejectedImmediately(t *testing.T) {
	f, cluster := flipped(t, time.Minute)
	f.set(func(length uint32) uint32 { return length | 1<<26 })
	begun := time.Now()
	_, err := fetchOnce(t, cluster, 1<<20)
	if err == nil || !strings.Contains(err.Error(), "has an invalid size") {
		t.Errorf("a fetch whose answer claims 64 MiB where 1 MiB was asked for: %v", err)
	}
	_, err = cluster.Leaders(t.Context(), "t", true)
	if err == nil || !strings.Contains(err.Error(), "has an invalid size") {
		t.Errorf("metadata that claims 64 MiB: %v", err)
	}
	if took := time.Since(begun); took > 20*time.Second {
		tier.TooSlow(t, "refused after %v", took)
	}
}

// TestResponseAboveTheLimitIsNotRead uses a client with the minimum limit of 50 MiB. Links accept up to 256 MiB.
func TestResponseAboveTheLimitIsNotRead(t *testing.T) {
	stub := stubtest.NewCluster(t, 1)
	stub.Create("t", kafka.TopicID{1}, 1)
	stub.Partition(kafka.TopicPartition{Topic: "t"}).Produce(2, strings.Repeat("a", 50<<10))
	f := &flipper{}
	cluster := dial(t, source.Config{Bootstrap: stub.Bootstrap(), RequestTimeout: 2 * time.Second, Dial: f.through, MaxReadBytes: 50 << 20})
	for length, above := range map[uint32]bool{50 << 20: false, 50<<20 + 1: true} {
		f.set(func(real uint32) uint32 {
			if real > 50<<10 { // the response with the records
				return length
			}
			return real
		})
		_, err := fetchOnce(t, cluster, 100<<20)
		if err == nil || strings.Contains(err.Error(), "large") != above {
			t.Errorf("a response that announces %d bytes: %v", length, err)
		}
		f.set(func(length uint32) uint32 { return length })
	}
}

func TestStalledResponseFailsBeforeTheRequestTimeout(t *testing.T) {
	f, cluster := flipped(t, 4*time.Second)
	f.set(func(length uint32) uint32 {
		if length > 90<<10 { // only the fetch, not the first requests of a connection
			return length | 1<<18
		}
		return length
	})
	begun := time.Now()
	_, err := fetchOnce(t, cluster, 1<<20)
	var known *source.Error
	if !errors.As(err, &known) || known.Class != source.Timeout || !strings.Contains(err.Error(), "is incomplete") {
		t.Errorf("an answer of which the end never comes: %v", err)
	}
	if took := time.Since(begun); took > 3500*time.Millisecond {
		tier.TooSlow(t, "noticed after %v of a request time-out of 4 s", took)
	}
	f.set(func(length uint32) uint32 { return length })
	if got, err := fetchOnce(t, cluster, 1<<20); err != nil || len(got) != 1 || len(got[0].Batches) == 0 {
		t.Errorf("after that: %v, %v", got, err)
	}
}

// The first batch is complete even if it is larger than the requested size. A suspicious length is accepted the
// second time.
func TestLargeFirstBatchIsRejectedOnlyOnce(t *testing.T) {
	stub := stubtest.NewCluster(t, 1)
	stub.Create("t", kafka.TopicID{1}, 1)
	stub.Partition(kafka.TopicPartition{Topic: "t"}).Produce(1, strings.Repeat("x", 5<<20))
	cluster := dial(t, source.Config{Bootstrap: stub.Bootstrap(), RequestTimeout: 10 * time.Second})
	if _, err := fetchOnce(t, cluster, 1<<10); err == nil || !strings.Contains(err.Error(), "has an invalid size") {
		t.Fatalf("5 MiB where 1 KiB was asked for: %v", err)
	}
	for range 3 {
		if got, err := fetchOnce(t, cluster, 1<<10); err != nil || len(got) != 1 || len(got[0].Batches) < 5<<20 {
			t.Fatalf("asked again: %v", err)
		}
	}
}

// A wrong response can request a throttle time of weeks, which is ignored.
func TestVeryLongThrottleIsIgnored(t *testing.T) {
	stub := stubtest.NewCluster(t, 1)
	stub.Create("t", kafka.TopicID{1}, 1)
	stub.Partition(kafka.TopicPartition{Topic: "t"}).Produce(1, "a")
	cluster := dial(t, source.Config{Bootstrap: stub.Bootstrap(), RequestTimeout: time.Second})
	if _, err := fetchOnce(t, cluster, 1<<20); err != nil {
		t.Fatal(err)
	}
	stub.Lie(func(resp kmsg.Response) {
		if answer, is := resp.(*kmsg.MetadataResponse); is {
			answer.ThrottleMillis = 1 << 30
		}
	})
	if _, err := cluster.Leaders(t.Context(), "t", true); err != nil {
		t.Fatal(err)
	}
	stub.Lie(nil)
	if _, err := cluster.Leaders(t.Context(), "t", true); err == nil {
		t.Error("the client did not rest at all: what is tested here?")
	}
	if _, err := cluster.Leaders(t.Context(), "t", true); err != nil {
		t.Errorf("the client rests still: %v", err)
	}
}

// narrow is a connection that transfers few bytes at a time.
type narrow struct {
	net.Conn
	step  int
	every time.Duration
}

func (n narrow) Read(p []byte) (int, error) {
	<-time.After(n.every)
	return n.Conn.Read(p[:min(len(p), n.step)])
}

// A batch that takes longer than request.timeout.ms arrives as long as its bytes arrive continuously.
func TestLargeBatchHasTimeOnASlowConnection(t *testing.T) {
	stub := stubtest.NewCluster(t, 1)
	stub.Create("t", kafka.TopicID{1}, 1)
	stub.Partition(kafka.TopicPartition{Topic: "t"}).Produce(1, strings.Repeat("x", 1<<20))
	const timeout = 300 * time.Millisecond
	cluster := dial(t, source.Config{Bootstrap: stub.Bootstrap(), RequestTimeout: timeout,
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
			return narrow{conn, 8 << 10, 10 * time.Millisecond}, err
		}})
	begun := time.Now()
	if got, err := fetchOnce(t, cluster, 2<<20); err != nil || len(got) != 1 || len(got[0].Batches) < 1<<20 {
		t.Errorf("after %v: %v", time.Since(begun), err)
	}
	if took := time.Since(begun); took < 2*timeout {
		t.Errorf("it took %v: what is tested here?", took)
	}
}

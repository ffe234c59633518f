package source

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/test/stubtest"
)

// borrower fetches partition 0 of topic t in one session.
type borrower struct {
	*testing.T
	stub    *stubtest.Cluster
	session fetcher.Session
	want    fetcher.Want
}

func newBorrower(t *testing.T, version int16) *borrower {
	t.Helper()
	stub := stubtest.NewCluster(t, 1)
	stub.Create("t", kafka.TopicID{1}, 1)
	stub.Broker(1).MaxFetch(version)
	cluster, err := Dial(Config{Bootstrap: stub.Bootstrap(), RequestTimeout: 10 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	session, err := cluster.Session(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(session.Close)
	leaders, err := cluster.Leaders(t.Context(), "t", false)
	if err != nil {
		t.Fatal(err)
	}
	return &borrower{T: t, stub: stub, session: session, want: fetcher.Want{TopicPartition: kafka.TopicPartition{Topic: "t"}, TopicID: leaders.TopicID,
		LastEpoch: kafka.NoEpoch, CurrentEpoch: leaders.List[0].Epoch, MaxBytes: 8 << 20}}
}

func (b *borrower) produce(n int, value string) {
	b.Helper()
	b.stub.Partition(b.want.TopicPartition).Produce(n, value)
}

// fetch returns the records from the wanted offset on, in the memory.
func (b *borrower) fetch(memory *fetcher.Memory) []byte {
	b.Helper()
	got, err := b.session.Fetch(b.Context(), []fetcher.Want{b.want}, fetcher.Ask{MaxWait: time.Second, MinBytes: 1, MaxBytes: 8 << 20, Memory: memory})
	if err != nil || len(got) != 1 || got[0].Err != nil {
		b.Fatalf("fetch: %v, %v", got, err)
	}
	return got[0].Batches
}

// within reports whether the bytes are in the memory.
func within(memory *fetcher.Memory, b []byte) bool {
	room := memory.Take(1)
	room = room[:cap(room)]
	for at := range room {
		if &room[at] == &b[0] {
			return true
		}
	}
	return false
}

func TestLargeResponseIsReadIntoLentMemory(t *testing.T) {
	for _, version := range []int16{4, 7, 11, 12, 13, 17} {
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) {
			b := newBorrower(t, version)
			b.produce(3, strings.Repeat("abc", 50<<10))
			whole := b.fetch(nil)
			if !bytes.Equal(whole, b.stub.Partition(b.want.TopicPartition).Bytes()) {
				t.Fatal("without memory the bytes are others")
			}
			memory := new(fetcher.Memory)
			for range 3 {
				b.want.Offset = 1 - b.want.Offset // a session returns only changes
				b.produce(1, strings.Repeat("x", 100<<10))
				got := b.fetch(memory)
				if b.want.Offset == 0 && !bytes.Equal(got, b.stub.Partition(b.want.TopicPartition).Bytes()) {
					t.Error("the bytes are others")
				}
				if !within(memory, got) {
					t.Error("the bytes are not in the memory lent")
				}
			}
		})
	}
}

func TestSmallResponseNeedsNoLentMemory(t *testing.T) {
	b := newBorrower(t, 17)
	b.produce(1, "short")
	memory := new(fetcher.Memory)
	if got := b.fetch(memory); len(got) == 0 || within(memory, got) {
		t.Errorf("%d bytes, in lent memory or none at all", len(got))
	}
}

// No memory is allocated for a response that is too large, or for another response.
func TestOtherResponsesArePassedOn(t *testing.T) {
	for name, head := range map[string][]byte{
		"longer than the most":       {0, 0x20, 0, 0, 0, 0, 0, 7},
		"a negative length":          {0xff, 0, 0, 0, 0, 0, 0, 7},
		"another correlation id":     {0, 8, 0, 0, 0, 0, 0, 8},
		"short":                      {0, 0, 0, 8, 0, 0, 0, 7},
		"not even a correlation id.": {0, 0, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			near, far := net.Pipe()
			defer near.Close()
			memory := new(fetcher.Memory)
			c := newLending(near, func() *lent { return &lent{memory: memory, written: func() {}} }, 1<<20)
			go func() {
				defer far.Close()
				_, _ = io.ReadFull(far, make([]byte, requestHead)) // a pipe in memory does not fail
				_, _ = far.Write(head)
			}()
			request := []byte{0, 0, 0, requestHead - 4, 0, fetchKey, 0, 17, 0, 0, 0, 7}
			if _, err := c.Write(request); err != nil {
				t.Fatal(err)
			}
			got := make([]byte, len(head))
			if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, head) {
				t.Errorf("what came is %v, %v", got, err)
			}
			if room := cap(memory.Take(1)); room > 1<<20 {
				t.Errorf("room was made for %d bytes", room)
			}
		})
	}
}

// The library waits as the source requests, also after a response in lent memory.
func TestThrottleAppliesAfterAResponseInLentMemory(t *testing.T) {
	b := newBorrower(t, 17)
	b.produce(3, strings.Repeat("x", 50<<10))
	const rest = 300 * time.Millisecond
	b.stub.Broker(1).Throttle(rest)
	begun := time.Now()
	b.fetch(new(fetcher.Memory))
	if trip := b.session.RoundTrip(); trip != 0 {
		t.Errorf("a source that limits the link seems to be %v away", trip)
	}
	b.stub.Broker(1).Throttle(0)
	b.want.Offset = 1
	b.fetch(new(fetcher.Memory))
	if took := time.Since(begun); took < rest {
		t.Errorf("two answers came within %v, without a rest of %v between them", took, rest)
	}
}

// While one connection may still write to the lent memory, the next response uses other memory, and so
// do all later ones.
func TestMemoryIsLentToOneConnection(t *testing.T) {
	memory := new(fetcher.Memory)
	before := memory.Take(100)
	l := &lent{memory: memory}
	first, second := l.room(100), l.room(100)
	if &first[0] != &before[0] || &second[0] == &first[0] {
		t.Error("the first answer is to have the memory, and the second not")
	}
	if after := memory.Take(100); &after[0] == &first[0] || &after[0] == &second[0] {
		t.Error("memory that may still be written to was lent again")
	}
}

func TestInvalidResponseReturnsAnError(t *testing.T) {
	l := &lent{memory: new(fetcher.Memory)}
	l.put(17, []byte{1, 2, 3})
	if _, err := l.answer(kmsg.NewPtrFetchResponse()); err == nil || !strings.Contains(err.Error(), "read the answer to a fetch") {
		t.Errorf("three bytes are read as an answer: %v", err)
	}
}

// TestPipelinedFetchesGetTheirOwnResponses mixes short responses, which the library reads, with long ones.
func TestPipelinedFetchesGetTheirOwnResponses(t *testing.T) {
	b := newBorrower(t, lastByName)
	const batches = 7
	for i := range batches {
		b.produce(1, strings.Repeat("x", 1+i%3*lentLeast))
	}
	var all sync.WaitGroup
	for n := range fetcher.PipelineMost {
		all.Go(func() {
			want, ask := b.want, fetcher.Ask{MaxWait: time.Second, MinBytes: 1, MaxBytes: 1, Memory: new(fetcher.Memory), Pipelined: true}
			for i := range 100 {
				want.Offset, want.MaxBytes = kafka.Offset(i*(n+1)%batches), 1
				got, err := b.session.Fetch(t.Context(), []fetcher.Want{want}, ask)
				if err != nil || len(got) != 1 {
					t.Errorf("fetch offset %d: %d partitions, %v", want.Offset, len(got), err)
					return
				}
				records := got[0].Batches
				if kafka.Offset(binary.BigEndian.Uint64(records)) != want.Offset || len(records) > lentLeast && !within(ask.Memory, records) {
					t.Errorf("the fetch of offset %d got another response, or other memory", want.Offset)
				}
			}
		})
	}
	all.Wait()
}

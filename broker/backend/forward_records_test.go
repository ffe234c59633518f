package backend

import (
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"

	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/broker/topics"
	"github.com/hawserio/hawser/cluster"
	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/store/disk"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// withCompactedTopic returns a back end with the topic t, which rejects records without a key.
func withCompactedTopic(t *testing.T) *Backend {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	metadata, err := meta.Open(t.Context(), meta.Config{Dir: t.TempDir(), NodeID: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = metadata.Close() })
	files, err := disk.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = files.Close() })
	owner := partition.NewOwner(partition.Config{}, files, metadata)
	t.Cleanup(func() { _ = owner.Close() })
	all := topics.New(topics.Env{
		Configs:  func() (_, _, _ map[string]string) { return nil, nil, nil },
		Metadata: metadata, Update: metadata.Update, Store: files, Partitions: owner, Events: event.Log(log), Logger: log,
	})
	b := New(Env{Router: &routing.Router{Self: 1, Metadata: metadata}, Metadata: metadata, Partitions: owner, Topics: topics.Visible{Topics: all}})
	spec := handler.NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 1, Configs: map[string]string{"cleanup.policy": "compact"}}
	if _, err := b.Topics.Create(t.Context(), spec); err != nil {
		t.Fatal(err)
	}
	return b
}

// forwardTwo sends a record with a key and one without a key together, and returns their results.
func forwardTwo(b *Backend) (withKey, withoutKey error) {
	done := make(chan storedOrNot, 2)
	list := []forwarded{{batch.Record{Key: []byte("k")}, done}, {batch.Record{}, done}}
	(&forwards{b: b}).send(kafka.TopicPartition{Topic: "t"}, kafka.PartitionID{Topic: b.Topics.ByName("t").ID}, list)
	return (<-done).err, (<-done).err
}

// The records of a batch come from different requests. The partition has moved to this broker while they waited.
func TestAnInvalidForwardedRecordFailsAlone(t *testing.T) {
	if good, bad := forwardTwo(withCompactedTopic(t)); good != nil || kafka.CodeOf(bad) != kafka.InvalidRecord {
		t.Errorf("the valid record has %v, the invalid one %v", good, bad)
	}
}

// After a timeout, the records stay in the log of the leader.
func TestForwardedRecordsAreNotSentAgainIfTheyMayBeStored(t *testing.T) {
	b := withCompactedTopic(t)
	for code, want := range map[kafka.ErrorCode]int32{kafka.RequestTimedOut: 1, kafka.KafkaStorageError: 1, kafka.MessageTooLarge: 3} {
		leader := &failingLeader{code: code}
		address := leader.listen(t)
		b.Router.View = seenFromOne{&cluster.Alone{Broker: cluster.Broker{ID: 2}, Image: b.Metadata.Image}}
		b.Router.Peers = peers.New(peers.Config{Address: func(int32) (string, error) { return address, nil }})
		first, second := forwardTwo(b)
		b.Router.Peers.Close()
		if got := leader.requests.Load(); got != want || kafka.CodeOf(first) != code || kafka.CodeOf(second) != code {
			t.Errorf("%s: %d requests, want %d. The records have %v and %v", code, got, want, first, second)
		}
	}
}

// seenFromOne is the view of broker 1.
type seenFromOne struct{ cluster.View }

func (seenFromOne) Self() int32 { return 1 }

// failingLeader answers every Produce request with one error code.
type failingLeader struct {
	code     kafka.ErrorCode
	requests atomic.Int32
}

func (l *failingLeader) listen(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go l.serve(conn)
		}
	}()
	return listener.Addr().String()
}

func (l *failingLeader) serve(conn net.Conn) {
	defer conn.Close()
	for {
		var size uint32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		rq := make([]byte, size)
		if _, err := io.ReadFull(conn, rq); err != nil {
			return
		}
		var resp kmsg.Response = &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: 0, MaxVersion: 8}}}
		if binary.BigEndian.Uint16(rq) == 0 {
			l.requests.Add(1)
			failed := []kmsg.ProduceResponseTopicPartition{{ErrorCode: int16(l.code)}}
			resp = &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Topic: "t", Partitions: failed}}}
		}
		resp.SetVersion(int16(binary.BigEndian.Uint16(rq[2:])))
		out := resp.AppendTo(rq[4:8:8]) // after the correlation ID
		if _, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(out))), out...)); err != nil {
			return
		}
	}
}

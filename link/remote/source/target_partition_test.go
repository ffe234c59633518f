package source

import (
	"bytes"
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// tiered is a broker that drops reads of more than some bytes, and those without time for its remote storage.
type tiered struct {
	Exchanger
	most    int32
	records batch.Batch
	fetches int
}

func (*tiered) Leaders(context.Context, string, bool) (fetcher.Leaders, error) {
	return fetcher.Leaders{List: make([]fetcher.Leader, 1)}, nil
}

func (b *tiered) Broker(context.Context, int32) (Exchanger, error) { return b, nil }

func (*tiered) Close() {}

func (b *tiered) Exchange(calls []*Call) {
	l := &leader{pipe: &pipe{cluster: &Cluster{}, offered: []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.Fetch.Int16(), MaxVersion: 11}}}}
	l.fetch(calls)
	b.fetches++
	rq, p := l.requests[0].(*kmsg.FetchRequest), kmsg.FetchResponseTopicPartition{HighWatermark: 1, LastStableOffset: 1}
	if asked := rq.Topics[0].Partitions[0]; asked.FetchOffset == 0 && rq.MaxWaitMillis > 0 && asked.PartitionMaxBytes <= b.most {
		p.RecordBatches = b.records
	}
	l.takers[0](&kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{p}}}}, nil)
}

func TestAFetchAsksTieredStorageForLess(t *testing.T) {
	records, err := batch.Filler(1, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		most          int32
		from          kafka.Offset
		size, fetches int
	}{{4 << 20, 0, len(records), 1}, {300 << 10, 0, len(records), 3}, {0, 0, 0, 6}, {4 << 20, 1, 0, 1}} {
		b := &tiered{most: c.most, records: records}
		Waves{Over: func() bool { return b.fetches > 0 }}.Run(t.Context(), 1, func(_ int, open Open) {
			remote, _ := open(b, kafka.TopicPartition{Topic: "t"}, kafka.TopicID{}, false)
			if read, _, err := remote.Fetch(c.from, kafka.ReadCommitted); err != nil || len(read) != c.size || b.fetches != c.fetches {
				t.Errorf("%+v: %d bytes after %d fetches, %v", c, len(read), b.fetches, err)
			}
		})
	}
}

func TestPartitionsShareMarkersInTheirOwnOrder(t *testing.T) {
	a, b, c := pushplan.Marker{Epoch: 1}, pushplan.Marker{Epoch: 2}, pushplan.Marker{Epoch: 3}
	var calls []*Call
	for p, markers := range [][]pushplan.Marker{{b, c}, {a, b, c}, {a, b}} {
		calls = append(calls, &Call{Partition: kafka.TopicPartition{Topic: "t", Partition: int32(p)}, Markers: markers})
	}
	got := ""
	for _, m := range markersOf(calls) {
		got += fmt.Sprint(m.ProducerEpoch, m.Topics[0].Partitions, " ")
	}
	if want := "2 [0] 1 [1 2] 3 [0] 2 [1 2] 3 [1] "; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestARequestInPiecesHasTheBytesOfTheLibrary(t *testing.T) {
	p := &pipe{format: kmsg.NewRequestFormatter(kmsg.FormatterClientID("hawser"))}
	for version := spoken[kmsg.Produce].lowest; version <= spoken[kmsg.Produce].highest+1; version++ {
		for _, topics := range [][][]int{{{70}}, {{uncopiedBytes}}, {{70, uncopiedBytes, 1 << 20}, {uncopiedBytes - 1}, {uncopiedBytes, 70}}} {
			rq := &kmsg.ProduceRequest{Version: version, Acks: -1, TimeoutMillis: 30_000}
			for n, sizes := range topics {
				topic := kmsg.ProduceRequestTopic{Topic: fmt.Sprint("t", n)}
				for i, size := range sizes {
					topic.Partitions = append(topic.Partitions,
						kmsg.ProduceRequestTopicPartition{Partition: int32(i), Records: bytes.Repeat([]byte{byte(10*n + i + 1)}, size)})
				}
				rq.Topics = append(rq.Topics, topic)
			}
			if !bytes.Equal(bytes.Join(p.encode(rq, 7), nil), p.format.AppendRequest(nil, rq, 7)) {
				t.Errorf("version %d with the sizes %v differs", version, topics)
			}
		}
	}
}

// recording is a broker that notes the first byte of each batch.
type recording struct {
	tiered
	got   []byte
	waves int
}

func (b *recording) Broker(context.Context, int32) (Exchanger, error) { return b, nil }

func (b *recording) Exchange(calls []*Call) {
	b.waves++
	for _, one := range calls[0].Batches {
		b.got = append(b.got, one[0])
	}
}

func TestBuffersReturnOnlyAfterTheirBatchesWereSent(t *testing.T) {
	const pages, pageBytes = 40, 1 << 20
	for _, batchBytes := range []int{100, pageBytes} {
		b := &recording{}
		remote, err := Alone(t.Context(), b, kafka.TopicPartition{Topic: "t"}, kafka.TopicID{}, false)
		if err != nil {
			t.Fatal(err)
		}
		var room, want []byte
		made := 0
		for n := range byte(pages) {
			room = remote.Swap(room)
			if room == nil {
				room, made = make([]byte, pageBytes), made+1
			}
			room[0], want = n, append(want, n)
			remote.Send(room[:batchBytes])
		}
		for range pages {
			remote.Landed()
		}
		if most := fetchBytes/pageBytes + 1; !bytes.Equal(b.got, want) || made > most || b.waves > pages/(most-1) {
			t.Errorf("batches of %d bytes need %d buffers and %d waves, and arrive as %v", batchBytes, made, b.waves, b.got)
		}
	}
}

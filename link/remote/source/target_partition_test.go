package source

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/plan"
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
	l := &leader{pipe: &pipe{offered: []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.Fetch.Int16(), MaxVersion: 11}}}}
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
	a, b, c := plan.Marker{Epoch: 1}, plan.Marker{Epoch: 2}, plan.Marker{Epoch: 3}
	var calls []*Call
	for p, markers := range [][]plan.Marker{{b, c}, {a, b, c}, {a, b}} {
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

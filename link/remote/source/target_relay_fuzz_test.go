package source

import (
	"reflect"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
)

func FuzzRelayedAppends(f *testing.F) {
	calls := []*Call{{Partition: kafka.TopicPartition{Topic: "t", Partition: 3},
		Appends: []Append{{Base: 7, Batch: make(batch.Batch, batch.HeaderSize), Awaited: true}, {Base: 8, Markers: pushplan.Markers(8, 1, 2, 5, 0)}}}}
	if broker, _, got, err := decodeAppends(encodeAppends(2, calls)); err != nil || broker != 2 || !reflect.DeepEqual(got, calls) {
		f.Fatalf("broker %d, calls %v, error %v", broker, got, err)
	}
	f.Add(encodeAppends(2, calls))
	f.Add(encodeDone([]*Call{{Done: 3}}))
	f.Fuzz(func(t *testing.T, body []byte) {
		if c := *calls[0]; decodeDone(body, []*Call{&c}) == nil && c.Done > len(c.Appends) {
			t.Errorf("%d of 2 appends are done", c.Done)
		}
		_, limit, got, err := decodeAppends(body)
		if err != nil {
			return
		}
		for _, c := range got {
			if next := c.nextAppends(); limit > relayTimeMax || (len(next.Batches) == 0) == (len(next.Markers) == 0) {
				t.Errorf("%d batches and %d markers for %v", len(next.Batches), len(next.Markers), limit)
			}
		}
	})
}

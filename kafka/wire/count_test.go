package wire_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka/wire"
)

// produceBody is a Produce request's body of topics with so many partitions each.
func produceBody(version int16, topics, partitions int) []byte {
	rq := kmsg.NewPtrProduceRequest()
	rq.SetVersion(version)
	rq.TransactionID = kmsg.StringPtr("tx")
	rq.Acks, rq.TimeoutMillis = -1, 1000
	for range topics {
		t := kmsg.NewProduceRequestTopic()
		t.Topic, t.TopicID = "orders", [16]byte{1}
		for p := range partitions {
			one := kmsg.NewProduceRequestTopicPartition()
			one.Partition = int32(p)
			one.Records = make([]byte, 300)
			if p%3 == 0 {
				one.Records = nil
			}
			t.Partitions = append(t.Partitions, one)
		}
		rq.Topics = append(rq.Topics, t)
	}
	var body []byte
	if rq.IsFlexible() {
		body = append(body, 1, 7, 2, 'a', 'b') // the header's tagged fields: one
	}
	return rq.AppendTo(body)
}

func TestARequestIsMeasuredBeforeItIsDecoded(t *testing.T) {
	for version := range kmsg.NewPtrProduceRequest().MaxVersion() + 1 {
		rq := &kmsg.ProduceRequest{Version: version}
		body := produceBody(version, 3, 5)
		want := 18
		if rq.IsFlexible() {
			want++
		}
		if size, err := wire.Measure(rq, body, 100); err != nil || size.Elements != want {
			t.Errorf("version %d: %+v, %v", version, size, err)
		}
		if size, _ := wire.Measure(rq, body, 5); size.Elements <= 5 {
			t.Errorf("version %d is within a limit of 5: %+v", version, size)
		}
		for cut := range body {
			if _, err := wire.Measure(rq, body[:cut], 100); !errors.Is(err, wire.ErrMalformed) {
				t.Fatalf("version %d cut to %d bytes of %d passes", version, cut, len(body))
			}
		}
	}
}

// FuzzMeasure looks for bytes that decode to more elements than were counted.
func FuzzMeasure(f *testing.F) {
	for _, version := range []int16{0, 3, 9, 12, 13} {
		f.Add(produceBody(version, 2, 2), version)
	}
	f.Fuzz(func(t *testing.T, body []byte, version int16) {
		rq := &kmsg.ProduceRequest{Version: version}
		if version < 0 || version > rq.MaxVersion() {
			return
		}
		size, err := wire.Measure(rq, body, 1000)
		if err != nil || size.Elements > 1000 || wire.Decode(rq, body) != nil {
			return
		}
		for _, topic := range rq.Topics {
			size.Elements -= 1 + len(topic.Partitions)
		}
		if size.Elements < 0 {
			t.Fatalf("version %d has %d elements more than were counted", version, -size.Elements)
		}
	})
}

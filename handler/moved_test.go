package handler

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// askDuringMove sends a request whose response waits behind others until partition 0 of the topic is released.
func askDuringMove[Resp kmsg.Response](w *world, topic string, version int16, rq kmsg.Request) Resp {
	w.t.Helper()
	row := *w.table[rq.Key()]
	handle := row.handle
	row.handle = func(ctx context.Context, c *call, rq kmsg.Request) (kmsg.Response, error) {
		resp, err := handle(ctx, c, rq)
		if _, err := w.owner.Release([]kafka.PartitionID{{Topic: w.Topics.ByName(topic).ID}}); err != nil {
			w.t.Error(err)
		}
		return resp, err
	}
	w.table[rq.Key()] = &row
	return ask[Resp](w.serve().dial(), version, rq)
}

// A move syncs all that was appended. After an error, a producer would write its records twice, and a consumer would repeat old commits.
func TestRequestsInFlightSucceedWhenThePartitionMoves(t *testing.T) {
	start := func() *world {
		w := newFullWorld(t, func(_ *world, d *Deps) { d.CommitFirst = true })
		w.make("t", 1, nil)
		return w
	}
	produced := askDuringMove[*kmsg.ProduceResponse](start(), "t", 9, produceRequest(t, "t", -1, rawBatch(t, 1, noProducer())))
	if code := kafka.ErrorCode(produced.Topics[0].Partitions[0].ErrorCode); code != kafka.None {
		t.Errorf("records that have moved with their partition got %v", code)
	}
	rq := kmsg.NewPtrOffsetCommitRequest()
	rq.Group, rq.Generation = "g", -1
	rq.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1}}}}
	committed := askDuringMove[*kmsg.OffsetCommitResponse](start(), kafka.ConsumerOffsetsTopic, 8, rq)
	if code := kafka.ErrorCode(committed.Topics[0].Partitions[0].ErrorCode); code != kafka.None {
		t.Errorf("an offset that has moved with its group got %v", code)
	}
}

package handler

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/clients/forward"
	"github.com/hawserio/hawser/meta"
)

// unansweredWait is how long a forwarded batch with acks=0 may take at least. Its client sends no useful timeout.
const unansweredWait = 30 * time.Second

// awaited is a forwarded batch, with its part of the response.
type awaited struct {
	batch            *forward.Batch
	end              func(error) error // see batchOrder.begin
	topic, partition int
}

// forward sends the batches for topics that forward to their source. It does not wait for the results, so the next request can follow.
func (w *producing) forward(ctx context.Context) {
	if w.rq.TransactionID != nil || !w.anyTopic(w.forwards) {
		return
	}
	defer w.call.waiting()()
	var batches []*forward.Batch
	w.forwarded = map[*kmsg.ProduceRequestTopicPartition]*forward.Batch{}
	w.eachTopic(func(t *meta.Topic, in *kmsg.ProduceRequestTopic) {
		for i := 0; i < len(in.Partitions) && w.forwards(t); i++ {
			p := &in.Partitions[i]
			if _, err := w.open(t, p.Partition); err != nil || w.checkRecords(p.Records) != nil {
				continue // the usual path finds the error again
			}
			b := &forward.Batch{To: kafka.PartitionID{Topic: t.ID, Partition: p.Partition}, Records: p.Records}
			w.forwarded[p], b.Refused = b, w.order().admit(b.To, b.Records, true, w.conn.waitForEarlier)
			if b.Refused == nil {
				batches = append(batches, b)
			}
		}
	})
	least := moveWait
	if w.rq.Acks == 0 {
		least = unansweredWait
	}
	w.Clients.Forward(ctx, forward.Write{Client: w.conn.forwardingNumber(), AcksAll: w.rq.Acks == -1,
		Deadline: time.Now().Add(max(time.Until(w.deadline), least))}, batches)
}

// forwardingNumber numbers only the connections that forward, so that they spread evenly over those to the source.
func (c *conn) forwardingNumber() uint32 {
	if c.forwarding == 0 {
		c.forwarding = c.server.forwarding.Add(1)
	}
	return c.forwarding
}

// expect leaves a partition of the current topic to awaitForwarded.
func (w *producing) expect(b *forward.Batch, at int) {
	if w.rq.Acks == 0 {
		w.first = cmp.Or(w.first, b.Refused)
		return
	}
	w.awaited = append(w.awaited, awaited{b, w.order().begin(b.To, b.Records), len(w.resp.Topics), at})
	b.Records = nil
}

// awaitForwarded adds the results of the forwarded batches to the response.
func (w *producing) awaitForwarded(ctx context.Context) {
	for _, a := range w.awaited {
		out := &w.resp.Topics[a.topic].Partitions[a.partition]
		answer, err := a.batch.Wait(ctx)
		out.BaseOffset, out.LogAppendTime, out.LogStartOffset = answer.BaseOffset, answer.LogAppendTime, answer.LogStartOffset
		if err = a.end(err); err != nil {
			w.fail(out, a.batch.To, w.Partition(a.batch.To), err)
		}
	}
}

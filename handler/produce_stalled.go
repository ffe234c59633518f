package handler

import (
	"context"
	"errors"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/partition"
)

// This file has the part of Produce for a store that makes nothing durable. Records that were appended then would time out, and be appended again
// with each retry. A refusal at once would use up the retries of clients that count them. So a request waits before its append.

const (
	// stalledPause is how often a waiting request looks at the store.
	stalledPause = 50 * time.Millisecond
	// stalledMarginMax is how long before its timeout a request is refused, so that its client knows that nothing was appended. A short timeout
	// has a tenth.
	stalledMarginMax = time.Second
	// stalledShare is the part of queued.max.request.bytes that waiting requests can keep. The other requests need the rest.
	stalledShare = 4
)

// stalledWait is the part of a produce request that concerns a hanging store.
type stalledWait struct {
	until   time.Time              // when the request is refused
	refused []*partition.Partition // they have appended nothing
	early   bool                   // it was refused because it could not keep its records, so its response waits instead
	gone    bool                   // its client has closed the connection
}

func newStalledWait(arrived time.Time, timeout time.Duration) stalledWait {
	return stalledWait{until: arrived.Add(timeout - min(timeout/10, stalledMarginMax))}
}

// append appends a batch, and waits first if the store hangs.
func (w *producing) append(ctx context.Context, p *partition.Partition, records []byte,
	confirm func(kafka.ProducerID, int16) error) (partition.Appended, error) {
	if w.order().followsRefused(p.ID(), w.arrived) {
		return partition.Appended{}, kafka.Errorf(kafka.NotEnoughReplicas, "An earlier batch was not stored, because the storage of the broker "+
			"hangs. Send all unacknowledged batches again, in order.")
	}
	done, err := p.Append(ctx, batch.Batches(records), confirm)
	for errors.Is(err, partition.ErrStalled) && w.awaitWithRecords(ctx, p) {
		done, err = p.Append(ctx, batch.Batches(records), confirm)
	}
	if errors.Is(err, partition.ErrStalled) { // the store can return before the producer's next batch is handled
		w.order().sendBack(p.ID(), records)
		w.order().refuse(p.ID())
		w.stalled.refused = append(w.stalled.refused, p)
	}
	return done, err
}

// awaitWithRecords reports whether the store has moved in time. No later request of the connection is handled meanwhile.
func (w *producing) awaitWithRecords(ctx context.Context, p *partition.Partition) bool {
	if w.rq.Acks == 0 || w.conn == nil || len(w.stalled.refused) > 0 {
		return false
	}
	bytes := max(w.conn.held.bytes, int64(w.size))
	if !w.stalledMemory.TryAcquire(bytes) {
		w.stalled.early = true
		return false
	}
	defer w.stalledMemory.Release(bytes)
	defer w.call.waiting()()
	if !w.awaitStore(ctx, p) {
		w.stalled.gone = w.conn.ahead.gone.Load()
		return false
	}
	w.deadline = time.Now().Add(time.Duration(w.rq.TimeoutMillis) * time.Millisecond) // as in Kafka, the wait for a sync counts from the append
	return true
}

// awaitStore reports whether the stall of a partition has ended while the client still waits.
func (w *producing) awaitStore(ctx context.Context, p *partition.Partition) bool {
	for time.Now().Before(w.stalled.until) {
		select {
		case <-ctx.Done():
			return false
		case <-w.stopping:
			return false
		case <-time.After(min(stalledPause, time.Until(w.stalled.until))):
		}
		if w.conn.ahead.gone.Load() {
			return false
		}
		if !p.Stalled() {
			return true
		}
	}
	return false
}

// finishRefused runs just before the response is sent.
func (w *producing) finishRefused(ctx context.Context) {
	if w.stalled.early {
		w.awaitStore(ctx, w.stalled.refused[0])
	}
	for _, p := range w.stalled.refused {
		w.order().answerRefused(p.ID(), time.Now())
	}
}

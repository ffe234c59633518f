package txn

import (
	"context"
	"errors"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// InitProducerID returns the id and epoch of a producer. For a transactional id, it fences the previous producer and aborts its open
// transaction.
func (c *Coordinator) InitProducerID(ctx context.Context, rq *kmsg.InitProducerIDRequest) *kmsg.InitProducerIDResponse {
	resp := rq.ResponseKind().(*kmsg.InitProducerIDResponse)
	who, code := c.initProducer(ctx, rq)
	if code == kafka.ProducerFenced && rq.Version < 4 {
		code = kafka.InvalidProducerEpoch // older clients do not know the other error
	}
	resp.ErrorCode, resp.ProducerID, resp.ProducerEpoch = int16(code), int64(kafka.NoProducerID), noEpoch
	if code == kafka.None {
		resp.ProducerID, resp.ProducerEpoch = int64(who.producer), who.epoch
	}
	return resp
}

func (c *Coordinator) initProducer(ctx context.Context, rq *kmsg.InitProducerIDRequest) (identity, kafka.ErrorCode) {
	if rq.TransactionalID == nil {
		id, err := c.env.IDs.Next(ctx)
		if err != nil {
			return identity{}, kafka.CoordinatorNotAvailable
		}
		return identity{id, 0}, kafka.None
	}
	timeout := time.Duration(rq.TransactionTimeoutMillis) * time.Millisecond
	switch code := c.table.Serves(*rq.TransactionalID); {
	case code != kafka.None:
		return identity{}, code
	case *rq.TransactionalID == "" || len(*rq.TransactionalID) > idMax:
		return identity{}, kafka.InvalidRequest
	case timeout <= 0 || timeout > c.config().MaxTimeout:
		return identity{}, kafka.InvalidTransactionTimeout
	}
	var expected *identity
	if rq.Version >= 3 && rq.ProducerID != int64(kafka.NoProducerID) {
		expected = &identity{kafka.ProducerID(rq.ProducerID), rq.ProducerEpoch}
		if c.arrives(*rq.TransactionalID, *expected) {
			return c.initArrived(ctx, *rq.TransactionalID, *expected, rq.TransactionTimeoutMillis)
		}
	}
	fresh, err := c.freshFor(ctx, *rq.TransactionalID)
	if err != nil {
		return identity{}, kafka.CoordinatorNotAvailable
	}
	e, code := c.table.Enter(*rq.TransactionalID)
	if code != kafka.None {
		return identity{}, code
	}
	if expected == nil {
		e.arrival = arrival{}
	}
	who, end, code := c.initEntry(ctx, e, rq.TransactionTimeoutMillis, expected, fresh)
	c.leave(e)
	if code != kafka.None {
		return identity{}, code
	}
	return who, c.whenSynced(ctx, e, end)
}

// freshFor reserves a producer id if the transactional id needs one. No lock is held meanwhile.
func (c *Coordinator) freshFor(ctx context.Context, id string) (kafka.ProducerID, error) {
	if e, _ := c.table.Find(id); e != nil {
		needed := e.t.exhausted()
		c.leave(e)
		if !needed {
			return kafka.NoProducerID, nil
		}
	}
	return c.env.IDs.Next(ctx)
}

// initEntry decides and writes. The entry is locked.
func (c *Coordinator) initEntry(ctx context.Context, e *entry, timeoutMs int32, expected *identity,
	fresh kafka.ProducerID) (identity, kafka.Offset, kafka.ErrorCode) {
	t := e.t
	if t.state == Dead {
		if fresh == kafka.NoProducerID {
			return identity{}, 0, kafka.ConcurrentTransactions // it expired meanwhile, so the client must retry
		}
		t = newTransaction(e.ID, fresh)
	}
	next, fenced, decided := t.decideInit(timeoutMs, expected, fresh, time.Now().UnixMilli())
	if decided != kafka.None {
		return identity{}, 0, decided
	}
	if err := c.write(ctx, e, &next); err != nil {
		return identity{}, 0, code(err)
	}
	if fenced {
		c.finish(e)
		return identity{}, 0, kafka.ConcurrentTransactions // the client retries after the abort
	}
	return identity{e.t.producer, e.t.epoch}, e.End, kafka.None
}

func (c *Coordinator) whenSynced(ctx context.Context, e *entry, end kafka.Offset) kafka.ErrorCode {
	if err := e.shard.Synced(ctx, end); err != nil {
		return code(err)
	}
	return kafka.None
}

// EndTxn commits or aborts a transaction. When it responds, the decision is durable and the markers are written, also for offsets.
func (c *Coordinator) EndTxn(ctx context.Context, rq *kmsg.EndTxnRequest) *kmsg.EndTxnResponse {
	resp := rq.ResponseKind().(*kmsg.EndTxnResponse)
	version := int16(1)
	if rq.Version >= 5 {
		version = 2
	}
	who, end := identity{kafka.ProducerID(rq.ProducerID), rq.ProducerEpoch}, c.endTxn
	if c.arrives(rq.TransactionalID, who) {
		end = c.endArrived
	}
	who, code := end(ctx, rq.TransactionalID, who, rq.Commit, version)
	if code == kafka.ProducerFenced && rq.Version < 2 {
		code = kafka.InvalidProducerEpoch
	}
	resp.ErrorCode, resp.ProducerID, resp.ProducerEpoch = int16(code), int64(kafka.NoProducerID), noEpoch
	if code == kafka.None {
		resp.ProducerID, resp.ProducerEpoch = int64(who.producer), who.epoch
	}
	return resp
}

func (c *Coordinator) endTxn(ctx context.Context, id string, who identity, commit bool, version int16) (identity, kafka.ErrorCode) {
	e, bad := c.find(id)
	if bad != kafka.None {
		return identity{}, bad
	}
	fresh := kafka.NoProducerID
	if version >= 2 && e.t.exhausted() {
		c.leave(e) // no lock is held while a producer id is reserved
		var err error
		if fresh, err = c.env.IDs.Next(ctx); err != nil {
			return identity{}, kafka.CoordinatorNotAvailable
		}
		e, bad = c.find(id)
		if bad != kafka.None {
			return identity{}, bad
		}
	}
	next, changed, decided := e.t.decideEnd(who, commit, version, fresh, time.Now().UnixMilli())
	if !commit && decided == kafka.InvalidTxnState && e.turnedAway != nil && *e.turnedAway == who {
		// It aborts the transaction that could not begin, and not the last one. The error would end the producer.
		c.leave(e)
		return who, kafka.None
	}
	if decided == kafka.None && changed {
		if err := c.write(ctx, e, &next); err != nil {
			decided = code(err)
		} else {
			c.finish(e)
		}
	}
	answer, end, done := e.t.answer(), e.End, e.done
	c.leave(e)
	if decided != kafka.None {
		return identity{}, decided
	}
	if code := c.whenSynced(ctx, e, end); code != kafka.None {
		return identity{}, code
	}
	c.finished(ctx, done)
	return answer, kafka.None
}

// find returns the locked entry of a client's transactional id.
func (c *Coordinator) find(id string) (*entry, kafka.ErrorCode) {
	e, code := c.table.Find(id)
	switch {
	case code != kafka.None:
		return nil, code
	case id == "":
		return nil, kafka.InvalidRequest
	case e != nil && e.t.state != Dead:
		return e, kafka.None
	case e != nil: // InitProducerId is about to initialize it
		c.leave(e)
	}
	return nil, kafka.InvalidProducerIDMapping
}

// markersTime bounds the writing of markers for another broker. It is shorter than that broker's patience, which is 10 s.
const markersTime = 5 * time.Second

// WriteTxnMarkers writes markers to partitions of this broker for another coordinator, or for an administrator who ends a hanging
// transaction. All markers are written before it waits for the disk.
func (c *Coordinator) WriteTxnMarkers(ctx context.Context, rq *kmsg.WriteTxnMarkersRequest) *kmsg.WriteTxnMarkersResponse {
	resp := rq.ResponseKind().(*kmsg.WriteTxnMarkersResponse)
	var partitions []kafka.TopicPartition
	var markers []marking
	for _, asked := range rq.Markers {
		m := marking{id: kafka.ProducerID(asked.ProducerID), epoch: asked.ProducerEpoch, marker: batch.Abort,
			coordinator: asked.CoordinatorEpoch}
		if asked.Committed {
			m.marker = batch.Commit
		}
		for _, t := range asked.Topics {
			for _, p := range t.Partitions {
				partitions, markers = append(partitions, kafka.TopicPartition{Topic: t.Topic, Partition: p}), append(markers, m)
			}
		}
	}
	// If a coordinator gets no response in time, it sends its markers again. A marker of the first request must not be written after
	// that, because it could end the producer's next transaction.
	ctx, cancel := context.WithTimeout(ctx, markersTime)
	defer cancel()
	codes := make([]kafka.ErrorCode, len(partitions))
	c.markAll(ctx, partitions, func(i int) marking { return markers[i] }, func(i int, err error) {
		codes[i] = kafka.CodeOf(err)
		if errors.Is(err, context.DeadlineExceeded) {
			codes[i] = kafka.RequestTimedOut
		}
	})
	next := 0
	for _, asked := range rq.Markers {
		answer := kmsg.NewWriteTxnMarkersResponseMarker()
		answer.ProducerID = asked.ProducerID
		for _, t := range asked.Topics {
			topic := kmsg.NewWriteTxnMarkersResponseMarkerTopic()
			topic.Topic = t.Topic
			for _, p := range t.Partitions {
				one := kmsg.NewWriteTxnMarkersResponseMarkerTopicPartition()
				one.Partition, one.ErrorCode = p, int16(codes[next])
				topic.Partitions = append(topic.Partitions, one)
				next++
			}
			answer.Topics = append(answer.Topics, topic)
		}
		resp.Markers = append(resp.Markers, answer)
	}
	return resp
}

package handler

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/cluster"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/clients/forward"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Produce, key 0, versions 3-13 (0-2 are listed and rejected with UNSUPPORTED_VERSION).
//
//	acks -1 responds when the records are synced. After the timeout, it returns REQUEST_TIMED_OUT, and the records stay.
//	While the store makes nothing durable, a request waits before its append, and gets NOT_ENOUGH_REPLICAS shortly before its timeout.
//	acks 1 responds after the append, or like -1 with Deps.CommitFirst. acks 0 has no response. An error then closes the
//	connection, so that the client asks for metadata again.
//	A partition must have exactly one batch, in format 2. Mirror topics reject it with INVALID_REQUEST.
//	v7 zstd. v8 messages beside the error codes, and which records of a batch are wrong (KIP-467). v9 flexible encoding.
//	v10 the new leader in the response (KIP-951). v11 TRANSACTION_ABORTABLE, v12 adds the partition to the
//	transaction by itself (KIP-890). v13 topic ids.
func produce(ctx context.Context, c *call, rq *kmsg.ProduceRequest) (kmsg.Response, error) {
	w := &producing{call: c, rq: rq, resp: kmsg.NewPtrProduceResponse()}
	timeout := time.Duration(rq.TimeoutMillis) * time.Millisecond
	w.deadline, w.stalled = time.Now().Add(timeout), newStalledWait(c.arrived, timeout)
	refused := w.refuseAll()
	if refused == nil {
		w.awaitMove(ctx)
		w.forward(ctx)
		w.enlist(ctx)
	}
	for i := range rq.Topics {
		w.topic(ctx, &rq.Topics[i], refused)
	}
	if rq.Acks == 0 {
		return nil, w.first
	}
	if w.stalled.gone {
		return nil, io.EOF // and the requests behind it are dropped too
	}
	if rq.Acks != -1 && !c.CommitFirst {
		w.waiting = nil
	}
	if len(w.waiting)+len(w.awaited)+len(w.stalled.refused) > 0 {
		// The records of the request are in the log or were copied, so its memory is not needed while it waits.
		millis := rq.TimeoutMillis
		w.rq, w.forwarded = nil, nil
		c.finish = func(ctx context.Context) {
			w.await(ctx, millis)
			w.awaitForwarded(ctx)
			w.finishRefused(ctx)
		}
	}
	return w.resp, nil
}

// producing is the state of one request.
type producing struct {
	*call
	rq      *kmsg.ProduceRequest
	resp    *kmsg.ProduceResponse
	waiting []unsynced
	first   error // over all partitions, for acks=0
	// deadline is when the client gives up, by the system clock, which contexts use.
	deadline time.Time
	stalled  stalledWait
	// forwarded has the batches that were meant for the sources of their topics.
	forwarded map[*kmsg.ProduceRequestTopicPartition]*forward.Batch
	awaited   []awaited
}

// unsynced is an append that acks=-1 waits for, with its part of the response.
type unsynced struct {
	p                *partition.Partition
	next             kafka.Offset
	topic, partition int
}

// refuseAll returns an error that applies to the whole request.
func (w *producing) refuseAll() error {
	switch {
	case w.version < 3:
		return kafka.Errorf(kafka.UnsupportedVersion, "Produce versions 0 to 2 are not supported. Use a client of Kafka 0.11 or newer.")
	case w.rq.Acks < -1 || w.rq.Acks > 1:
		return kafka.Errorf(kafka.InvalidRequiredAcks, "Invalid required acks %d: it must be -1, 0 or 1.", w.rq.Acks)
	case w.rq.TransactionID != nil && !w.allowed(kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTransactionalId, *w.rq.TransactionID):
		return kafka.Errorf(kafka.TransactionalIDAuthorizationFailed, "Not authorized to use transactional id '%s'.", *w.rq.TransactionID)
	case w.rq.TransactionID == nil && w.transactional():
		return kafka.Errorf(kafka.TransactionalIDAuthorizationFailed, "The request has transactional records but no transactional id.")
	}
	return nil
}

// transactional reports whether any batch of the request is part of a transaction.
func (w *producing) transactional() bool {
	for _, topic := range w.rq.Topics {
		for _, p := range topic.Partitions {
			if b, _, err := batch.Split(p.Records); err == nil && b.IsTransactional() {
				return true
			}
		}
	}
	return false
}

func (w *producing) topic(ctx context.Context, in *kmsg.ProduceRequestTopic, refused error) {
	out := kmsg.NewProduceResponseTopic()
	out.Topic, out.TopicID = in.Topic, in.TopicID
	t, err := w.writable(in)
	if refused != nil {
		err = refused
	}
	for i := range in.Partitions {
		out.Partitions = append(out.Partitions, w.partition(ctx, t, &in.Partitions[i], err, i))
	}
	w.resp.Topics = append(w.resp.Topics, out)
}

// writable returns the topic if the caller may write to it.
func (w *producing) writable(in *kmsg.ProduceRequestTopic) (*meta.Topic, error) {
	t, err := w.topicOf(in.Topic, in.TopicID, w.namingFrom(13))
	name := in.Topic
	if t != nil {
		name = t.Name
	}
	switch {
	case name != "" && !w.topicAllowed(kmsg.ACLOperationWrite, name):
		return nil, topicDenied(name)
	case err != nil:
		return nil, err
	case kafka.IsInternal(name) && w.from.ID != "__admin_client":
		return nil, kafka.Errorf(kafka.InvalidTopicException, "Cannot append to internal topic %s", name)
	}
	return t, nil
}

func (w *producing) partition(ctx context.Context, t *meta.Topic, in *kmsg.ProduceRequestTopicPartition, err error,
	at int) kmsg.ProduceResponseTopicPartition {
	out := kmsg.NewProduceResponseTopicPartition()
	out.Partition, out.BaseOffset = in.Partition, -1
	var p *partition.Partition
	var done partition.Appended
	if sent := w.forwarded[in]; sent != nil && !sent.Local {
		w.expect(sent, at)
		return out
	}
	if err == nil {
		err = w.sendHome(t, in)
	}
	if err == nil {
		p, err = w.open(t, in.Partition)
	}
	if err == nil {
		err = w.checkRecords(in.Records)
	}
	if err == nil {
		err = w.order().admit(p.ID(), in.Records, false, w.conn.waitForEarlier)
	}
	if err == nil && !w.stalled.gone && !plantedLoss(p, in.Records) {
		done, err = w.append(ctx, p, in.Records, w.confirm(ctx, t, in.Partition))
	}
	if w.stalled.gone {
		return out
	}
	w.noteResult(t, in, err)
	if err != nil {
		id := kafka.PartitionID{Partition: in.Partition}
		if t != nil {
			id.Topic = t.ID
		}
		w.fail(&out, id, p, w.retriable(ctx, t, in, err))
		return out
	}
	out.BaseOffset, out.LogAppendTime, out.LogStartOffset = int64(done.Base), done.LogAppendTime, int64(done.LogStart)
	w.waiting = append(w.waiting, unsynced{p, done.Next, len(w.resp.Topics), at})
	return out
}

var lossPlanted atomic.Bool

// plantedLoss is true for one batch of one record, if that fault is planted. The batch is then acknowledged but not appended.
func plantedLoss(p *partition.Partition, b batch.Batch) bool {
	return plant.On("acknowledged-record-lost") && b.Count() == 1 && !b.IsTransactional() && p.Offsets().LogEnd == 0 && !lossPlanted.Swap(true)
}

// fail writes an error into the response of a partition.
func (w *producing) fail(out *kmsg.ProduceResponseTopicPartition, id kafka.PartitionID, p *partition.Partition, err error) {
	out.ErrorCode, out.ErrorMessage = code(err), kafka.MessageOf(err)
	out.BaseOffset, out.LogAppendTime, out.LogStartOffset = -1, -1, -1
	switch kafka.CodeOf(err) {
	case kafka.OutOfOrderSequenceNumber, kafka.InvalidProducerEpoch: // these errors are about the log
		out.LogStartOffset = logStartOf(p)
	}
	if bad, ok := errors.AsType[*partition.InvalidRecords](err); ok { // encoded from v8 on
		for _, r := range bad.Records {
			record := kmsg.NewProduceResponseTopicPartitionErrorRecord()
			record.RelativeOffset, record.ErrorMessage = r.Index, kmsg.StringPtr(r.Message)
			out.ErrorRecords = append(out.ErrorRecords, record)
		}
	}
	if w.version >= 10 && kafka.CodeOf(err) == kafka.NotLeaderForPartition {
		w.tellLeader(out, id, p)
	}
	if kafka.CodeOf(err) == kafka.UnknownServerError {
		w.Logger.Error("append failed", "partition", out.Partition, "err", err)
	}
	if w.first == nil {
		w.first = err
	}
}

// tellLeader names the broker to send the records to (KIP-951).
func (w *producing) tellLeader(out *kmsg.ProduceResponseTopicPartition, id kafka.PartitionID, p *partition.Partition) {
	leader, epoch, ok := w.leader(id, p)
	if !ok {
		return
	}
	out.CurrentLeader.LeaderID, out.CurrentLeader.LeaderEpoch = leader.id, epoch
	if !slices.ContainsFunc(w.resp.Brokers, func(b kmsg.ProduceResponseBroker) bool { return b.NodeID == leader.id }) {
		b := kmsg.NewProduceResponseBroker()
		b.NodeID, b.Host, b.Port, b.Rack = leader.id, leader.host, leader.port, leader.rack
		w.resp.Brokers = append(w.resp.Brokers, b)
	}
}

// logStartOf returns the log start offset of a partition, -1 if there is no partition.
func logStartOf(p *partition.Partition) int64 {
	if p == nil {
		return -1
	}
	return int64(p.ConsumerOffsets().LogStart)
}

// checkRecords makes the checks that depend on the version of the request. The partition makes the others.
func (w *producing) checkRecords(records []byte) error {
	if len(records) == 0 {
		return kafka.Errorf(kafka.InvalidRecord, "Produce requests with version %d must have exactly one record batch per partition",
			w.version)
	}
	first, rest, err := batch.Split(records)
	var old batch.ErrMagic
	switch {
	case errors.As(err, &old):
		return kafka.Errorf(kafka.InvalidRecord,
			"Produce requests with version %d are only allowed to contain record batches with magic version 2", w.version)
	case errors.Is(err, batch.ErrShort):
		return kafka.Errorf(kafka.InvalidRecord, "Record batch is incomplete: only %d bytes were received.", len(records))
	case errors.Is(err, batch.ErrHeader):
		return kafka.Errorf(kafka.InvalidRecord, "Record batch is not accepted: %v.", err)
	case errors.Is(err, batch.ErrCodec):
		return kafka.Errorf(kafka.UnsupportedCompressionType, "Record batch is not accepted: %v.", err)
	case err != nil:
		return kafka.Errorf(kafka.CorruptMessage, "Record batch is corrupt: %v.", err)
	case len(rest) > 0:
		return kafka.Errorf(kafka.InvalidRecord,
			"Produce requests with version %d are only allowed to contain exactly one record batch per partition", w.version)
	case w.version < 7 && first.Codec() == batch.CodecZstd:
		return kafka.Errorf(kafka.UnsupportedCompressionType,
			"Produce requests with version %d are not allowed to use ZStandard compression", w.version)
	}
	return nil
}

// enlist adds all partitions of the request to its transaction at once (v12). Errors are reported later, when each partition is
// confirmed.
func (w *producing) enlist(ctx context.Context) {
	if w.version < 12 || w.away || w.Transactions == nil || w.rq.TransactionID == nil {
		return
	}
	var list []kafka.TopicPartition
	var first batch.Batch
	for i := range w.rq.Topics {
		t, err := w.writable(&w.rq.Topics[i])
		if err != nil {
			continue
		}
		for _, p := range w.rq.Topics[i].Partitions {
			if b, _, err := batch.Split(p.Records); err == nil && b.IsTransactional() && has(t, p.Partition) {
				first = b
				list = append(list, kafka.TopicPartition{Topic: t.Name, Partition: p.Partition})
			}
		}
	}
	if len(list) > 1 {
		_ = w.Transactions.Enlist(ctx, *w.rq.TransactionID, list, first.ProducerID(), first.ProducerEpoch())
	}
}

// confirm returns the function that asks the coordinator about a transactional batch, nil if there is no coordinator (rule P2).
func (w *producing) confirm(ctx context.Context, t *meta.Topic, number int32) func(kafka.ProducerID, int16) error {
	if w.Transactions == nil || w.rq.TransactionID == nil {
		return nil
	}
	mode := EnlistBefore
	if w.version >= 12 {
		mode = EnlistImplicit
	}
	return func(id kafka.ProducerID, epoch int16) error {
		tp := kafka.TopicPartition{Topic: t.Name, Partition: number}
		w.ensureTransactionLog(ctx, *w.rq.TransactionID)
		return w.abortableFrom(11, w.Transactions.Confirm(ctx, *w.rq.TransactionID, tp, id, epoch, mode))
	}
}

// await waits until all appended records are synced, at most for the timeout of the request.
func (w *producing) await(ctx context.Context, millis int32) {
	ctx, cancel := context.WithDeadline(ctx, w.deadline)
	defer cancel()
	for _, u := range w.waiting {
		err := cluster.WaitSynced(ctx, u.p, u.next)
		if err == nil {
			continue
		}
		if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
			err = kafka.Errorf(kafka.RequestTimedOut, "The records were appended but not synced to disk within %d ms.", millis)
		}
		w.fail(&w.resp.Topics[u.topic].Partitions[u.partition], u.p.ID(), u.p, err)
	}
}

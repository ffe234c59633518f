package handler

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// This file lets idempotent producers of librdkafka survive a failback (ADR 0040).
//
// The source remembers their sequence numbers from before the outage, and answers OUT_OF_ORDER_SEQUENCE_NUMBER. Other libraries then begin a
// new epoch, but librdkafka ends. It begins one after UNKNOWN_PRODUCER_ID, provided that this is the first error of the batch.

// A producer that reads the metadata seekingRequests times, each within seekingPause of the last, has got its error from another broker.
const (
	seekingRequests = 4
	seekingPause    = 5 * time.Second
)

// returningProducer is what a connection knows of such a producer.
type returningProducer struct {
	wrote    bool                 // it has written since it was last told to begin an epoch
	failed   map[producerKey]bool // the last batch has got an error
	asked    time.Time            // for the metadata
	askedRun int
}

// isKept reports whether a Metadata request still gets this cluster's brokers. An idle producer must send its next batch here, to get its error.
func (r *returningProducer) isKept() bool {
	if time.Since(r.asked) > seekingPause {
		r.askedRun = 0
	}
	r.asked = time.Now()
	r.askedRun++
	r.wrote = r.wrote && r.askedRun < seekingRequests
	return r.wrote
}

// mayReturn reports whether a batch is from such a producer.
func (w *producing) mayReturn(records []byte) bool {
	return w.course.OneWay && w.from.Librdkafka && w.rq.TransactionID == nil && w.checkRecords(records) == nil &&
		batch.Batch(records).ProducerID() != kafka.NoProducerID
}

// hasLeft reports whether such a producer has written its last batch to a topic. During a switch, that holds for all topics at once. Otherwise,
// one that is still writable would use up the first sequence numbers of the new epoch.
func (w *producing) hasLeft(t *meta.Topic) bool {
	if w.Clients.Returns(t.ID) {
		return w.course.Switching || w.delays(t)
	}
	return (w.away || w.course.Leaving) && w.delays(t)
}

// sendHome returns the error for a batch that such a producer must write to the source, or nil.
func (w *producing) sendHome(t *meta.Topic, in *kmsg.ProduceRequestTopicPartition) error {
	if !w.mayReturn(in.Records) || !w.hasLeft(t) {
		return nil
	}
	b := batch.Batch(in.Records)
	to := kafka.PartitionID{Topic: t.ID, Partition: in.Partition}
	w.order().sendBack(to, b)
	w.conn.returning.wrote = false
	if b.BaseSequence() > 0 && !w.conn.returning.failed[producerOf(to, b)] {
		return kafka.Errorf(kafka.UnknownProducerID, "Topic '%s' is moving to a cluster that lacks the last batches of this producer.", t.Name)
	}
	// This error does not count as a retry, and names no leader.
	return kafka.Errorf(kafka.LeaderNotAvailable, "Topic '%s' is moving to another cluster.", t.Name)
}

// noteResult remembers how a batch of such a producer was answered.
func (w *producing) noteResult(t *meta.Topic, in *kmsg.ProduceRequestTopicPartition, err error) {
	if t == nil || !w.mayReturn(in.Records) {
		return
	}
	r := &w.conn.returning
	key := producerOf(kafka.PartitionID{Topic: t.ID, Partition: in.Partition}, in.Records)
	if err != nil {
		remember(&r.failed, key, true)
		return
	}
	delete(r.failed, key)
	r.wrote = true
}

// isFromReturning reports whether the request is from such a producer. Its batches are all alike.
func (w *producing) isFromReturning() bool {
	return len(w.rq.Topics) > 0 && len(w.rq.Topics[0].Partitions) > 0 && w.mayReturn(w.rq.Topics[0].Partitions[0].Records)
}

package handler

import (
	"cmp"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// rememberedMax limits what a connection remembers of its producers.
const rememberedMax = 1 << 14

// batchOrder keeps the batches of a connection's idempotent producers in order while topics forward or move (rule W5). A log that does
// not know a producer accepts any sequence number, so a later batch that is already on its way could take the place of one that has failed.
type batchOrder struct {
	mu       sync.Mutex            // results of forwarded batches arrive while the next request is handled
	sentBack map[producerKey]int32 // the last sequence number that each producer must send again
	running  map[producerKey]int   // forwarded batches without a result
	known    map[producerKey]bool  // the last forwarded batch has succeeded, so the source checks the order
	// refused has the partitions whose store hung, with the time of the last response that said so. It is zero until that response is sent.
	refused map[kafka.PartitionID]time.Time
}

// producerKey identifies the batches of a producer for one partition.
type producerKey struct {
	to    kafka.PartitionID
	id    kafka.ProducerID
	epoch int16
}

func producerOf(to kafka.PartitionID, b batch.Batch) producerKey {
	return producerKey{to, b.ProducerID(), b.ProducerEpoch()}
}

func (c *call) order() *batchOrder {
	if c.conn == nil {
		return &batchOrder{}
	}
	return &c.conn.order
}

// admit refuses the batches after one that was sent back, until the producer begins to repeat them. If that depends on the results of
// forwarded batches, it calls settle, which waits for those.
func (o *batchOrder) admit(to kafka.PartitionID, b batch.Batch, forwarded bool, settle func()) error {
	key := producerOf(to, b)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.running[key] > 0 {
		if forwarded && o.known[key] {
			return nil
		}
		o.mu.Unlock()
		settle()
		o.mu.Lock()
	}
	return o.check(key, b.BaseSequence())
}

// check needs mu.
func (o *batchOrder) check(key producerKey, sequence int32) error {
	if last, is := o.sentBack[key]; !is || sequence <= last {
		delete(o.sentBack, key)
		return nil
	}
	o.sentBack[key] = sequence
	return kafka.Errorf(kafka.NotEnoughReplicas, "An earlier batch of producer %d was not stored. Send all unacknowledged batches again, in order.", key.id)
}

// sendBack remembers a batch that its producer must send again.
func (o *batchOrder) sendBack(to kafka.PartitionID, b batch.Batch) {
	if b.ProducerID() == kafka.NoProducerID {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	remember(&o.sentBack, producerOf(to, b), b.BaseSequence())
}

// refuse notes that a batch was refused because the store hangs. answerRefused must follow.
func (o *batchOrder) refuse(to kafka.PartitionID) { o.answerRefused(to, time.Time{}) }

func (o *batchOrder) answerRefused(to kafka.PartitionID, at time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	remember(&o.refused, to, at)
}

// followsRefused reports whether a request has arrived before its producer knew of a refused batch. Without idempotence, nothing else would keep
// it from overtaking that batch.
func (o *batchOrder) followsRefused(to kafka.PartitionID, arrived time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	answered, is := o.refused[to]
	return is && (answered.IsZero() || arrived.Before(answered))
}

// begin notes a forwarded batch. end takes its result, in the order of the batches, and returns the one for the producer.
func (o *batchOrder) begin(to kafka.PartitionID, b batch.Batch) (end func(error) error) {
	key, sequence := producerOf(to, b), b.BaseSequence()
	if key.id == kafka.NoProducerID {
		return func(err error) error { return err }
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.running == nil {
		o.running = map[producerKey]int{}
	}
	o.running[key]++
	return func(err error) error {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.running[key]--
		if o.running[key] == 0 {
			delete(o.running, key)
		}
		err = cmp.Or(o.check(key, sequence), err)
		remember(&o.known, key, err == nil)
		if kafka.CodeOf(err).Retriable() {
			remember(&o.sentBack, key, sequence)
		}
		return err
	}
}

func remember[K comparable, V any](all *map[K]V, key K, value V) {
	if *all == nil || len(*all) >= rememberedMax {
		*all = map[K]V{}
	}
	(*all)[key] = value
}

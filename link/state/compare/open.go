package compare

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// Open has the first offsets of the transactions that are open after some batches, by producer.
type Open map[kafka.ProducerID]kafka.Offset

// Add takes the next batch of a log, also a marker or an aborted one.
func (o Open) Add(b batch.Batch) {
	switch _, is := o[b.ProducerID()]; {
	case b.IsControl():
		delete(o, b.ProducerID())
	case b.IsTransactional() && !is:
		o[b.ProducerID()] = b.BaseOffset()
	}
}

// Has reports whether one of the added batches belongs to an open transaction.
func (o Open) Has(b batch.Batch) bool {
	first, is := o[b.ProducerID()]
	return is && b.BaseOffset() >= first
}

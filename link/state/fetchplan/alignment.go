package fetchplan

import (
	"bytes"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka/batch"
)

// Likeness is the result of comparing a batch of the source with the one of the mirror.
type Likeness int

// The results.
const (
	SameBatch Likeness = iota
	CompactedBatch
	OtherBatch
)

// Compare compares the headers of two batches (rule E6). mirror has at least batch.HeaderSize bytes. source can be
// longer, and its CRC is not checked. Kafka's compaction keeps the offsets, epoch and producer of a batch. It can remove
// records, or only add a delete horizon (KIP-534). If it removes a whole batch, the source returns a later one.
func Compare(mirror batch.Batch, source []byte) Likeness {
	if len(source) < batch.HeaderSize {
		return OtherBatch
	}
	if plant.On("last-batch-not-compared") {
		return SameBatch
	}
	if bytes.Equal(mirror[:batch.HeaderSize], source[:batch.HeaderSize]) {
		return SameBatch
	}
	if _, err := batch.SizeOf(source); err != nil {
		return OtherBatch
	}
	other := batch.Batch(source)
	switch {
	case other.BaseOffset() > mirror.LastOffset():
		return CompactedBatch
	case other.BaseOffset() == mirror.BaseOffset() && other.LastOffset() == mirror.LastOffset() &&
		other.LeaderEpoch() == mirror.LeaderEpoch() &&
		other.ProducerID() == mirror.ProducerID() && other.ProducerEpoch() == mirror.ProducerEpoch() &&
		other.IsControl() == mirror.IsControl() && other.IsTransactional() == mirror.IsTransactional() &&
		(other.Count() < mirror.Count() || other.HasDeleteHorizon() && !mirror.HasDeleteHorizon()):
		return CompactedBatch
	}
	return OtherBatch
}

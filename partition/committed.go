package partition

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// Committed reads about maxBytes as a consumer with read_committed does, and returns the aborted transactions among the batches. Below the last
// stable offset, it returns at least one batch. The caller owns them: they are in room, if that is large enough. The errors are
// the same as for Read.
func (p *Partition) Committed(from kafka.Offset, maxBytes int, room []byte) (batch.Batches, []kafka.Aborted, error) {
	answer, err := p.Read(Read{From: from, MaxBytes: maxBytes, AtLeastOne: true, ToEnd: true,
		Isolation: kafka.ReadCommitted, CurrentEpoch: kafka.NoEpoch, LastEpoch: kafka.NoEpoch})
	if err != nil {
		return nil, nil, err
	}
	defer answer.Slice.Close()
	if answer.Slice.Length == 0 {
		return nil, nil, nil
	}
	bytes, err := answer.Slice.BytesIn(room)
	return bytes, answer.Aborted, err
}

// IsAborted reports whether the record that a transactional producer has written at an offset was aborted.
func (p *Partition) IsAborted(producer kafka.ProducerID, at kafka.Offset) bool {
	p.visible.mu.RLock()
	defer p.visible.mu.RUnlock()
	return slices.ContainsFunc(p.visible.aborted.between(at, at+1), func(a kafka.Aborted) bool { return a.Producer == producer })
}

package partition

import "github.com/hawserio/hawser/kafka"

// LastWrite describes the last batch of a producer in a log.
type LastWrite struct {
	Epoch     int16
	Records   bool // the log has records with this epoch, and not only a marker
	Committed bool // the batch is a COMMIT marker
	// AtMs is when it was written, in Unix ms. A producer chooses its timestamps, and a log that is read again has lost the times of arrival. So
	// this is the earlier one.
	AtMs int64
}

// LastWrite returns the last batch of a producer. ok is false if the partition does not know the producer.
func (p *Partition) LastWrite(id kafka.ProducerID) (last LastWrite, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.derived == nil || p.derived.byID[id] == nil {
		return LastWrite{}, false
	}
	s := p.derived.byID[id]
	return LastWrite{Epoch: s.epoch, Records: s.n > 0, Committed: s.committed, AtMs: min(s.lastTimestamp, s.seenMs)}, true
}

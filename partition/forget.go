package partition

import (
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// ProducerAges says how long partitions remember idle producers.
type ProducerAges struct {
	Plain time.Duration // producer.id.expiration.ms
	// Transactional is transactional.id.expiration.ms. For that long, such a producer can arrive from the source (rules P7 and P8).
	Transactional time.Duration
}

// ForgetProducers removes the idle producers of all partitions.
func (o *Owner) ForgetProducers(ages ProducerAges) {
	for _, p := range o.all(nil) {
		entry := p.Entry()
		p.mu.Lock()
		if p.derived != nil {
			p.derived.forgetIdle(ages, entry, o.cfg.ProducerPrefix)
		}
		p.mu.Unlock()
	}
}

// forgetIdle measures ages up to the last batch of any producer, and not up to now. So nothing expires while a source is silent.
func (t *producers) forgetIdle(ages ProducerAges, entry meta.Partition, ownPrefix uint32) {
	var lastMs, awayMs int64
	for _, p := range t.byID {
		lastMs = max(lastMs, p.seenMs)
	}
	if entry.Stop != nil {
		awayMs = entry.Stop.AwayMs
	}
	for id, p := range t.byID {
		age := ages.Plain
		transactional := p.coordinatorEpoch >= 0
		if transactional {
			age = max(age, ages.Transactional)
		}
		// Without this abort, another partition's COMMIT marker would confirm a torn transaction (rule P8).
		torn := transactional && !p.committed && entry.Role != meta.RoleMirror && isForeign(id, ownPrefix)
		if p.txnStart == kafka.NoOffset && !torn && id != pushProducer && lastMs-p.seenMs-awayMs > age.Milliseconds() {
			delete(t.byID, id)
		}
	}
}

package replay

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// A repair writes no record after a newer one of its key (rule H1).

const (
	// The producer ID of a repaired batch has the age of its records, in Unix seconds, and then a counter. Other hawser clusters assign such IDs
	// too, so the producer epoch tells the batch apart. mendEpoch is that of newer records that a repair has written again.
	repairProducer = firstProducer + 1<<60
	counterBits    = 28
	repairEpoch    = 31001
	mendEpoch      = 31002

	// mendsMax limits the rounds after one batch. Each writes a batch, or waits mendPause for a transaction.
	mendsMax  = 100
	mendPause = 200 * time.Millisecond
)

func (p *pieceRun) producer(counter int64) kafka.ProducerID {
	if p.earlier != nil { // a restore takes the counter back, and Kafka would drop the batch as a duplicate
		counter = 1<<(counterBits-1) + int64(p.live.High)
	}
	id := p.stored.ID()
	counter += int64(binary.BigEndian.Uint32(id[:]))
	return repairProducer + kafka.ProducerID(p.AgeMs/1000<<counterBits+counter%(1<<counterBits))
}

func writtenWith(b batch.Batch, epoch int16) bool {
	return b.ProducerID() >= repairProducer && b.ProducerEpoch() == epoch && !b.IsTransactional()
}

// ageOf returns the age of a repaired batch, in Unix seconds.
func ageOf(b batch.Batch) int64 { return int64(b.ProducerID()-repairProducer) >> counterBits }

// older reports whether a batch of the live log has records from before the piece, although it was written later.
func (p *pieceRun) older(b batch.Batch) bool {
	return writtenWith(b, repairEpoch) && ageOf(b) <= p.AgeMs/1000 || b.ProducerID() == pushplan.RepairProducer
}

// collect reads the keys of the next records of the origin.
func (p *pieceRun) collect(s *sieve) error {
	if s.full {
		return nil
	}
	rest := p.origin.committed(s.to, p.to)
	most := cmp.Or(p.keysMax, keysMax)
	err := rest.Batches(func(b batch.Batch) (bool, error) {
		err := rest.Records(b, func(record batch.Record) {
			if record.Key != nil {
				s.add(record.Key)
			}
		})
		s.to = min(b.NextOffset(), p.to)
		s.full = s.count >= most && s.to >= p.again
		return !s.full, cmp.Or(err, p.inTime())
	})
	if err == nil && !s.full {
		s.to = p.to
		s.full = true
	}
	return err
}

// catchUp reads the live log to its present end. The records of an open transaction count.
func (p *pieceRun) catchUp(s *sieve) (err error) {
	if p.live.Bounds, err = p.live.log.Bounds(); err != nil || s.count == 0 {
		return err
	}
	s.blind = s.blind || p.live.Start > s.scanned
	rest, start := p.live.committed(s.scanned, p.live.High), p.live.Start
	err = rest.Batches(func(b batch.Batch) (_ bool, err error) {
		follows := b.BaseOffset() == s.restated || p.released && !s.newer // a release can end a copy anywhere
		switch {
		case pushplan.Pushed(b) && follows && b.MaxTimestamp() <= p.debt.returnedMs:
			s.restated = b.NextOffset()
		case !p.older(b):
			s.newer = true
			err = rest.Records(b, func(record batch.Record) {
				if record.Key != nil {
					s.mark(record.Key)
				}
			})
		}
		s.scanned = b.NextOffset()
		return true, cmp.Or(err, p.inTime())
	})
	s.blind = s.blind || p.live.Start > start // newer records were purged before they were read
	if err != nil {
		return err
	}
	s.scanned = max(s.scanned, rest.To)
	return p.findHoles(s)
}

// findHoles finds out whether compaction may have removed a tombstone, which was the only newer record of its key.
func (p *pieceRun) findHoles(s *sieve) error {
	configs := p.job.topic.Configs
	keptMs, err := strconv.ParseInt(configs["delete.retention.ms"], 10, 64)
	if err != nil {
		keptMs = (24 * time.Hour).Milliseconds()
	}
	wasLeft := p.job.moved != nil && p.job.moved.Merged().Left // it opened on the target at an unknown time before its stop
	isRecent := !wasLeft && p.Broker.Now().UnixMilli()-p.AgeMs < keptMs
	if s.blind || !configplan.Compacts(configs["cleanup.policy"]) || isRecent {
		return nil
	}
	_, err = p.live.scan(s.checked, s.scanned, func(b batch.Batch) bool {
		s.blind = hasHole(b, s.checked)
		s.checked = b.NextOffset()
		return !s.blind
	})
	return err
}

// mend writes records again that producers have written between the last look at the live log and a repaired batch. Kafka has no conditional
// append. from is where that look has ended.
func (p *pieceRun) mend(from kafka.Offset, producer kafka.ProducerID) (err error) {
	if plant.On("racing-record-stays-covered") {
		return nil
	}
	for range mendsMax {
		if p.live.Bounds, err = p.live.log.Bounds(); err != nil {
			return err
		}
		offsets, open, err := p.covered(from, producer)
		switch {
		case err != nil || len(offsets) == 0 && !open:
			return err
		case open:
			if !backoff.Sleep(p.ctx, mendPause) {
				return p.ctx.Err()
			}
		default:
			if err := p.writeAgain(offsets); err != nil {
				return fmt.Errorf("write newer records again: %w", err)
			}
		}
	}
	return errors.New("producers or an open transaction keep changing the keys that are being repaired. Run the command again")
}

// keysOf returns the keys of a repaired batch, if it has landed after other records.
func (p *pieceRun) keysOf(from kafka.Offset, producer kafka.ProducerID) (map[string]bool, error) {
	var records []batch.Record
	var failed error
	_, err := p.live.patient().scan(from, noEnd, func(b batch.Batch) bool {
		if b.ProducerID() == producer && b.BaseOffset() > from {
			records, failed = recordsOf(b)
		}
		return b.ProducerID() != producer
	})
	keys := map[string]bool{}
	for _, record := range records {
		if record.Key != nil {
			keys[string(record.Key)] = true
		}
	}
	return keys, cmp.Or(err, failed)
}

// covered returns the offsets of the newest records of keys whose last record is an older one. open says that a transaction has yet to decide that.
func (p *pieceRun) covered(from kafka.Offset, producer kafka.ProducerID) (offsets []kafka.Offset, open bool, _ error) {
	keys, err := p.keysOf(from, producer)
	if err != nil || len(keys) == 0 {
		return nil, false, err
	}
	type value struct {
		hash      uint64
		tombstone bool
	}
	type version struct {
		value
		offset kafka.Offset
	}
	newest := map[string]version{}
	covered := map[string]kafka.Offset{}
	rest := p.live.committed(from, p.live.High)
	err = rest.Batches(func(b batch.Batch) (bool, error) {
		return true, rest.Records(b, func(record batch.Record) {
			if record.Key == nil || !keys[string(record.Key)] {
				return
			}
			key := string(record.Key)
			now := version{value{hashOf(record.Value), record.Value == nil}, record.Offset}
			before, raced := newest[key]
			switch {
			case !p.older(b) && !writtenWith(b, mendEpoch):
				open = open || b.IsTransactional() && record.Offset >= p.live.Stable
				newest[key] = now
				delete(covered, key)
			case raced && before.value != now.value:
				covered[key] = before.offset
			default:
				delete(covered, key)
			}
		})
	})
	return slices.Sorted(maps.Values(covered)), open && len(covered) > 0, err
}

// writeAgain appends as many of these live records as fit into a batch.
func (p *pieceRun) writeAgain(offsets []kafka.Offset) error {
	var records []batch.Record
	var size int
	spec := batch.Spec{LeaderEpoch: kafka.NoEpoch, ProducerEpoch: mendEpoch, ProducerID: repairProducer + kafka.ProducerID(p.live.High)}
	rest := p.live.committed(offsets[0], offsets[len(offsets)-1]+1)
	err := rest.Batches(func(b batch.Batch) (bool, error) {
		return true, rest.Records(b, func(record batch.Record) {
			if _, is := slices.BinarySearch(offsets, record.Offset); is && (size == 0 || size+sizeOf(record) <= p.batchLimit()) {
				records = append(records, compare.Detached(record))
				size += sizeOf(record)
				spec.Codec = b.Codec()
			}
		})
	})
	if err != nil || len(records) == 0 {
		return err
	}
	_, err = p.appendLive(spec, records)
	return err
}

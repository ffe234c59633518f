package coordinator

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/cluster"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// phase is the state of a shard.
type phase int32

const (
	loading  phase = iota
	ready          // its entries are served
	failed         // it cannot be read
	released       // another broker may serve it
)

func (p phase) code() kafka.ErrorCode {
	switch p {
	case loading:
		return kafka.CoordinatorLoadInProgress
	case ready:
		return kafka.None
	case failed:
		return kafka.CoordinatorNotAvailable
	}
	return kafka.NotCoordinator
}

type atomicPhase struct{ atomic.Int32 }

func (a *atomicPhase) Load() phase   { return phase(a.Int32.Load()) }
func (a *atomicPhase) Store(p phase) { a.Int32.Store(int32(p)) }

// Shard is a partition of the internal topic with its entries, from Take to Release. The next Take creates a new Shard.
type Shard[E Item, X any] struct {
	N int32 // the partition
	X X     // data of the coordinator for this shard
	// Life ends when the shard is released. Work counts background work, for which Release waits.
	Life context.Context
	Work sync.WaitGroup

	cfg   *Config[E, X]
	end   context.CancelFunc
	phase atomicPhase
	// writing is shared by writers, and exclusive while the shard is released, so that nothing is written afterwards.
	writing sync.RWMutex

	mu    sync.Mutex // guards log and items, and changes of the phase to released
	log   Log        // nil until it is first needed
	items map[string]E
}

func (t *Table[E, X]) newShard(n int32, log Log, at phase) *Shard[E, X] {
	s := &Shard[E, X]{N: n, cfg: &t.cfg, log: log, items: map[string]E{}}
	s.Life, s.end = context.WithCancel(t.Life)
	s.phase.Store(at)
	return s
}

// Log returns the partition's log, and opens it if needed.
func (s *Shard[E, X]) Log(ctx context.Context) (Log, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.log != nil {
		return s.log, nil
	}
	log, err := s.cfg.Open(ctx, s.N)
	if err != nil {
		return nil, fmt.Errorf("open partition %d of %s: %w", s.N, s.cfg.Topic, err)
	}
	s.log = log
	return log, nil
}

// Opened reports whether the partition's log is open.
func (s *Shard[E, X]) Opened() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log != nil
}

// get finds or creates an entry. The phase is checked under the lock, so that an entry of a shard that was just released is never reported
// as one that does not exist.
func (s *Shard[E, X]) get(id string, create bool) (e E, code kafka.ErrorCode) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if code := s.phase.Load().code(); code != kafka.None {
		return e, code
	}
	e, ok := s.items[id]
	if !ok && create {
		e = s.cfg.New(id, s)
		s.items[id] = e
	}
	return e, kafka.None
}

// Forget removes an entry. The caller must hold its lock.
func (s *Shard[E, X]) Forget(e E) {
	e.common().Gone = true
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.items[e.common().ID] == e {
		delete(s.items, e.common().ID)
	}
}

func (s *Shard[E, X]) all() []E {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.items))
}

// batchBytes bounds the keys and values of one batch that Write makes.
const batchBytes = 256 << 10

// Producer is the producer of a transactional record. The zero value stands for records outside of transactions.
type Producer struct {
	Transactional bool
	ID            kafka.ProducerID
	Epoch         int16
}

// Write appends records about an entry, and calls apply for each record that was appended. The entry's lock is held. A response can depend
// on the records only after Synced has returned.
func (s *Shard[E, X]) Write(ctx context.Context, e E, by Producer, records []batch.Record, confirm Confirm,
	apply func(batch.Record) error) error {
	now := time.Now().UnixMilli()
	for len(records) > 0 {
		n, size := 0, 0
		for n < len(records) && (n == 0 || size+len(records[n].Key)+len(records[n].Value) <= batchBytes) {
			size += len(records[n].Key) + len(records[n].Value)
			records[n].Offset, records[n].Timestamp = kafka.Offset(n), now
			n++
		}
		next, err := s.Append(ctx, func(log Log) (kafka.Offset, error) { return log.Append(ctx, Build(records[:n], by), confirm) })
		if err != nil {
			return err
		}
		e.common().End = next
		for i, r := range records[:n] {
			r.Offset = next - kafka.Offset(n-i)
			if err := apply(r); err != nil {
				return err
			}
		}
		records = records[n:]
	}
	return nil
}

// Append calls write with the partition's log, unless the shard was released.
func (s *Shard[E, X]) Append(ctx context.Context, write func(Log) (kafka.Offset, error)) (kafka.Offset, error) {
	s.writing.RLock()
	defer s.writing.RUnlock()
	if s.phase.Load() == released {
		return 0, kafka.NotCoordinator
	}
	log, err := s.Log(ctx)
	if err != nil {
		return 0, err
	}
	next, err := write(log)
	if err != nil {
		return 0, fmt.Errorf("append to %s-%d: %w", s.cfg.Topic, s.N, err)
	}
	return next, nil
}

// Build returns a batch of records with their offsets.
func Build(records []batch.Record, by Producer) batch.Batch {
	spec := batch.Spec{ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}
	if by.Transactional {
		spec.ProducerID, spec.ProducerEpoch, spec.Transactional = by.ID, by.Epoch, true
	}
	b, err := batch.Build(spec, records)
	if err != nil {
		panic("BUG: an uncompressed batch cannot fail to build: " + err.Error())
	}
	return b
}

// Synced returns when everything below end is durable.
func (s *Shard[E, X]) Synced(ctx context.Context, end kafka.Offset) error {
	if end <= 0 {
		return nil
	}
	log, err := s.Log(ctx)
	if err != nil {
		return err
	}
	return cluster.WaitSynced(ctx, log, end)
}

// Package partition implements a partition on this broker: its role, epochs, high watermark, last stable offset, producer state and
// waiting fetches. Request handlers append and read here, and the fetchers of links append mirrored batches. It does not depend on
// links, requests or connections.
//
// After every change: LogStartOffset <= LastStableOffset <= HighWatermark <= LogEndOffset. The high watermark is the synced end, and
// consumers see nothing above it.
//
// A transition changes the role of a partition or truncates its log. It stops appends, syncs, stores the new entry, applies it, and
// accepts appends again. If a crash interrupts it, the next Open applies the entry.
//
// Locks, in the order in which they are taken: Partition.cleaning, Partition.transition, Partition.syncing, Partition.mu, visible.mu.
// Inside them: syncer.mu, marker.mu and storer.mu.
package partition

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
)

// Partition is an open partition. All methods can be called concurrently.
type Partition struct {
	id      kafka.PartitionID
	name    kafka.TopicPartition
	owner   *Owner
	log     *commitlog.Log // nil if it could not be opened; visible.err then has the reason
	cfg     atomic.Pointer[TopicConfig]
	visible visible
	dirty   dirtiness // guarded by syncer.mu
	owing   bool      // a mark must be written; guarded by markWriter.mu

	lacked atomic.Bool // it could not be opened because of missing disk space or file descriptors, and can be retried; set before others can see it
	again  bool        // it is being retried; as lacked

	inDoubt atomic.Bool // a write or sync has failed, so the page cache may show bytes that the disk does not have

	inherited   atomic.Pointer[Inherited] // nil except in a clone
	sourceStart atomic.Int64              // see SourceStart
	released    atomic.Int64              // see Released

	buffer buffer

	// cleaning is held while the log is compacted.
	cleaning sync.Mutex
	// transition is the transition lock. It has a value from before appends stop until they are accepted again.
	transition chan struct{}
	// syncing prevents syncs of the log while it is truncated.
	syncing sync.Mutex
	// unapplied is set while it is unknown whether the entry of a transition was stored, or while it could not be applied. The
	// reconciler then continues. Set it only with the transition lock.
	unapplied atomic.Bool
	// newEpoch means that the next local append begins a leader epoch (rule E6).
	newEpoch atomic.Bool

	// mu guards writes to the log and the following fields.
	mu      sync.Mutex
	shut    bool // a transition is running, and no appends are accepted
	derived *derived
	// virtualEnd is above the log end if the last part of the log is a gap without a batch, otherwise 0.
	virtualEnd kafka.Offset
	// guards has the producers whose transaction is being confirmed. A marker breaks the guard.
	guards map[kafka.ProducerID]*guard
	// sentBack has the highest sequence number that checkFirstBatch has rejected, for producers that are still unknown.
	sentBack map[kafka.ProducerID]int32
	// unsaved is the number of bytes appended since the last snapshot.
	unsaved int64
	rest    restState
	// snapshotDue is the number of these bytes at which the next snapshot is written.
	snapshotDue int64
	near        nearSnapshot
	// at is the id under which the store has the log. replacement is the log of a copy, set while it may be about to replace log. Guarded
	// by transition.
	at          kafka.PartitionID
	replacement *newLog
}

// Offsets is the state of a partition at one moment.
type Offsets struct {
	LogStart      kafka.Offset      // the records below it are deleted
	FreedTo       kafka.Offset      // the records from LogStart up to it are freed; 0 if none are
	LastStable    kafka.Offset      // exclusive end for read_committed
	HighWatermark kafka.Offset      // exclusive end for all consumers: the synced end
	LogEnd        kafka.Offset      // offset of the next record
	Epoch         kafka.LeaderEpoch // published leader epoch
	Role          meta.Role         // RoleFrozen also during a transition
	Generation    int64
	Size          int64 // bytes
	RefilledMs    int64 // as in the entry
	Buffer        BufferState
}

// ID returns the id of the partition.
func (p *Partition) ID() kafka.PartitionID { return p.id }

// Name has the name that the topic had when it was opened.
func (p *Partition) Name() kafka.TopicPartition { return p.name }

// Offsets returns the present state.
func (p *Partition) Offsets() Offsets {
	p.visible.mu.RLock()
	defer p.visible.mu.RUnlock()
	o := p.offsets()
	if p.log != nil {
		o.Size = p.log.Size()
	}
	o.Buffer = p.bufferState()
	return o
}

// Shown returns the Offsets of clients without the size, and the reason if the partition is offline. It is fast, because it is called often for
// many partitions.
func (p *Partition) Shown() (Offsets, error) {
	p.visible.mu.RLock()
	defer p.visible.mu.RUnlock()
	return p.offsets().forClients(&p.visible.entry), p.visible.err
}

// offsets has everything except the size, which needs a look at every segment. It needs visible.mu.
func (p *Partition) offsets() Offsets {
	m := &p.visible
	o := Offsets{
		LogStart:      p.inheritedStart(m.logStart),
		LastStable:    m.stable,
		HighWatermark: m.highWatermark,
		LogEnd:        m.logEnd,
		Epoch:         m.entry.Epoch,
		Role:          m.entry.Role,
		Generation:    m.entry.Generation,
		RefilledMs:    m.entry.RefilledMs,
	}.withFreed(&m.entry)
	if m.frozen {
		o.Role = meta.RoleFrozen
	}
	return o
}

// Entry returns the entry as last stored. Do not change it.
func (p *Partition) Entry() meta.Partition {
	p.visible.mu.RLock()
	defer p.visible.mu.RUnlock()
	return p.visible.entry
}

// Err returns the reason if the partition is offline, otherwise nil.
func (p *Partition) Err() error {
	p.visible.mu.RLock()
	defer p.visible.mu.RUnlock()
	return p.visible.err
}

// Appended says where batches were stored.
type Appended struct {
	Base          kafka.Offset // offset of the first record; for a duplicate, where it was stored before
	Next          kafka.Offset // exclusive end: wait for it with WaitSynced
	LogAppendTime int64        // Unix ms, -1 with create time
	LogStart      kafka.Offset
	Duplicate     bool
}

// Epochs returns the epoch cache, rising: the epochs of batches in the log.
func (p *Partition) Epochs() []kafka.EpochStart {
	// The log of a partition that has moved is intact, and its next leader gets a journal entry with its last epoch.
	if err := p.Err(); p.log == nil || err != nil && kafka.CodeOf(err) != kafka.NotLeaderForPartition {
		return nil
	}
	return p.log.Epochs()
}

// EpochEnd is the same as commitlog.EpochEnd. The fetcher uses it to find where the source has diverged.
func (p *Partition) EpochEnd(epoch kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset) {
	if p.Err() != nil {
		return kafka.NoEpoch, kafka.NoOffset
	}
	found, end := p.log.EpochEnd(epoch)
	if end == p.log.EndOffset() {
		end = max(end, p.Offsets().LogEnd) // the log ends with a gap
	}
	return found, end
}

// EpochAt returns the epoch of the batch with this offset or before it, for ListOffsets responses.
func (p *Partition) EpochAt(offset kafka.Offset) kafka.LeaderEpoch {
	if p.Err() != nil {
		return kafka.NoEpoch
	}
	if epoch, is := p.inheritedEpoch(offset); is {
		return epoch
	}
	return p.log.EpochAt(offset)
}

// LastBatch returns the header (batch.HeaderSize bytes) of the last batch in the log, nil for an empty log. The alignment check uses
// it (rule E6).
func (p *Partition) LastBatch() (batch.Batch, error) {
	if err := p.Err(); err != nil {
		return nil, err
	}
	end := p.log.EndOffset()
	if end == p.log.StartOffset() {
		return nil, nil
	}
	if header := p.log.LastHeader(); header != nil {
		return header, nil
	}
	return p.HeaderAt(end - 1)
}

// HeaderAt returns the header of the batch with this offset, otherwise of the next one, nil for none.
func (p *Partition) HeaderAt(at kafka.Offset) (batch.Batch, error) {
	at = max(at, p.log.StartOffset())
	if at >= p.log.EndOffset() {
		return nil, nil
	}
	slice, err := p.log.Read(at, p.log.EndOffset(), batch.HeaderSize, true)
	if err != nil {
		return nil, p.storageError("read a batch's header", err)
	}
	defer slice.Close()
	if slice.Length == 0 {
		return nil, nil
	}
	header := make(batch.Batch, batch.HeaderSize)
	if _, err := slice.File.ReadAt(header, slice.Position); err != nil {
		return nil, p.storageError("read a batch's header", err)
	}
	return header, nil
}

// Producer is the state of a producer for DescribeProducers.
type Producer struct {
	ID               kafka.ProducerID
	Epoch            int16
	LastSequence     int32
	LastTimestamp    int64 // Unix ms
	CoordinatorEpoch int32
	TxnStart         kafka.Offset // NoOffset if none is open
}

// Transactional reports whether the producer has written transactions to the partition.
func (p Producer) Transactional() bool {
	return p.TxnStart != kafka.NoOffset || p.CoordinatorEpoch >= 0
}

// KnowsTransactions reports whether one of Producers is transactional.
func (p *Partition) KnowsTransactions() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.derived == nil {
		return false
	}
	for _, s := range p.derived.byID {
		if (Producer{CoordinatorEpoch: s.coordinatorEpoch, TxnStart: s.txnStart}).Transactional() {
			return true
		}
	}
	return false
}

// Producers returns the producers that the partition knows, in any order.
func (p *Partition) Producers() []Producer {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.derived == nil {
		return nil
	}
	list := make([]Producer, 0, len(p.derived.byID))
	for id, s := range p.derived.byID {
		list = append(list, Producer{id, s.epoch, s.lastSequence(), s.lastTimestamp, s.coordinatorEpoch, s.txnStart})
	}
	return list
}

// diskError is the error after which a partition stays offline. A broker that was replaced is not at fault: clients ask for the new leader.
func (p *Partition) diskError(action string, err error) error {
	if errors.Is(err, store.ErrSuperseded) {
		return kafka.Errorf(kafka.NotLeaderForPartition, "Another broker has taken over partition %s.", p.name)
	}
	p.inDoubt.Store(true)
	return p.storageError(action, fmt.Errorf("%w. Repair the disk, then restart the broker", err))
}

// storageError adds the partition and the failed action to an error of the log.
func (p *Partition) storageError(deed string, err error) error {
	return kafka.Errorf(kafka.KafkaStorageError, "%s of partition %s: %v", deed, p.name, err)
}

// lockTransition takes the transition lock, or gives up when ctx ends.
func (p *Partition) lockTransition(ctx context.Context) error {
	select {
	case p.transition <- struct{}{}:
		return nil
	default:
	}
	select {
	case p.transition <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *Partition) unlockTransition() { <-p.transition }

func (p *Partition) now() time.Time { return p.owner.cfg.Now() }

package partition

import (
	"context"
	"errors"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
)

// Append validates one batch of a producer, gives it the next offsets and the published leader epoch, and writes it. It changes bs,
// which belongs to the caller again afterwards. Errors are kafka.Error. A mirror partition returns INVALID_REQUEST "Cannot append
// records to read-only mirror topic '<t>'". Transactional batches need confirm (rule P2), which asks the coordinator whether this
// partition is in the ongoing transaction of the producer. A nil confirm rejects them. No lock is held while confirm runs.
// While the store makes nothing durable, it returns ErrStalled.
func (p *Partition) Append(ctx context.Context, bs batch.Batches, confirm func(kafka.ProducerID, int16) error) (Appended, error) {
	if err := p.openForProducers(); err != nil {
		return Appended{}, err
	}
	if err := p.owner.syncer.refusal(p); err != nil { // before any lock that a hanging write holds
		return Appended{}, err
	}
	in, err := p.validate(ctx, bs)
	if err != nil {
		return Appended{}, err
	}
	b := in.batch
	if err := p.room(ctx, len(b)); err != nil {
		return Appended{}, err
	}
	if err := p.beginEpoch(); err != nil {
		return Appended{}, err
	}
	g, err := p.confirmed(b, confirm)
	if err != nil {
		return Appended{}, err
	}
	defer p.dropGuard(b.ProducerID(), g)
	p.owner.syncer.enter(p)
	defer p.owner.syncer.leave(p)
	switch err := p.owner.syncer.reserveRecords(ctx, len(b), p); {
	case errors.Is(err, ErrStalled):
		return Appended{}, err
	case err != nil:
		return Appended{}, kafka.Errorf(kafka.RequestTimedOut, "Partition %s: the disk is too slow: %v.", p.name, err)
	}
	result, err := p.appendOwn(b, g)
	if err != nil || result.Duplicate {
		p.owner.syncer.release(int64(len(b)))
		return result, err
	}
	p.syncForClient(len(b))
	result.LogAppendTime = in.logAppendTime
	return result, nil
}

// room rejects records if the store has no space, before anything is written. So the partition stays online, and there is still
// space for transaction markers and for the writes of a failover.
func (p *Partition) room(ctx context.Context, n int) error {
	err := p.usualRoom(n)
	if err == nil || ctx.Value(reserveKey{}) == nil {
		return err
	}
	if st, ok := p.owner.store.(store.Reserver); ok && st.RoomInReserve(int64(n)) == nil {
		return nil
	}
	return err
}

type reserveKey struct{}

// UseReserve lets the appends of a context use the reserved space. It is for the few records without which a failover cannot finish.
func UseReserve(ctx context.Context) context.Context {
	return context.WithValue(ctx, reserveKey{}, true)
}

func (p *Partition) usualRoom(n int) error {
	if st, ok := p.owner.store.(store.Filer); ok && !p.log.Writing() {
		if err := st.OneMoreFile(); err != nil {
			return noRoom{p.storageError("append to the log", err)}
		}
	}
	if st, ok := p.owner.store.(store.Roomer); ok {
		if err := st.Room(int64(n)); err != nil {
			return noRoom{p.storageError("append to the log", err)}
		}
	}
	return nil
}

// ErrNoRoom means that the volume is full. Use errors.Is. Nothing was written, and the partition stays online.
var ErrNoRoom = store.ErrNoRoom

// noRoom is a kafka.Error that also matches ErrNoRoom.
type noRoom struct{ error }

func (e noRoom) Unwrap() error        { return e.error }
func (e noRoom) Is(target error) bool { return target == ErrNoRoom }

// validate checks a batch of a producer. It limits how many compressed batches are checked at once, and so the memory for
// decompressed records. More at once would not be faster, because this work needs the CPU.
func (p *Partition) validate(ctx context.Context, bs batch.Batches) (incoming, error) {
	if mayBeCompressed(bs, p.cfg.Load()) {
		select {
		case p.owner.decoding <- struct{}{}:
			defer func() { <-p.owner.decoding }()
		case <-ctx.Done():
			return incoming{}, kafka.Errorf(kafka.RequestTimedOut, "Partition %s: %v while the batch waited to be validated.",
				p.name, ctx.Err())
		}
	}
	return validate(bs, p.name, p.cfg.Load(), p.now().UnixMilli())
}

// openForAppend returns the reason why a producer cannot append now, or nil.
func (p *Partition) openForAppend() error {
	p.visible.mu.RLock()
	defer p.visible.mu.RUnlock()
	m := &p.visible
	switch {
	case m.err != nil:
		return m.err
	case m.entry.Role == meta.RoleOpen && !m.frozen, plant.On("freeze-keeps-open") && m.entry.Role == meta.RoleFrozen:
		return nil
	case m.entry.Role == meta.RoleOpen:
		return kafka.Errorf(kafka.NotLeaderForPartition, "Partition %s is being opened.", p.name)
	}
	return kafka.Errorf(kafka.InvalidRequest, "Cannot append records to read-only mirror topic '%s'", p.name.Topic)
}

// openForProducers is openForAppend for records. When a topic becomes read-only for a reversal, records are rejected earlier than
// transaction markers.
func (p *Partition) openForProducers() error {
	err, refuse := p.openForAppend(), p.owner.cfg.Refuse
	if refuse == nil || err != nil && !errors.Is(err, kafka.InvalidRequest) {
		return err
	}
	if why := refuse(p.id.Topic); why != nil || err == nil {
		return why // it knows better why the topic is read-only
	}
	if entry := p.Entry(); entry.Role == meta.RoleOpen || entry.Role == meta.RoleFrozen && entry.Frozen != nil {
		// What has frozen it was canceled. A producer that has waited until now must not give up.
		return kafka.Errorf(kafka.NotLeaderForPartition, "Partition %s is being opened.", p.name)
	}
	return err
}

// beginEpoch publishes a new leader epoch before the first local append after a start (rule E6). If the log lost its end in a crash,
// readers can then tell the new records from the old ones. It does this for all partitions of the topic that need it, because their
// entries are in one record.
func (p *Partition) beginEpoch() error {
	if !p.newEpoch.Load() {
		return nil
	}
	p.owner.syncer.enter(p) // the metadata can be on the same disk
	defer p.owner.syncer.leave(p)
	var changes []*change
	for _, other := range p.owner.all(map[kafka.TopicID]bool{p.id.Topic: true}) {
		if other == p || other.newEpoch.Load() && other.openForAppend() == nil {
			changes = append(changes, &change{p: other, mutate: other.nextEpoch})
		}
	}
	p.owner.storer.store(changes)
	var failed error
	for _, c := range changes {
		if c.err == nil {
			c.p.newEpoch.Store(false)
		} else if c.p == p {
			failed = kafka.Errorf(kafka.NotLeaderForPartition, "Partition %s could not start a new leader epoch: %v.", p.name, c.err)
		}
	}
	return failed
}

// nextEpoch changes an entry for beginEpoch.
func (p *Partition) nextEpoch(now meta.Partition) (meta.Partition, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.newEpoch.Load() { // no other append has done it meanwhile
		now.Epoch = max(now.Epoch, p.log.LastEpoch()) + 1
	}
	return now, nil
}

// guard belongs to an append whose transaction is being confirmed. A marker that arrives between the confirmation and the append
// breaks the guard, because the confirmed transaction may have ended.
type guard struct {
	holders int
	broken  bool
}

// confirmed asks the coordinator about a transactional batch (rule P2). If the transaction is already open on this partition, it was
// confirmed before. Mirrored transactions ended when mirroring stopped.
func (p *Partition) confirmed(b batch.Batch, confirm func(kafka.ProducerID, int16) error) (*guard, error) {
	if !b.IsTransactional() {
		return nil, nil
	}
	if confirm == nil {
		return nil, kafka.Errorf(kafka.InvalidTxnState, "Partition %s: the producer sent a transactional batch without an open transaction.", p.name)
	}
	id, epoch := b.ProducerID(), b.ProducerEpoch()
	p.mu.Lock()
	if p.derived.hasOpen(id, epoch) {
		p.mu.Unlock()
		return nil, nil
	}
	g := p.guards[id]
	if g == nil {
		g = &guard{}
		p.guards[id] = g
	}
	g.holders++
	p.mu.Unlock()
	if err := confirm(id, epoch); err != nil && !plant.On("transaction-unconfirmed") {
		p.dropGuard(id, g)
		return nil, err
	}
	return g, nil
}

func (p *Partition) dropGuard(id kafka.ProducerID, g *guard) {
	if g == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	g.holders--
	if g.holders == 0 && p.guards[id] == g {
		delete(p.guards, id)
	}
}

// appendOwn writes a validated batch at the next offsets. g is the guard of a transaction that was just confirmed. It is nil if the
// transaction was open already, or if there is none.
func (p *Partition) appendOwn(b batch.Batch, g *guard) (Appended, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.openForProducers(); err != nil {
		return Appended{}, err
	}
	result := Appended{LogAppendTime: -1, LogStart: p.log.StartOffset()}
	repeated, err := p.derived.check(b)
	if err != nil {
		return Appended{}, err
	}
	if repeated != nil {
		result.Base, result.Next, result.Duplicate = repeated.base, repeated.lastOffset+1, true
		if b.IsLogAppendTime() { // as it would be stored now
			result.LogAppendTime = repeated.timestamp
		}
		return result, nil
	}
	if err := p.checkFirstBatch(b); err != nil {
		return Appended{}, err
	}
	if b.IsTransactional() && (g == nil || g.broken) && !p.derived.hasOpen(b.ProducerID(), b.ProducerEpoch()) {
		// The marker may be that of the previous transaction, for example if the coordinator has moved. Only a new confirmation can tell, so
		// the producer must retry.
		return Appended{}, kafka.Errorf(kafka.NotEnoughReplicas, "Partition %s: a transaction of producer %d has just ended. Send the batch again.",
			p.name, b.ProducerID())
	}
	end, entry := p.end(), p.Entry()
	b.SetBaseOffset(p.nextOffset(b, &entry))
	b.SetLeaderEpoch(entry.Epoch)
	if err := p.write(batch.Batches(b)); err != nil {
		return Appended{}, err
	}
	if b.BaseOffset() > end {
		p.passedGap(end, b)
	}
	p.applied(b, p.now().UnixMilli())
	p.grown()
	result.Base, result.Next = b.BaseOffset(), b.NextOffset()
	return result, nil
}

// checkFirstBatch rejects the batch of an unknown producer once, unless its sequence number is 0. An earlier batch may just have been
// rejected, for example while the partition was opened, and could never be appended after this one. Producers retry in order, so the
// earlier batch then comes first. If there is none, because the partition has forgotten the producer, the retry is accepted. Producers
// of another cluster continue immediately (rule P1). It needs mu.
func (p *Partition) checkFirstBatch(b batch.Batch) error {
	id, first := b.ProducerID(), b.BaseSequence()
	if isForeign(id, p.owner.cfg.ProducerPrefix) {
		return nil
	}
	known := p.derived.byID[id]
	if known != nil && known.duplicatesOnly {
		if err := known.checkEpoch(id, b); err != nil {
			return err
		}
		if known.checkOrder(id, b) != nil {
			known = nil // a failover may have lost its last forwarded batches
		}
	}
	if first <= p.sentBack[id] || known != nil {
		delete(p.sentBack, id)
		return nil
	}
	if p.sentBack == nil || len(p.sentBack) >= producersMax {
		p.sentBack = map[kafka.ProducerID]int32{}
	}
	p.sentBack[id] = first
	// Not OUT_OF_ORDER_SEQUENCE_NUMBER, which is fatal for some clients if there is no earlier batch.
	return kafka.Errorf(kafka.NotEnoughReplicas,
		"Partition %s has no batch of producer %d before sequence number %d. Send all unacknowledged batches again, in order.", p.name, id, first)
}

// write appends to the log. It needs mu. After a failed write, the log accepts nothing until it is opened again.
func (p *Partition) write(bs batch.Batches) error {
	err := p.log.Append(bs, p.now())
	switch {
	case err == nil:
		p.virtualEnd = 0
		p.unsaved += int64(len(bs))
		p.rest.owed = true
		p.rest.written = true
		return nil
	case errors.Is(err, store.ErrFailed):
		failed := p.diskError("append to the log", err)
		p.fail(failed)
		return failed
	}
	return p.storageError("append to the log", err) // rejected, with nothing written
}

// applied updates the producer state with a batch that is now in the log. If the batch ended a transaction, it also updates the
// visible offsets. It needs mu.
func (p *Partition) applied(b batch.Batch, nowMs int64) {
	ended, ok := p.derived.take(b, nowMs)
	if !ok {
		return
	}
	p.visible.mu.Lock()
	if _, hasPassed := knownEnd(p.visible.known, ended.id, ended.start); !hasPassed {
		p.visible.ended = append(p.visible.ended, ended)
	}
	p.visible.mu.Unlock()
}

// grown shows the new log end after an append. It needs mu.
func (p *Partition) grown() {
	m := &p.visible
	m.mu.Lock()
	m.logEnd = p.end()
	m.logStart = p.log.StartOffset()
	m.showTransactions(p.derived)
	var err error
	if p.owner.cfg.Unsafe || plant.On("shown-unsynced") {
		m.synced = m.logEnd
		err = m.move()
	}
	m.mu.Unlock()
	p.failOn(err)
}

// AppendMarker ends the transaction of the producer on this partition (WriteTxnMarkers, and the local coordinator). If the partition
// does not accept writes (rule R5), or the marker would change nothing, it succeeds without writing. Base and Next are then the log end.
// The markers of a push are always written.
func (p *Partition) AppendMarker(ctx context.Context, id kafka.ProducerID, epoch int16, marker batch.Marker,
	coordinatorEpoch int32) (Appended, error) {
	if err := p.Err(); err != nil {
		return Appended{}, err
	}
	if p.Entry().Role == meta.RoleOpen {
		if err := p.beginEpoch(); err != nil {
			return Appended{}, err
		}
	}
	const size = 128 // minimum size of a marker
	// A stall refuses no marker. Its transaction is decided, and a retry writes no second one.
	p.owner.syncer.enter(p)
	defer p.owner.syncer.leave(p)
	if err := p.owner.syncer.reserve(ctx, size); err != nil {
		return Appended{}, kafka.Errorf(kafka.RequestTimedOut, "Partition %s: the disk is too slow: %v.", p.name, err)
	}
	result, wrote, err := p.appendMarker(id, epoch, marker, coordinatorEpoch)
	if !wrote {
		p.owner.syncer.release(size)
		return result, err
	}
	p.syncForClient(size)
	return result, nil
}

func (p *Partition) appendMarker(id kafka.ProducerID, epoch int16, marker batch.Marker,
	coordinatorEpoch int32) (result Appended, wrote bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if g := p.guards[id]; g != nil {
		g.broken = true
		delete(p.guards, id)
	}
	result = Appended{Base: p.end(), Next: p.end(), LogAppendTime: -1, LogStart: p.log.StartOffset()}
	if err := p.openForAppend(); err != nil {
		switch {
		case p.Err() != nil || p.Entry().Role == meta.RoleOpen:
			return Appended{}, false, err // the client retries: the partition is offline, or about to open
		}
		p.owner.cfg.Logger.Info("did not write a transaction marker because the partition does not accept writes",
			"topic", p.name.Topic, "partition", p.name.Partition, "producer_id", id, "producer_epoch", epoch)
		return result, false, nil
	}
	s := p.derived.byID[id]
	// With several brokers, the marker of a replaced coordinator can still be on its way. It would end the next transaction, unless the
	// log has the epoch of the new coordinator.
	fences := p.owner.cfg.Life != 0 && (s == nil || coordinatorEpoch > s.coordinatorEpoch)
	pushed := p.usesUpOffset(id)
	if s == nil && p.log.StartOffset() == 0 && !fences && !pushed {
		return result, false, nil
	}
	if s == nil {
		// The records may have been deleted while the transaction was open, and a restart then forgot it. A mirror with these
		// records waits for the marker. If nobody needs the marker, it does no harm.
		return p.writeMarker(result, id, epoch, marker, coordinatorEpoch)
	}
	if epoch < s.epoch {
		return Appended{}, false, kafka.Errorf(kafka.InvalidProducerEpoch,
			"Epoch of producer %d is %d, which is smaller than the last seen epoch %d.", id, epoch, s.epoch)
	}
	// Coordinator epochs can be compared only within one cluster (rule P4).
	if coordinatorEpoch < s.coordinatorEpoch && (pushed || !isForeign(id, p.owner.cfg.ProducerPrefix)) {
		return Appended{}, false, kafka.Errorf(kafka.TransactionCoordinatorFenced,
			"Invalid coordinator epoch %d for producer %d. The last one was %d.", coordinatorEpoch, id, s.coordinatorEpoch)
	}
	if s.txnStart == kafka.NoOffset && !fences && !pushed {
		// There is no transaction to end, but earlier epochs of the producer are rejected from now on.
		p.derived.touch(id, epoch, p.now().UnixMilli())
		return result, false, nil
	}
	return p.writeMarker(result, id, epoch, marker, coordinatorEpoch)
}

// writeMarker appends a marker at the end. It needs mu.
func (p *Partition) writeMarker(result Appended, id kafka.ProducerID, epoch int16, marker batch.Marker,
	coordinatorEpoch int32) (Appended, bool, error) {
	b := batch.BuildMarker(batch.Spec{
		BaseOffset:    p.end(),
		LeaderEpoch:   p.Entry().Epoch,
		ProducerID:    id,
		ProducerEpoch: epoch,
	}, marker, coordinatorEpoch, p.now().UnixMilli())
	if err := p.write(batch.Batches(b)); err != nil {
		return Appended{}, false, err
	}
	p.applied(b, p.now().UnixMilli())
	p.grown()
	result.Base, result.Next = b.BaseOffset(), b.NextOffset()
	return result, true, nil
}

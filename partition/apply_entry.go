package partition

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// applyEntry changes the log to match the stored entry: it truncates, skips a gap, and writes the markers that a stop needs. It can run
// again at any time, and every Open calls it. So an interrupted transition is always finished. Appends must have stopped. It needs
// the transition lock. A retry can succeed after errors other than KafkaStorageError.
func (p *Partition) applyEntry() error {
	entry := p.Entry()
	if err := p.settleLog(entry); err != nil {
		p.fail(err)
		return err
	}
	p.refresh()
	if entry.Cutting != nil {
		done := &change{p: p, mutate: func(now meta.Partition) (meta.Partition, error) {
			now.Cutting = nil
			return now, nil
		}}
		p.owner.storer.store([]*change{done})
		if done.err != nil {
			p.leaveUnapplied()
			return done.err
		}
	}
	return p.Err()
}

func (p *Partition) settleLog(entry meta.Partition) error {
	p.syncing.Lock()
	defer p.syncing.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.near.content = nil // it may describe batches that are removed now
	if err := p.switchLog(entry); err != nil {
		return err
	}
	cut, err := p.truncateLog(entry)
	if err != nil {
		return err
	}
	p.virtualEnd = 0
	if n := len(entry.Jumps); n > 0 && entry.Jumps[n-1].To > p.log.EndOffset() {
		p.virtualEnd = entry.Jumps[n-1].To
	}
	if cut || p.derived == nil {
		if err := p.rebuild(entry.Jumps); err != nil {
			return err
		}
	}
	p.derived.replayJumps(entry.Jumps, math.MaxInt64)
	if entry.Role == meta.RoleOpen && entry.Stop != nil {
		if err := p.finishStop(entry); err != nil {
			return err
		}
	}
	if entry.Role == meta.RoleOpen && entry.Undeleted > 0 {
		return p.abortInterrupted(entry)
	}
	if f := entry.Frozen; entry.Role == meta.RoleFrozen && f != nil && p.end() < f.End {
		return kafka.Errorf(kafka.KafkaStorageError,
			"Partition %s ends at offset %d, below its expected end %d. Records were lost. To continue with the existing records, fail the topic over.",
			p.name, p.end(), f.End)
	}
	return nil
}

// truncateLog finishes a truncation, or removes everything before a gap or the buffer start.
func (p *Partition) truncateLog(entry meta.Partition) (cut bool, err error) {
	if at := entry.Cutting; at != nil && (*at < p.log.EndOffset() || *at < p.virtualEnd || entry.Replacing != nil) {
		if err := p.removeSnapshotsAbove(*at); err != nil {
			return false, err
		}
		if start := p.log.StartOffset(); *at < start || *at == start && entry.Replacing != nil {
			err = p.log.Reset(*at)
		} else {
			err = p.log.Truncate(*at)
		}
		if err != nil {
			return false, p.storageError("truncate the log", err)
		}
		cut = true
		p.sourceStart.Store(0)
		p.released.Store(0)
	}
	if n := len(entry.Jumps); n > 0 && entry.Jumps[n-1].Reset && p.log.StartOffset() < entry.Jumps[n-1].To {
		if err := p.removeSnapshotsAbove(kafka.NoOffset); err != nil {
			return cut, err
		}
		if err := p.log.Reset(entry.Jumps[n-1].To); err != nil {
			return cut, p.storageError("empty the log", err)
		}
		if p.derived != nil {
			p.derived.forgetBatches(entry.Jumps[n-1].To)
		}
	}
	if entry.HasFreed() {
		if err := p.log.MoveStart(min(entry.Freed.To, p.log.EndOffset())); err != nil {
			return cut, p.storageError("move the buffer start", err)
		}
	}
	return cut, nil
}

// end is the offset of the next batch. It needs mu.
func (p *Partition) end() kafka.Offset { return max(p.log.EndOffset(), p.virtualEnd) }

// finishStop writes markers after the stop point for transactions that were open when mirroring stopped. A
// transaction with a marker is no longer open, so each gets only one (rule D9).
func (p *Partition) finishStop(entry meta.Partition) error {
	stop := entry.Stop.Offset
	if p.end() < stop {
		return kafka.Errorf(kafka.KafkaStorageError,
			"Partition %s ends at offset %d, below offset %d where mirroring stopped. Records were lost. "+
				"It does not accept writes. Restore it from the source, or delete the topic and create it again.", p.name, p.end(), stop)
	}
	p.derived.stopMirroring(stop, p.owner.cfg.ProducerPrefix)
	if plant.On("abort-marker-missing") {
		return nil
	}
	now, end := p.now(), p.end()
	for _, o := range slices.Clone(p.derived.open) {
		if o.start >= stop {
			continue
		}
		outcome := batch.Abort
		if end, isKnown := knownEnd(entry.KnownEnds, o.id, o.start); isKnown && !end.Aborted || slices.Contains(entry.Stop.Commits, o.id) {
			outcome = batch.Commit
		}
		if err := p.endOpen(o.id, outcome, entry, now); err != nil {
			return p.storageError("write the ABORT markers", err)
		}
	}
	if err := p.markGap(entry, now); err != nil {
		return p.storageError("mark the gap", err)
	}
	if p.end() == end {
		return nil
	}
	if _, err := p.log.Sync(); err != nil {
		return p.storageError("sync the ABORT markers", err)
	}
	return nil
}

// endOpen writes the marker of an open transaction in the place of its coordinator.
func (p *Partition) endOpen(id kafka.ProducerID, outcome batch.Marker, entry meta.Partition, now time.Time) error {
	s := p.derived.byID[id]
	spec := batch.Spec{BaseOffset: p.end(), LeaderEpoch: entry.Epoch, ProducerID: id, ProducerEpoch: s.epoch}
	// The coordinator epoch is the last one seen for this producer, otherwise 0 (rule P4).
	return p.appendAtStop(batch.BuildMarker(spec, outcome, max(s.coordinatorEpoch, 0), now.UnixMilli()), now)
}

func (p *Partition) appendAtStop(b batch.Batch, now time.Time) error {
	if err := p.log.Append(batch.Batches(b), now); err != nil {
		return err
	}
	p.virtualEnd = 0
	p.derived.take(b, now.UnixMilli())
	p.unsaved += int64(len(b))
	return nil
}

// refresh rebuilds the offsets from the log after changes other than appends. reopen updates the gates.
func (p *Partition) refresh() {
	p.mu.Lock()
	defer p.mu.Unlock()
	m, gap := &p.visible, p.gapBeforeTransaction()
	m.mu.Lock()
	m.gap = gap
	truncated := p.end() < m.logEnd
	m.logStart, m.logEnd = p.log.StartOffset(), p.end()
	m.synced = p.log.SyncedEnd()
	if m.synced == p.log.EndOffset() || p.owner.cfg.Unsafe {
		m.synced = m.logEnd
	}
	m.gates = nil
	for _, e := range p.log.Epochs() {
		m.addGate(e.Epoch, e.Start)
	}
	if m.entry.Role == meta.RoleMirror {
		p.derived.forgetGone(m.logStart)
	}
	m.showTransactions(p.derived)
	m.ended = nil
	if truncated {
		m.failWaits(m.logEnd, kafka.Errorf(kafka.NotLeaderForPartition, "The log of partition %s was truncated to %d.", p.name, m.logEnd))
	}
	err := m.move()
	m.wake()
	m.mu.Unlock()
	p.failOn(err)
}

// actBeforeStore implements a planted fault.
func (p *Partition) actBeforeStore(mutate func(meta.Partition) (meta.Partition, error)) error {
	entry, err := mutate(p.Entry())
	if err != nil {
		return fmt.Errorf("plant a fault: %w", err)
	}
	if err := p.settleLog(entry); err != nil {
		return err
	}
	return nil
}

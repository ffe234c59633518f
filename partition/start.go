package partition

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// DeleteRecords moves the log start forward. NoOffset means the high watermark. Mirrors reject it.
func (p *Partition) DeleteRecords(to kafka.Offset) (logStart kafka.Offset, err error) {
	p.transition <- struct{}{}
	defer p.unlockTransition()
	if err := p.openForAppend(); err != nil {
		if kafka.CodeOf(err) == kafka.InvalidRequest {
			err = kafka.Errorf(kafka.InvalidRequest,
				"Cannot delete records of read-only mirror topic '%s'. Delete them on the source: the mirror topic has the same log start.", p.name.Topic)
		}
		return kafka.NoOffset, err
	}
	offsets := p.Offsets()
	if to == kafka.NoOffset {
		to = offsets.HighWatermark
	}
	if to < 0 || to > offsets.HighWatermark {
		return kafka.NoOffset, kafka.Errorf(kafka.OffsetOutOfRange, "Offset %d of partition %s is negative or above the high watermark %d.",
			to, p.name, offsets.HighWatermark)
	}
	if err := p.notePurge(to); err != nil {
		return kafka.NoOffset, err
	}
	if err := p.moveStart(to); err != nil {
		return kafka.NoOffset, err
	}
	p.disinherit(to)
	return p.ConsumerOffsets().LogStart, nil
}

// notePurge stores the offset of a purge, because the log start alone does not tell a purge from retention (rule K5). It needs the transition lock.
func (p *Partition) notePurge(to kafka.Offset) error {
	if notes := p.owner.cfg.NotesPurges; notes == nil || to <= p.Entry().PurgedTo || !notes(p.id.Topic) {
		return nil
	}
	return p.amendOpen(func(entry *meta.Partition) { entry.PurgedTo = to })
}

// FollowLogStart moves the log start of a mirror to that of the source, at most to its own high watermark (rule D4).
func (p *Partition) FollowLogStart(ctx context.Context, generation int64, source kafka.Offset) error {
	if source <= p.Offsets().LogStart {
		return nil
	}
	if err := p.lockTransition(ctx); err != nil {
		return err
	}
	defer p.unlockTransition()
	if err := p.Err(); err != nil {
		return err
	}
	if entry := p.Entry(); entry.Role != meta.RoleMirror || entry.Generation != generation || p.unapplied.Load() {
		return ErrStale
	}
	p.sourceStart.Store(int64(max(source, p.SourceStart())))
	if kept, is := p.kept(); is {
		source = min(source, kept.Start)
		if source <= p.Offsets().LogStart {
			return nil // ApplyRetention follows later
		}
	}
	return p.moveStart(min(source, p.Offsets().HighWatermark))
}

// moveStart moves the log start forward, durably. It needs the transition lock. The partition can be used while it waits for the
// store.
func (p *Partition) moveStart(to kafka.Offset) error {
	if at := p.Offsets(); at.FreedTo > 0 && to > at.LogStart {
		if err := p.storeFreed(at.Generation, to, at.FreedTo, p.Entry().FreedMarkers); err != nil {
			return err
		}
	}
	return p.moveLogStart(to)
}

// moveLogStart is moveStart for the log itself, which begins at the buffer start.
func (p *Partition) moveLogStart(to kafka.Offset) error {
	if err := p.moveStartNow(to); err != nil {
		return err
	}
	if err := p.log.Settle(); err != nil {
		p.fail(p.storageError("move the log start", err))
	}
	return p.Err()
}

func (p *Partition) moveStartNow(to kafka.Offset) error {
	p.syncing.Lock()
	defer p.syncing.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	// A gap at the end is only in the entry and not in the log, so the log start cannot be inside it.
	if err := p.log.MoveStart(min(to, p.log.EndOffset())); err != nil {
		return p.storageError("move the log start", err)
	}
	p.derived.dropBelow(p.log.StartOffset())
	m := &p.visible
	m.mu.Lock()
	if m.entry.Role == meta.RoleMirror {
		p.derived.forgetGone(p.log.StartOffset())
	}
	m.logStart = p.log.StartOffset()
	m.showTransactions(p.derived)
	err := m.move()
	m.mu.Unlock()
	p.failOn(err)
	return p.Err()
}

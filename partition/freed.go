package partition

import (
	"context"
	"errors"
	"math"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
)

// A buffer has two starts. Its source has deleted the records below the log start. From there to the buffer start, this broker has freed them,
// and the target has them (rule U1). The entry has that range, and the log itself begins at its end.

// ErrFreed means that a read begins below the buffer start.
var ErrFreed error = kafka.Errorf(kafka.PolicyViolation,
	"hawser has freed these records, because its disk is only a buffer. Read them from the source or the target of its link")

// BufferStart returns the first offset that can be read here.
func (o Offsets) BufferStart() kafka.Offset { return max(o.LogStart, o.FreedTo) }

// withFreed needs the entry that belongs to the offsets, whose LogStart is that of the log itself.
func (o Offsets) withFreed(entry *meta.Partition) Offsets {
	if entry.HasFreed() {
		o.LogStart, o.FreedTo = min(o.LogStart, entry.Freed.From), max(o.LogStart, entry.Freed.To)
	}
	return o
}

func freedRange(from, to kafka.Offset) (none meta.OffsetRange) {
	if from >= to {
		return none
	}
	return meta.OffsetRange{From: from, To: to}
}

// storeFreed changes that range in the entry, unless the partition has had a transition since a generation. It needs the transition lock.
func (p *Partition) storeFreed(generation int64, from, to kafka.Offset, markers []meta.FreedMarker) error {
	c := &change{p: p, mutate: func(now meta.Partition) (meta.Partition, error) {
		if now.Generation != generation {
			return now, ErrStale
		}
		now.Freed, now.FreedMarkers = freedRange(from, to), markers
		return now, nil
	}}
	p.owner.storer.store([]*change{c})
	return c.err
}

// tryTransition runs a step with the transition lock. It returns ErrStale at once if the partition is busy, or has changed since a generation.
func (p *Partition) tryTransition(generation int64, step func() error) error {
	select {
	case p.transition <- struct{}{}:
		defer p.unlockTransition()
	default:
		return ErrStale
	}
	if p.Entry().Generation != generation || p.unapplied.Load() || p.Err() != nil {
		return ErrStale
	}
	return step()
}

// free frees about so many bytes of the oldest records, all of them below an offset. It prefers whole segments, because those need no copy.
func (p *Partition) free(generation int64, bytes int64, below kafka.Offset) error {
	to := kafka.NoOffset
	for _, s := range p.log.Segments() {
		if bytes <= 0 || s.Next > below {
			break
		}
		to, bytes = s.Next, bytes-s.Bytes
	}
	splitsSegment := to == kafka.NoOffset
	if splitsSegment {
		to = below
	}
	markers, err := p.markersFreedAt(to)
	if err != nil {
		return err
	}
	err = p.tryTransition(generation, func() error {
		at := p.Offsets()
		if err := p.storeFreed(generation, at.LogStart, max(to, at.BufferStart()), markers); err != nil {
			return err
		}
		return p.moveLogStart(to)
	})
	if err != nil || !splitsSegment {
		return err
	}
	return p.shrinkFirstSegment(generation)
}

// shrinkFirstSegment gives the space back that the first segment has below the buffer start.
func (p *Partition) shrinkFirstSegment(generation int64) error {
	if !p.cleaning.TryLock() {
		return ErrStale
	}
	defer p.cleaning.Unlock()
	err := p.tryTransition(generation, func() error {
		p.mu.Lock()
		err := p.log.SealFirst()
		p.mu.Unlock()
		if err == nil {
			p.syncOnce()
		}
		return err
	})
	var shrunk *commitlog.Rewrite
	if err == nil {
		shrunk, err = p.log.ShrinkFirst()
	}
	if err == nil {
		if err = p.tryTransition(generation, shrunk.Swap); errors.Is(err, ErrStale) {
			err = errors.Join(err, shrunk.Drop())
		}
	}
	if errors.Is(err, store.ErrFailed) {
		p.fail(p.diskError("shrink the first segment", err))
	}
	return err
}

// Refill empties a mirror whose target lacks freed records, so that it fetches them again from an offset on. That is no truncation, because the
// source has lost nothing, so no group goes back (rule U5). The caller must have made sure that the source has all records of the buffer.
// With NoOffset, it also empties a mirror that has freed nothing.
func (p *Partition) Refill(ctx context.Context, generation int64, from kafka.Offset) error {
	var at Offsets
	w := &transition{p: p, prepare: func() error {
		at = p.Offsets()
		emptiesAnyLog := from == kafka.NoOffset && at.LogStart < at.LogEnd
		from = max(from, at.LogStart)
		if from >= at.FreedTo && !emptiesAnyLog {
			return errNothingToDo
		}
		return nil
	}}
	w.mutate = func(now meta.Partition) (meta.Partition, error) {
		if now.Generation != generation || now.Role != meta.RoleMirror {
			return now, ErrStale
		}
		now = truncation{at: from, epoch: math.MaxInt32}.apply(now) // no consumer is told
		now.RefilledMs = p.now().UnixMilli()
		return now, nil
	}
	return p.owner.carryOut(ctx, []*transition{w})
}

// SetFreedFrom moves the log start within the offsets that the log lacks anyway. A lower one declares that the target has those records, and a
// higher one gives them up.
func (p *Partition) SetFreedFrom(ctx context.Context, start kafka.Offset) error {
	if err := p.lockTransition(ctx); err != nil {
		return err
	}
	defer p.unlockTransition()
	if err := p.Err(); err != nil {
		return err
	}
	at := p.Offsets()
	if min(start, at.BufferStart()) == at.LogStart {
		return nil
	}
	if err := p.moveLogStart(at.BufferStart()); err != nil { // the entry may be ahead of the log
		return err
	}
	return p.storeFreed(at.Generation, start, at.BufferStart(), p.Entry().FreedMarkers)
}

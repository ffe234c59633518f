package partition

import (
	"context"
	"errors"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// jumpsMax is how many gaps an entry remembers.
const jumpsMax = 256

// Keeps reports whether JumpTo keeps the older records in any case, as for a standby or a recovery window.
func (p *Partition) Keeps() bool {
	_, is := p.kept()
	return is
}

// JumpTo continues a mirror at offset, because the source has deleted the records between. offset is at least LogEnd. With keep, the
// older records stay before the gap. Otherwise, the log is emptied and starts at offset. Open transactions are aborted without a
// marker (rule D5), even if offset is LogEnd. lost is the number of skipped offsets.
func (p *Partition) JumpTo(ctx context.Context, generation int64, offset kafka.Offset, keep bool) (lost int64, err error) {
	kept, isKept := p.kept()
	keep = keep || isKept && kept.Start < offset
	var from, start kafka.Offset
	var ended int
	w := &transition{p: p, prepare: func() error {
		if err := p.checkMirrorGeneration(generation); err != nil {
			return err
		}
		p.mu.Lock()
		ended = len(p.derived.open)
		p.mu.Unlock()
		offsets := p.Offsets()
		from, start = offsets.LogEnd, offsets.LogStart
		switch {
		case offset < from:
			return kafka.Errorf(kafka.InvalidRequest, "Partition %s ends at %d and cannot skip back to %d.", p.name, from, offset)
		case offset == from && ended == 0 && (keep || start == from):
			return errNothingToDo
		}
		return nil
	}}
	w.mutate = func(now meta.Partition) (meta.Partition, error) {
		if now.Generation != generation || now.Role != meta.RoleMirror {
			return now, ErrStale
		}
		now.Generation++
		jumps := make([]meta.Jump, 0, len(now.Jumps)+1)
		for _, j := range now.Jumps {
			if keep && j.To > start {
				jumps = append(jumps, j)
			}
		}
		if !keep {
			now.Freed, now.FreedMarkers = meta.OffsetRange{}, nil
		}
		now.Jumps = append(jumps, meta.Jump{From: from, To: offset, Reset: !keep})
		now.Jumps = now.Jumps[max(0, len(now.Jumps)-jumpsMax):]
		return now, nil
	}
	if err := p.owner.carryOut(ctx, []*transition{w}); err != nil {
		return 0, err
	}
	lost = int64(offset - from)
	if lost > 0 {
		p.owner.cfg.Logger.Warn("the source deleted records before they were mirrored",
			"topic", p.name.Topic, "partition", p.name.Partition,
			"from", from, "to", offset, "lost", lost, "transactions_ended", ended)
	}
	return lost, nil
}

func (p *Partition) checkMirrorGeneration(generation int64) error {
	entry := p.Entry()
	if entry.Role != meta.RoleMirror || entry.Generation != generation {
		return ErrStale
	}
	return nil
}

// TruncateMirror truncates a mirror because its source has diverged. First it stores a higher published epoch (rule E2), then it
// truncates and notifies readers. kept is the end of the last batch that ends at or below offset. If kept is below the log start, or
// below what the cleaner has used (rule T2), the log is emptied. The records up to kept are then copied again unchanged.
func (p *Partition) TruncateMirror(ctx context.Context, generation int64, offset kafka.Offset,
	reason string) (kept kafka.Offset, err error) {
	c := truncation{kept: offset}
	w := &transition{p: p, prepare: func() (err error) {
		if err = p.checkMirrorGeneration(generation); err == nil {
			c, err = p.planTruncation(offset)
		}
		return err
	}}
	w.mutate = func(now meta.Partition) (meta.Partition, error) {
		if now.Generation != generation || now.Role != meta.RoleMirror {
			return now, ErrStale
		}
		return c.apply(now), nil
	}
	if err := p.owner.carryOut(ctx, []*transition{w}); err != nil {
		return kafka.NoOffset, err
	}
	if c.at < c.logEnd {
		p.owner.cfg.Logger.Warn("truncated a mirror partition because its source has diverged", "topic", p.name.Topic, "partition", p.name.Partition,
			"from", c.logEnd, "to", c.at, "last_epoch", c.entry.Last, "removed_epochs", c.entry.Dead, "full_copy", c.whole,
			"reason", reason)
	}
	return c.kept, nil
}

// truncation is a planned truncation.
type truncation struct {
	at      kafka.Offset // exclusive end of the remaining records
	kept    kafka.Offset // the same without the rule that empties the log; at most the requested offset
	logEnd  kafka.Offset // before it
	visible bool         // consumers may have read the removed records
	whole   bool         // the cleaner has used the removed records, so the partition is emptied
	last    kafka.LeaderEpoch
	epoch   kafka.LeaderEpoch // published when it was planned
	entry   meta.Cut
}

// planTruncation computes where a truncation to offset ends. Appends must have stopped.
func (p *Partition) planTruncation(offset kafka.Offset) (truncation, error) {
	offsets := p.Offsets()
	if offset >= offsets.LogEnd {
		return truncation{kept: offsets.LogEnd}, errNothingToDo
	}
	if offset < 0 {
		return truncation{}, kafka.Errorf(kafka.InvalidRequest, "Partition %s cannot be truncated to offset %d.", p.name, offset)
	}
	c := truncation{at: offset, logEnd: offsets.LogEnd, visible: offset < offsets.HighWatermark, last: p.log.LastEpoch(), epoch: offsets.Epoch}
	if c.at > offsets.BufferStart() {
		var err error
		if c.at, err = p.endBelow(c.at); err != nil {
			return truncation{}, p.storageError("find the offset to truncate to", err)
		}
	}
	c.kept = c.at
	if c.at < p.log.CleanedTo() && !plant.On("cleaned-mirror-cut") {
		// Compaction may have removed older values because of the records that are removed now. So copy everything again (rule T2).
		c.at, c.whole = 0, true
	}
	c.entry = meta.Cut{Offset: c.at, Last: kafka.NoEpoch, Dead: deadEpochs(p.log.Epochs(), c.at), AtMs: p.now().UnixMilli()}
	if c.at > offsets.BufferStart() {
		c.entry.Last = p.log.EpochAt(c.at - 1)
	}
	return c, nil
}

// endBelow returns the end of the last batch that ends at or below the offset, or the log start. It searches backwards in growing
// steps, so that it does not read a long log completely.
func (p *Partition) endBelow(offset kafka.Offset) (kafka.Offset, error) {
	start, end := p.log.StartOffset(), kafka.NoOffset
	for back := kafka.Offset(1); ; back *= 16 {
		from := max(start, offset-back)
		if from < p.log.EndOffset() {
			err := p.log.Scan(from, true, func(b batch.Batch) error {
				if b.NextOffset() > offset {
					return errNothingToDo // far enough
				}
				end = b.NextOffset()
				return nil
			})
			if err != nil && !errors.Is(err, errNothingToDo) {
				return 0, err
			}
		}
		if end >= 0 || from == start {
			return max(end, start), nil
		}
	}
}

// apply changes an entry for the truncation: it raises the epoch and notes what must be done.
func (c truncation) apply(now meta.Partition) meta.Partition {
	now.Generation++
	at := c.at
	now.Cutting = &at
	if at < now.Freed.To {
		now.FreedMarkers = nil
	}
	now.Freed, now.KnownEnds = freedRange(now.Freed.From, min(now.Freed.To, at)), nil
	// The reconciler may have published an epoch since the plan, and so shown more records.
	visible := c.visible || now.Epoch > c.epoch
	if visible && !plant.On("epoch-not-raised") {
		now.Epoch = max(now.Epoch, c.last) + 1
	}
	if visible {
		now.Truncations++
		now.Cuts = addCut(now.Cuts, c.entry)
	}
	var jumps []meta.Jump
	for _, j := range now.Jumps {
		if j.To <= c.at {
			jumps = append(jumps, j)
		}
	}
	now.Jumps = jumps
	var lineage []meta.Lineage
	for _, l := range now.Lineage {
		if l.Start < c.at {
			lineage = append(lineage, l)
		}
	}
	now.Lineage = lineage
	return now
}

// BecomeMirror makes an empty partition of a new topic a mirror that starts at offset start.
func (p *Partition) BecomeMirror(ctx context.Context, start kafka.Offset) error {
	w := &transition{p: p, prepare: func() error {
		offsets, entry := p.Offsets(), p.Entry()
		switch {
		case start < 0:
			return kafka.Errorf(kafka.InvalidRequest, "Partition %s cannot start at offset %d.", p.name, start)
		case offsets.LogStart == start && offsets.LogEnd == start && entry.Role == meta.RoleMirror:
			return errNothingToDo
		case offsets.LogStart != offsets.LogEnd || p.log.Size() > 0:
			return kafka.Errorf(kafka.InvalidRequest, "Partition %s has records and cannot become a new mirror partition.", p.name)
		case offsets.LogEnd > start:
			return kafka.Errorf(kafka.InvalidRequest, "Partition %s already starts at offset %d, above %d.", p.name, offsets.LogEnd, start)
		}
		return nil
	}}
	w.mutate = func(now meta.Partition) (meta.Partition, error) {
		now.Role = meta.RoleMirror
		now.Generation++
		now.Stop, now.Frozen, now.Jumps = nil, nil, nil
		if start > 0 {
			now.Jumps = []meta.Jump{{To: start, Reset: true}}
		}
		return now, nil
	}
	return p.owner.carryOut(ctx, []*transition{w})
}

package partition

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// Kept limits what a mirror removes, so that it can return to an earlier state (rule K1).
type Kept struct {
	Start kafka.Offset // the log start follows the source up to here
	Floor kafka.Offset // compaction and the mirror's own retention stay below it
	// Guarded makes the log start wait for Release too (rule L2).
	Guarded bool
}

func (p *Partition) kept() (Kept, bool) {
	if p.owner.cfg.Kept == nil {
		return Kept{}, false
	}
	kept, is := p.owner.cfg.Kept(p.id)
	if kept.Guarded {
		kept.Start = min(kept.Start, p.Released())
	}
	return kept, is
}

// Released is the last offset that Release was given since the partition was opened or truncated, or 0.
func (p *Partition) Released() kafka.Offset { return kafka.Offset(p.released.Load()) }

// Release lets a guarded mirror delete the records below an offset, as far as its source has deleted them. A lower offset than before
// keeps the records that are still there.
func (p *Partition) Release(ctx context.Context, generation int64, below kafka.Offset) error {
	if err := p.lockTransition(ctx); err != nil {
		return err
	}
	defer p.unlockTransition()
	if p.checkMirrorGeneration(generation) != nil || p.unapplied.Load() || p.Err() != nil {
		return ErrStale
	}
	p.released.Store(int64(min(below, p.SourceStart())))
	return p.followLate()
}

// BytesBetween estimates the size of the records from one offset to another, exclusive.
func (p *Partition) BytesBetween(from, to kafka.Offset) (bytes int64) {
	if p.Err() != nil || from >= to {
		return 0
	}
	from = max(from, p.log.StartOffset())
	for _, s := range p.log.Segments() {
		if offsets := min(s.Next, to) - max(s.Base, from); offsets > 0 {
			bytes += int64(float64(s.Bytes) * float64(offsets) / float64(s.Next-s.Base))
		}
	}
	return bytes
}

// SourceStart is the highest log start that FollowLogStart was given since the partition was opened or truncated, or 0.
func (p *Partition) SourceStart() kafka.Offset { return kafka.Offset(p.sourceStart.Load()) }

// followLate moves the log start of a mirror that FollowLogStart had to leave behind. It needs the transition lock.
func (p *Partition) followLate() error {
	to := p.SourceStart()
	if kept, is := p.kept(); is {
		to = kept.Start
	}
	if at := p.Offsets(); min(to, at.HighWatermark) > at.LogStart {
		return p.moveStart(min(to, at.HighWatermark))
	}
	return nil
}

// KeptBytes estimates the size of the records that the source has deleted, and of those that must not be compacted yet.
func (p *Partition) KeptBytes() (bytes int64) {
	kept, is := p.kept()
	if !is || p.Err() != nil {
		return 0
	}
	deleted := p.SourceStart()
	if p.Compacts() {
		bytes = p.BytesBetween(max(kept.Floor, deleted), math.MaxInt64)
	}
	return bytes + p.BytesBetween(p.log.StartOffset(), deleted)
}

// snapshotsInWindow is how many producer snapshots a mirror with a window keeps. Without one below it, a truncation reads the whole log.
const snapshotsInWindow = 16

// outdatedSnapshots returns the snapshots to remove. ends rises. In a window, the others are spread over it.
func (p *Partition) outdatedSnapshots(ends []kafka.Offset) (outdated []kafka.Offset) {
	kept, is := p.kept()
	if !is {
		return ends[:max(0, len(ends)-snapshotsKept)]
	}
	for ends = slices.Clone(ends); len(ends) > snapshotsKept && (ends[1] <= kept.Floor || len(ends) > snapshotsInWindow); {
		drop := 0
		for i := 1; ends[1] > kept.Floor && i < len(ends)-snapshotsKept; i++ {
			if drop == 0 || ends[i+1]-ends[i-1] < ends[drop+1]-ends[drop-1] {
				drop = i
			}
		}
		outdated = append(outdated, ends[drop])
		ends = slices.Delete(ends, drop, drop+1)
	}
	return outdated
}

// RewindMirrors truncates mirror partitions to these exclusive ends, with few transactions. It skips partitions that are not open here, and
// those that accept writes. Unlike TruncateMirror, it never empties a log, because no source sends the records again.
func (o *Owner) RewindMirrors(ctx context.Context, ends map[kafka.PartitionID]kafka.Offset) error {
	var transitions []*transition
	for id, end := range ends {
		if p := o.Get(id); p != nil && p.Entry().Role == meta.RoleMirror && (p.Offsets().LogEnd > end || p.unapplied.Load()) {
			transitions = append(transitions, p.rewindTransition(end))
		}
	}
	return o.carryOut(ctx, transitions)
}

func (p *Partition) rewindTransition(end kafka.Offset) *transition {
	var c truncation
	return &transition{p: p,
		prepare: func() (err error) {
			if c, err = p.planTruncation(end); err == nil && (c.whole || c.at < p.log.StartOffset()) {
				return kafka.Errorf(kafka.OffsetOutOfRange, "Partition %s cannot return to offset %d, because records below it were deleted or "+
					"compacted.", p.name, end)
			}
			return err
		},
		mutate: func(now meta.Partition) (meta.Partition, error) {
			if now.Role != meta.RoleMirror {
				return now, errNothingToDo
			}
			return c.apply(now), nil
		}}
}

// ScanHeaders passes the batches from one offset to another, exclusive, to yield. Only markers have their records. A batch is valid until
// yield returns.
func (p *Partition) ScanHeaders(from, to kafka.Offset, yield func(batch.Batch) error) error {
	if err := p.Err(); err != nil || from >= min(to, p.log.EndOffset()) {
		return err
	}
	if from < p.Offsets().FreedTo {
		return ErrFreed
	}
	err := p.log.Scan(from, true, func(b batch.Batch) error {
		if b.BaseOffset() >= to {
			return errNothingToDo // far enough
		}
		return yield(b)
	})
	if errors.Is(err, errNothingToDo) {
		return nil
	}
	return err
}

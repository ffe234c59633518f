package partition

import (
	"context"
	"errors"
	"fmt"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
)

// ErrDamaged means that the log of a partition lacks synced bytes, or that they have changed. A mirror partition can then be copied
// again: OpenCopy, SalvageInto if the source has deleted some of the records, then SwapCopy.
var ErrDamaged = errors.New("the log is damaged")

// damagedError is an error of a partition that wraps ErrDamaged.
type damagedError struct{ error }

func (e damagedError) Unwrap() []error { return []error{e.error, ErrDamaged} }

// replaceDamaged replaces a partition whose log could not be opened by a copy, and puts it online. Afterwards, it removes the
// damaged log. The published epoch rises, because the copy can end below records that consumers have read (rule E2).
func (o *Owner) replaceDamaged(ctx context.Context, p, c *Partition, copied kafka.TopicID) error {
	defer o.changing(p.id.Topic)()
	if err := p.lockTransition(ctx); err != nil {
		return err
	}
	defer p.unlockTransition()
	if o.Get(p.id) != p {
		return ErrStale
	}
	if p.Entry().Home != copied {
		if err := p.takeLogOf(c); err != nil {
			return err
		}
	}
	again := o.closedPartition(p.id, p.name.Topic, p.cfg.Load(), p.Entry())
	again.again = true
	o.openAll([]*Partition{again})
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return errors.New("replace a damaged partition: the owner is closed")
	}
	o.put(p.id, again)
	return again.Err()
}

// takeLogOf closes a copy and stores that its log now belongs to the partition. It needs the transition lock.
func (p *Partition) takeLogOf(c *Partition) error {
	p.removeReplaced()
	was := p.Entry()
	if was.Role != meta.RoleMirror || was.Left != nil {
		return ErrStale
	}
	if c == nil || c.Err() != nil || c.unapplied.Load() {
		return ErrCopyNotReady
	}
	taken := c.Entry()
	if taken.Role != meta.RoleMirror || taken.Cutting != nil {
		return ErrCopyNotReady
	}
	if err := c.close(kafka.Errorf(kafka.NotLeaderForPartition, "A new copy replaced the damaged partition.")); err != nil {
		return err
	}
	o := p.owner
	o.mu.Lock()
	o.takeOut(c.id)
	o.mu.Unlock()
	taken = c.Entry()
	now := &change{p: p, mutate: func(now meta.Partition) (meta.Partition, error) {
		if now.Role != meta.RoleMirror || now.Generation != was.Generation {
			return now, ErrStale
		}
		home := now.LogID(p.id).Topic
		now.Left, now.Home = &home, c.id.Topic
		now.Generation++
		now.Epoch = max(now.Epoch, taken.Epoch) + 1
		now.Jumps = taken.Jumps
		return now, nil
	}}
	o.storer.store([]*change{now})
	if now.err == nil {
		o.cfg.Logger.Info("a damaged mirror partition was replaced by a new copy", "topic", p.name.Topic, "partition", p.name.Partition)
	}
	return now.err
}

// SalvageInto copies the intact batches of a damaged partition up to an offset into its empty copy, because the source has deleted
// them. It returns their number, and skips damaged batches.
func (o *Owner) SalvageInto(ctx context.Context, id kafka.PartitionID, copied kafka.TopicID, below kafka.Offset) (batches int, err error) {
	p, c := o.Get(id), o.Get(kafka.PartitionID{Topic: copied, Partition: id.Partition})
	if p == nil || c == nil || !errors.Is(p.Err(), ErrDamaged) {
		return 0, ErrStale
	}
	dir, err := o.store.Dir(p.at)
	if err != nil {
		return 0, p.storageError("open the directory", err)
	}
	jumps := p.Entry().Jumps
	err = commitlog.Salvage(dir, func(b batch.Batch) error {
		if b.NextOffset() > below {
			return errNothingToDo
		}
		if batches == 0 && b.BaseOffset() > 0 {
			if err := c.BecomeMirror(ctx, b.BaseOffset()); err != nil {
				return err
			}
		}
		// A gap aborts the transactions that are open before it (rule D5).
		for ; len(jumps) > 0 && jumps[0].From <= b.LastOffset(); jumps = jumps[1:] {
			if at := c.Offsets(); batches > 0 {
				if _, err := c.JumpTo(ctx, at.Generation, max(jumps[0].To, at.LogEnd), true); err != nil {
					return err
				}
			}
		}
		at := c.Offsets()
		batches++
		return c.AppendMirrored(ctx, Mirrored{Generation: at.Generation, FetchedAt: at.LogEnd, Batches: batch.Batches(b)})
	})
	if err != nil && !errors.Is(err, errNothingToDo) {
		return batches, fmt.Errorf("salvage partition %s: %w", p.name, err)
	}
	return batches, nil
}

// howToRepair tells an operator what to do about a corrupt log.
func (p *Partition) howToRepair(dir store.Dir) string {
	if _, inBucket := dir.(store.Distant); inBucket {
		return "Restore the damaged objects of the bucket from a copy and restart the broker with an empty data directory, or delete the topic"
	}
	return fmt.Sprintf("Restore the directory data/%s from a copy and restart the broker, or replace it with an empty directory and restart to "+
		"continue without its records", p.at)
}

package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// The new copy of a mirror partition is a partition with its own id, which no topic has. It is fetched, synced, truncated and
// recovered like any mirror partition. SwapCopy then replaces the log of the mirror partition by that of the copy. The stored entry
// of the mirror partition decides, because it says where its log is. So even after a crash, the mirror has either its old log or the
// complete copy.

// ErrCopyNotReady means that a copy cannot replace the mirror partition yet, because it lacks records of the mirror, or because the
// mirror is being compacted. Nothing has changed. Try again.
var ErrCopyNotReady error = kafka.Errorf(kafka.LeaderNotAvailable, "the new copy cannot replace the mirror partition yet")

// swapPatience is how long a mirror partition accepts no records while its copy catches up.
const swapPatience = 500 * time.Millisecond

// newLog is the log of a closed copy, with its producer state.
type newLog struct {
	at      kafka.PartitionID
	log     *commitlog.Log
	derived *derived
	unsaved int64
}

// OpenCopy opens or creates the partition of a copy beside the mirror partition. entry belongs to the copy. It can be called again,
// also after a SwapCopy that failed.
func (o *Owner) OpenCopy(id kafka.PartitionID, copied kafka.TopicID, entry meta.Partition) error {
	of := o.Get(id)
	if of == nil {
		return kafka.Errorf(kafka.NotLeaderForPartition, "Partition %s is not open on this broker.", id)
	}
	at := kafka.PartitionID{Topic: copied, Partition: id.Partition}
	defer o.changing(copied)()
	if old := o.Get(at); old != nil {
		if old.Err() == nil {
			return nil
		}
		_ = old.close(old.Err()) // it failed earlier and has reported that
	}
	p := o.closedPartition(at, of.name.Topic+" (copy)", of.cfg.Load(), entry)
	o.openAll([]*Partition{p})
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return errors.New("open a copy: the owner is closed")
	}
	o.put(at, p)
	return p.Err()
}

// SwapCopy replaces the log of a mirror partition by a copy that has the same records, durably and in one step. Readers continue at
// their offsets. Afterwards, the copy is closed, even after an error, and the old log is removed. The call can be repeated. It
// returns ErrCopyNotReady, or ErrStale if the partition is no longer a mirror.
func (o *Owner) SwapCopy(ctx context.Context, id kafka.PartitionID, copied kafka.TopicID) error {
	p, c := o.Get(id), o.Get(kafka.PartitionID{Topic: copied, Partition: id.Partition})
	if p == nil {
		return kafka.Errorf(kafka.NotLeaderForPartition, "Partition %s is not open on this broker.", id)
	}
	if errors.Is(p.Err(), ErrDamaged) {
		return o.replaceDamaged(ctx, p, c, copied)
	}
	if !p.cleaning.TryLock() {
		return ErrCopyNotReady
	}
	defer p.cleaning.Unlock()
	if err := p.lockTransition(ctx); err != nil {
		return err
	}
	defer p.unlockTransition()
	err := (&transition{p: p}).begin()
	switch {
	case err != nil || p.Entry().Home == copied:
	case c == nil:
		err = ErrCopyNotReady
	default:
		err = p.swapCopy(ctx, c)
	}
	if p.Err() == nil && !p.unapplied.Load() {
		p.reopen()
		p.removeReplaced()
	}
	return err
}

// swapCopy needs the transition lock. Appends must have stopped, and everything must be synced.
func (p *Partition) swapCopy(ctx context.Context, c *Partition) error {
	was, end := p.Entry(), p.Offsets().LogEnd
	if was.Role != meta.RoleMirror || was.Left != nil {
		return ErrStale
	}
	if err := c.reach(ctx, end); err != nil {
		return err
	}
	if err := p.continuedBy(c); err != nil {
		return err
	}
	in, err := c.handOver()
	if err != nil {
		return err
	}
	taken := c.Entry()
	if at := c.Offsets(); taken.Role != meta.RoleMirror || taken.Cutting != nil || at.HighWatermark < end || at.LogStart > end {
		return errors.Join(ErrCopyNotReady, in.log.Close())
	}
	p.replacement = in
	now := &change{p: p, mutate: func(now meta.Partition) (meta.Partition, error) {
		if now.Role != meta.RoleMirror || now.Generation != was.Generation {
			return now, ErrStale
		}
		home := now.LogID(p.id).Topic
		now.Left, now.Home = &home, c.id.Topic
		now.Generation++
		now.Epoch = max(now.Epoch, taken.Epoch)
		now.Jumps = slices.Clone(taken.Jumps)
		return now, nil
	}}
	p.owner.storer.store([]*change{now})
	switch {
	case now.err != nil && now.unsure:
		p.leaveUnapplied()
		return now.err
	case now.err != nil:
		return errors.Join(now.err, p.dropReplacement())
	}
	if err := p.applyEntry(); err != nil {
		return err
	}
	p.owner.cfg.Logger.Info("a new copy replaced a mirror partition",
		"topic", p.name.Topic, "partition", p.name.Partition, "offset", end, "log", p.at.String())
	return nil
}

// continuedBy checks that a copy has the last batch of the mirror partition, and so the same history. The copy may know earlier that
// the source lost records in an unclean leader election. The mirror must then be truncated with a higher epoch (rule E2), and not be
// replaced. If compaction has removed the last batch from the copy, the next batch must have the same epoch. With another epoch, the
// histories may have diverged before it.
func (p *Partition) continuedBy(c *Partition) error {
	last, err := p.LastBatch()
	if err != nil || last == nil || last.LastOffset() < p.Released() { // the source has deleted a released batch, so no copy can have it
		return err
	}
	next, err := c.HeaderAt(last.BaseOffset())
	if err != nil {
		return err
	}
	if !plant.On("swap-unproven") && (next == nil || next.LeaderEpoch() != last.LeaderEpoch()) {
		return ErrCopyNotReady
	}
	return nil
}

// reach waits a short time until the copy has everything below end, synced.
func (p *Partition) reach(ctx context.Context, end kafka.Offset) error {
	ctx, cancel := context.WithTimeout(ctx, swapPatience)
	defer cancel()
	w := NewWaiter()
	p.Watch(w)
	defer p.Unwatch(w)
	for {
		if err := p.Err(); err != nil {
			return err
		}
		if p.Offsets().HighWatermark >= end {
			return nil
		}
		select {
		case <-w.C:
		case <-ctx.Done():
			return ErrCopyNotReady
		}
	}
}

// handOver takes a copy offline and returns its synced log.
func (p *Partition) handOver() (*newLog, error) {
	if p.unapplied.Load() {
		return nil, ErrCopyNotReady
	}
	in := &newLog{at: p.at, log: p.log}
	var err error
	p.retire(kafka.Errorf(kafka.NotLeaderForPartition, "A new copy replaced the mirror partition."), func() {
		_, err = p.log.Sync()
		in.derived, in.unsaved = p.derived, p.unsaved
		p.derived = nil
	})
	p.owner.mu.Lock()
	if p.owner.partitions[p.id] == p {
		delete(p.owner.partitions, p.id)
	}
	p.owner.mu.Unlock()
	if err == nil && in.derived == nil {
		err = errors.New("it has no producers' state")
	}
	if err != nil {
		return nil, errors.Join(p.storageError("hand over the copy", err), p.log.Close())
	}
	return in, nil
}

// dropReplacement closes the log of a copy that did not replace this one. It needs the transition lock.
func (p *Partition) dropReplacement() error {
	in := p.replacement
	p.replacement = nil
	if in == nil {
		return nil
	}
	return in.log.Close()
}

// switchLog makes the log that the entry names the log of the partition. It needs the transition lock, syncing and mu.
func (p *Partition) switchLog(entry meta.Partition) error {
	at := entry.LogID(p.id)
	if at == p.at {
		if err := p.dropReplacement(); err != nil {
			p.owner.cfg.Logger.Warn("cannot close a copy", "topic", p.name.Topic, "partition", p.name.Partition, "error", err)
		}
		return nil
	}
	in := p.replacement
	if in == nil || in.at != at {
		dir, err := p.owner.store.Dir(at)
		if err != nil {
			return p.storageError("open the directory", err)
		}
		log, _, err := commitlog.Open(dir, p.cfg.Load().Log)
		if err != nil {
			return p.storageError("open the copy", err)
		}
		in = &newLog{at: at, log: log}
	}
	end := in.log.EndOffset()
	if n := len(entry.Jumps); n > 0 {
		end = max(end, entry.Jumps[n-1].To)
	}
	if end < p.end() {
		return p.storageError("take over the copy", fmt.Errorf("it ends at offset %d, the mirror at %d", end, p.end()))
	}
	bringsHistory := p.owner.cfg.BeginsLate != nil && p.owner.cfg.BeginsLate(p.id.Topic)
	if start := p.log.StartOffset(); in.log.StartOffset() < start && !bringsHistory {
		if err := in.log.SetStart(min(start, in.log.EndOffset())); err != nil {
			return p.storageError("move the copy's log start", err)
		}
	}
	in.log.Configure(p.cfg.Load().Log)
	if err := p.log.TakeOver(in.log); err != nil {
		return p.storageError("take over the copy", err)
	}
	p.at, p.replacement = at, nil
	p.derived, p.unsaved = in.derived, in.unsaved
	return nil
}

// removeReplaced removes the log that a copy has replaced, and stores that. It needs the transition lock. After an error, the next
// Open does it.
func (p *Partition) removeReplaced() {
	left := p.Entry().Left
	if left == nil || *left == p.at.Topic {
		return
	}
	err := p.owner.store.Remove(kafka.PartitionID{Topic: *left, Partition: p.id.Partition})
	if err == nil {
		gone := &change{p: p, mutate: func(now meta.Partition) (meta.Partition, error) {
			now.Left = nil
			return now, nil
		}}
		p.owner.storer.store([]*change{gone})
		err = gone.err
	}
	if err != nil {
		p.owner.cfg.Logger.Warn("cannot remove the log that a new copy replaced. It is removed at the next start",
			"topic", p.name.Topic, "partition", p.name.Partition, "error", err)
	}
}

// logIDs has all ids under which the store may have files of the partition.
func (p *Partition) logIDs() []kafka.PartitionID {
	entry := p.Entry()
	return entry.Dirs(p.id)
}

// DropCopy closes and removes the copy of a topic, except for partitions that already use it. It can be repeated, also after the
// topic was deleted.
func (o *Owner) DropCopy(ctx context.Context, topic, copied kafka.TopicID, partitions int32) error {
	for n := range partitions {
		if err := o.dropCopy(ctx, kafka.PartitionID{Topic: topic, Partition: n}, copied); err != nil {
			return fmt.Errorf("drop the copy of partition %d: %w", n, err)
		}
	}
	return nil
}

func (o *Owner) dropCopy(ctx context.Context, id kafka.PartitionID, copied kafka.TopicID) error {
	at := kafka.PartitionID{Topic: copied, Partition: id.Partition}
	defer o.changing(copied)() // before the transition lock, as in Close and Delete
	if p := o.Get(id); p != nil {
		if err := p.lockTransition(ctx); err != nil {
			return err
		}
		defer p.unlockTransition()
		if p.unapplied.Load() {
			return kafka.Errorf(kafka.LeaderNotAvailable, "A role change of partition %s is not complete.", p.name)
		}
		if p.Entry().Home == copied {
			return nil
		}
	} else if o.cfg.Life != 0 && o.Get(at) == nil {
		return nil // the directory may be the log of a partition that is moving between brokers
	}
	o.mu.Lock()
	c := o.partitions[at]
	o.takeOut(at)
	o.mu.Unlock()
	if c != nil {
		c.discard(kafka.Errorf(kafka.UnknownTopicOrPartition, "The copy was dropped."))
	}
	return o.removeDirs([]kafka.PartitionID{at})
}

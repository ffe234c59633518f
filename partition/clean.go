package partition

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
)

// ErrCleanAborted means that a compaction was canceled because something has changed: the topic configs, the role of the partition,
// or its log. Nothing is lost, and the next compaction starts again.
var ErrCleanAborted = errors.New("cleaning was aborted")

// cleanPlainMax limits the decompressed size of a batch during compaction, in bytes.
const cleanPlainMax = 256 << 20

// Compaction has the limits of one compaction.
type Compaction struct {
	KeyBytes int64           // memory for keys: log.cleaner.dedupe.buffer.size
	Pace     func(bytes int) // called with the number of bytes read and written; can wait. nil for no limit
}

// Compacted is the result of a compaction.
type Compacted struct {
	Passes         int
	Read, Written  int64 // bytes
	Removed        int64 // records
	Swapped        int   // new segments
	Unreadable     int   // batches that stay unchanged because their records cannot be read
	From, To       kafka.Offset
	AbortedDropped int // aborted transactions without remaining records
}

// CleanedTo is above the highest offset that the cleaner ever used as a newer value (rule T2). A truncation below it empties the
// partition.
func (p *Partition) CleanedTo() kafka.Offset {
	if p.Err() != nil {
		return 0
	}
	return p.log.CleanedTo()
}

// Compacts reports whether the topic configs have cleanup.policy=compact.
func (p *Partition) Compacts() bool { return p.cfg.Load().Retain.Compact }

// Dirt returns what can be compacted now, and whether the topic configs require it. Partitions that are read-only for a reversal
// have nothing to compact (rule R7).
func (p *Partition) Dirt(now time.Time) (d retain.Dirt, worth bool) {
	policy := p.cfg.Load().Retain
	if !policy.Compact || p.Err() != nil {
		return retain.Dirt{}, false
	}
	offsets := p.Offsets()
	if offsets.Role != meta.RoleOpen && offsets.Role != meta.RoleMirror {
		return retain.Dirt{}, false
	}
	if offsets.Role == meta.RoleOpen {
		if before, _ := p.sparing(policy); !before.Compact {
			return retain.Dirt{}, false
		}
	}
	stable := offsets.LastStable
	if unpushed := p.owner.cfg.Unpushed; unpushed != nil {
		if from := unpushed(p.id); from != kafka.NoOffset {
			stable = min(stable, from)
		}
	}
	if kept, is := p.kept(); is {
		stable = min(stable, kept.Floor)
	}
	if known := p.openWithKnownEnds(); len(known) > 0 { // the cleaner learns an outcome only from its marker
		stable = min(stable, known[0].First)
	}
	segments := p.segments()
	if hold := p.owner.cfg.Hold; hold != nil && offsets.Role == meta.RoleOpen {
		var own kafka.Offset // of a partition that was added after the failover
		if stop := p.Entry().Stop; stop != nil {
			own = stop.Offset
		}
		if policy.Holds(hold(p.id.Topic), segments, own, p.log.DirtyFrom(), now.UnixMilli()) {
			stable = min(stable, own)
		}
	}
	if plant.On("cleaned-above-stable") {
		stable = offsets.HighWatermark
	}
	d = policy.Dirt(segments, p.log.DirtyFrom(), stable, now.UnixMilli())
	return d, policy.Worth(d)
}

// cleaning is a running compaction.
type cleaning struct {
	p          *Partition
	ctx        context.Context
	with       Compaction
	nowMs      int64
	policy     retain.Policy
	generation int64
	to         kafka.Offset // exclusive end of the records that it uses
	facts      retain.Facts
	done       Compacted
}

// Compact compacts the dirty segments of the partition (see Dirt), also on mirrors. It removes records with a newer value, expired
// tombstones, and records of aborted transactions. Offsets, the log end, the epoch cache and the last sequence numbers of producers
// stay. Appends, reads and transitions continue meanwhile, and wait only while a segment is replaced. Only one compaction runs for
// each partition. An error that wraps ErrCleanAborted or an error of ctx means that it was canceled.
func (p *Partition) Compact(ctx context.Context, now time.Time, with Compaction) (Compacted, error) {
	p.cleaning.Lock()
	defer p.cleaning.Unlock()
	if with.Pace == nil {
		with.Pace = func(int) {}
	}
	c := &cleaning{p: p, ctx: ctx, with: with, nowMs: now.UnixMilli(), policy: p.cfg.Load().Retain}
	dirt, _ := p.Dirt(now)
	c.done.From, c.done.To = dirt.From, dirt.From
	if dirt.DirtyBytes == 0 {
		return c.done, nil
	}
	c.generation, c.to = p.Entry().Generation, dirt.To
	for from := dirt.From; from < dirt.To; from = c.done.To {
		if err := c.pass(from, dirt.To); err != nil {
			return c.done, fmt.Errorf("compact partition %s: %w", p.name, err)
		}
		c.done.Passes++
	}
	return c.done, nil
}

// check returns the reason to cancel the compaction, or nil.
func (c *cleaning) check() error {
	if err := c.ctx.Err(); err != nil {
		return err
	}
	if err := c.p.Err(); err != nil {
		return fmt.Errorf("%w: %w", ErrCleanAborted, err)
	}
	if c.p.cfg.Load().Retain != c.policy {
		return fmt.Errorf("%w: the topic's configs changed", ErrCleanAborted)
	}
	if c.p.Entry().Generation != c.generation {
		return fmt.Errorf("%w: the partition changed", ErrCleanAborted)
	}
	return nil
}

// alone runs a short step while no transition can run, unless the compaction must be canceled.
func (c *cleaning) alone(step func() error) error {
	if err := c.p.lockTransition(c.ctx); err != nil {
		return err
	}
	defer c.p.unlockTransition()
	if c.p.unapplied.Load() {
		return fmt.Errorf("%w: a role change is not complete", ErrCleanAborted)
	}
	if err := c.check(); err != nil {
		return err
	}
	if kept, is := c.p.kept(); is && kept.Floor < c.to {
		return fmt.Errorf("%w: a recovery needs the records", ErrCleanAborted)
	}
	return step()
}

// pass reads as many keys of [from, to) as there is memory for, and compacts the log with them.
func (c *cleaning) pass(from, to kafka.Offset) error {
	p := c.p
	if err := c.alone(c.gatherFacts); err != nil {
		return err
	}
	f := retain.NewFilter(c.facts, from)
	if err := c.learn(f, from, to); err != nil {
		return err
	}
	if f.To() <= from {
		return fmt.Errorf("no batch was found in [%d, %d)", from, to)
	}
	used, err := c.used(f)
	if err != nil {
		return err
	}
	if err := c.alone(func() error { return p.log.BeginCleaning(used) }); err != nil {
		return err
	}
	segments := p.segments()
	n := slices.IndexFunc(segments, func(s retain.Segment) bool { return s.Base >= f.To() })
	if n <= 0 || segments[n-1].Next > to {
		return fmt.Errorf("%w: the log was truncated", ErrCleanAborted)
	}
	bounds := retain.Bounds{Bytes: p.cfg.Load().Log.SegmentBytes, Offsets: math.MaxInt32}
	for _, group := range retain.Groups(segments[:n], bounds) {
		if err := c.rewrite(f, group); err != nil {
			return err
		}
	}
	c.done.Removed += f.Removed
	c.done.Unreadable += f.Unreadable
	if err := c.alone(func() error { return c.finish(f.To()) }); err != nil {
		return err
	}
	c.done.To = f.To()
	return nil
}

// gatherFacts needs the transition lock.
func (c *cleaning) gatherFacts() error {
	p := c.p
	p.mu.Lock()
	defer p.mu.Unlock()
	c.facts = retain.Facts{
		Producers: make(map[kafka.ProducerID]retain.Last, len(p.derived.byID)),
		NowMs:     c.nowMs, DeleteRetentionMs: c.policy.DeleteRetentionMs,
		KeyBytes: c.with.KeyBytes, PlainMax: cleanPlainMax,
	}
	for id, s := range p.derived.byID {
		last := retain.Last{Offset: kafka.NoOffset, Epoch: s.epoch}
		if s.n > 0 {
			last.Offset = s.kept[s.n-1].lastOffset
		}
		c.facts.Producers[id] = last
	}
	for _, a := range p.derived.aborted {
		c.facts.Aborted = append(c.facts.Aborted, retain.Aborted{Producer: a.id, First: a.first, Last: a.last})
	}
	return nil
}

var errLearned = errors.New("enough was learned")

func (c *cleaning) learn(f *retain.Filter, from, to kafka.Offset) error {
	err := c.p.log.Scan(from, false, func(b batch.Batch) error {
		if err := c.check(); err != nil {
			return err
		}
		if b.BaseOffset() >= to {
			return errLearned
		}
		if err := b.CheckCRC(); err != nil {
			return err
		}
		c.with.Pace(len(b))
		if !f.Learn(b) {
			return errLearned
		}
		return nil
	})
	switch {
	case err == nil || errors.Is(err, errLearned):
		return nil
	case errors.Is(err, commitlog.ErrOutOfRange):
		return fmt.Errorf("%w: the log start moved: %w", ErrCleanAborted, err)
	}
	return err
}

// used returns the offset above everything that this pass depends on: the keys that it read, and the markers of transactions that
// reach past them. If the log were truncated between the two, such a transaction could end differently (rule T2). A marker can be
// above the last stable offset, after the start of a transaction that is still open.
func (c *cleaning) used(f *retain.Filter) (kafka.Offset, error) {
	used, open := f.To(), f.Undecided()
	if plant.On("markers-not-used") {
		return used, nil
	}
	for id, last := range open {
		if last != kafka.NoOffset {
			used = max(used, last+1)
			delete(open, id)
		}
	}
	if len(open) == 0 {
		return used, nil
	}
	err := c.p.log.Scan(f.To(), true, func(b batch.Batch) error {
		if err := c.check(); err != nil {
			return err
		}
		used = max(used, b.NextOffset())
		if b.IsControl() {
			delete(open, b.ProducerID())
		}
		if len(open) > 0 {
			return nil
		}
		return errLearned
	})
	switch {
	case err == nil || errors.Is(err, errLearned):
		return used, nil
	case errors.Is(err, commitlog.ErrOutOfRange):
		return 0, fmt.Errorf("%w: the log start moved: %w", ErrCleanAborted, err)
	}
	return 0, err
}

// rewrite creates one segment from a group of segments, and replaces them.
func (c *cleaning) rewrite(f *retain.Filter, group []retain.Segment) error {
	bases := make([]kafka.Offset, len(group))
	for i, s := range group {
		bases[i] = s.Base
	}
	r, err := c.p.log.Rewrite(bases, func(b batch.Batch, last bool) (batch.Batch, error) {
		if err := c.check(); err != nil {
			return nil, err
		}
		place := retain.Inside
		if last {
			place = retain.EndsSegment
		}
		out, err := f.Batch(b, place)
		c.with.Pace(len(b) + len(out))
		return out, err
	})
	if errors.Is(err, commitlog.ErrReplaced) {
		return fmt.Errorf("%w: %w", ErrCleanAborted, err)
	}
	if err != nil {
		return err
	}
	c.done.Read += r.Read
	c.done.Written += r.Written
	if !r.Changed {
		return r.Drop()
	}
	err = c.alone(r.Swap)
	switch {
	case err == nil:
		c.done.Swapped++
		return nil
	case errors.Is(err, commitlog.ErrReplaced):
		return fmt.Errorf("%w: %w", ErrCleanAborted, err)
	case errors.Is(err, store.ErrFailed):
		failed := c.p.storageError("swap a cleaned segment", err)
		c.p.fail(failed)
		return failed
	}
	return errors.Join(err, r.Drop())
}

// finish stores how far the log was compacted. Aborted transactions below to have no records left, so readers need not know them.
// This must be on disk before a later compaction removes their markers (Facts.Aborted). Older snapshots must also go if nothing was
// aborted: a transaction that is open in one of them would never end without its marker. It needs the transition lock.
func (c *cleaning) finish(to kafka.Offset) error {
	p := c.p
	p.syncing.Lock()
	defer p.syncing.Unlock()
	p.mu.Lock()
	kept := make(abortedIndex, 0, len(p.derived.aborted))
	for _, a := range p.derived.aborted {
		if a.last >= to {
			kept = append(kept, a)
		}
	}
	dropped := len(p.derived.aborted) - len(kept)
	p.derived.aborted = kept
	p.near.content = nil
	p.visible.mu.Lock()
	p.visible.aborted = kept
	p.visible.mu.Unlock()
	end, content := p.derived.end, p.derived.encode()
	p.mu.Unlock()
	c.done.AbortedDropped += dropped
	if err := p.replaceSnapshots(end, content); err != nil {
		return err
	}
	return p.log.EndCleaning(to)
}

// replaceSnapshots stores a producer snapshot and removes all others, durably.
func (p *Partition) replaceSnapshots(end kafka.Offset, content []byte) error {
	if err := p.saveSnapshot(end, content); err != nil {
		return err
	}
	ends, err := p.snapshots()
	if err != nil {
		return err
	}
	for _, at := range ends {
		if at == end {
			continue
		}
		if err := p.log.Dir().Remove(snapshotName(at)); err != nil {
			return p.storageError("remove a producer snapshot", err)
		}
	}
	if err := p.log.Dir().SyncDir(); err != nil {
		return p.storageError("remove producer snapshots", err)
	}
	return nil
}

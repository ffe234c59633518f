package partition

import (
	"context"
	"errors"
	"fmt"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// Mirrored has batches of a source, and what the fetcher knows about them.
type Mirrored struct {
	Generation int64         // generation of Offsets when the fetch was sent
	FetchedAt  kafka.Offset  // offset of the fetch; must still be LogEnd (rule D3)
	Batches    batch.Batches // complete batches; the caller owns them again afterwards
	Behind     int64         // estimated bytes that the source has after them
	More       bool          // appends to other partitions follow at once, and can share its sync
	// Unhurried says that no consumer waits for the batches, as in a link's copy of the source's commits. Only some syncs per second can skip the
	// delay, so these batches leave them to others. They share the next sync of another partition, or wait for the delay.
	Unhurried bool
	// Pushed says that a Kafka gets the batches after their sync. If small syncs share a journal, they do not wait for the delay.
	Pushed bool
}

// Errors of AppendMirrored. Fetchers distinguish them with errors.Is.
var (
	// ErrStale means that the generation or position of a mirrored append is no longer current. The fetcher calls Offsets and
	// fetches again.
	ErrStale error = kafka.Errorf(kafka.FencedLeaderEpoch, "the partition has changed since these records were fetched")
	// ErrOverlap means that a batch has some offsets that the log already has, and others that it does not have, or that batches do
	// not follow each other.
	ErrOverlap error = kafka.Errorf(kafka.InvalidRecord, "the batches of the source overlap with records already mirrored")
	// ErrEpochBack means that the leader epoch of a batch is lower than that of the batch before it.
	ErrEpochBack error = kafka.Errorf(kafka.InvalidRecord, "the leader epoch of the source decreased")
)

const (
	// farBehind is a backlog in bytes that does not stay in the page cache after it was copied. Nobody reads it soon, and the memory
	// is then free for data that others read.
	farBehind = 32 << 20
	// cachedTail is the end of such a backlog that stays in the page cache, in bytes, for consumers that are close to the end.
	cachedTail = 16 << 20
)

// run is a checked sequence of mirrored batches.
type run struct {
	bytes batch.Batches
	first batch.Batch
	count int
}

// AppendMirrored stores batches of the source unchanged, with their offsets, epochs, producer ids, timestamps and compression. It
// checks the format, the CRC, and the order of offsets and epochs. Batches below LogEnd are skipped. It returns before the sync, and
// waits if too many bytes are unsynced. It returns ErrStale, ErrOverlap, ErrEpochBack, or wraps batch.ErrMagic, batch.ErrCRC or
// batch.ErrShort. Other errors are kafka.Error. After an error, nothing was stored.
func (p *Partition) AppendMirrored(ctx context.Context, m Mirrored) error {
	r, err := checkMirrored(m.Batches, m.FetchedAt)
	if err != nil {
		return fmt.Errorf("mirror partition %s: %w", p.name, err)
	}
	if r.count == 0 {
		return p.current(m)
	}
	if err := p.room(ctx, len(r.bytes)); err != nil {
		return err
	}
	if err := p.owner.syncer.reserveMirrored(ctx, len(r.bytes)); err != nil {
		return err
	}
	if err := p.appendMirrored(m, r); err != nil {
		p.owner.syncer.release(int64(len(r.bytes)))
		return err
	}
	p.useRoom(int64(len(r.bytes)))
	p.owner.syncer.appended(p, len(r.bytes), p.visible.mirroredNeed(), appendHint{more: m.More, unhurried: m.Unhurried, pushed: m.Pushed})
	return nil
}

// checkMirrored makes all checks that need no lock, and skips batches that end at or below end.
func checkMirrored(bs batch.Batches, end kafka.Offset) (run, error) {
	var r run
	next, epoch := kafka.Offset(0), kafka.NoEpoch
	skipped, at := 0, 0
	for b, err := range bs.All() {
		if err != nil {
			return run{}, fmt.Errorf("read mirrored batches at byte %d: %w", at, err)
		}
		if err := b.CheckCRC(); err != nil {
			return run{}, fmt.Errorf("check mirrored batches: %w", err)
		}
		switch {
		case b.BaseOffset() < next:
			return run{}, fmt.Errorf("%w: batch [%d..%d] follows offset %d", ErrOverlap, b.BaseOffset(), b.LastOffset(), next-1)
		case b.LeaderEpoch() < epoch:
			return run{}, fmt.Errorf("%w: from %d to %d at offset %d", ErrEpochBack, epoch, b.LeaderEpoch(), b.BaseOffset())
		case b.NextOffset() < 0:
			return run{}, kafka.Errorf(kafka.InvalidRecord, "the source's batch at offset %d reaches the largest offset", b.BaseOffset())
		case b.LeaderEpoch() > epochMax:
			return run{}, kafka.Errorf(kafka.InvalidRecord,
				"the source's leader epoch %d at offset %d is above the largest supported one, %d",
				b.LeaderEpoch(), b.BaseOffset(), epochMax)
		}
		next, epoch = b.NextOffset(), b.LeaderEpoch()
		at += len(b)
		if next <= end {
			skipped = at
			continue
		}
		if r.count == 0 {
			r.first = b
		}
		r.count++
	}
	r.bytes = bs[skipped:at]
	return r, nil
}

// current returns an error if the fetch does not match the current state of the partition. It locks mu.
func (p *Partition) current(m Mirrored) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.checkCurrent(m)
}

// checkCurrent needs mu.
func (p *Partition) checkCurrent(m Mirrored) error {
	if err := p.Err(); err != nil {
		return err
	}
	entry := p.Entry()
	switch {
	case p.shut || m.FetchedAt != p.end() && !plant.On("position-not-checked"):
		return ErrStale
	case m.Generation != entry.Generation && !plant.On("generation-not-checked"):
		return ErrStale
	case entry.Role != meta.RoleMirror:
		return ErrStale
	}
	return nil
}

func (p *Partition) appendMirrored(m Mirrored, r run) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.checkCurrent(m); err != nil {
		return err
	}
	// The first batch may begin below the end only in an empty log, if the log start is inside the batch. After a gap, the next
	// batch can begin inside the gap.
	if logEnd := p.log.EndOffset(); r.first.BaseOffset() < logEnd && p.log.StartOffset() < logEnd {
		return fmt.Errorf("mirror partition %s: %w: batch [%d..%d] at log end %d",
			p.name, ErrOverlap, r.first.BaseOffset(), r.first.LastOffset(), logEnd)
	}
	if last := p.log.LastEpoch(); r.first.LeaderEpoch() < last {
		return fmt.Errorf("mirror partition %s: %w: from %d to %d at offset %d",
			p.name, ErrEpochBack, last, r.first.LeaderEpoch(), r.first.BaseOffset())
	}
	if err := p.checkKnownEnds(r.bytes); err != nil {
		return err
	}
	if m.Behind > farBehind {
		p.log.KeepCached(cachedTail)
	} else {
		p.log.KeepCached(0)
	}
	p.takeNearSnapshot(m.Behind)
	if err := p.write(r.bytes); err != nil {
		return err
	}
	shown := &p.visible
	top, nowMs := kafka.NoEpoch, p.now().UnixMilli()
	for b, err := range r.bytes.All() {
		if err != nil {
			return errors.Join(errors.New("BUG: batches were checked before"), err)
		}
		p.applied(b, nowMs)
		if epoch := b.LeaderEpoch(); epoch > top {
			// This must happen before the new end is visible. Otherwise, a running sync could move the high watermark past it (rule
			// E4).
			top = epoch
			shown.mu.Lock()
			if !plant.On("gate-missing") {
				shown.addGate(epoch, b.BaseOffset())
			}
			shown.mu.Unlock()
		}
	}
	p.grown()
	return nil
}

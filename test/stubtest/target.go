package stubtest

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// Target is a mirror partition in memory. It makes the same checks as partition.Partition.
type Target struct {
	mu       sync.Mutex
	changed  chan struct{} // closed and replaced at each change
	o        partition.Offsets
	batches  []batch.Batch
	count    bool // keep only offsets, and no bytes
	last     batch.Batch
	open     kafka.Offset // start of the oldest open transaction, NoOffset for none
	cuts     []kafka.Offset
	refined  [][]kafka.EpochStart
	Appends  int
	Stall    chan struct{} // if not nil, appends wait until it is closed
	Manual   bool          // only Sync moves the high watermark
	FailWith error         // appends return this error
}

// NewTarget returns an empty mirror partition that starts at start.
func NewTarget(start kafka.Offset) *Target {
	return &Target{changed: make(chan struct{}), open: kafka.NoOffset, o: partition.Offsets{
		LogStart: start, LastStable: start, HighWatermark: start, LogEnd: start, Role: meta.RoleMirror, Generation: 1,
	}}
}

// CountOnly makes the partition drop its bytes, for benchmarks.
func (t *Target) CountOnly() *Target {
	t.count = true
	return t
}

func (t *Target) note() {
	if !t.Manual {
		t.o.HighWatermark, t.o.LastStable = t.o.LogEnd, t.o.LogEnd
	}
	if t.open != kafka.NoOffset {
		t.o.LastStable = t.open
	}
	close(t.changed)
	t.changed = make(chan struct{})
}

// Offsets returns the current offsets.
func (t *Target) Offsets() partition.Offsets {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.o
}

// Compacts is false: the partition has no cleaner.
func (t *Target) Compacts() bool { return false }

// Keeps is false: the partition has no recovery window.
func (t *Target) Keeps() bool { return false }

// OpenFrom simulates a transaction that is open since offset, until JumpTo ends it.
func (t *Target) OpenFrom(offset kafka.Offset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open = offset
	t.note()
}

// Sync moves the high watermark to the end.
func (t *Target) Sync() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.o.HighWatermark, t.o.LastStable = t.o.LogEnd, t.o.LogEnd
	close(t.changed)
	t.changed = make(chan struct{})
}

// Await waits until ok returns true. It returns false if ctx ends first.
func (t *Target) Await(ctx context.Context, ok func(partition.Offsets) bool) bool {
	for {
		t.mu.Lock()
		o, changed := t.o, t.changed
		t.mu.Unlock()
		if ok(o) {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// AppendMirrored works like the method of partition.Partition.
func (t *Target) AppendMirrored(ctx context.Context, m partition.Mirrored) error {
	t.mu.Lock()
	stall := t.Stall
	t.Appends++
	t.mu.Unlock()
	if stall != nil {
		select {
		case <-stall:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.FailWith != nil {
		return t.FailWith
	}
	if m.Generation != t.o.Generation || m.FetchedAt != t.o.LogEnd {
		return partition.ErrStale
	}
	fresh, err := t.check(m.Batches)
	if err != nil {
		return err
	}
	for _, b := range fresh {
		t.last = slices.Clone(b[:batch.HeaderSize])
		if !t.count {
			t.batches = append(t.batches, slices.Clone(b))
		}
		t.o.LogEnd, t.o.Size = b.NextOffset(), t.o.Size+int64(len(b))
	}
	t.note()
	return nil
}

func (t *Target) check(bs batch.Batches) ([]batch.Batch, error) {
	end, epoch := t.o.LogEnd, kafka.NoEpoch
	if t.last != nil {
		epoch = t.last.LeaderEpoch()
	}
	var fresh []batch.Batch
	for b, err := range bs.All() {
		if err == nil {
			err = b.CheckCRC()
		}
		switch {
		case err != nil:
			return nil, err
		case b.NextOffset() <= t.o.LogEnd:
			continue
		case b.BaseOffset() < end && (len(fresh) > 0 || t.last != nil && b.BaseOffset() < t.last.NextOffset()):
			return nil, fmt.Errorf("batch [%d, %d] at the log's end %d: %w", b.BaseOffset(), b.LastOffset(), end, partition.ErrOverlap)
		case b.LeaderEpoch() < epoch:
			return nil, fmt.Errorf("batch at %d has epoch %d after %d: %w", b.BaseOffset(), b.LeaderEpoch(), epoch, partition.ErrEpochBack)
		}
		end, epoch = b.NextOffset(), b.LeaderEpoch()
		fresh = append(fresh, b)
	}
	return fresh, nil
}

// FollowLogStart works like the method of partition.Partition.
func (t *Target) FollowLogStart(_ context.Context, generation int64, source kafka.Offset) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if generation != t.o.Generation {
		return partition.ErrStale
	}
	t.o.LogStart = max(t.o.LogStart, min(source, t.o.HighWatermark))
	t.note()
	return nil
}

// JumpTo works like the method of partition.Partition.
func (t *Target) JumpTo(_ context.Context, generation int64, offset kafka.Offset, keep bool) (int64, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if generation != t.o.Generation {
		return 0, partition.ErrStale
	}
	lost := int64(offset - t.o.LogEnd)
	t.o.LogEnd, t.open = offset, kafka.NoOffset
	if !keep {
		t.batches, t.last = nil, nil
		t.o.LogStart = offset
	}
	t.note()
	return lost, nil
}

// TruncateMirror works like the method of partition.Partition.
func (t *Target) TruncateMirror(_ context.Context, generation int64, offset kafka.Offset, _ string) (kafka.Offset, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if generation != t.o.Generation {
		return kafka.NoOffset, partition.ErrStale
	}
	t.cuts = append(t.cuts, offset)
	t.batches = slices.DeleteFunc(t.batches, func(b batch.Batch) bool { return b.NextOffset() > offset })
	t.last = nil
	if n := len(t.batches); n > 0 {
		t.last = t.batches[n-1][:batch.HeaderSize]
	}
	t.o.LogEnd = min(t.o.LogEnd, offset)
	t.o.HighWatermark, t.o.LastStable = min(t.o.HighWatermark, offset), min(t.o.LastStable, offset)
	t.note()
	return min(offset, t.o.LogEnd), nil
}

// Cuts returns the offsets of all truncations, in order.
func (t *Target) Cuts() []kafka.Offset {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.cuts)
}

// Epochs returns the epoch cache.
func (t *Target) Epochs() []kafka.EpochStart {
	t.mu.Lock()
	defer t.mu.Unlock()
	var list []kafka.EpochStart
	for _, b := range t.batches {
		if n := len(list); n == 0 || list[n-1].Epoch != b.LeaderEpoch() {
			list = append(list, kafka.EpochStart{Epoch: b.LeaderEpoch(), Start: b.BaseOffset()})
		}
	}
	for _, starts := range t.refined {
		last := starts[len(starts)-1].Epoch
		if i := slices.IndexFunc(list, func(e kafka.EpochStart) bool { return e.Epoch == last }); i >= 0 {
			list = slices.Concat(list[:i], starts, list[i+1:])
		}
	}
	if t.count && t.last != nil {
		list = append(list, kafka.EpochStart{Epoch: t.last.LeaderEpoch()})
	}
	return list
}

// RefineEpochs works like the method of partition.Partition.
func (t *Target) RefineEpochs(generation int64, starts []kafka.EpochStart) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if generation != t.o.Generation {
		return partition.ErrStale
	}
	t.refined = append(t.refined, slices.Clone(starts))
	close(t.changed)
	t.changed = make(chan struct{})
	return nil
}

// EpochEnd returns the end of the largest epoch that is at most the requested one.
func (t *Target) EpochEnd(epoch kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset) {
	epochs := t.Epochs()
	for i := len(epochs) - 1; i >= 0; i-- {
		if epochs[i].Epoch > epoch {
			continue
		}
		if i+1 < len(epochs) {
			return epochs[i].Epoch, epochs[i+1].Start
		}
		return epochs[i].Epoch, t.Offsets().LogEnd
	}
	return kafka.NoEpoch, kafka.NoOffset
}

// LastBatch returns the header of the last batch.
func (t *Target) LastBatch() (batch.Batch, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.last), nil
}

// HeaderAt returns the batch with this offset, otherwise the next one, nil for none.
func (t *Target) HeaderAt(at kafka.Offset) (batch.Batch, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.IndexFunc(t.batches, func(b batch.Batch) bool { return b.NextOffset() > at }); i >= 0 {
		return t.batches[i], nil
	}
	return nil, nil
}

// Batches returns the complete log.
func (t *Target) Batches() batch.Batches {
	t.mu.Lock()
	defer t.mu.Unlock()
	var all batch.Batches
	for _, b := range t.batches {
		all = append(all, b...)
	}
	return all
}

// AppendCount returns the number of attempted appends.
func (t *Target) AppendCount() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.Appends
}

// Restart raises the generation, as when mirroring is paused and resumed.
func (t *Target) Restart() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.o.Generation++
	t.note()
}

package partition

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/invariant"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// visible is what readers see of a partition. It has its own lock, because Partition.mu is held during writes to disk.
type visible struct {
	mu sync.RWMutex // guards the following fields

	entry  meta.Partition // as last stored; its lists are never changed in place
	frozen bool           // a transition is running
	err    error          // why the partition is offline

	logStart, stable, highWatermark, logEnd kafka.Offset
	// synced is the end of the part that survives a crash. The high watermark is lower only if there are gates.
	synced kafka.Offset
	// gates are the starts of epochs in the log that are above the published one, rising. The high watermark stays below them until
	// they are published (rule E4).
	gates []kafka.EpochStart
	// firstOpen is the start of the oldest open transaction, NoOffset for none. ended has transactions whose marker is not below the
	// high watermark yet. They still count as open.
	firstOpen kafka.Offset
	ended     []decided
	aborted   abortedIndex    // shares the memory of derived, which only grows after its end
	known     []meta.KnownEnd // of the open transactions before firstOpen; never changed in place
	// gap has the unused offsets before the first record after a failover. While its transaction is open, the last stable offset stays before them.
	gap meta.OffsetRange

	watchers map[*Waiter]struct{}
	alarms   map[*Alarm]*Partition // to this partition
	told     [3]kafka.Offset       // log start, last stable offset and high watermark when move last woke them
	waits    []*syncWait           // callers of WaitSynced
}

// syncWait is a caller of WaitSynced.
type syncWait struct {
	next kafka.Offset
	done chan error // buffered
}

// Waiter is notified by the partitions that it watches. C is buffered.
type Waiter struct{ C chan struct{} }

// NewWaiter returns a waiter.
func NewWaiter() *Waiter { return &Waiter{C: make(chan struct{}, 1)} }

// Watch notifies w when more may be readable, and when the role, epoch or error of the partition changes, until Unwatch.
func (p *Partition) Watch(w *Waiter) {
	p.visible.mu.Lock()
	defer p.visible.mu.Unlock()
	if p.visible.watchers == nil {
		p.visible.watchers = map[*Waiter]struct{}{}
	}
	p.visible.watchers[w] = struct{}{}
}

// Unwatch ends Watch.
func (p *Partition) Unwatch(w *Waiter) {
	p.visible.mu.Lock()
	defer p.visible.mu.Unlock()
	delete(p.visible.watchers, w)
}

// wake notifies all watchers. The methods below need mu for writing.
func (m *visible) wake() {
	for w := range m.watchers {
		wakeup.Send(w.C)
	}
	for a, p := range m.alarms {
		a.ring(p)
	}
	clear(m.alarms)
}

// move updates high watermark and last stable offset after a change, and answers callers that waited for it. It returns an error if
// the offsets are not in order.
func (m *visible) move() error {
	m.highWatermark = min(m.synced, m.logEnd)
	if len(m.gates) > 0 {
		m.highWatermark = min(m.highWatermark, m.gates[0].Start)
	}
	// If all records before the start are deleted, gates have nothing to hide.
	m.highWatermark = max(m.highWatermark, m.logStart)
	if len(m.ended) > 0 {
		m.ended = slices.DeleteFunc(m.ended, func(d decided) bool { return d.marker < m.highWatermark })
	}
	m.stable = m.highWatermark
	if m.firstOpen != kafka.NoOffset {
		m.stable = min(m.stable, m.firstOpen)
	}
	for _, d := range m.ended {
		m.stable = min(m.stable, d.start)
	}
	if m.stable == m.gap.To && m.stable < m.highWatermark {
		m.stable = m.gap.From
	}
	m.stable = max(m.stable, m.logStart)
	if now := [3]kafka.Offset{m.logStart, m.stable, m.highWatermark}; now != m.told {
		m.told = now
		m.wake()
	}
	m.answerWaits()
	if m.logStart > m.stable || m.stable > m.highWatermark || m.highWatermark > m.logEnd {
		return fmt.Errorf("offsets out of order: log start %d, last stable %d, high watermark %d, log end %d",
			m.logStart, m.stable, m.highWatermark, m.logEnd)
	}
	return nil
}

func (m *visible) answerWaits() {
	if len(m.waits) == 0 {
		return
	}
	m.waits = slices.DeleteFunc(m.waits, func(w *syncWait) bool {
		if w.next > m.highWatermark {
			return false
		}
		w.done <- nil
		return true
	})
}

// failWaits returns an error to callers that wait for offsets above end (exclusive), which no longer exist.
func (m *visible) failWaits(end kafka.Offset, err error) {
	m.waits = slices.DeleteFunc(m.waits, func(w *syncWait) bool {
		if w.next <= end {
			return false
		}
		w.done <- err
		return true
	})
}

// addGate notes an epoch of appended batches that is above the published one.
func (m *visible) addGate(epoch kafka.LeaderEpoch, start kafka.Offset) {
	if epoch <= m.entry.Epoch {
		return
	}
	if n := len(m.gates); n > 0 && m.gates[n-1].Epoch >= epoch {
		return
	}
	m.gates = append(m.gates, kafka.EpochStart{Epoch: epoch, Start: start})
}

// hideBehind hides everything after a truncation as soon as its epoch is published, even before the log is truncated. Otherwise, a
// reader with the new epoch could get records that are about to be removed.
func (m *visible) hideBehind(cut kafka.Offset) {
	m.logStart, m.synced, m.logEnd = min(m.logStart, cut), min(m.synced, cut), min(m.logEnd, cut)
}

// install applies an entry that has been stored.
func (p *Partition) install(entry meta.Partition) {
	m := &p.visible
	m.mu.Lock()
	changed := entry.Epoch != m.entry.Epoch || entry.Role != m.entry.Role || entry.Generation != m.entry.Generation
	m.entry = entry
	m.gates = slices.DeleteFunc(m.gates, func(g kafka.EpochStart) bool { return g.Epoch <= entry.Epoch })
	if entry.Cutting != nil {
		m.hideBehind(*entry.Cutting)
	}
	err := m.move()
	if changed {
		m.wake()
	}
	m.mu.Unlock()
	p.failOn(err)
}

// fail takes the partition offline: every call returns err from now on.
func (p *Partition) fail(err error) {
	m := &p.visible
	m.mu.Lock()
	first := m.err == nil
	if first {
		m.err = err
		m.failWaits(kafka.NoOffset, err)
		m.wake()
	}
	m.mu.Unlock()
	if first && kafka.CodeOf(err) == kafka.KafkaStorageError && !(p.again && p.lacked.Load()) { // it is known that the partition is still offline
		p.owner.cfg.Events.Emit(event.PartitionOutOfService{Topic: p.name.Topic, Partition: p.name.Partition, Err: err})
	}
}

func (p *Partition) failOn(err error) {
	if err != nil {
		p.fail(p.storageError("check the offsets", err))
		invariant.Broken("partition %s: %v", p.name, err)
	}
}

// WaitSynced returns when everything below next (exclusive) is synced and visible.
func (p *Partition) WaitSynced(ctx context.Context, next kafka.Offset) error {
	return p.waitVisible(ctx, next, false)
}

// WaitMirrored is WaitSynced for records that may not have been fetched yet.
func (p *Partition) WaitMirrored(ctx context.Context, next kafka.Offset) error {
	return p.waitVisible(ctx, next, true)
}

// mirroredNeed returns how soon fetched records must be synced.
func (m *visible) mirroredNeed() need {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if len(m.waits) > 0 {
		return atOnce
	}
	return soon
}

func (p *Partition) waitVisible(ctx context.Context, next kafka.Offset, expected bool) error {
	m := &p.visible
	m.mu.Lock()
	if m.err != nil || next <= m.highWatermark {
		defer m.mu.Unlock()
		return m.err
	}
	if next > m.logEnd && !expected {
		defer m.mu.Unlock()
		return kafka.Errorf(kafka.NotLeaderForPartition, "Offset %d of partition %s no longer exists. The log was truncated to %d.",
			next-1, p.name, m.logEnd)
	}
	w, appended := &syncWait{next: next, done: make(chan error, 1)}, next <= m.logEnd
	m.waits = append(m.waits, w)
	m.mu.Unlock()
	if appended {
		p.owner.syncer.urge(p)
	}
	select {
	case err := <-w.done:
		return err
	case <-ctx.Done():
		m.mu.Lock()
		m.waits = slices.DeleteFunc(m.waits, func(o *syncWait) bool { return o == w })
		m.mu.Unlock()
		return ctx.Err()
	}
}

package partition

import (
	"errors"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// This file refuses appends while the store makes nothing durable. Their requests would time out, and each retry would be appended again.

const (
	// stallAfter is how long clients can wait without any progress of the store, before further appends are refused.
	stallAfter = 10 * time.Second
	// stallBytesPerSecond extends that time for a backlog. A slow store shows progress only when a whole upload or sync has ended.
	stallBytesPerSecond = 512 << 10
	// stallAfterMax is below the 30 s after which clients repeat a request by default.
	stallAfterMax = 25 * time.Second
	// stalledPartitions is how many partitions must wait before all others refuse too. A single one may only wait for its own transition.
	stalledPartitions = 4
	// stallCheck is how often an append that waits for room looks for a stall.
	stallCheck = time.Second
)

// ErrStalled means that the store has stopped making records durable. Use errors.Is. Nothing was written, and the code is
// NOT_ENOUGH_REPLICAS, which all clients retry.
var ErrStalled = errors.New("the store makes no records durable")

// stalled is a kafka.Error that also matches ErrStalled.
type stalled struct{ error }

func (e stalled) Unwrap() error        { return e.error }
func (e stalled) Is(target error) bool { return target == ErrStalled }

// stallState is what the syncer knows of the progress of its store. It is guarded by syncer.mu.
type stallState struct {
	pause    time.Duration // how long a healthy store can wait before it begins a sync
	awaited  int           // partitions that clients wait for
	anyFrom  time.Time     // when they became 1
	manyFrom time.Time     // when they became stalledPartitions
	synced   time.Time     // when records of any partition last became durable
	backlog  int64         // bytes that were unsynced then
	refused  time.Time     // the last append
}

// clientWait is the part of one partition in stallState.
type clientWait struct {
	writers int       // appends that have begun, and are not in the log yet. A write can hang like a sync
	since   time.Time // when the wait began or last made progress; zero if no client waits
}

// enter notes that a client waits for the store. leave must follow, after its bytes were given to appended.
func (s *syncer) enter(p *Partition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := &p.dirty.wait
	w.writers++
	if !w.since.IsZero() {
		return
	}
	w.since = time.Now()
	s.stall.awaited++
	switch s.stall.awaited {
	case 1:
		s.stall.anyFrom = w.since
	case stalledPartitions:
		s.stall.manyFrom = w.since
	}
}

func (s *syncer) leave(p *Partition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.dirty.wait.writers--
	s.endWait(p)
}

// endWait ends the wait for a partition if all that clients have appended is synced. It needs mu.
func (s *syncer) endWait(p *Partition) {
	d := &p.dirty
	if !d.wait.since.IsZero() && d.wait.writers == 0 && d.bytes == 0 && !d.running {
		d.wait.since = time.Time{}
		s.stall.awaited--
	}
}

// progressed notes that records of p have become durable. It needs mu.
func (s *syncer) progressed(p *Partition) {
	s.stall.synced = time.Now()
	s.stall.backlog = s.unsynced
	if w := &p.dirty.wait; !w.since.IsZero() {
		w.since = s.stall.synced
	}
}

// refusal returns ErrStalled if p must not accept an append now.
func (s *syncer) refusal(p *Partition) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	since := p.dirty.wait.since
	if s.stall.awaited >= stalledPartitions {
		if all := latest(s.stall.manyFrom, s.stall.synced); since.IsZero() || all.Before(since) {
			since = all
		}
	}
	waited := s.overdue(since)
	if waited == 0 {
		return nil
	}
	s.stall.refused = time.Now()
	return stalled{kafka.Errorf(kafka.NotEnoughReplicas, "Partition %s accepts no records, because the storage of its broker has made none durable "+
		"for %v. Nothing was appended. Try again.", p.name, waited.Round(time.Second))}
}

// Stalled reports whether Append would return ErrStalled now.
func (p *Partition) Stalled() bool {
	return p.openForProducers() == nil && p.owner.syncer.refusal(p) != nil
}

// overdue returns how long the store has made no progress for a wait that began at since, or 0 if that is no stall. It needs mu.
func (s *syncer) overdue(since time.Time) time.Duration {
	if since.IsZero() {
		return 0
	}
	// A partition that waits behind others makes progress with them. In a bucket, only uploads count for that: fast acknowledgements of
	// other partitions do not bring it closer.
	moved, backlog := s.stall.synced, s.stall.backlog
	if s.buffer != nil {
		moved, backlog = s.buffer.Shrunk()
	}
	waited := time.Since(latest(since, moved))
	if waited < s.stall.pause+min(stallAfter+time.Duration(backlog/stallBytesPerSecond)*time.Second, stallAfterMax) {
		return 0
	}
	return waited
}

// StalledFor returns how long clients have waited while nothing became durable, or 0 if that is no stall.
func (o *Owner) StalledFor() time.Duration {
	s := o.syncer
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stall.awaited == 0 {
		return 0
	}
	return s.overdue(latest(s.stall.anyFrom, s.stall.synced))
}

// Stalled reports whether the store has stalled now or lately. A client that still waits for its response causes no refusal.
func (o *Owner) Stalled() bool {
	if o.StalledFor() > 0 {
		return true
	}
	s := o.syncer
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.stall.refused.IsZero() && time.Since(s.stall.refused) < stallAfterMax
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

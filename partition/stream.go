package partition

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// storeTimeout limits one write of entries.
const storeTimeout = 15 * time.Second

// change is a change of one partition's entry.
type change struct {
	p *Partition
	// mutate returns the new entry for the stored one. It can be called several times, and must not change anything that the old
	// entry points to.
	mutate func(now meta.Partition) (meta.Partition, error)
	err    error // set when store returns
	unsure bool  // with err: the entry may still have been stored
}

// storer writes entries to the stream. Changes that arrive during a write are collected for the next one, so ten thousand partitions
// need only a few transactions. Entries are applied in the order in which they were stored.
type storer struct {
	stream Stream
	life   int64 // as in Config

	mu    sync.Mutex // guards the following fields
	queue []*storeJob
	busy  bool
}

type storeJob struct {
	changes []*change
	done    chan struct{}
}

// store writes all changes and sets their err. It does not stop when the caller's context ends, because an unknown result would
// leave the partition without appends.
func (s *storer) store(changes []*change) {
	job := &storeJob{changes: changes, done: make(chan struct{})}
	s.mu.Lock()
	s.queue = append(s.queue, job)
	first := !s.busy
	s.busy = true
	s.mu.Unlock()
	if first && s.writeQueue() {
		go func() { // this caller is done, and the next ones must not wait for each other's callers
			for s.writeQueue() {
			}
		}()
	}
	<-job.done
}

// writeQueue writes what is queued, and reports whether more was queued meanwhile.
func (s *storer) writeQueue() (more bool) {
	s.mu.Lock()
	jobs := s.queue
	s.queue = nil
	s.mu.Unlock()
	byTopic := map[kafka.TopicID][]*change{}
	for _, job := range jobs {
		for _, c := range job.changes {
			byTopic[c.p.id.Topic] = append(byTopic[c.p.id.Topic], c)
		}
	}
	topics := slices.Collect(maps.Keys(byTopic))
	s.write(topics, byTopic)
	for _, job := range jobs {
		close(job.done)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy = len(s.queue) > 0
	return s.busy
}

// write stores the changes of several topics in one call. If a topic was deleted, it halves the list, so that the others succeed.
func (s *storer) write(topics []kafka.TopicID, byTopic map[kafka.TopicID][]*change) {
	ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
	defer cancel()
	entries := map[*change]meta.Partition{}
	err := s.stream.UpdatePartitions(ctx, topics, func(now *meta.Partitions) (*meta.Partitions, error) {
		return s.decide(now, byTopic[now.Topic], entries)
	})
	if err != nil && len(topics) > 1 && kafka.CodeOf(err) == kafka.UnknownTopicID {
		half := len(topics) / 2
		s.write(topics[:half], byTopic)
		s.write(topics[half:], byTopic)
		return
	}
	for _, topic := range topics {
		for _, c := range byTopic[topic] {
			if err != nil {
				c.err = fmt.Errorf("store the state of partition %s: %w", c.p.name, err)
				c.unsure = kafka.CodeOf(err) != kafka.UnknownTopicID
				continue
			}
			if entry, ok := entries[c]; ok {
				c.p.install(entry)
			}
		}
	}
}

// decide applies the changes of one topic. Several changes of one partition are applied in order.
func (s *storer) decide(now *meta.Partitions, changes []*change, entries map[*change]meta.Partition) (*meta.Partitions, error) {
	next := &meta.Partitions{Topic: now.Topic, List: append([]meta.Partition(nil), now.List...), CopyOf: now.CopyOf}
	changed := false
	for _, c := range changes {
		n := int(c.p.id.Partition)
		if n >= len(next.List) {
			c.err = kafka.Errorf(kafka.UnknownTopicOrPartition, "Partition %s has no stored state.", c.p.name)
			continue
		}
		if !next.List[n].HeldBy(s.life) {
			c.err = kafka.Errorf(kafka.NotLeaderForPartition, "Partition %s has moved to another broker.", c.p.name)
			continue
		}
		var entry meta.Partition
		entry, c.err = c.mutate(next.List[n])
		if c.err == nil {
			next.List[n] = entry
			changed = true
		}
		// Also if mutate returned an error: the stored entry is then newer than the known one.
		entries[c] = next.List[n]
	}
	if !changed {
		return nil, nil
	}
	return next, nil
}

// reconciler handles partitions whose entry and log do not match yet, because the log has an unpublished epoch, or because the
// result of a transition is unknown. It retries until they match.
type reconciler struct {
	owner *Owner

	mu     sync.Mutex // guards the following fields
	todo   map[*Partition]struct{}
	wake   chan struct{} // buffered
	closed chan struct{}
	done   chan struct{}
}

const (
	reconcileBackoff    = 50 * time.Millisecond
	reconcileBackoffMax = 5 * time.Second
)

func newReconciler(o *Owner) *reconciler {
	r := &reconciler{owner: o, todo: map[*Partition]struct{}{},
		wake: make(chan struct{}, 1), closed: make(chan struct{}), done: make(chan struct{})}
	go r.run()
	return r
}

func (r *reconciler) add(p *Partition) {
	r.mu.Lock()
	r.todo[p] = struct{}{}
	r.mu.Unlock()
	wakeup.Send(r.wake)
}

func (r *reconciler) close() {
	close(r.closed)
	<-r.done
}

func (r *reconciler) take() []*Partition {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := slices.Collect(maps.Keys(r.todo))
	clear(r.todo)
	return list
}

func (r *reconciler) run() {
	defer close(r.done)
	backoff := reconcileBackoff
	for {
		select {
		case <-r.wake:
		case <-r.closed:
			return
		}
		left := r.owner.reconcile(r.take())
		if len(left) == 0 {
			backoff = reconcileBackoff
			continue
		}
		timer := time.NewTimer(backoff)
		select {
		case <-timer.C:
		case <-r.closed:
			timer.Stop()
			return
		}
		backoff = min(2*backoff, reconcileBackoffMax)
		for _, p := range left {
			r.add(p)
		}
	}
}

// reconcile publishes epochs and finishes transitions. It returns the partitions that need another try.
func (o *Owner) reconcile(list []*Partition) (left []*Partition) {
	var raises []*change
	for _, p := range list {
		if p.Err() != nil {
			continue
		}
		if c := p.raise(); c != nil {
			raises = append(raises, c)
		}
		if !p.finishUnapplied() {
			left = append(left, p)
		}
	}
	if len(raises) == 0 {
		return left
	}
	if plant.On("epoch-not-raised") {
		for _, c := range raises {
			entry, _ := c.mutate(c.p.Entry())
			c.p.install(entry)
		}
		return left
	}
	o.storer.store(raises)
	for _, c := range raises {
		switch {
		case c.err == nil || kafka.CodeOf(c.err) == kafka.UnknownTopicID:
		default:
			o.cfg.Logger.Warn("cannot store a leader epoch. Consumers cannot read its records until it is stored",
				"topic", c.p.name.Topic, "partition", c.p.name.Partition, "error", c.err)
			left = append(left, c.p)
		}
	}
	return left
}

// raise returns the change that publishes the epochs of all gates, nil for none.
func (p *Partition) raise() *change {
	p.visible.mu.RLock()
	defer p.visible.mu.RUnlock()
	if len(p.visible.gates) == 0 {
		return nil
	}
	epoch := p.visible.gates[len(p.visible.gates)-1].Epoch
	return &change{p: p, mutate: func(now meta.Partition) (meta.Partition, error) {
		now.Epoch = max(now.Epoch, epoch)
		return now, nil
	}}
}

package partition

import (
	"context"
	"errors"
	"slices"

	"github.com/hawserio/hawser/internal/descriptors"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// transition changes the role of a partition or truncates its log.
type transition struct {
	p *Partition
	// prepare reads the log after appends have stopped and everything is synced. An error ends the transition without a change. nil
	// if there is nothing to read.
	prepare func() error
	// mutate is the same as in change.
	mutate func(now meta.Partition) (meta.Partition, error)
	stops  bool // it stops a mirror; used by planted faults
	err    error
}

// errNothingToDo ends a transition that has nothing to do.
var errNothingToDo = errors.New("nothing to do")

// carryOut runs transitions on different partitions: stop appends, sync, store the entries, apply them, accept appends again (rule
// D1). It waits for earlier transitions of the partitions until ctx ends, but always finishes what it has started. If it is unknown
// whether an entry was stored, the partition accepts no appends until the reconciler finishes the transition. The errors are in the
// transitions, and joined in the result.
func (o *Owner) carryOut(ctx context.Context, transitions []*transition) error {
	// Lock in a fixed order, so that two callers with many partitions cannot block each other.
	slices.SortFunc(transitions, func(a, b *transition) int { return byID(a.p, b.p) })
	for i, w := range transitions {
		if err := w.p.lockTransition(ctx); err != nil {
			for _, locked := range transitions[:i] {
				locked.p.unlockTransition()
			}
			return err
		}
	}
	defer func() {
		for _, w := range transitions {
			w.p.unlockTransition()
		}
	}()
	o.each(transitions, (*transition).begin)
	if plant.On("act-before-store") {
		o.each(transitions, func(w *transition) error { return w.p.actBeforeStore(w.mutate) })
	}
	storeTransitions(o.storer, transitions)
	o.each(transitions, func(w *transition) error { return w.p.applyEntry() })
	var errs []error
	for _, w := range transitions {
		if errors.Is(w.err, errNothingToDo) {
			w.err = nil
		}
		if w.p.Err() == nil && !w.p.unapplied.Load() {
			w.p.reopen()
		}
		errs = append(errs, w.err)
	}
	return errors.Join(errs...)
}

// changeEach carries out one transition on each partition of a topic that this broker has.
func (o *Owner) changeEach(ctx context.Context, topic kafka.TopicID, of func(*Partition) *transition) error {
	var transitions []*transition
	for _, p := range o.all(map[kafka.TopicID]bool{topic: true}) {
		transitions = append(transitions, of(p))
	}
	return o.carryOut(ctx, transitions)
}

// each runs a step of every transition that has not failed, some at a time.
func (o *Owner) each(transitions []*transition, step func(*transition) error) {
	byPartition := make(map[*Partition]*transition, len(transitions))
	var todo []*Partition
	for _, w := range transitions {
		if w.err == nil {
			byPartition[w.p] = w
			todo = append(todo, w.p)
		}
	}
	_ = o.upTo(max(o.atOnce(), transitionsAtOnce()), todo, func(p *Partition) error {
		byPartition[p].err = step(byPartition[p]) // each transition keeps its own error
		return nil
	})
}

func (w *transition) begin() error {
	p := w.p
	if err := p.Err(); err != nil {
		return err
	}
	if p.unapplied.Load() {
		if err := p.applyUnsure(); err != nil {
			return err
		}
	}
	p.stopAppends()
	if !(plant.On("sync-skipped-at-stop") && w.stops) {
		p.syncOnce()
	}
	if err := p.Err(); err != nil {
		return err
	}
	if w.prepare != nil {
		return w.prepare()
	}
	return nil
}

func storeTransitions(s *storer, transitions []*transition) {
	var changes []*change
	var stored []*transition
	for _, w := range transitions {
		if w.err == nil {
			changes = append(changes, &change{p: w.p, mutate: w.mutate})
			stored = append(stored, w)
		}
	}
	if len(changes) == 0 {
		return
	}
	s.store(changes)
	for i, w := range stored {
		w.err = changes[i].err
		if changes[i].unsure {
			w.p.leaveUnapplied()
		}
	}
}

// stopAppends stops appends of producers and fetchers. Appends that were running are in the log when it returns.
func (p *Partition) stopAppends() {
	p.mu.Lock()
	defer p.mu.Unlock() // producers check frozen with mu, so none of them is between its check and its write
	p.shut = true
	p.visible.mu.Lock()
	p.visible.frozen = true
	p.visible.mu.Unlock()
}

// reopen accepts appends again from producers or fetchers, according to the role in the entry.
func (p *Partition) reopen() {
	p.mu.Lock()
	p.shut = false
	p.mu.Unlock()
	p.visible.mu.Lock()
	p.visible.frozen = false
	gated := len(p.visible.gates) > 0
	p.visible.wake()
	p.visible.mu.Unlock()
	if gated {
		p.owner.reconciler.add(p)
	}
}

func (p *Partition) leaveUnapplied() {
	p.unapplied.Store(true)
	p.owner.reconciler.add(p)
}

// A write that has timed out can still be stored later, so reading the entry proves nothing. applyUnsure stores the present entry again, which
// makes such a write fail, and then applies it. It needs the transition lock.
func (p *Partition) applyUnsure() error {
	again := &change{p: p, mutate: func(now meta.Partition) (meta.Partition, error) { return now, nil }}
	p.owner.storer.store([]*change{again})
	if again.err != nil {
		return again.err
	}
	if err := p.applyEntry(); err != nil {
		return err
	}
	p.unapplied.Store(false)
	return nil
}

// finishUnapplied is applyUnsure for the reconciler. It reports whether no retry is needed.
func (p *Partition) finishUnapplied() bool {
	if !p.unapplied.Load() {
		return true
	}
	select {
	case p.transition <- struct{}{}:
	default:
		return false // a transition is running
	}
	defer p.unlockTransition()
	if !p.unapplied.Load() || p.Err() != nil {
		return true
	}
	if err := p.applyUnsure(); err != nil {
		if p.Err() == nil {
			p.owner.cfg.Logger.Warn("a role change of the partition is not complete. It does not accept writes until then",
				"topic", p.name.Topic, "partition", p.name.Partition, "error", err)
		}
		return p.Err() != nil || kafka.CodeOf(err) == kafka.UnknownTopicID
	}
	p.reopen()
	return true
}

// transitionsAtOnce is how many transitions take a step at the same time. A truncation waits for the file system's journal several times, and
// many share each wait. Their files must fit into the descriptors that are reserved.
func transitionsAtOnce() int { return min(128, descriptors.Limit()/16) }

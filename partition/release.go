package partition

import (
	"errors"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// Release closes partitions so that another broker can lead them. Producers that wait for the sync of their records get their responses
// first. It returns the partitions that are closed now or were not open. The others can be opened again. The call can be repeated.
func (o *Owner) Release(ids []kafka.PartitionID) (closed []kafka.PartitionID, err error) {
	moved := kafka.Errorf(kafka.NotLeaderForPartition, "The partition has moved to another broker.")
	errs := map[kafka.PartitionID]*error{}
	var list []*Partition
	for _, id := range ids {
		if p := o.Get(id); p != nil {
			list = append(list, p)
			errs[id] = new(error)
		}
	}
	_ = o.inParallel(list, func(p *Partition) error {
		if failed := p.Err(); failed != nil {
			_ = p.close(failed) // it failed earlier and has reported that
			return nil          // it can move in this state
		}
		p.transition <- struct{}{}
		p.stopAppends()
		p.syncOnce()
		p.wantSnapshot()
		p.unlockTransition()
		*errs[p.id] = p.close(moved)
		return nil
	})
	o.mu.Lock()
	defer o.mu.Unlock()
	var failed []error
	for _, id := range ids {
		o.takeOut(id)
		if e := errs[id]; e != nil && *e != nil {
			failed = append(failed, *e)
			continue
		}
		closed = append(closed, id)
	}
	return closed, errors.Join(failed...)
}

// wantSnapshot makes close write a snapshot, so that the next leader reads no records before it accepts new ones.
func (p *Partition) wantSnapshot() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.derived != nil && p.derived.end > 0 {
		p.unsaved = snapshotAtClose + 1
	}
}

// Forget closes partitions that another broker already leads. The local state of them is no longer valid.
func (o *Owner) Forget(ids []kafka.PartitionID) {
	moved := kafka.Errorf(kafka.NotLeaderForPartition, "Another broker has taken over the partition.")
	for _, id := range ids {
		o.mu.Lock()
		p := o.partitions[id]
		o.takeOut(id)
		o.mu.Unlock()
		if p != nil {
			p.discard(moved)
		}
	}
}

// Opened lists the open partitions, in any order.
func (o *Owner) Opened() []kafka.PartitionID {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return slices.Collect(maps.Keys(o.partitions))
}

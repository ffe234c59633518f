package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
)

// IsSnapshot reports whether a file is a producer snapshot, which can be removed at any time.
func IsSnapshot(name string) bool {
	_, is := snapshotEnd(name)
	return is
}

// Condemn takes a mirror partition offline with ErrDamaged, so that its link copies it again.
func (p *Partition) Condemn(why error) {
	if p.Err() == nil && p.Entry().Role == meta.RoleMirror {
		_ = p.close(damagedError{p.storageError("read the log", why)}) // the copy replaces the log
	}
}

// lostError is storageError, and also ErrDamaged if the store has lost bytes.
func (p *Partition) lostError(action string, err error) error {
	if errors.Is(err, store.ErrLost) {
		return damagedError{p.storageError(action, fmt.Errorf("%w. Run 'hawser scrub' to see what is lost", err))}
	}
	return p.storageError(action, err)
}

// Held returns the offsets that the log has or had when it went offline. end is NoOffset if the log could not be opened.
func (p *Partition) Held() (start, end kafka.Offset) {
	if p.log == nil {
		return 0, kafka.NoOffset
	}
	return p.log.StartOffset(), p.log.EndOffset()
}

// SkipLost gives up the records that the store is known to have lost, and returns their offsets. The partition is offline meanwhile. The
// entry records the gaps first, and transactions that are open at one count as aborted (rule D5). The call can be repeated.
func (o *Owner) SkipLost(ctx context.Context, id kafka.PartitionID) ([]commitlog.Gap, error) {
	defer o.changing(id.Topic)()
	p := o.Get(id)
	if p == nil || p.Entry().Target != nil {
		return nil, kafka.Errorf(kafka.NotLeaderForPartition, "Partition %d is moving to another broker.", id.Partition)
	}
	if p.inDoubt.Load() {
		return nil, p.Err()
	}
	healthy := p.Err() == nil
	if err := p.close(kafka.Errorf(kafka.LeaderNotAvailable, "Partition %s is being repaired.", p.name)); err != nil && healthy {
		return nil, err
	}
	if err := p.lockTransition(context.WithoutCancel(ctx)); err != nil { // it must be opened again in any case
		return nil, err
	}
	defer p.unlockTransition()
	gaps, err := p.mend()
	again := o.closedPartition(id, p.name.Topic, p.cfg.Load(), p.Entry())
	again.again = true
	o.openAll([]*Partition{again})
	o.mu.Lock()
	current := !o.closed && o.partitions[id] == p
	if current {
		o.put(id, again)
	}
	o.mu.Unlock()
	if !current {
		again.discard(kafka.NotLeaderForPartition)
	}
	return gaps, cmp.Or(err, again.Err())
}

// mend needs the transition lock of a closed partition.
func (p *Partition) mend() (gaps []commitlog.Gap, err error) {
	dir, err := p.owner.store.Dir(p.at)
	if err != nil {
		return nil, p.storageError("open the directory", err)
	}
	start, end := p.Held()
	segments, err := commitlog.PlanMending(dir, end)
	if err != nil {
		return nil, p.storageError("find the lost records", err)
	}
	for _, segment := range segments {
		gaps = append(gaps, segment.Gaps...)
	}
	if len(gaps) == 0 {
		return nil, nil
	}
	if err := p.storeGaps(gaps); err != nil {
		return nil, err
	}
	files, err := dir.List()
	for _, f := range files {
		if at, is := snapshotEnd(f.Name); is && at > gaps[0].From && err == nil { // it knows the lost batches
			err = dir.Remove(f.Name)
		}
	}
	for i := 0; err == nil && i < len(segments); i++ {
		err = segments[i].Do(p.cfg.Load().Log)
	}
	if err != nil {
		return nil, p.storageError("remove the lost records", err)
	}
	gaps = slices.DeleteFunc(gaps, func(g commitlog.Gap) bool { return g.To <= start })
	for i := range gaps {
		gaps[i].From = max(gaps[i].From, start)
		p.owner.cfg.Logger.Warn("skipped lost records", "topic", p.name.Topic, "partition", p.name.Partition, "from", gaps[i].From, "to", gaps[i].To)
	}
	return gaps, nil
}

func (p *Partition) storeGaps(gaps []commitlog.Gap) error {
	stored := &change{p: p, mutate: func(now meta.Partition) (meta.Partition, error) {
		jumps := slices.Clone(now.Jumps)
		for _, g := range gaps {
			jumps = append(jumps, meta.Jump{From: g.From, To: g.To})
		}
		slices.SortStableFunc(jumps, func(a, b meta.Jump) int { return cmp.Compare(a.From, b.From) })
		now.Jumps = nil
		for _, j := range jumps { // a repeated call finds the same gaps
			if last := len(now.Jumps) - 1; last >= 0 && j.From < now.Jumps[last].To {
				now.Jumps[last].To = max(now.Jumps[last].To, j.To)
				continue
			}
			now.Jumps = append(now.Jumps, j)
		}
		if len(now.Jumps) > jumpsMax {
			return now, kafka.Errorf(kafka.InvalidRequest, "Partition %s would have more than %d gaps. Delete its records up to the last one.", p.name, jumpsMax)
		}
		now.Generation++
		return now, nil
	}}
	p.owner.storer.store([]*change{stored})
	return stored.err
}

package partition

import (
	"context"
	"errors"

	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// A mirror can keep records that its source has deleted. Once it accepts writes, clients get the log start that the source had, and the records
// below it stay for a repair (rule K8). Offsets has the start of the log itself, which a failback needs.

// sparingRoom is the free space in bytes below which a live topic stops keeping records by its older configs. Producers come first.
const sparingRoom = 1 << 30

// forClients needs the entry that belongs to the offsets.
func (o Offsets) forClients(entry *meta.Partition) Offsets {
	if entry.ShownStart > o.LogStart && entry.Role != meta.RoleMirror {
		o.LogStart = min(entry.ShownStart, o.HighWatermark)
		o.LastStable = max(o.LastStable, o.LogStart)
	}
	return o
}

// shownAtStop returns the ShownStart of a mirror that stops at an offset.
func (p *Partition) shownAtStop(stop kafka.Offset) kafka.Offset {
	if p.owner.cfg.Purged == nil {
		return 0
	}
	below := min(p.owner.cfg.Purged(p.id, p.SourceStart()), stop)
	if below <= p.Offsets().LogStart {
		return 0
	}
	return below
}

// sparing returns the policy that removes records from the log of an open partition, and whether those below its ShownStart may stay.
func (p *Partition) sparing(policy retain.Policy) (_ retain.Policy, is bool) {
	if p.owner.cfg.Spared == nil {
		return policy, false
	}
	spared, is := p.owner.cfg.Spared(p.id.Topic)
	if before := policy.Before(spared); is && (before == policy || p.owner.Room(sparingRoom) == nil) {
		return before, true
	}
	return policy, false
}

// show stores the log start for clients. It needs the transition lock.
func (p *Partition) show(start kafka.Offset) error {
	return p.amendOpen(func(entry *meta.Partition) { entry.ShownStart = start })
}

// amendOpen stores a change of the entry, if the partition is open. It needs the transition lock.
func (p *Partition) amendOpen(amend func(*meta.Partition)) error {
	c := &change{p: p, mutate: func(now meta.Partition) (meta.Partition, error) {
		if now.Role != meta.RoleOpen {
			return now, errNothingToDo
		}
		amend(&now)
		return now, nil
	}}
	p.owner.storer.store([]*change{c})
	if errors.Is(c.err, errNothingToDo) {
		return nil
	}
	return c.err
}

// ShowAll gives clients all records of the log again.
func (p *Partition) ShowAll(ctx context.Context) error {
	if err := p.lockTransition(ctx); err != nil {
		return err
	}
	defer p.unlockTransition()
	if p.Entry().ShownStart == 0 {
		return nil
	}
	return p.show(0)
}

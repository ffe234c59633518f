package partition

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// A replacement gives a partition the same records in other bytes: those in which its source has stored them in a failback. BeginReplace
// removes the old bytes, CopyTail appends the new ones, and EndReplace ends it. Consumers wait in between, and keep their positions (rule F9).

// Replacement describes the new bytes of a partition, which must be durable on this cluster (rule F6). Ends are exclusive.
type Replacement struct {
	From, To kafka.Offset // their offsets. If From is at most the log start, they replace the whole log
	Same     kafka.Offset // below it, each record keeps its offset
}

// BeginReplace makes the partitions that are frozen for a failback mirrors of the cluster source, and removes the bytes that list replaces, by
// partition. The call can be repeated.
func (o *Owner) BeginReplace(ctx context.Context, topic kafka.TopicID, failback, source string, list []Replacement) error {
	return o.changeEach(ctx, topic, func(p *Partition) *transition {
		var removal *truncation
		var r Replacement
		var cleanedTo kafka.Offset
		w := &transition{p: p, prepare: func() error {
			if err := p.checkFrozen(failback, meta.RoleMirror); err != nil {
				return err
			}
			if int(p.id.Partition) >= len(list) {
				return kafka.Errorf(kafka.InvalidRequest, "The replacement of partition %s is missing.", p.name)
			}
			r = list[p.id.Partition]
			r.Same = min(r.Same, p.Offsets().LogEnd)
			removal, cleanedTo = p.planRemoval(r), min(p.log.CleanedTo(), r.Same)
			return nil
		}}
		w.mutate = func(now meta.Partition) (meta.Partition, error) {
			if now.Role != meta.RoleFrozen {
				return now, errNothingToDo
			}
			now = p.following(now, source, removal, r.From)
			if removal != nil || r.To > r.From {
				now.Replacing = &meta.Replacing{Same: r.Same, End: max(r.To, r.Same), CleanedTo: cleanedTo}
			}
			return now, nil
		}
		return w
	})
}

// planRemoval returns nil if no byte is replaced. Rule T2 does not apply below r.Same, because the newer values come back.
func (p *Partition) planRemoval(r Replacement) *truncation {
	at, epochs := p.Offsets(), p.log.Epochs()
	dead := deadEpochs(epochs, r.From) // also an empty log remembers an epoch, which would keep the source's lower ones out
	if r.From >= at.LogEnd && len(dead) == 0 {
		return nil
	}
	cut := meta.Cut{Offset: r.From, Last: kafka.NoEpoch, Dead: dead, AtMs: p.now().UnixMilli(), Replaced: true, Same: r.Same}
	if r.From > at.LogStart {
		cut.Last = p.log.EpochAt(r.From - 1)
	}
	return &truncation{at: r.From, visible: true, last: p.log.LastEpoch(), entry: cut}
}

// EndReplace stores that the partitions of a topic have their new bytes. The call can be repeated.
func (o *Owner) EndReplace(ctx context.Context, topic kafka.TopicID) error {
	return o.changeEach(ctx, topic, func(p *Partition) *transition {
		w := &transition{p: p, prepare: func() error {
			r := p.Entry().Replacing
			if r == nil {
				return errNothingToDo
			}
			// The log forgot this when it became shorter. Older values are still missing because of these records (rule T2).
			if err := p.log.BeginCleaning(min(r.CleanedTo, p.log.EndOffset())); err != nil {
				return p.storageError("store how far the log was compacted", err)
			}
			return nil
		}}
		w.mutate = func(now meta.Partition) (meta.Partition, error) {
			now.Replacing = nil
			return now, nil
		}
		return w
	})
}

// ConsumerOffsets is Offsets for responses to clients. During a replacement, the ends stay where they were.
func (p *Partition) ConsumerOffsets() Offsets {
	p.visible.mu.RLock()
	defer p.visible.mu.RUnlock()
	return p.offsets().forClients(&p.visible.entry).during(p.visible.entry.Replacing)
}

func (o Offsets) during(r *meta.Replacing) Offsets {
	if r != nil && o.HighWatermark < r.Same {
		o.LastStable, o.HighWatermark, o.LogEnd = r.Same, r.Same, max(o.LogEnd, r.Same)
	}
	return o
}

package partition

import (
	"sync"
	"time"

	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/meta"
)

// Removed says what retention deleted from a partition.
type Removed struct {
	Segments int
	Bytes    int64
}

// ApplyRetention deletes segments that are too old or too large under the topic configs. A mirror whose retention configs are synced
// keeps what its source keeps, and only FollowLogStart deletes records there. After such a mirror was stopped, the time without a
// connection to the source does not count for mirrored records, because consumers could not read them then. Records above the high
// watermark always stay. While the partition is read-only for a reversal (rule R7) or in a transition, nothing is deleted, and the
// next call does it. Readers keep their open files.
func (p *Partition) ApplyRetention(now time.Time) (Removed, error) {
	select {
	case p.transition <- struct{}{}:
	default:
		return Removed{}, nil // a transition is running
	}
	defer p.unlockTransition()
	policy := p.cfg.Load().Retain
	if p.Err() != nil || p.unapplied.Load() {
		return Removed{}, nil
	}
	entry := p.Entry()
	if entry.Role == meta.RoleMirror {
		if err := p.followLate(); err != nil {
			return Removed{}, err
		}
	}
	if !policy.Delete && entry.ShownStart == 0 {
		return Removed{}, nil
	}
	bounds := retain.Limits{}
	switch {
	case entry.Role == meta.RoleMirror:
		if retains := p.owner.cfg.SourceRetains; retains != nil && retains(p.id.Topic) {
			return Removed{}, nil
		}
	case entry.Role != meta.RoleOpen:
		return Removed{}, nil
	case entry.Stop != nil:
		bounds.Mirrored, bounds.AwayMs = entry.Stop.Offset, entry.Stop.AwayMs
	}
	offsets := p.Offsets()
	bounds.LogStart, bounds.HighWatermark = offsets.LogStart, offsets.HighWatermark
	segments := p.segments()
	start := policy.Start(segments, bounds, now.UnixMilli())
	if kept, is := p.kept(); is {
		start = min(start, kept.Floor)
	} else if entry.Role == meta.RoleOpen && max(start, entry.ShownStart) > offsets.LogStart {
		shown := max(start, entry.ShownStart)
		if before, spares := p.sparing(policy); spares {
			start = min(start, before.Start(segments, bounds, now.UnixMilli()))
		} else {
			start = min(shown, offsets.HighWatermark)
		}
		if shown > max(start, entry.ShownStart) {
			if err := p.show(shown); err != nil {
				return Removed{}, err
			}
		}
	}
	if start <= offsets.LogStart {
		return Removed{}, nil
	}
	if err := p.moveStart(start); err != nil {
		return Removed{}, err
	}
	var removed Removed
	for _, s := range segments {
		if s.Next <= start {
			removed.Segments++
			removed.Bytes += s.Bytes
		}
	}
	p.owner.cfg.Logger.Info("retention deleted records and moved the log start", "topic", p.name.Topic, "partition", p.name.Partition,
		"from", offsets.LogStart, "to", start, "segments", removed.Segments, "bytes", removed.Bytes)
	return removed, nil
}

// segments returns the segments of the log, oldest first.
func (p *Partition) segments() []retain.Segment {
	infos := p.log.Segments()
	list := make([]retain.Segment, len(infos))
	for i, s := range infos {
		list[i] = retain.Segment{Base: s.Base, Next: s.Next, Bytes: s.Bytes, MaxTimestamp: s.MaxTimestamp, Created: s.Created}
	}
	return list
}

// ApplyRetention applies retention to all partitions, several at a time, until stop is closed, and returns the total. It returns no
// errors: a partition with an error is offline and reports it.
func (o *Owner) ApplyRetention(now time.Time, stop <-chan struct{}) Removed {
	var sum Removed
	var mu sync.Mutex
	_ = o.inParallel(o.all(nil), func(p *Partition) error {
		select {
		case <-stop:
			return nil
		default:
		}
		removed, err := p.ApplyRetention(now)
		if err != nil {
			p.owner.cfg.Logger.Warn("cannot apply retention", "topic", p.name.Topic, "partition", p.name.Partition, "error", err)
		}
		mu.Lock()
		defer mu.Unlock()
		sum.Segments += removed.Segments
		sum.Bytes += removed.Bytes
		return nil
	})
	return sum
}

package share

import (
	"context"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/share/ranges"
)

// storeTime limits a call of the store. It is longer than a takeover, and shorter than a Java client waits for a response.
const storeTime = 15 * time.Second

// ask returns the next job of a kind, which everybody shares who asks before it begins. It needs mu.
func (n *lane) ask(next **job) *job {
	if *next == nil {
		*next = &job{done: make(chan struct{})}
	}
	if !n.working {
		n.working = true
		n.l.work.Go(n.work)
	}
	return *next
}

// work calls the store until no job is left. A write comes first, because it also shows that the state was not replaced.
func (n *lane) work() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for n.save != nil || n.check != nil {
		ctx, cancel := context.WithTimeout(n.l.life, storeTime)
		if j := n.save; j != nil {
			n.save = nil
			j.finish(n.noted(n.write(ctx)))
		}
		if j := n.check; j != nil {
			n.check = nil
			j.finish(n.noted(n.read(ctx)))
		}
		cancel()
	}
	n.working = false
}

// noted remembers the result of a call, and logs the first of several failures.
func (n *lane) noted(err error) error {
	code := kafka.CodeOf(err)
	if code == kafka.FencedLeaderEpoch {
		n.failed = time.Now()
	}
	if code == kafka.FencedLeaderEpoch || code == kafka.FencedStateEpoch {
		n.reset()
		return errDropped
	}
	if err != nil && n.failure == nil && !n.closed && n.l.life.Err() == nil && code != kafka.GroupIDNotFound {
		n.l.env.Logger.Warn("cannot reach the state of a share group. This is tried again", "group", n.key.Group, "topic", n.p.Name().Topic,
			"partition", n.key.Partition, "error", err)
	}
	n.failure = err
	if err != nil {
		n.failed = time.Now()
	}
	return err
}

func (n *lane) update(o origin, s ranges.Snapshot) update {
	return update{Sequence: n.l.sequence.Add(1),
		Record: ranges.Record{Key: n.key, StateEpoch: o.stateEpoch, LeaderEpoch: n.p.Entry().Epoch, Snapshot: s, Truncations: o.truncations}}
}

// write stores the window. It releases mu meanwhile.
func (n *lane) write(ctx context.Context) error {
	w, begun := n.window, time.Now()
	changes := w.Changes
	if changes == n.stored { // the write before has had them
		return nil
	}
	u := n.update(n.origin, w.Snapshot())
	n.mu.Unlock()
	err := n.l.states.save(ctx, u)
	n.mu.Lock()
	if err == nil && n.window == w {
		n.stored, n.checked = changes, begun
	}
	return err
}

// read asks the store for the state, and replaces the window unless that belongs to it. It releases mu meanwhile.
func (n *lane) read(ctx context.Context) error {
	begun, had, from, s := time.Now(), n.window, n.origin, n.settings
	if had != nil && !n.checked.Before(n.needed) && begun.Sub(n.checked) < checkEvery {
		n.wake()
		return nil
	}
	n.mu.Unlock()
	entry := n.p.Entry()
	u := n.update(origin{}, ranges.Snapshot{})
	if had == nil && entry.Role != meta.RoleMirror && entry.Replacing == nil { // otherwise, lost offsets get the same records again
		end := kafka.EpochStart{Epoch: u.LeaderEpoch, Start: n.p.Offsets().LogEnd}
		u.Epochs = append([]kafka.EpochStart{end}, n.p.Epochs()...)
	}
	r, err := n.l.states.open(ctx, u)
	n.mu.Lock()
	if err != nil || n.closed {
		return err
	}
	if now := (origin{r.StateEpoch, entry.Truncations}); had == nil || now != from {
		n.reset()
		n.mu.Unlock()
		first, err := n.begin(ctx, r, &entry, s)
		n.mu.Lock()
		if err != nil || n.closed {
			return err
		}
		n.window, n.origin, n.stored = ranges.NewWindow(first, s.limits), now, 0
	}
	n.checked = begun
	n.wake()
	return nil
}

// begin returns the snapshot with which a stored state continues. If that is another one, it is stored first: a second decision about
// "latest" would skip records.
func (n *lane) begin(ctx context.Context, r ranges.Record, entry *meta.Partition, s settings) (first ranges.Snapshot, err error) {
	first = current(r, entry)
	offsets, err := n.p.Shown()
	switch {
	case err != nil:
	case first.Start < 0:
		first.Start, err = n.resetOffset(s)
		first.Ranges = nil
	case !r.Assigned && entry.Replacing == nil && first.End() > max(offsets.LogEnd, entry.GapEnd()):
		first = first.Cut(offsets.LogEnd) // the log has lost records without a new epoch
	}
	if err != nil || first.Equal(current(r, entry)) {
		return first, err
	}
	return first, n.l.states.save(ctx, n.update(origin{r.StateEpoch, entry.Truncations}, first))
}

// resetOffset applies share.auto.offset.reset.
func (n *lane) resetOffset(s settings) (kafka.Offset, error) {
	earliest, ago, err := config.ShareReset(s.reset)
	if err != nil {
		return kafka.NoOffset, err
	}
	offsets, _ := n.p.Shown() // before the search, so that no record falls between the two
	switch {
	case earliest:
		return offsets.LogStart, nil
	case ago >= 0:
		found, err := n.p.OffsetForTime(max(time.Now().Add(-ago).UnixMilli(), 0), s.isolation)
		if err != nil || found.Offset >= 0 {
			return found.Offset, err
		}
	}
	if s.isolation == kafka.ReadCommitted {
		return offsets.LastStable, nil
	}
	return offsets.HighWatermark, nil
}

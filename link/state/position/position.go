// Package position decides which records a group has read, after its source has lost a log end and used those offsets again (rule H3). Offset
// sync, failovers and repairs all ask here. It has no clock and no I/O.
//
// Invariants:
//   - A commit beyond a known loss counts only with evidence that it is about the new records. A producer's timestamp is no such evidence.
//   - Without a known loss, a commit beyond the end of its epoch goes back to that end, unless the group has read on since. Some clients always
//     commit epoch 0, so such a commit stays if epoch 0 had ended before the mirror began. Otherwise, each new link would make them repeat the log.
//   - Proven <= Sure <= Maybe <= the committed offset.
//
// For example, the source loses the offsets 100 to 129 of epoch 4 at noon, and writes new records there in epoch 5. A group that has stood at 120
// since 11:59 continues at 100. One that commits 120 with epoch 5 continues at 120, and so does one without epochs that gets there at 12:01.
package position

import (
	"cmp"
	"math"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
)

// UnknownEpoch is the last epoch of a loss that no commit passes by its epoch.
const UnknownEpoch kafka.LeaderEpoch = math.MaxInt32

// Loss says that the source uses the offsets from Offset on again.
type Loss struct {
	Offset    kafka.Offset
	LastEpoch kafka.LeaderEpoch // of the lost records
	// It has happened between these Unix times in ms. FromMs is 0 if unknown. ToMs is when this cluster has found it.
	FromMs, ToMs int64
	// Emptied says that the mirror was copied again, so Offset can be far too low. See NewLog.
	Emptied bool
}

// Epoch is a leader epoch of the present log.
type Epoch struct {
	kafka.EpochStart
	FirstMs int64 // the timestamp of its first record, which a producer has set; 0 if unknown
	SeenMs  int64 // this cluster has had that record by then
}

// Log is one partition of one source topic.
type Log struct {
	Losses []Loss
	Epochs []Epoch // rising
	// MirroredMs is the Unix time in ms at which the mirror topic was created.
	MirroredMs int64
	// SawFirstEpoch says that epoch 0 had not ended by then, or that the topic is younger than the link. Without it, only the timestamps of producers can tell.
	SawFirstEpoch bool
}

// NewLog returns the log of a mirror partition with all its epochs. An emptied one has lost only what its newer epochs have replaced.
func NewLog(losses []Loss, epochs []Epoch) Log {
	l := Log{Epochs: epochs}
	for _, loss := range losses {
		if loss.Emptied && loss.LastEpoch != UnknownEpoch {
			next, is := l.after(loss.LastEpoch)
			if !is {
				continue
			}
			loss.Offset = next.Start
		}
		l.Losses = append(l.Losses, loss)
	}
	return l
}

// Read says that a group has the records below Sure, and lacks those from Maybe on. Between Proven and Sure, its commit looks doubtful, but
// nothing shows a loss. Syncs and failovers write Sure. A repair asks about the records between Proven and Maybe.
type Read struct{ Proven, Sure, Maybe kafka.Offset }

func exactly(offset kafka.Offset) Read { return Read{offset, offset, offset} }

// aheadMs is how far the clock of a producer can be ahead of that of the source, before its records seem newer than the commits on them.
const aheadMs = 2_000

// Locate returns what a group has read of the present log.
func (l Log) Locate(c Commit) Read {
	r := exactly(c.Offset)
	if plant.On("stale-commit-counts") {
		return r
	}
	for _, loss := range l.Losses {
		if c.Offset <= loss.Offset || l.passes(c, loss) {
			continue
		}
		r.Sure = min(r.Sure, loss.Offset)
		if l.precedes(c, loss) {
			r.Maybe = min(r.Maybe, loss.Offset)
		}
	}
	r.Proven = r.Sure
	next, is := l.after(c.Epoch)
	if !is || next.Start >= r.Sure {
		return r
	}
	newer := c.ByMs != 0 && next.FirstMs > c.ByMs+aheadMs
	believable := next.FirstMs <= next.SeenMs+aheadMs
	isInDoubt, goesBack := newer, newer && believable
	if c.Epoch != kafka.NoEpoch {
		mayBeStale := c.readsSinceMs() <= next.SeenMs
		looksFixed := c.Epoch == 0 && !l.SawFirstEpoch && next.FirstMs < l.MirroredMs
		// A known loss may have ended that epoch. The commit has then passed it, or Sure would be there.
		hasPassedLoss := slices.ContainsFunc(l.Losses, func(loss Loss) bool { return loss.Offset == next.Start && c.Epoch <= loss.LastEpoch })
		goesBack = goesBack || mayBeStale && !looksFixed && !hasPassedLoss
		isInDoubt = mayBeStale
	}
	switch {
	case goesBack && c.Synced <= next.Start: // a restart forgets the dates, and must not take back what an earlier judgement has given
		r.Proven, r.Sure = next.Start, next.Start
	case isInDoubt:
		r.Proven = next.Start
	}
	return r
}

// InLost returns what a group has read of the records of Losses[n]. commits are its commits in their order, as far as the source has kept them.
// synced is its position on this cluster before the loss, which counts only without those.
func (l Log) InLost(n int, synced kafka.Offset, commits []Commit) Read {
	r := exactly(synced)
	for _, c := range commits {
		switch loss := l.Losses[n]; {
		case l.precedes(c, loss):
			r = exactly(c.Offset)
		case c.Offset > loss.Offset && !l.passes(c, loss):
			r.Maybe = max(r.Maybe, c.Offset)
		}
	}
	return r
}

// DoubtedMs returns about when the first record was written that a commit in doubt may not cover.
func (l Log) DoubtedMs(c Commit) int64 {
	for _, loss := range l.Losses {
		if c.Offset > loss.Offset && !l.passes(c, loss) {
			return loss.ToMs
		}
	}
	next, _ := l.after(c.Epoch)
	if next.FirstMs <= 0 {
		return next.SeenMs
	}
	return min(next.FirstMs, next.SeenMs)
}

// settleMs is how long after a loss this cluster may still have positions in the lost records.
const settleMs = 10_000

// Settled returns the value for Commit.Synced of a position that this cluster has had at a time.
func (l Log) Settled(position kafka.Offset, atMs int64) kafka.Offset {
	for _, loss := range l.Losses {
		if loss.ToMs+settleMs > atMs {
			position = min(position, loss.Offset)
		}
	}
	return position
}

// passes reports whether a commit is about the records that have replaced the lost ones.
func (l Log) passes(c Commit, loss Loss) bool {
	// Nothing else leads a group back to just that offset. If the loss has no known beginning, an earlier rewind could be anything.
	foundCut := c.BackMs != 0 && c.BackMs >= cmp.Or(loss.FromMs, loss.ToMs) && c.BackTo == loss.Offset
	readsAfterLoss := c.readsSinceMs() > loss.ToMs || foundCut
	syncedBeyond := c.Synced > loss.Offset && !l.precedes(c, loss)
	return l.hasNewEpoch(c, loss) || readsAfterLoss || syncedBeyond
}

// precedes reports whether a group has stood at its commit since before a loss.
func (l Log) precedes(c Commit, loss Loss) bool {
	return c.ByMs != 0 && c.ByMs < loss.FromMs && !l.hasNewEpoch(c, loss)
}

// hasNewEpoch is false for an epoch that was lost before it was mirrored.
func (l Log) hasNewEpoch(c Commit, loss Loss) bool {
	next, is := l.after(c.Epoch)
	reachesPastLoss := !is || next.Start > loss.Offset
	return c.Epoch != kafka.NoEpoch && c.Epoch > loss.LastEpoch && reachesPastLoss
}

// after returns the first epoch above a number.
func (l Log) after(number kafka.LeaderEpoch) (_ Epoch, is bool) {
	if i := slices.IndexFunc(l.Epochs, func(e Epoch) bool { return e.Epoch > number }); i >= 0 {
		return l.Epochs[i], true
	}
	return Epoch{}, false
}

package fetchplan

import (
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
)

// LastCaughtUp is the last time at which a mirror of a compacted topic was caught up with its source.
type LastCaughtUp struct {
	At   time.Time      // the actual time can be later, because it is stored only from time to time
	Ends []kafka.Offset // end offsets of its partitions at that time, exclusive; nil if unknown
	// Doubtful means that the clock was wrong at the time At, so the elapsed time is unknown.
	Doubtful bool
}

// clockSlack is how far a clock can be set back before the stored time counts as wrong.
const clockSlack = time.Minute

// StoredCaughtUp returns the stored time of a mirror topic. A time in the future was stored while the clock was ahead. Without a correction,
// missing deletions would not be detected until then.
func StoredCaughtUp(at, now time.Time) LastCaughtUp {
	if !at.After(now) {
		return LastCaughtUp{At: at}
	}
	return LastCaughtUp{At: now, Doubtful: at.Sub(now) > clockSlack}
}

// CaughtUpStoredEvery returns how often to store that a mirror is caught up, so that this is known after a restart.
func CaughtUpStoredEvery(deleteRetention time.Duration) time.Duration {
	return min(max(deleteRetention/10, time.Minute), 10*time.Minute)
}

// MissedDeletions says whether the source may have removed tombstones that were never mirrored (rule T3). This is so if the mirror topic has
// caught up at now, and had not for longer than the source keeps tombstones. The mirror topic then keeps deleted keys forever, and a failover
// would bring them back.
func MissedDeletions(last LastCaughtUp, now time.Time, deleteRetention time.Duration) (mirror.Problem, bool) {
	if last.Doubtful {
		return mirror.Problem{Code: string(mirror.DeletionsMissed),
			Text: "the clock of this machine was ahead when the mirror topic was last caught up, so it is " +
				"unknown for how long it was behind. " +
				"The source may have removed tombstones before they were mirrored"}, true
	}
	if plant.On("deletions-untold") {
		return mirror.Problem{}, false
	}
	gap := now.Sub(last.At)
	if last.At.IsZero() || gap <= deleteRetention {
		return mirror.Problem{}, false
	}
	return mirror.Problem{Code: string(mirror.DeletionsMissed),
		Text: fmt.Sprintf("the mirror topic was behind its source for %v, from %s on. This is longer than delete.retention.ms (%v). "+
			"The source may have removed tombstones before they were mirrored",
			gap.Round(time.Second), last.At.UTC().Format(time.RFC3339), deleteRetention)}, true
}

// MissedAtStop is like MissedDeletions, for a mirror topic that stops at ends and need not be caught up. Tombstones can be missing only if it
// has received records since it was last caught up.
func MissedAtStop(last LastCaughtUp, ends []kafka.Offset, now time.Time, deleteRetention time.Duration) (mirror.Problem, bool) {
	if last.Ends != nil && slices.Equal(last.Ends, ends) {
		return mirror.Problem{}, false
	}
	return MissedDeletions(last, now, deleteRetention)
}

// RestoredCaughtUp returns since when a restored topic counts as caught up with the other cluster, whose topic stopped at the time stopped. If
// compaction there has used records above the remaining ones here, this is the time stopped. Otherwise, the other cluster has removed nothing
// that is missing here.
func RestoredCaughtUp(cuts []Cut, peer []LogFacts, stopped, now time.Time) time.Time {
	for p, cut := range cuts {
		if cut.To != kafka.NoOffset && p < len(peer) && peer[p].CleanedTo > cut.To && stopped.Before(now) {
			return stopped
		}
	}
	return now
}

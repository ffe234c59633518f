package pushplan

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
)

// A compacted topic has many holes, and markers cost two round trips for each. A record without a key uses up an offset in the same batch as its
// neighbors, and Kafka's cleaner removes it. Until then, consumers would get it (rule F12).

// FillStep says how far a push with such fillers is. Its name is stored, so it never changes.
type FillStep string

// The steps, in their order. The first belongs to the stages before COPYING, and the others to that stage.
const (
	FillPlanned FillStep = "PLANNED"
	Filling     FillStep = "FILLING"   // copies and compares up to FillPart.To
	Sealing     FillStep = "SEALING"   // sets segment.ms, because the cleaner leaves the newest segment alone
	Rolling     FillStep = "ROLLING"   // copies and compares up to FillPart.Rolled, which begins a new segment. Sealing follows again if it may not have
	Cleaning    FillStep = "CLEANING"  // turns compaction on, until no replica has a filler
	Resetting   FillStep = "RESETTING" // turns it off again
	Cleaned     FillStep = "CLEANED"
)

// Next returns the following step.
func (s FillStep) Next() FillStep {
	order := []FillStep{FillPlanned, Filling, Sealing, Rolling, Cleaning, Resetting, Cleaned, Cleaned}
	return order[slices.Index(order, s)+1]
}

// Open reports whether the push has fillers, and has not returned to markers yet.
func (s FillStep) Open() bool { return s != "" && s != Cleaned }

// Writes reports whether records are written in this step, or in a push without fillers.
func (s FillStep) Writes() bool { return !s.Open() || s == Filling || s == Rolling }

// MayShow reports whether a consumer of the target could get a filler.
func (s FillStep) MayShow() bool { return s.Open() && s != FillPlanned && s != Resetting }

// FillPart is one partition of a push with fillers. Ends are exclusive. The zero value has none.
type FillPart struct {
	// Holes below To get fillers, and later ones markers. The two do not exclude each other, so all writers must agree on it.
	To kafka.Offset
	// The record before Rolled has at least the timestamp Ms. Nothing below To is newer than Ms-RollAge, unless Ahead is set.
	Rolled kafka.Offset
	Ms     int64
	// Filled is the end of the last filler that a comparison has found.
	Filled kafka.Offset
	// Ahead says that a few batches below To are newer. None of them must begin a segment, because no later one could begin the next.
	Ahead bool
}

// IsAhead reports whether a record below To is such a newer one.
func (p FillPart) IsAhead(ms int64) bool { return p.Ahead && ms > p.Ms-RollAge }

// FillersAtOnce is the number of records in a full batch of fillers. Kafka keeps them all in memory, so more are slower.
const FillersAtOnce = 1 << 16

// RollAge is how much newer than the first batch of a segment another must be to begin the next one, in ms, if segment.ms is 1.
const RollAge = 2

// RollTries is how many batches that can begin a segment follow the fillers, if the partition allows it. A try fails if a tool resets segment.ms
// just before it, and no other append is possible until the topic gets new records.
const RollTries = 3

// Limit returns the offset at which the writer waits for the next step.
func (p FillPart) Limit(s FillStep) kafka.Offset {
	if s == FillPlanned || s == Filling || s == Sealing {
		return p.To
	}
	return p.Rolled
}

// From these numbers on, markers cost more than the wait for the cleaner: runs of holes in one partition, and holes in the topic.
const fillRuns, fillHoles = 500, 1_000_000

// WorthFilling reports whether a new topic gets fillers. In a move, one hole is enough, because applications can notice markers.
func WorthFilling(parts []Survey, moves bool) bool {
	var holes int64
	for _, s := range parts {
		if s.Fill.To > 0 {
			holes += s.Empty
			sparesMarkers := moves && s.Empty > s.Unfilled.Empty
			if sparesMarkers || s.Holes+s.EarlierHoles >= fillRuns || holes >= fillHoles {
				return true
			}
		}
	}
	return false
}

// Configs for the cleaning.
const (
	dirtyRatio = "min.cleanable.dirty.ratio"
)

// FillConfigs returns what a step needs instead of CopyConfigs. lasting has the values of the topic without the push.
func FillConfigs(s FillStep, lasting map[string]string) map[string]string {
	switch s {
	case Sealing: // Rolling leaves it alone, so that a reset is still visible at its end
		return map[string]string{SegmentMs: "1"}
	case Cleaning: // a follower that was away must still begin the new segment
		return map[string]string{SegmentMs: "1", configplan.CleanupPolicy: "compact", dirtyRatio: "0.0"}
	case Resetting:
		return map[string]string{SegmentMs: lasting[SegmentMs], dirtyRatio: lasting[dirtyRatio]}
	}
	return nil
}

// ChangesFill reports whether FillConfigs decides about a config that CopyConfigs leaves alone.
func ChangesFill(name string) bool { return name == SegmentMs || name == dirtyRatio }

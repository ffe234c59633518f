package pushplan

import (
	"math"
	"slices"
	"strconv"

	"github.com/hawserio/hawser/kafka"
)

// Fillers must end at a batch that begins a new segment, so at one that is newer than the first batch of the last segment (rule F30).

// FillLimits says which records may be among the fillers of a topic.
type FillLimits struct {
	// CleanableMs is the newest timestamp that lets the cleaner work on a segment.
	CleanableMs int64
	// Passes allows FillPart.Ahead.
	Passes bool
}

// FillLimitsOf returns the limits for a topic with these configs. passes allows FillPart.Ahead.
func FillLimitsOf(configs map[string]string, nowMs int64, passes bool) FillLimits {
	if lag, _ := strconv.ParseInt(configs["min.compaction.lag.ms"], 10, 64); lag > 0 { // Kafka has checked the value
		return FillLimits{CleanableMs: nowMs - lag}
	}
	return FillLimits{CleanableMs: math.MaxInt64, Passes: passes}
}

// Allow reports whether the cleaner would remove the fillers of a partition.
func (l FillLimits) Allow(p FillPart) bool {
	return p.To == 0 || p.Ms <= l.CleanableMs && (l.Passes || !p.Ahead)
}

// FillEnd is a timestamp at which fillers can end. They pass newer records below From.
type FillEnd struct {
	Ms   int64
	From kafka.Offset
}

// aheadMax is how many batches below an end may be newer than it. endsKept is how many ends of each kind are tried.
const aheadMax, endsKept = 16, 8

// FillEnds finds those ends in a partition whose timestamps do not rise. It gets the batches from After.To on.
type FillEnds struct {
	FillLimits
	After FillPart
	// Newest has the last batches that are newer than all before them, and Passing those that are newer than all but a few.
	Newest, Passing []FillEnd

	highest []int64 // timestamps, sorted
	leastMs int64   // of an end in Passing
}

// Add takes the next batch, and reports whether later ones can be of use.
func (e *FillEnds) Add(base kafka.Offset, ms int64) (more bool) {
	more, ms = ms < e.CleanableMs, min(ms, e.CleanableMs)
	if e.highest == nil {
		e.leastMs = e.After.Ms
		if e.After.To == 0 { // the first batch of the log begins a segment, so it cannot be passed
			e.leastMs = min(ms, math.MaxInt64-RollAge) + RollAge
		}
	}
	older, _ := slices.BinarySearch(e.highest, ms-RollAge+1)
	place, _ := slices.BinarySearch(e.highest, ms)
	switch {
	case place == len(e.highest):
		e.Newest = lastOf(append(e.Newest, FillEnd{Ms: ms}), endsKept)
	case e.Passes && ms >= e.leastMs && len(e.highest)-older <= aheadMax:
		e.Passing = lastOf(append(e.Passing, FillEnd{Ms: ms, From: base}), endsKept)
	}
	e.highest = lastOf(slices.Insert(e.highest, place, ms), aheadMax+1)
	return more
}

func lastOf[T any](list []T, n int) []T { return list[max(len(list)-n, 0):] }

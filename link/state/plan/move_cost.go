package plan

import (
	"time"
)

// MoveTopic is a topic of the source before its move.
type MoveTopic struct {
	Name       string
	Compacted  bool
	Translated bool
	Parts      []Bounds
	// Sample is of its largest partition. It is zero if none was read.
	Sample HoleSample
}

// HoleSample estimates the offsets without a record in a range.
type HoleSample struct{ Offsets, Runs, Empty int64 }

// MoveCost is what the same offsets cost the target, beside the records.
type MoveCost struct {
	// BelowStart is how many offsets lie below the log starts, and Holes how many later ones have no record.
	BelowStart, Holes int64
	// StartTime and HoleTime are CPU times of its brokers. Trips is how many round trips the slowest partition needs for its holes.
	StartTime, HoleTime time.Duration
	Trips               int64
}

// costMost keeps sums and times in range, because offsets come from outside.
const costMost = 1 << 48

// Cost estimates one topic. fills says that the holes of a compacted topic can get fillers.
func (t MoveTopic) Cost(fills bool) (c MoveCost) {
	if t.Translated {
		return c
	}
	var surveys []Survey
	for _, b := range t.Parts {
		s := Survey{Fill: FillPart{To: b.End}}
		if t.Sample.Offsets > 0 {
			share := float64(max(b.Stable-b.Start, 0)) / float64(t.Sample.Offsets)
			s.Holes, s.Empty = int64(min(share*float64(t.Sample.Runs), costMost)), int64(min(share*float64(t.Sample.Empty), costMost))
		}
		surveys = append(surveys, s)
		c = c.Plus(MoveCost{BelowStart: min(max(int64(b.Start), 0), costMost), Holes: s.Empty, Trips: 2 * s.Holes})
	}
	holes := PushPlan{Markers: c.Holes}
	if fills && t.Compacted && WorthFilling(surveys) {
		holes, c.Trips = PushPlan{Fillers: c.Holes}, 0
	}
	c.StartTime, c.HoleTime = min(PushPlan{Fillers: c.BelowStart}.FillTime(), forecastMax), min(holes.FillTime(), forecastMax)
	return c
}

// Plus adds two costs. Partitions share their round trips.
func (c MoveCost) Plus(other MoveCost) MoveCost {
	return MoveCost{BelowStart: min(c.BelowStart+other.BelowStart, costMost), Holes: min(c.Holes+other.Holes, costMost), Trips: max(c.Trips, other.Trips),
		StartTime: min(c.StartTime+other.StartTime, 100*forecastMax), HoleTime: min(c.HoleTime+other.HoleTime, 100*forecastMax)}
}

// Wait returns the time of the round trips.
func (c MoveCost) Wait(roundTrip time.Duration) time.Duration {
	return time.Duration(min(float64(c.Trips)*float64(roundTrip), float64(forecastMax)))
}

// Time returns the least time for the cost, if one core of the target works on it.
func (c MoveCost) Time(roundTrip time.Duration) time.Duration {
	return c.StartTime + max(c.HoleTime, c.Wait(roundTrip))
}

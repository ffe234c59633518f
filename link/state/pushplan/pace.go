package pushplan

import (
	"slices"
	"time"
)

const (
	// TimeUnknown is a time that cannot be predicted.
	TimeUnknown time.Duration = -1
	// paceWindow is the time over which the rates of a copy are measured, and paceEvery that between the samples that are kept.
	paceWindow, paceEvery = 20 * time.Second, time.Second
	// drainMax is the longest predicted time for which a failback makes its topic read-only to copy the rest.
	// slowDrainMax replaces it where a single round takes longer. One stalled round must not allow more.
	drainMax, slowDrainMax = 5 * time.Second, 30 * time.Second
	// fewOffsets can be left at any rate. The rate of a quiet topic says nothing about how fast it can be copied.
	fewOffsets = 100
	// CleanerTime is the wait for the configs of the steps that remove fillers, and for Kafka's cleaner to wake up.
	CleanerTime = 20 * time.Second
	// ForecastMax keeps a prediction from overflowing.
	ForecastMax = 10_000 * time.Hour
)

// CommitsMost returns how many commits per second a copy can write to one partition without an agent. It waits for the records before each marker,
// and then for the marker (rule F2).
func CommitsMost(roundTrip time.Duration) float64 { return 0.5 / roundTrip.Seconds() }

// Sample is the state of a copy after a round. Its offsets are summed over the partitions of a topic.
type Sample struct {
	At                       time.Time
	Compared, Pushed, Stable int64
	Bytes                    int64 // of the pushed records
	// Took is the time of the round. Current says that each partition has all that it had to copy a round before.
	Took    time.Duration
	Current bool
}

// Pace predicts a copy from its last rounds. The zero value has seen none.
type Pace struct {
	samples   []Sample // oldest first. The last one is the newest, however close to the one before
	currentAt time.Time
	lastRate  float64 // of the last round alone, in offsets per second
}

// Add adds the newest sample.
func (p *Pace) Add(s Sample) {
	n := len(p.samples)
	if n > 0 && (s.Pushed < p.samples[n-1].Pushed || s.At.Sub(p.samples[n-1].At) > paceWindow+s.Took) {
		p.samples, n = nil, 0 // the copy has gone back, or has stood still
	}
	p.lastRate = 0
	if n > 0 && s.Took > 0 {
		p.lastRate = float64(s.Pushed-p.samples[n-1].Pushed) / s.Took.Seconds()
	}
	if n == 0 || s.Current {
		p.currentAt = s.At
	}
	if n > 1 && p.samples[n-1].At.Sub(p.samples[n-2].At) < paceEvery {
		p.samples = p.samples[:n-1]
	}
	p.samples = append(p.samples, s)
	for len(p.samples) > 2 && s.At.Sub(p.samples[1].At) >= paceWindow {
		p.samples = slices.Delete(p.samples, 0, 1)
	}
}

// Forecast is what a Pace predicts.
type Forecast struct {
	// KeepsUp says that the copy is current, and that the rest would take only a moment if the topic became read-only.
	KeepsUp bool
	// CatchUp is the time until then if producers continue, and Drain the time for the rest if they stop. Each can be TimeUnknown.
	CatchUp, Drain time.Duration
	// LosesGround says that for some time, the topic has got at least as many offsets as were copied. The rates are in offsets per second.
	LosesGround     bool
	Copied, Written float64
	ByteRate        int64
}

// Forecast predicts the copy.
func (p *Pace) Forecast() Forecast {
	f := Forecast{CatchUp: TimeUnknown, Drain: TimeUnknown}
	if len(p.samples) == 0 {
		return f
	}
	first, last := p.samples[0], p.samples[len(p.samples)-1]
	var compared float64 // offsets per second
	if seconds := last.At.Sub(first.At).Seconds(); seconds > 0 {
		f.Copied, f.Written = float64(last.Pushed-first.Pushed)/seconds, float64(last.Stable-first.Stable)/seconds
		compared = float64(last.Compared-first.Compared) / seconds
		f.ByteRate = int64(float64(max(last.Bytes-first.Bytes, 0)) / seconds) // retention can lower them
	}
	f.Drain, f.CatchUp = TimeFor(last.Stable-last.Compared, f.Copied), TimeFor(last.Stable-last.Pushed, f.Copied-f.Written)
	if last.Current { // the copy has had idle times
		f.Drain = TimeFor(last.Stable-last.Compared, max(f.Copied, p.lastRate))
	} else if last.Pushed >= last.Stable { // it only compares, so its rate of writes falls to 0
		f.Drain = TimeFor(last.Stable-last.Compared, max(f.Copied, compared))
	}
	if last.Pushed >= last.Stable || last.Current {
		f.CatchUp = f.Drain // only the comparison, or one more round
	}
	// A drain is at least one round. Where rounds take long, it will never be shorter than that.
	short := f.Drain != TimeUnknown && f.Drain <= max(drainMax, min(2*last.Took, slowDrainMax))
	f.KeepsUp = last.Current && (short || last.Stable-last.Compared <= fewOffsets)
	if f.KeepsUp {
		f.CatchUp = 0
	}
	f.LosesGround = last.At.Sub(p.currentAt) >= paceWindow && f.Written > 0 && f.Written >= f.Copied
	return f
}

// TimeToFill is CatchUp for a topic that gets fillers, and then waits for the cleaner.
func (f Forecast) TimeToFill() time.Duration {
	if f.CatchUp == TimeUnknown {
		return TimeUnknown
	}
	return f.CatchUp + CleanerTime
}

// TimeFor predicts how long some offsets take at the measured rate. It can be TimeUnknown.
func (f Forecast) TimeFor(offsets int64) time.Duration { return TimeFor(offsets, f.Copied) }

// TimeFor predicts how long some offsets take at a rate per second. It can be TimeUnknown.
func TimeFor(offsets int64, rate float64) time.Duration {
	switch {
	case offsets <= 0:
		return 0
	case rate <= 0:
		return TimeUnknown
	}
	return time.Duration(min(float64(offsets)/rate, ForecastMax.Seconds()) * float64(time.Second))
}

// CopyProgress estimates how many of their bytes some copies have written, and how many per second.
type CopyProgress struct{ Bytes, Copied, Rate int64 }

// Plus returns a new sum. other can be nil.
func (p CopyProgress) Plus(other *CopyProgress) *CopyProgress {
	if other == nil {
		return &p
	}
	return &CopyProgress{p.Bytes + other.Bytes, p.Copied + other.Copied, p.Rate + other.Rate}
}

// Left predicts the time for the rest. It can be TimeUnknown.
func (p CopyProgress) Left() time.Duration { return TimeFor(p.Bytes-p.Copied, float64(p.Rate)) }

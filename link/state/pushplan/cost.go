package pushplan

import "time"

// This file is the one cost model for writing to a Kafka. The plans of a move, a failback and a gap all estimate from it, until the status has
// measured rates. docs/move-costs.md shows its figures, and a test compares them with docs/benchmarks.md.

// Work is CPU time in ns. Here is that of hawser, and There that of the partition's leader on the other Kafka.
type Work struct{ Here, There float64 }

// What one of each costs, as measured with Kafka 4.1.
var (
	PlainByteWork  = Work{3, 3}
	PackedByteWork = Work{4, 12} // Kafka decompresses it
	JoinedByteWork = Work{Here: 100}
	BatchWork      = Work{30e3, 60e3}
	StartWork      = Work{10, 150} // of a filler below the log start
	FillerWork     = Work{270, 750}
	MarkerWork     = Work{6e3, 22e3}
	RunWork        = Work{110e3, 190e3} // of a run of markers, with the batch before it
)

// Plus adds n times the work of one thing.
func (w Work) Plus(n float64, each Work) Work {
	return Work{w.Here + n*each.Here, w.There + n*each.There}
}

// Time assumes one core for hawser and one for the leader, which work in turn.
func (w Work) Time() time.Duration {
	return time.Duration(min(w.Here+w.There, float64(100*ForecastMax)))
}

// MarkerTime estimates how long it takes to use up offsets with markers, as for a gap.
func MarkerTime(markers int64) time.Duration { return Work{}.Plus(float64(markers), MarkerWork).Time() }

// FillTime estimates how long it takes to use up the offsets before the first record.
func (p PushPlan) FillTime() time.Duration {
	return Work{}.Plus(float64(p.Markers), MarkerWork).Plus(float64(p.Fillers), StartWork).Time()
}

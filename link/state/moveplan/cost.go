package moveplan

import (
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// MoveTopic is a topic of the source before its move.
type MoveTopic struct {
	Name       string
	Compacted  bool
	Translated bool
	Tiered     bool
	Replicas   int16
	// Parts start where their mirrors would. Bytes is one copy from there on.
	Parts []pushplan.Bounds
	Bytes int64
	// Sample is of its largest partition. It is zero if none was read.
	Sample HoleSample
	// CommitRate is how many commits that partition has lately got in a second. It is 0 if none were found.
	CommitRate float64
	// NoFillers says why the target can give a compacted topic only markers. It is empty if fillers are possible.
	NoFillers string
}

// HoleSample estimates what a range of offsets has.
type HoleSample struct {
	Offsets int64
	pushplan.HoleCount
	Fill           pushplan.FillPart
	Unfilled       pushplan.HoleCount // as in Survey
	Bytes, Batches float64
	Codec          batch.Codec
}

// Offsets returns how many offsets the partitions have from their starts on.
func (t MoveTopic) Offsets() (n float64) {
	for _, b := range t.Parts {
		n += float64(max(b.Stable-b.Start, 0))
	}
	return n
}

// Surveys returns what a push would find, if all partitions are like the sample.
func (t MoveTopic) Surveys() []pushplan.Survey {
	list, all := make([]pushplan.Survey, len(t.Parts)), max(t.Offsets(), 1)
	for p, b := range t.Parts {
		offsets := float64(max(b.Stable-b.Start, 0))
		share := offsets / float64(max(t.Sample.Offsets, 1))
		holes := t.Sample.Times(share)
		list[p] = pushplan.Survey{Start: b.Start, End: b.Stable, Committed: kafka.NoOffset, Tail: kafka.NoOffset, Holes: holes.Runs, Empty: holes.Empty,
			Bytes: int64(float64(t.Bytes) * offsets / all)}
		if t.Compacted {
			list[p].Fill, list[p].Unfilled = pushplan.FillPart{To: b.Stable, Ms: t.Sample.Fill.Ms, Ahead: t.Sample.Fill.Ahead}, t.Sample.Unfilled.Times(share)
		}
	}
	return list
}

const (
	// replicationTime is what an append waits for followers.
	replicationTime = 2 * time.Millisecond
	// setupTime is the wait for the stages before the copy.
	setupTime = 5 * time.Second
	// OwnBatchHoles is the number of holes from which their fillers get a batch of their own, which compresses better.
	OwnBatchHoles = 1 << 14
	// ownFillerBytes is the size of a filler in such a batch. Below the log start, at most a segment of them stays.
	ownFillerBytes, segmentBytes = 0.55, 1 << 30
)

// fillerBytes returns the size of a filler on the target.
func (s HoleSample) fillerBytes() float64 {
	switch {
	case s.Empty/max(s.Runs, 1) >= OwnBatchHoles, s.Codec == batch.CodecZstd:
		return ownFillerBytes
	case s.Codec == batch.CodecLZ4, s.Codec == batch.CodecSnappy:
		return 4
	}
	return 1.7
}

// MoveSetting is what the time of a move depends on, beside its topics.
type MoveSetting struct {
	RoundTrip time.Duration // to the target
	Brokers   int           // of the target
	// Partitions is how many are copied at once. They share their round trips.
	Partitions int
	Rate       int64 // the limit for reading the source, in bytes per second; none if 0 or less
}

// MoveCost is what some topics cost. Bytes are those of one replica.
type MoveCost struct {
	// BelowStart is how many offsets lie below the log starts. Fillers and Markers are the later ones without a record.
	BelowStart, Fillers, Markers int64
	// Bytes is the size of the records, and FillerBytes that of all fillers before they are removed.
	Bytes, FillerBytes int64
	Excess             int64 // as ExcessMarkers returns it

	records, offsets effort
}

// effort is the work for some partitions, and the time that the slowest needs even if it is alone.
type effort struct {
	pushplan.Work
	slowest  float64 // in ns
	heaviest float64 // the most work for the leader of one partition, in ns
}

// effortOf returns that of one partition, which also waits for some ns. Each follower has about as much to do as the leader: it fetches each append,
// and cleans its own log. Only the leader's check of the fillers below a log start is not repeated.
func (t MoveTopic) effortOf(w pushplan.Work, belowStart int64, waits float64) effort {
	followers := pushplan.Work{There: w.There}
	w = w.Plus(float64(belowStart), pushplan.StartWork)
	return effort{w.Plus(float64(max(t.Replicas-1, 0)), followers), w.Here + w.There + waits, w.There}
}

func (e effort) and(other effort) effort {
	return effort{e.Plus(1, other.Work), max(e.slowest, other.slowest), max(e.heaviest, other.heaviest)}
}

// time assumes one core for hawser, and one on each broker of the target. The broker with the heaviest partition has its share of the others too.
func (e effort) time(in MoveSetting) time.Duration {
	busiest := e.heaviest + (e.There-e.heaviest)/float64(max(in.Brokers, 1))
	return pushplan.Work{Here: e.Here, There: max(busiest, e.slowest-e.Here)}.Time()
}

// Cost estimates one topic.
func (t MoveTopic) Cost(in MoveSetting) (c MoveCost) {
	parts, trip := t.Surveys(), float64(in.RoundTrip)
	if t.Replicas > 1 {
		trip += float64(replicationTime)
	}
	fills := t.Compacted && t.NoFillers == "" && pushplan.WorthFilling(parts, true)
	for _, s := range parts {
		one := MoveCost{}
		if !t.Translated {
			one = t.offsetCost(s, fills, trip)
		}
		one.records = t.recordEffort(float64(s.Bytes), trip, in.Partitions)
		c = c.Plus(one)
	}
	c.Bytes = t.Bytes
	if !t.Translated {
		c.Excess = pushplan.ExcessMarkers(parts, fills)
	}
	return c
}

func (t MoveTopic) offsetCost(s pushplan.Survey, fills bool, trip float64) MoveCost {
	markers := s.Markers(fills)
	c := MoveCost{BelowStart: min(max(int64(s.Start), 0), pushplan.CostMax), Fillers: max(s.Empty-markers.Empty, 0), Markers: markers.Empty}
	c.FillerBytes = int64(min(float64(c.BelowStart)*ownFillerBytes, segmentBytes) + float64(c.Fillers)*t.Sample.fillerBytes())
	w := pushplan.Work{}.Plus(float64(c.Fillers), pushplan.FillerWork).Plus(float64(c.Markers), pushplan.MarkerWork)
	w = w.Plus(float64(markers.Runs), pushplan.RunWork)
	trips := 2*markers.Runs + c.Markers/pushplan.MarkersAtOnce + (c.BelowStart+c.Fillers)/pushplan.FillersAtOnce
	c.offsets = t.effortOf(w, c.BelowStart, float64(trips)*trip)
	return c
}

// recordEffort takes all batches for old ones, which are sent one at a time. Like JoinChoice, it joins compressed ones only if that is faster.
func (t MoveTopic) recordEffort(bytes, trip float64, partitions int) effort {
	const joinedBytes = 512 << 10
	w, batches := pushplan.Work{}.Plus(bytes, pushplan.PlainByteWork), bytes/joinedBytes
	if s := t.Sample; s.Codec != batch.CodecNone && s.Bytes > 0 {
		w = pushplan.Work{}.Plus(bytes, pushplan.PackedByteWork)
		size, waited := s.Bytes/s.Batches, pushplan.BatchWork.There+trip/float64(max(partitions, 1))
		if waited > size*pushplan.JoinedByteWork.Here {
			w = w.Plus(bytes, pushplan.JoinedByteWork)
		} else {
			batches = bytes / size
		}
	}
	return t.effortOf(w.Plus(batches, pushplan.BatchWork), 0, batches*trip)
}

// Plus adds two costs.
func (c MoveCost) Plus(other MoveCost) MoveCost {
	const bytesMost = 1 << 60
	return MoveCost{BelowStart: min(c.BelowStart+other.BelowStart, pushplan.CostMax), Fillers: min(c.Fillers+other.Fillers, pushplan.CostMax),
		Markers: min(c.Markers+other.Markers, pushplan.CostMax), Bytes: min(c.Bytes+other.Bytes, bytesMost),
		FillerBytes: min(c.FillerBytes+other.FillerBytes, bytesMost), Excess: max(c.Excess, other.Excess),
		records: c.records.and(other.records), offsets: c.offsets.and(other.offsets)}
}

// TargetBytes returns what one replica has after the first copy.
func (c MoveCost) TargetBytes() int64 { return c.Bytes + c.Markers*pushplan.MarkerBytes }

// OffsetTime returns the time for the offsets without a record, which translation would save.
func (c MoveCost) OffsetTime(in MoveSetting) time.Duration { return c.offsets.time(in) }

// LimitTime returns the time that the rate limit asks for.
func (c MoveCost) LimitTime(in MoveSetting) time.Duration {
	return max(pushplan.TimeFor(c.Bytes, float64(in.Rate)), 0)
}

// Time estimates the first copy.
func (c MoveCost) Time(in MoveSetting) time.Duration {
	total := setupTime + max(c.LimitTime(in), c.records.and(c.offsets).time(in))
	if c.Fillers > 0 {
		total += pushplan.CleanerTime
	}
	return total
}

package writer

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hawserio/hawser/link/remote/source"
)

// A commit needs two waves, and an old batch one. So they must not share these with megabytes of other partitions.

// load is what the waves of a partition carry. A higher one makes them longer.
type load int

const (
	markerLoad load = iota
	recordLoad
	fillerLoad
	loads
)

// lightBytes is the size of the records between two runs of markers, on average, up to which the markers decide the speed.
const lightBytes = 128 << 10

// sent counts what a round has written.
type sent struct {
	markerRuns, bytes int
	unjoined          int // batches that have kept their compressed bytes
}

// A request costs the target more than a small batch does, above all with followers. So up to seatsMax partitions with such batches share a
// connection, until their request has requestBytes.
const requestBytes, seatsMax = 64 << 10, 8

// seatsEach returns source.Waves.SeatsEach for partitions that have sent this much together.
func (s sent) seatsEach() int { return min(s.unjoined*requestBytes/max(s.bytes, 1), seatsMax) }

// load predicts the round from the last one that has written something.
func (r *round) load() load {
	switch {
	case r.fills(), r.Pushed.Local < r.log.Offsets().LogStart && r.movesStart() && r.lastSent.markerRuns == 0:
		return fillerLoad
	case r.lastSent.bytes < r.lastSent.markerRuns*lightBytes && r.Pushed.Local < r.goal():
		return markerLoad
	}
	return recordLoad
}

// workByLoad gives each load waves of its own, and returns the progress of the rounds. The coordinator waits for the heaviest load, which
// overruns its time the most. So the lighter ones go on until that has ended.
func (l *Leader) workByLoad(ctx context.Context, rounds []*round, waves source.Waves) []Progress {
	groups := make([][]int, loads)
	for i, r := range rounds {
		of := r.load()
		groups[of] = append(groups[of], i)
	}
	groups = slices.DeleteFunc(groups, func(group []int) bool { return len(group) == 0 })
	waves.Beside = len(groups) - 1
	values, ended := make([]Progress, len(rounds)), make([]atomic.Bool, len(groups))
	var all sync.WaitGroup
	for n, group := range groups {
		all.Go(func() {
			defer ended[n].Store(true)
			var last sent
			for _, i := range group {
				last.bytes, last.unjoined = last.bytes+rounds[i].lastSent.bytes, last.unjoined+rounds[i].lastSent.unjoined
			}
			waves := waves
			waves.SeatsEach = last.seatsEach()
			found := inWaves(ctx, l, group, waves, func(i int, open dial) Progress {
				rounds[i].heavier, rounds[i].peers = ended[n+1:], len(group)
				return rounds[i].work(open)
			})
			for at, i := range group {
				values[i] = found[at]
			}
		})
	}
	all.Wait()
	return values
}

// enough reports whether the round must end.
func (r *round) enough() bool {
	for i := range r.heavier {
		if !r.heavier[i].Load() {
			return false
		}
	}
	return r.leader.Broker.Now().After(r.until)
}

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

// workByLoad gives each load waves of its own. The trip ends with the heaviest load, which overruns its time the most. So the lighter ones go on
// until that has ended.
func (l *Leader) workByLoad(ctx context.Context, rounds []*round, waves source.Waves) {
	groups := make([][]*round, loads)
	for _, r := range rounds {
		of := r.load()
		groups[of] = append(groups[of], r)
	}
	groups = slices.DeleteFunc(groups, func(group []*round) bool { return len(group) == 0 })
	waves.Beside = len(groups) - 1
	ended := make([]atomic.Bool, len(groups))
	var all sync.WaitGroup
	for n, group := range groups {
		all.Go(func() {
			defer ended[n].Store(true)
			var last sent
			for _, r := range group {
				last.bytes += r.lastSent.bytes
				last.unjoined += r.lastSent.unjoined
				r.heavier = ended[n+1:]
				r.peers = len(group) * (waves.OtherBrokers + 1)
			}
			waves := waves
			waves.SeatsEach = last.seatsEach()
			l.workInWaves(ctx, group, waves)
		})
	}
	all.Wait()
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

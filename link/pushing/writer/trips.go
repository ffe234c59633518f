package writer

import (
	"context"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A broker of the target that hangs, throttles or is far away must delay only its own partitions. So rounds are grouped by that broker. A trip is
// some rounds that begin together, and share their requests to one broker. Nobody has to wait until a trip ends.
//
// A partition is grouped by the leader that its last round has found. If that is unknown or has changed, the trip serves several brokers once. Each
// partition is still free as soon as its own round has ended.

const (
	// tripsAtOnce is how many trips of each kind a broker gets at a time: those for appends, those for read-backs, and those that the coordinator
	// asks for. It limits the connections and the memory.
	tripsAtOnce = 3
	// A far broker gets more trips for appends, so that one can begin about every tripEvery. They share the memory of tripsAtOnce.
	tripEvery, tripsMost = 4 * time.Millisecond, 12
	// unlocated stands for the broker of partitions that have had no round yet.
	unlocated = -1
)

// tripKind is what tripsAtOnce counts.
type tripKind struct {
	broker    int32
	byAppend  bool
	readsBack bool
}

type trip struct {
	tripKind
	ctx    context.Context
	cancel context.CancelFunc
	ended  chan struct{}
	pushes map[*meta.Push]int // how many rounds of each have not ended; guarded by trips.mu
}

// trips has the trips of a leader that are under way.
type trips struct {
	running   sync.WaitGroup
	askedEnds signal // a trip that the coordinator has asked for has ended

	mu     sync.Mutex // guards the fields below
	all    map[*trip]bool
	closed bool
}

// open returns a trip, which the caller must close. It returns nil if the broker has most of them already. The trip outlives ctx.
func (ts *trips) open(ctx context.Context, kind tripKind, most int) *trip {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	alike := 0
	for t := range ts.all {
		if t.tripKind == kind {
			alike++
		}
	}
	if alike >= most || ts.closed {
		return nil
	}
	t := &trip{tripKind: kind, ended: make(chan struct{}), pushes: map[*meta.Push]int{}}
	t.ctx, t.cancel = context.WithCancel(context.WithoutCancel(ctx))
	if ts.all == nil {
		ts.all = map[*trip]bool{}
	}
	ts.all[t] = true
	ts.running.Add(1)
	return t
}

func (ts *trips) close(t *trip) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	delete(ts.all, t)
	t.cancel()
	close(t.ended)
	if !t.byAppend {
		ts.askedEnds.send()
	}
	ts.running.Done()
}

// count notes that rounds of a push have begun, or have ended if n is negative.
func (ts *trips) count(t *trip, rec *meta.Push, n int) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t.pushes[rec] += n
}

// interrupt ends the trips with a push that must not write any more. That push is about to lift its lock.
func (ts *trips) interrupt(img *meta.Image, link kafka.TopicID) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for t := range ts.all {
		for begun, rounds := range t.pushes {
			rec := img.Pushes[meta.PushID(link, begun.Topic)]
			writes := rec != nil && rec.Run == begun.Run && stored.StageOf(rec).Writes()
			if rounds > 0 && !writes {
				t.cancel()
			}
		}
	}
}

// stop ends all trips, and allows no more.
func (ts *trips) stop() {
	ts.mu.Lock()
	ts.closed = true
	for t := range ts.all {
		t.cancel()
	}
	ts.mu.Unlock()
	ts.running.Wait()
}

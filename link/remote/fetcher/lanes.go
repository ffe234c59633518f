package fetcher

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	// lanesDelay is the minimum round trip for which backlogs are fetched over several connections.
	lanesDelay = 500 * time.Microsecond
	// stretchTries is how often a stretch is requested if connections fail.
	stretchTries = 3
	stretchPause = 100 * time.Millisecond // before the next try
	// stretchWait is how long the source waits for records that it should have.
	stretchWait = 500 * time.Millisecond
	// measureEvery is how often the measurement of the connections is checked.
	measureEvery = 50 * time.Millisecond
	// laneMemory is the minimum memory for each connection, in bytes.
	laneMemory = 1 << 20
	// laneStretches is how many stretches a stream can have for each of its connections. While its first one is late, for example after lost packets,
	// it can have laneStretchesLate, so that the other connections continue. At most lanePending of them wait for a connection.
	laneStretches, laneStretchesLate, lanePending = 4, 16, 2
)

// lanes are the parallel connections that read the backlogs of one source broker, for all of its partitions. One connection transfers one window per
// round trip. With the default send buffer of Kafka, this window is only 100 KiB, on any network. Partitions take turns, stretch by stretch, so that
// each gets its share.
type lanes struct {
	src    Source
	broker int32
	memory func() int64                            // maximum for the stretches of all brokers, in bytes
	share  func(bytes int64) bool                  // takes memory from the link; a negative number returns it
	most   atomic.Int64                            // maximum for this broker: an equal share of the link's connections
	pace   func(context.Context, int) (int, error) // waits until more can be read, and reserves the expected bytes
	paid   func([]Fetched, int)                    // counts what was read, including the reserved bytes
	paced  func(bytes int) int                     // limits a size to what the link may read in a second; nil for no limit
	fresh  bool                                    // the caller keeps the responses, so their memory is not reused
	// awaitsQuota repeats a fetch that a quota has emptied. A mirror returns to its single connection instead.
	awaitsQuota bool
	turns       *semaphore.Weighted // see allTurns
	wg          sync.WaitGroup
	// arrived counts the bytes that all connections have read, including running responses.
	arrived atomic.Int64

	mu        sync.Mutex // guards the following fields
	more      *sync.Cond // signaled when there is a stretch to read, or a connection must end
	streams   []*stream  // the next one first
	readers   int        // connections that take stretches
	open      int        // the same, and those that finish their last stretch
	tuner     tuner
	meter     meter
	roundTrip time.Duration
	rate      float64 // throughput of one connection while it reads, in bytes per second
	useful    float64 // share of the arriving bytes that is not read twice
	spare     []*Memory
	lent      int64     // bytes in the buffers that stretches have
	used      time.Time // when the last stream ended
	closed    bool
}

func newLanes(src Source, broker int32, roundTrip time.Duration, rate float64, memory func() int64) *lanes {
	l := &lanes{src: src, broker: broker, memory: memory, roundTrip: roundTrip, rate: rate, useful: 1, tuner: tuner{lanes: startLanes(roundTrip)}}
	l.turns = semaphore.NewWeighted(allTurns)
	l.more = sync.NewCond(&l.mu)
	l.most.Store(lanesMost)
	l.meter.again(time.Now().Add(settling(roundTrip)))
	l.wg.Go(l.measure)
	return l
}

// join adds a stream. It reports false if the lanes are closed.
func (l *lanes) join(s *stream) bool {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return false
	}
	if len(l.streams) == 0 {
		l.meter.again(time.Now().Add(settling(l.roundTrip)))
	}
	l.streams = append(l.streams, s)
	l.mu.Unlock()
	l.grow()
	return true
}

// part removes a stream, and returns its stretches that no connection reads yet.
func (l *lanes) part(s *stream) (unread []*stretch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.streams = slices.DeleteFunc(l.streams, func(other *stream) bool { return other == s })
	unread, s.pending = s.pending, nil
	if len(l.streams) == 0 {
		l.spare = nil // the loops need the memory now
	}
	l.used = time.Now()
	return unread
}

// close ends the connections when they have nothing to read. With idle, it does so only if they have been idle for this time.
func (l *lanes) close(idle time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if idle > 0 && (len(l.streams) > 0 || time.Since(l.used) < idle) {
		return false
	}
	l.closed = true
	l.more.Broadcast()
	return true
}

// wanted returns how many connections there should be. With little memory, many connections would not be busy. It needs mu.
func (l *lanes) wanted() int {
	return max(min(l.tuner.lanes, int(l.most.Load()), int(l.memory()/laneMemory)), 1)
}

// grow opens connections until there are enough.
func (l *lanes) grow() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for !l.closed && l.readers < l.wanted() && l.open < int(l.most.Load()) {
		l.readers++
		l.open++
		l.meter.rest(time.Now(), 1)
		l.wg.Go(l.read)
	}
}

// take waits for a stretch to read. It returns nil if there are too many connections.
func (l *lanes) take() *stretch {
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		if l.closed || l.readers > l.wanted() {
			l.readers--
			l.more.Signal() // this connection ends, so wake another one for the stretch
			return nil
		}
		for i, s := range l.streams {
			if len(s.pending) > 0 {
				x := s.pending[0]
				s.pending = s.pending[1:]
				l.streams = append(slices.Delete(l.streams, i, i+1), s)
				return x
			}
		}
		l.more.Wait()
	}
}

// add queues a stretch for the connections, with first before the others of its stream.
func (l *lanes) add(x *stretch, first bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if first {
		x.stream.pending = slices.Insert(x.stream.pending, 0, x)
	} else {
		x.stream.pending = append(x.stream.pending, x)
	}
	l.more.Signal()
}

// retry lets another connection try, unless the stream has ended.
func (l *lanes) retry(x *stretch) {
	x.tries++
	x.end, x.joint, x.bytes, x.batches = x.from, 0, 0, 0
	l.dropMemory(x)
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.streams, x.stream) {
		x.err = context.Canceled
		close(x.done)
		return
	}
	x.stream.pending = slices.Insert(x.stream.pending, 0, x)
	l.more.Signal()
}

// measure compares the throughput with more and with fewer connections, while there are any.
func (l *lanes) measure() {
	ticker := time.NewTicker(measureEvery)
	defer ticker.Stop()
	for range ticker.C {
		l.mu.Lock()
		closed := l.closed
		if !closed && len(l.streams) > 0 {
			l.tune(time.Now())
		}
		l.mu.Unlock()
		if closed {
			return
		}
		l.grow()
	}
}

// tune passes a complete measurement to the tuner. It needs mu.
func (l *lanes) tune(now time.Time) {
	rate, used, done := l.meter.add(now, l.arrived.Load(), l.readers, measuring(l.roundTrip))
	if !done {
		return
	}
	before := l.tuner.lanes
	l.meter.again(now)
	if l.tuner.next(rate*l.useful, used) != before {
		l.meter.again(now.Add(settling(l.roundTrip)))
		l.more.Broadcast() // there may be too many connections now
	}
}

// note updates the measured values from a stretch that was read at rate, in bytes per second. trip is 0 if it is unknown. It needs mu.
func (l *lanes) note(x *stretch, trip time.Duration, rate float64) {
	if l.roundTrip == 0 && trip > 0 { // the first response shows the distance
		l.tuner.lanes = startLanes(trip)
		l.meter.again(time.Now().Add(settling(trip)))
	}
	if trip > 0 && (l.roundTrip == 0 || trip < l.roundTrip) {
		l.roundTrip = trip
	}
	l.rate = 1 / (0.9/l.rate + 0.1/rate) // averages times, because a pipelined response can arrive together with the one before
	l.useful = l.useful*0.9 + 0.1*float64(x.size)/float64(x.size+x.margin)
}

// ownMemory returns this broker's share of the memory, in bytes.
func (l *lanes) ownMemory() int64 { return l.memory() / lanesMost * l.most.Load() }

// stretchSize returns the size of the next stretch of a stream, in bytes.
func (l *lanes) stretchSize(s shape) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := int(min(l.ownMemory()/laneStretches, lanesMost*stretchMost))
	if l.paced != nil {
		all = l.paced(all)
	}
	return s.stretchSize(l.rate, l.roundTrip, int64(all/l.wanted()))
}

// portion returns how many more stretches of this many bytes a stream can plan. An eighth of the memory is left for stretches that are larger than
// expected, and for the loops.
func (l *lanes) portion(s *stream, bytes, perLane int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	share := func(all int) int { return max(all/max(len(l.streams), 1), 2) }
	all := int(min(int64(perLane*l.wanted()), l.ownMemory()/8*7/int64(bytes)))
	return min(share(all)-len(s.queue), share(lanePending*l.wanted())-len(s.pending))
}

// planEvery returns how often a waiting stream must plan stretches to keep the connections busy.
func (l *lanes) planEvery() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return min(stretchTime/4*time.Duration(1+len(l.streams)/l.wanted()), time.Second)
}

// roomFor returns the size of the buffer for a response with this many bytes of batches. Similar responses fit into the same buffer.
func roomFor(bytes int) int {
	const headers, step = 1 << 10, 64 << 10
	return (bytes + headers + step - 1) / step * step
}

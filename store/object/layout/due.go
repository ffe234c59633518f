package layout

import "time"

// Pace says when flushes are closed.
type Pace struct {
	Interval time.Duration // the least time between two flushes that somebody waits for
	Bytes    int64         // a larger flush is closed at once
	Rest     time.Duration // how long changes that nobody waits for may stay in memory
}

// stallTime is how long a flush that is half full waits for more changes. After that, its producers have probably reached their limit of
// requests in flight, and would send nothing more during the interval.
const stallTime = 10 * time.Millisecond

// Filling is the flush that takes changes.
type Filling struct {
	Bytes     int64
	Changes   int
	Awaited   bool          // somebody waits until it is durable
	ForClient bool          // clients do: for a request, or for partitions that move
	AfterFull bool          // the flush before it was full, so this one can be the rest of a burst whose writers all wait
	Backlog   bool          // most of its bytes are from mirror partitions that are far behind
	Age       time.Duration // since its first change
	Quiet     time.Duration // since its last change
	Since     time.Duration // since the flush before it was closed
	Alone     time.Duration // since the flush before it was committed, 0 until then
}

// Due is how long to wait before the flush is closed: 0 for now, negative if nothing needs it.
func (p Pace) Due(f Filling) time.Duration {
	if f.Backlog || !f.ForClient {
		// A copy continues after its next fetch, or when a commit makes room. Closing the flush in such a pause would take the memory
		// for another one, and a merge would upload a small one again.
		f.Quiet = min(f.Quiet, f.Alone)
		f.AfterFull = false
	}
	switch {
	case f.Changes == 0:
		return -1
	case f.Bytes >= p.Bytes:
		return 0
	case f.Backlog && !f.ForClient && f.Alone == 0:
		return stallTime // it could not be committed yet, and a stalled bucket would cost one body for each interval
	case f.Awaited && (f.Bytes >= p.Bytes/2 || f.AfterFull):
		return max(0, min(p.Interval-f.Since, stallTime-f.Quiet))
	case f.Awaited:
		return max(0, p.Interval-f.Since)
	}
	return max(0, p.Rest-f.Age)
}

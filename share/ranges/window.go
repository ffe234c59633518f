package ranges

import (
	"slices"
	"sort"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// Limits are the configs of a group that a Window needs.
type Limits struct {
	Deliveries int16 // a record that returns after this many is archived
	Records    int64 // how far above the start a record can be at its first delivery
}

// Window is the state of a share group on one partition in the memory of its leader: a Snapshot with locks.
type Window struct {
	Limits Limits
	// Counts only rise. The caller may reset them.
	Counts Counts
	// Changes rises whenever the Snapshot changes.
	Changes int64
	// spans has every offset from the start on. Each one ends where the next begins. The first is unfinished, and the last is endless and was
	// never delivered. Neighbors differ.
	spans []span
}

// Counts says what has happened to how many offsets.
type Counts struct {
	Delivered, Accepted, Released, Rejected int64
	Expired                                 int64 // their lock has timed out, or their session has ended
	Exhausted                               int64 // archived at the limit of deliveries
}

type span struct {
	first kafka.Offset
	status
}

type status struct {
	state      State
	deliveries int16
	// void offsets have no record for the group. They do not count for Limits.Records, so a gap or an aborted transaction does not fill the window.
	void bool
	// suspects is the length that the run had when it came near the limit of deliveries, or 0.
	suspects int64
	holder   string    // while acquired
	until    time.Time // while acquired
}

// NewWindow returns the window of a snapshot whose start is decided.
func NewWindow(s Snapshot, limits Limits) *Window {
	s = s.Merge(Snapshot{Start: 0})
	w := &Window{Limits: limits, spans: []span{{first: s.Start}}}
	for _, r := range s.Ranges {
		stored := status{state: Available, deliveries: max(r.Deliveries, 0)}
		if r.State.Finished() {
			stored.state = r.State
		}
		if last := len(w.spans) - 1; w.spans[last].first == r.First {
			w.spans = w.spans[:last]
		}
		w.spans = append(w.spans, span{r.First, stored}, span{first: r.Last + 1})
	}
	w.tidy()
	return w
}

// Start returns the first unfinished offset.
func (w *Window) Start() kafka.Offset { return w.spans[0].first }

// Snapshot returns what must be stored. As in Kafka, a delivery that a failed leader has interrupted does not count.
func (w *Window) Snapshot() Snapshot {
	s := Snapshot{Start: w.Start()}
	for i, one := range w.spans {
		r := Range{one.first, w.end(i) - 1, one.state, one.deliveries}
		if r.State == Acquired {
			r.State, r.Deliveries = Available, r.Deliveries-1
		}
		s.Ranges = appendRange(s.Ranges, r)
	}
	return s
}

// Next returns the first offset from one on that can be acquired. ok is false while the window is full.
func (w *Window) Next(from kafka.Offset) (_ kafka.Offset, ok bool) {
	limit := w.limit()
	for i := w.find(from); i < len(w.spans); i++ {
		s := &w.spans[i]
		if at := max(s.first, from); s.state == Available && (s.deliveries > 0 || at < limit) {
			return at, true
		}
	}
	return kafka.NoOffset, false
}

// Follow raises the start to the start of the log. Records that a member has are given up too, because they cannot be delivered again.
func (w *Window) Follow(logStart kafka.Offset) {
	if logStart > w.Start() {
		i := w.split(logStart)
		w.spans = slices.Delete(w.spans, 0, i)
		w.Changes++
		w.tidy()
	}
}

// Locked returns how many offsets are acquired, and when the first lock times out.
func (w *Window) Locked() (n int64, first time.Time) {
	for i, s := range w.spans {
		if s.state != Acquired {
			continue
		}
		if n == 0 || s.until.Before(first) {
			first = s.until
		}
		n += w.size(i)
	}
	return n, first
}

// Expire takes back the records whose lock has timed out.
func (w *Window) Expire(now time.Time) {
	w.takeBack(func(s *span) bool { return !s.until.After(now) })
}

// Leave takes back the records of a member.
func (w *Window) Leave(member string) { w.takeBack(func(s *span) bool { return s.holder == member }) }

func (w *Window) takeBack(matches func(*span) bool) {
	for i := range w.spans {
		if s := &w.spans[i]; s.state == Acquired && matches(s) {
			w.Counts.Expired += w.size(i)
			w.release(i)
		}
	}
	w.tidy()
}

// release makes an acquired span available, or archives it at the limit of deliveries.
func (w *Window) release(i int) {
	s := &w.spans[i]
	if s.deliveries >= w.Limits.Deliveries {
		w.Counts.Exhausted += w.size(i)
		w.finish(i, Archived)
		return
	}
	s.status = status{state: Available, deliveries: s.deliveries, suspects: s.suspects}
	w.Changes++
}

func (w *Window) finish(i int, state State) {
	w.spans[i].status = status{state: state, deliveries: w.spans[i].deliveries}
	w.Changes++
}

// limit returns the exclusive end of the offsets that can be delivered for the first time.
func (w *Window) limit() kafka.Offset {
	left := w.Limits.Records
	for i, s := range w.spans {
		if s.void {
			continue
		}
		if w.size(i) >= left {
			return s.first + kafka.Offset(left)
		}
		left -= w.size(i)
	}
	return endless
}

// end returns the exclusive end of a span.
func (w *Window) end(i int) kafka.Offset {
	if i+1 < len(w.spans) {
		return w.spans[i+1].first
	}
	return endless
}

func (w *Window) size(i int) int64 { return int64(w.end(i) - w.spans[i].first) }

// find returns the span with an offset, or the first one.
func (w *Window) find(at kafka.Offset) int {
	return max(sort.Search(len(w.spans), func(i int) bool { return w.spans[i].first > at })-1, 0)
}

// split makes a span begin at an offset, and returns it. Below the start, it returns the first span.
func (w *Window) split(at kafka.Offset) int {
	i := w.find(at)
	if w.spans[i].first >= at {
		return i
	}
	w.spans = slices.Insert(w.spans, i+1, span{at, w.spans[i].status})
	return i + 1
}

// tidy joins equal neighbors, and moves the start over finished records.
func (w *Window) tidy() {
	w.spans = slices.CompactFunc(w.spans, func(a, b span) bool { return a.status == b.status })
	w.spans = slices.Delete(w.spans, 0, slices.IndexFunc(w.spans, func(s span) bool { return !s.state.Finished() }))
}

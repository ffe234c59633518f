package ranges

import (
	"math"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// Batch is a record batch of the log.
type Batch struct {
	First, Last kafka.Offset // both inclusive
	Void        bool         // it has no record for the group: a marker, an aborted or an empty batch
}

// Take is one fetch of a member from one partition.
type Take struct {
	Member string
	Until  time.Time // when its locks time out
	// Records is how many offsets it wants. The last batch can add more, unless Exact is set.
	Records int64
	Exact   bool
	// Portion ends a range of Acquired at the first end of a batch where it has this many offsets. 0: no limit.
	Portion int64
	// From is where the log is read. The caller sets it to the result of Next, and Offer moves it behind each batch.
	From kafka.Offset

	Acquired []Range
	Count    int64 // offsets in Acquired
	Done     bool  // it accepts no more batches

	careful int16 // the number of earlier deliveries of its records, if they are near the limit
}

// Offer acquires the available offsets of the next batch, and reports whether there were any. The log must have no batch between t.From and
// this one: these offsets are archived.
func (w *Window) Offer(t *Take, b Batch) (taken bool) {
	if t.Done || b.Last < t.From || b.Last == endless {
		return false
	}
	first, before := max(b.First, t.From), t.Count
	if b.Void {
		first = b.Last + 1
	}
	w.pass(t.From, first)
	w.acquire(t, first, b.Last+1)
	w.tidy()
	t.From, t.Done = b.Last+1, t.Done || t.Count >= t.Records
	w.Counts.Delivered += t.Count - before
	return t.Count > before
}

// pass archives the available offsets from first to end (exclusive), which have no records.
func (w *Window) pass(first, end kafka.Offset) {
	if first >= end {
		return
	}
	for i, stop := w.split(first), w.split(end); i < stop; i++ {
		if s := &w.spans[i]; s.state == Available {
			s.status = status{state: Archived, deliveries: s.deliveries, void: true}
			w.Changes++
		}
	}
}

// acquire locks the available offsets from first to end (exclusive), as far as the take and the window allow.
func (w *Window) acquire(t *Take, first, end kafka.Offset) {
	limit, before := w.limit(), t.Count
	for at := max(first, w.Start()); at < end && !t.Done; {
		i := w.find(at)
		s, stop := w.spans[i].status, min(w.end(i), end)
		if s.state != Available {
			at = stop
			continue
		}
		if s.deliveries == 0 && at >= limit || !w.mayMix(t, i) {
			t.Done = true
			return
		}
		if t.Exact {
			most := t.Records - t.Count
			if s.deliveries == 0 {
				most = min(most, int64(limit-at))
			}
			stop = at + kafka.Offset(min(int64(stop-at), most))
		}
		i = w.split(at)
		w.split(stop)
		locked := &w.spans[i]
		locked.state, locked.deliveries, locked.holder, locked.until = Acquired, min(s.deliveries, math.MaxInt16-1)+1, t.Member, t.Until
		t.add(Range{at, stop - 1, Acquired, locked.deliveries}, t.Count == before)
		at, t.Done = stop, t.Exact && t.Count >= t.Records
	}
}

// mayMix reports whether a take can have the records of a span besides those that it has. From half of the limit of deliveries on, records
// go in ever smaller numbers and without others, and the last time alone. So a record that kills its consumer does not take its neighbors along.
func (w *Window) mayMix(t *Take, i int) bool {
	s, threshold := &w.spans[i], max(2, w.Limits.Deliveries-w.Limits.Deliveries/2)
	if s.deliveries < threshold {
		return t.careful == 0
	}
	if t.Count > 0 {
		return t.careful == s.deliveries
	}
	if s.suspects == 0 {
		s.suspects = w.size(i)
	}
	most := s.suspects >> (s.deliveries - threshold + 1)
	if s.deliveries >= w.Limits.Deliveries-1 {
		most = 1
	}
	t.careful, t.Exact, t.Records = s.deliveries, true, max(1, min(t.Records, most))
	return true
}

func (t *Take) add(r Range, newBatch bool) {
	t.Count += int64(r.Last-r.First) + 1
	if n := len(t.Acquired) - 1; newBatch && n >= 0 && t.Portion > 0 && int64(t.Acquired[n].Last-t.Acquired[n].First)+1 >= t.Portion {
		t.Acquired = append(t.Acquired, r)
		return
	}
	t.Acquired = appendRange(t.Acquired, r)
}

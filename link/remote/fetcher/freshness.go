package fetcher

import (
	"cmp"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// seenMax limits how many end offsets of the source are remembered for a partition. If some are dropped, the mirror
// can look older than it is, but never younger.
const seenMax = 64

// seen is an end offset of the source (exclusive), when it was first seen, and the last time at which the source is known to have had no more.
type seen struct {
	end         kafka.Offset
	first, last time.Time
}

// freshness remembers when the source had which end offset, to know the age of the mirror (rule X3). It uses the times
// at which offsets were first seen, not the timestamps of records.
type freshness struct {
	ends   []seen    // above the synced end of the mirror, rising
	caught time.Time // the last time at which the mirror had all records of the source; zero for unknown
}

// saw notes a response that has arrived now, and says that the source had no records from end on at the time asOf. before is that time of the
// previous response.
func (f *freshness) saw(end kafka.Offset, before, asOf, now time.Time) {
	n := len(f.ends)
	switch {
	case n > 0 && f.ends[n-1].end == end:
		f.ends[n-1].last = asOf
		return
	case n > 0 && f.ends[n-1].end > end:
		// The end decreased because a leader was lost. What was seen of the lost records no longer matters.
		for n > 0 && f.ends[n-1].end > end {
			n--
		}
		f.ends = f.ends[:n]
	case n > 0 && before.After(f.ends[n-1].last):
		f.ends[n-1].last = before // a session does not report unchanged partitions
	}
	if len(f.ends) == seenMax {
		f.thin()
	}
	f.ends = append(f.ends, seen{end, now, asOf})
}

// thin forgets the least useful end: the one that was seen soonest after the one before it.
func (f *freshness) thin() {
	least := 1
	for i := 2; i < len(f.ends); i++ {
		if f.ends[i].first.Sub(f.ends[i-1].first) < f.ends[least].first.Sub(f.ends[least-1].first) {
			least = i
		}
	}
	f.ends = append(f.ends[:least], f.ends[least+1:]...)
}

// applied notes that everything below end is synced. heard is until when the source is known to have had no new records.
func (f *freshness) applied(end kafka.Offset, heard time.Time) {
	for i, s := range f.ends {
		if s.end > end {
			f.ends = f.ends[i:]
			return
		}
		last := s.last
		if i == len(f.ends)-1 && heard.After(last) {
			last = heard
		}
		if last.After(f.caught) {
			f.caught = last
		}
	}
	if n := len(f.ends); n > 0 {
		f.ends = f.ends[n-1:] // the last known end of the source
	}
}

// behind returns when the oldest missing record was first seen on the source; zero for none.
func (f *freshness) behind(end kafka.Offset) time.Time {
	for _, s := range f.ends {
		if s.end > end {
			return s.first
		}
	}
	return time.Time{}
}

// lackedSince returns about since when the source has had an offset; zero for unknown.
func (f *freshness) lackedSince(offset kafka.Offset) time.Time {
	since := f.caught
	for _, s := range f.ends {
		if s.end > offset {
			return cmp.Or(since, s.first)
		}
		since = s.last
	}
	return time.Time{}
}

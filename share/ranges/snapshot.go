// Package ranges decides which records of one partition a share group gets (KIP-932), and reads and writes the stored form of that state.
// Packages share and link use it. It has no clock and no I/O.
package ranges

import (
	"cmp"
	"math"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// State is the delivery state of a record, with Kafka's numbers.
type State int8

// The states. Only Kafka stores Archiving, while it copies a record to a dead-letter topic.
const (
	Available State = iota
	Acquired
	Acknowledged
	Archiving
	Archived
)

// Finished reports whether the record is never delivered again.
func (s State) Finished() bool { return s >= Acknowledged && s <= Archived }

// endless is above every offset.
const endless = kafka.Offset(math.MaxInt64)

// Range is a run of offsets with the same state.
type Range struct {
	First, Last kafka.Offset // both inclusive
	State       State
	Deliveries  int16
}

// Snapshot is the durable state of a share group on one partition. Offsets from Start on that no range has were never delivered. Its
// methods never change Ranges in place.
type Snapshot struct {
	// Start is the first offset that may be unfinished. It is NoOffset until the group's reset strategy has been applied.
	Start  kafka.Offset
	Ranges []Range `json:",omitempty"` // rising, disjoint, and not below Start
}

// Equal reports whether two snapshots are the same.
func (s Snapshot) Equal(o Snapshot) bool {
	return s.Start == o.Start && slices.Equal(s.Ranges, o.Ranges)
}

// End returns the exclusive end of the offsets that were delivered or passed.
func (s Snapshot) End() kafka.Offset {
	if n := len(s.Ranges); n > 0 {
		return s.Ranges[n-1].Last + 1
	}
	return s.Start
}

// Finished counts the finished offsets from Start on.
func (s Snapshot) Finished() (n int64) {
	for _, r := range s.Ranges {
		if r.State.Finished() {
			n += int64(r.Last-r.First) + 1
		}
	}
	return n
}

// Cut forgets everything from an offset on, so that other records can get these offsets.
func (s Snapshot) Cut(end kafka.Offset) Snapshot {
	if s.End() <= end {
		return s
	}
	cut := Snapshot{Start: min(s.Start, end)}
	for _, r := range s.Ranges {
		r.Last = min(r.Last, end-1)
		cut.Ranges = appendRange(cut.Ranges, r)
	}
	return cut
}

// From raises the start to at least this offset.
func (s Snapshot) From(start kafka.Offset) Snapshot {
	if start <= s.Start {
		return s
	}
	raised := Snapshot{Start: start}
	for _, r := range s.Ranges {
		r.First = max(r.First, start)
		raised.Ranges = appendRange(raised.Ranges, r)
	}
	return raised
}

// Merge adds one of Kafka's deltas. Where ranges overlap, the higher count wins, and then the higher state. The ranges of both can be in any
// order, and can overlap.
func (s Snapshot) Merge(delta Snapshot) Snapshot {
	all := slices.DeleteFunc(slices.Concat(s.Ranges, delta.Ranges), func(r Range) bool { return r.First < 0 || r.Last < r.First || r.Last == endless })
	slices.SortFunc(all, func(a, b Range) int { return cmp.Compare(a.First, b.First) })
	merged := Snapshot{Start: max(s.Start, delta.Start)}
	var open []Range // those that have the offset at
	for at := merged.Start; ; {
		for len(all) > 0 && all[0].First <= at {
			open, all = append(open, all[0]), all[1:]
		}
		open = slices.DeleteFunc(open, func(r Range) bool { return r.Last < at })
		next := endless
		if len(all) > 0 {
			next = all[0].First
		}
		if len(open) > 0 {
			best := slices.MaxFunc(open, func(a, b Range) int {
				return cmp.Or(cmp.Compare(a.Deliveries, b.Deliveries), cmp.Compare(a.State, b.State))
			})
			next = min(next, best.Last+1)
			best.First, best.Last = at, next-1
			merged.Ranges = appendRange(merged.Ranges, best)
		}
		if next == endless {
			return merged
		}
		at = next
	}
}

// appendRange adds a range above the others. It leaves out one that says nothing, and joins one that continues the last.
func appendRange(list []Range, r Range) []Range {
	if r.Last < r.First || r.State == Available && r.Deliveries == 0 {
		return list
	}
	if n := len(list) - 1; n >= 0 && list[n].Last+1 == r.First && list[n].State == r.State && list[n].Deliveries == r.Deliveries {
		list[n].Last = r.Last
		return list
	}
	return append(list, r)
}

package writer

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/plan"
)

// At the same offsets, the time of a copy depends on the holes between its records, and on the distance.

// holeSamples is how many pages of a range are read to estimate its holes. Compaction leaves more of them in older records.
const holeSamples = 3

func (s *surveyor) countHoles() (err error) {
	f := &s.found
	from, end := max(f.Start, f.Own, f.Local), s.log.Offsets().LastStable
	var earlier int64
	f.Holes, f.Empty = holesIn(s.log, from, end)
	f.EarlierHoles, earlier = holesIn(s.log, f.Start, min(from, end))
	f.Empty += earlier
	if s.Compacted && f.Empty > 0 {
		f.Fill, err = s.planFill()
	}
	return err
}

// holesIn estimates how many runs of offsets in a range have no visible record, and how many offsets those are.
func holesIn(l log, from, to kafka.Offset) (holes, empty int64) {
	var room []byte
	return sampleHoles(func(at kafka.Offset) (compare.Page, error) { return readPage(l, at, &room) }, from, to)
}

// SampleHoles is holesIn for a partition of another cluster.
func SampleHoles(remote source.Partition, at plan.Bounds) plan.HoleSample {
	runs, empty := sampleHoles(theirs(remote, at.Start, at.Start, at.Stable).Read, at.Start, at.Stable)
	return plan.HoleSample{Offsets: int64(at.Stable - at.Start), Runs: runs, Empty: empty}
}

func sampleHoles(readAt func(kafka.Offset) (compare.Page, error), from, to kafka.Offset) (holes, empty int64) {
	for n := kafka.Offset(holeSamples); n > 0 && from < to; n-- {
		page, err := readAt(from)
		if err != nil || page.Next <= from {
			break // retention has passed it. An estimate must not refuse a command
		}
		read, end := min(page.Next, to), max(min(page.Next, to), from+(to-from)/n)
		found, next, unused := 0, from, read-from
		_ = compare.Range{From: from, To: read, Read: func(kafka.Offset) (compare.Page, error) { return page, nil }}.Offsets(
			func(first, after kafka.Offset) bool {
				if first > next {
					found++
				}
				next, unused = after, unused-(after-first)
				return true
			}) // the copy reports a damaged batch
		if next < read {
			found++
		}
		scale := float64(end-from) / float64(read-from)
		holes, empty, from = holes+int64(float64(found)*scale), empty+int64(float64(unused)*scale), end
	}
	return holes, empty
}

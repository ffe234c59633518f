package handler

import (
	"slices"
	"sync"
)

// scratchMax is for how many partitions memory is kept for the next fetch.
const scratchMax = 1 << 14

// fetchScratch has the memory for one fetch. A consumer without a session requests all its partitions again for each new record.
type fetchScratch struct {
	wants        []fetchWant
	before, sent []fetchSent
	asked        []*sessionPart
	parts        []fetchPart
}

var scratches = sync.Pool{New: func() any { return new(fetchScratch) }}

func takeScratch() *fetchScratch { return scratches.Get().(*fetchScratch) }

// addParts adds a part for each want, and returns all parts.
func (s *fetchScratch) addParts(wants []fetchWant) []fetchPart {
	s.parts = slices.Grow(s.parts, len(wants))
	for _, want := range wants {
		s.parts = append(s.parts, fetchPart{want: want})
	}
	return s.parts
}

// give returns the memory for the next fetch, without references to other data. The fetch must be complete.
func (s *fetchScratch) give() {
	if cap(s.parts) > scratchMax || cap(s.asked) > scratchMax {
		return
	}
	clear(s.parts)
	clear(s.asked)
	clear(s.wants)
	s.wants, s.before, s.sent, s.asked, s.parts = s.wants[:0], s.before[:0], s.sent[:0], s.asked[:0], s.parts[:0]
	scratches.Put(s)
}

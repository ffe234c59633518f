package writer

import (
	"slices"
	"testing"
)

func TestABrokerHasOneTripWithFillers(t *testing.T) {
	part := func(of load, round *underway) *duePart { return &duePart{load: of, report: &report{underway: round}} }
	fillers, commits := part(fillerLoad, nil), part(markerLoad, nil)
	for late, want := range map[load][]*duePart{fillerLoad: {commits}, recordLoad: {fillers, commits}} {
		free, held := splitByRound([]*duePart{fillers, commits, part(late, &underway{asked: true, load: late})})
		if !slices.Equal(free, want) || len(free)+len(held) != 3 {
			t.Errorf("beside a late round with load %d, %d partitions are free, and %d must wait", late, len(free), len(held))
		}
	}
}

package delivery

import (
	"math"
	"slices"
	"testing"
)

func TestALaterLossThatCutsDeeperSurroundsTheEarlierOne(t *testing.T) {
	const all = math.MaxInt64
	got := Pieces([]Break{{1, 80, true}, {2, 70, true}, {3, 90, false}})
	if want := []Piece{{1, 80, 1, 90}, {0, all, 1, 70}, {1, all, 2, 90}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTheFateOfALostTransaction(t *testing.T) {
	at := func(ms int64) OffsetsTransaction {
		return OffsetsTransaction{Epoch: 3, BeganMs: ms - 5, EndedMs: ms, Whole: true}
	}
	for name, c := range map[string]struct {
		markers []int64
		kept    []OffsetsTransaction
		want    Fate
	}{
		"no commits":                 {[]int64{10_000}, nil, FateUnknown},
		"only earlier ones":          {[]int64{10_000}, []OffsetsTransaction{at(5_000)}, CommitLost},
		"and those after a restart":  {[]int64{10_000}, []OffsetsTransaction{at(5_000), at(40_000)}, CommitLost},
		"compacted since":            {[]int64{10_000}, []OffsetsTransaction{{Epoch: 3, BeganMs: 4_000, EndedMs: 5_000}}, FateUnknown},
		"its own":                    {[]int64{10_000}, []OffsetsTransaction{at(5_000), at(9_998)}, CommitLikely},
		"its own, or the one before": {[]int64{10_000}, []OffsetsTransaction{at(9_900), at(9_950)}, FateUnknown},
		"of an earlier epoch":        {[]int64{10_000}, []OffsetsTransaction{{Epoch: 2, BeganMs: 9_990, EndedMs: 9_995}}, FateUnknown},
		"still open":                 {[]int64{10_000}, []OffsetsTransaction{{Epoch: 3, BeganMs: 9_990, Whole: true}}, FateUnknown},
		"that of a later one":        {[]int64{10_000, 12_000}, []OffsetsTransaction{at(11_900), at(12_000)}, CommitSurvived},
	} {
		var markers []Ending
		for _, ms := range c.markers {
			markers = append(markers, Ending{ms, 3})
		}
		if got := FateOf(markers, 0, 3, c.kept); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestEpochsMatchThePartsOfATransaction(t *testing.T) {
	at := func(ms int64, epoch int16, own bool) OffsetsTransaction {
		return OffsetsTransaction{Epoch: epoch, BeganMs: ms - 5, EndedMs: ms, Whole: true, OwnEpoch: own}
	}
	for name, c := range map[string]struct {
		kept     []OffsetsTransaction
		fate     Fate
		orphaned bool
	}{
		"markers that are 361 ms apart":   {[]OffsetsTransaction{at(9_600, 2, true), at(10_361, 3, true)}, CommitSurvived, false},
		"the one before at the same time": {[]OffsetsTransaction{at(9_990, 2, true)}, CommitLost, true},
		"the epoch after a restart":       {[]OffsetsTransaction{at(9_000, 2, true), at(60_000, 3, true)}, CommitLost, true},
	} {
		markers := []Ending{{10_000, 4}}
		if orphaned, byTime := Orphaned(markers, c.kept); FateOf(markers, 0, 3, c.kept) != c.fate || orphaned != c.orphaned || byTime {
			t.Errorf("%s: fate %d, orphaned %t, by time %t", name, FateOf(markers, 0, 3, c.kept), orphaned, byTime)
		}
	}
	kept := []OffsetsTransaction{at(9_900, 3, false), at(10_000, 3, false)}
	if orphaned, byTime := Orphaned([]Ending{{9_901, 3}, {10_001, 3}}, kept); orphaned || !byTime {
		t.Errorf("without epochs: orphaned %t, by time %t", orphaned, byTime)
	}
}

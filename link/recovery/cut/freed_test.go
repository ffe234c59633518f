package cut

import (
	"slices"
	"testing"

	"github.com/hawserio/hawser/kafka"
)

// The first transaction lacks a marker that can still arrive. The second one has written to invoices, whose beginning was freed.
func TestOnlyFreedRecordsKeepATransaction(t *testing.T) {
	t.Parallel()
	const app, other = kafka.ProducerID('a'), kafka.ProducerID('o')
	onlyMarker := []Run{{Producer: app, Epoch: 2, First: 1, Next: 1, Marker: 1, MarkerMs: 99_000, Commit: true}}
	for name, c := range map[string]struct {
		runs              []Run
		freed             Marker
		dropped           int
		isTorn, isInDoubt bool
	}{
		"its records and its marker":  {nil, Marker{app, 99_000, true}, 0, true, false},
		"only its records":            {onlyMarker, Marker{app, 0, true}, 0, true, false},
		"a marker without records":    {nil, Marker{app, 99_000, false}, 2, false, true},
		"an earlier transaction":      {onlyMarker, Marker{app, 50_000, true}, 2, false, false},
		"a marker of the same moment": {nil, Marker{other, 99_000, true}, 2, false, true},
	} {
		s := newScript("dead")
		s.SpareHealthy = false
		s.commit("app", 98_000, nil, "debits", "dead")
		s.commit("app", 99_000, nil, "debits", "invoices")
		s.Logs[tp("invoices", 0)] = Log{End: 2, Runs: slices.Clone(c.runs), Freed: Freed{To: 1, Markers: []Marker{c.freed}}}
		if got := Decide(s.Facts); got.Dropped != c.dropped || len(got.Torn) > 0 != c.isTorn || len(got.Unproven) > 0 != c.isInDoubt {
			t.Errorf("%s: the cut is %+v", name, got)
		}
	}
}

package stored

import (
	"slices"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

func TestPurgedRange(t *testing.T) {
	onStandby := pushplan.Bounds{Start: 10, High: 100}
	for name, c := range map[string]struct {
		early    loss.Early
		compacts bool
		kept     []meta.KeptRange
		from, to kafka.Offset
	}{
		"a purge":                       {early: loss.Early{From: 20, Deleted: 30, Due: 30}, from: 20, to: 30},
		"a retention that has not run":  {early: loss.Early{From: 20, Deleted: 30, Due: 60}, from: 20, to: 60},
		"a new table":                   {early: loss.Early{From: 20, Deleted: 20, Due: 20}, compacts: true, from: 20, to: 100},
		"more than the standby has":     {early: loss.Early{From: 0, Deleted: 200, Due: 200}, from: 10, to: 100},
		"only records that it lacks":    {early: loss.Early{From: 0, Deleted: 5, Due: 5}, from: 10, to: 10},
		"kept records that stay":        {early: loss.Early{From: 10, Deleted: 40, Due: 40}, kept: []meta.KeptRange{{From: 30, To: 40}}, from: 10, to: 30},
		"kept records that go with one": {early: loss.Early{From: 40, Deleted: 41, Due: 41}, kept: []meta.KeptRange{{From: 30, To: 40}}, from: 30, to: 41},
	} {
		got := PurgedRange(&meta.Mirror{OnlyOnTarget: c.kept}, loss.Deletion{Parts: []loss.Early{c.early}, Compacts: c.compacts}, 0, onStandby)
		if got.From != c.from || got.To != c.to {
			t.Errorf("%s: got %v, want %d to %d", name, got, c.from, c.to)
		}
	}
}

func TestPurgedTailsContinueOnlyACopyThatHasTheFirstRecords(t *testing.T) {
	begun, _ := PurgedTails(nil, []meta.OffsetRange{{From: 10, To: 20}}, 1)
	want := []meta.Tail{{AtMs: 1, From: 10, Cut: 30, End: 30, Records: 20}}
	if got, fits := PurgedTails(begun, []meta.OffsetRange{{From: 12, To: 30}}, 2); !fits || !slices.Equal(got, want) {
		t.Errorf("a later purge: got %v, want %v", got, want)
	}
	for _, ranges := range [][]meta.OffsetRange{{{From: 5, To: 20}}, {{From: 10, To: 20}, {To: 1}}} {
		if _, fits := PurgedTails(begun, ranges, 2); fits {
			t.Errorf("%v continues %v", ranges, begun)
		}
	}
}

func TestASwitchLetsOnlySavedRecordsGo(t *testing.T) {
	rec := &meta.Mirror{Released: []meta.Mark{{}, {}, {Offset: 7}}}
	got := ReleasedUpTo(rec, []meta.Mark{{Offset: 5}, {Offset: 50}, {Offset: 9}}, []kafka.Offset{20, 20, 3})
	if want := []meta.Mark{{Offset: 5}, {Offset: 20}, {Offset: 7}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

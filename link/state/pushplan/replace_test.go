package pushplan

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
)

func TestPlanReplacement(t *testing.T) {
	const whole = kafka.NoOffset
	for name, c := range map[string]struct {
		method Method
		cut    kafka.Offset
		change func(*Returned)
		want   [3]kafka.Offset // from, to, same
	}{
		"compacted here":             {SameOffsets, whole, func(*Returned) {}, [3]kafka.Offset{100, 160, 150}},
		"a longer history":           {Recreate, whole, func(f *Returned) { f.Source.Start = 120 }, [3]kafka.Offset{10, 160, 150}},
		"deleted here":               {SameOffsets, 100, func(f *Returned) { f.Start, f.LacksHead = 50, true }, [3]kafka.Offset{10, 160, 150}},
		"expired on both sides":      {SameOffsets, 100, func(f *Returned) { f.Start, f.Source.Start = 120, 130 }, [3]kafka.Offset{120, 160, 150}},
		"translated":                 {TranslateOffsets, 100, func(*Returned) {}, [3]kafka.Offset{100, 160, 100}},
		"discarded":                  {DiscardWrites, 100, func(*Returned) {}, [3]kafka.Offset{100, 100, 100}},
		"discarded after compacting": {DiscardWrites, whole, func(f *Returned) { f.Source.Start = 90 }, [3]kafka.Offset{10, 160, 100}},
		"a quiet gap":                {MirrorAgain, 100, func(f *Returned) { f.End, f.GapEnd = 100, 130 }, [3]kafka.Offset{100, 130, 100}},
		"only markers":               {MirrorAgain, 100, func(f *Returned) { f.End, f.NoRecords = 101, true }, [3]kafka.Offset{100, 101, 101}},
	} {
		f := Returned{Start: 10, Stop: 100, End: 150, Source: Bounds{Start: 10, High: 160}}
		c.change(&f)
		part, to := PlanReplacement(c.method, PushPart{Cut: c.cut, Kept: 100, Floor: 100, Local: 150}, f)
		if got := [3]kafka.Offset{part.Cut, to, part.Same(c.method)}; got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

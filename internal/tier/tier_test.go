package tier

import "testing"

// recorder notes what a call did to a test.
type recorder struct {
	testing.TB
	skipped, failed bool
}

func (r *recorder) Skip(...any)           { r.skipped = true }
func (r *recorder) Skipf(string, ...any)  { r.skipped = true }
func (r *recorder) Errorf(string, ...any) { r.failed = true }

func TestEachRunHasItsTestsSizesAndLimits(t *testing.T) {
	type outcome struct {
		nightly, bench, limits bool
		size                   int
	}
	for run, want := range map[string]outcome{
		"short":   {size: 2},
		"":        {size: 2},
		"nightly": {nightly: true, size: 200},
		"bench":   {bench: true, limits: true, size: 200},
	} {
		t.Setenv("HAWSER_TIER", run)
		nightly, bench, slow := &recorder{TB: t}, &recorder{TB: t}, &recorder{TB: t}
		Nightly(nightly, "an example")
		Bench(bench)
		TooSlow(slow, "an example")
		long := &recorder{TB: t}
		Long(long, "an example")
		if long.skipped != (run == "short") {
			t.Errorf("HAWSER_TIER=%s: Long skips: %t", run, long.skipped)
		}
		if got := (outcome{!nightly.skipped, !bench.skipped, slow.failed, Size("HAWSER_EXAMPLE", 2, 200)}); got != want {
			t.Errorf("HAWSER_TIER=%s: %+v, want %+v", run, got, want)
		}
	}
}

func TestVariablesReplaceSizesAndTheSeed(t *testing.T) {
	t.Setenv("HAWSER_SEED", "")
	if got := Seed(t); got != 1 {
		t.Errorf("the default seed is %d, want 1", got)
	}
	first, again := Rand(t).Uint64(), Rand(t).Uint64()
	t.Setenv("HAWSER_SEED", "77")
	if other := Rand(t).Uint64(); first != again || first == other {
		t.Errorf("one seed gives %d and %d, another one %d", first, again, other)
	}
	t.Setenv("HAWSER_EXAMPLE", "5")
	if seed, size := Seed(t), Size("HAWSER_EXAMPLE", 2, 200); seed != 77 || size != 5 {
		t.Errorf("seed %d and size %d, want 77 and 5", seed, size)
	}
	t.Setenv("HAWSER_EXAMPLE", "5k")
	defer func() {
		if recover() == nil {
			t.Error("a size that is no number was accepted")
		}
	}()
	Size("HAWSER_EXAMPLE", 2, 200)
}

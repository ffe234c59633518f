package pushplan

import (
	"slices"
	"testing"
)

func TestOnlyASteadyWriterIsDue(t *testing.T) {
	for name, c := range map[string]struct {
		seconds []int64
		due     int64
	}{
		"each minute":               {[]int64{100, 160, 220, 280}, 410},
		"again after the outage":    {[]int64{100, 9000, 9010, 9020, 9030}, 9060},
		"a moment before the fence": {[]int64{100, 9000, 9001, 9002, 9003}, 0},
		"before the failover":       {[]int64{10, 30, 50, 70, 90}, 0},
	} {
		var r Rhythm
		for _, second := range c.seconds {
			r.Add(second * 1000)
		}
		if got := r.DueMs(100_000, slices.Max(c.seconds)*1000); got != c.due*1000 {
			t.Errorf("%s: due at %d ms, want %d s", name, got, c.due)
		}
	}
}

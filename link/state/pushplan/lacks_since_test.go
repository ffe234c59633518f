package pushplan

import (
	"testing"
	"time"
)

func TestAWrongTimestampHidesNoDelay(t *testing.T) {
	began, now := time.UnixMilli(1000), time.UnixMilli(100_000)
	for name, c := range map[string]struct {
		timestamps []int64
		want       int64
	}{
		"the oldest counts":        {[]int64{70_000, 40_000}, 40_000},
		"a clock is a bit ahead":   {[]int64{101_000}, 100_000},
		"one is in the future":     {[]int64{70_000, 900_000}, 1000},
		"one is missing":           {[]int64{70_000, -1}, 1000},
		"one is before the copy's": {[]int64{500}, 1000},
	} {
		if got := LacksSince(c.timestamps, began, now).UnixMilli(); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

package eventually

import (
	"testing"
	"testing/synctest"
	"time"
)

type recorder struct {
	testing.TB
	failed bool
}

func (r *recorder) Fatalf(string, ...any) { r.failed = true }

func TestProgressEndsWhenTheStepsStopRising(t *testing.T) {
	for name, c := range map[string]struct {
		step   func(seconds int) int
		failed bool
		after  time.Duration
	}{
		"slow":     {func(s int) int { return s / 50 }, false, 500 * time.Second},
		"stuck":    {func(s int) int { return min(s, 5) }, true, 5*time.Second + stallMax},
		"circling": {func(s int) int { return s % 2 }, true, time.Second + stallMax},
		"endless":  {func(s int) int { return s - 10_000 }, true, progressMax},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, began := &recorder{TB: t}, time.Now()
			Progress(r, name, func() (bool, int, any) {
				step := c.step(int(time.Since(began).Seconds()))
				return step == 10, step, nil
			})
			if took := time.Since(began).Round(time.Second); r.failed != c.failed || took != c.after {
				t.Errorf("%s: failed is %v after %v", name, r.failed, took)
			}
		})
	}
}

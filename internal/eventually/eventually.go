// Package eventually waits in tests for a condition that sends no event. Tests that get an event, such as a closed channel, wait for
// that instead.
package eventually

import (
	"math"
	"testing"
	"time"
)

// reserve is the time that a test has for its clean-up before go test ends the whole run.
const reserve = 10 * time.Second

// started is real time. The clock of testing/synctest begins in the year 2000.
var started = time.Now()

// inBubble reports whether the test has the clock of testing/synctest. Asking for its deadline would panic then.
func inBubble() bool { return time.Now().Before(started) }

// Within calls ok until it returns true. After the limit, it fails the test with the last value that ok returned.
func Within[S any](t testing.TB, limit time.Duration, what string, ok func() (done bool, seen S)) {
	t.Helper()
	seen, done := poll(t, limit, limit, func() (bool, int, S) {
		done, seen := ok()
		return done, 0, seen
	})
	if !done {
		t.Fatalf("not within %v: %s. Last seen: %v", limit, what, seen)
	}
}

const (
	// stallMax is how long Progress waits for the next step, and progressMax for all steps.
	stallMax    = time.Minute
	progressMax = 15 * time.Minute
)

// Progress is Within for work whose time depends on the load of the machine. It waits for as long as ok returns a new highest step each minute.
func Progress[S any](t testing.TB, what string, ok func() (done bool, step int, seen S)) {
	t.Helper()
	began := time.Now()
	seen, done := poll(t, stallMax, progressMax, ok)
	if !done {
		t.Fatalf("too little progress in %v: %s. Last seen: %v", time.Since(began).Round(time.Second), what, seen)
	}
}

func poll[S any](t testing.TB, stall, limit time.Duration, ok func() (done bool, step int, seen S)) (_ S, done bool) {
	t.Helper()
	deadline := time.Now().Add(limit)
	if run, is := t.(interface{ Deadline() (time.Time, bool) }); is && !inBubble() {
		if end, set := run.Deadline(); set && end.Add(-reserve).Before(deadline) {
			deadline = end.Add(-reserve)
		}
	}
	highest, rose := math.MinInt, time.Now()
	for pause := time.Millisecond; ; pause = min(2*pause, 50*time.Millisecond) {
		done, step, seen := ok()
		if step > highest {
			highest, rose = step, time.Now()
		}
		if done || time.Now().After(deadline) || time.Since(rose) > stall {
			return seen, done
		}
		time.Sleep(pause)
	}
}

// True is Within for a condition without a value, with a limit of a minute.
func True(t testing.TB, what string, ok func() bool) {
	t.Helper()
	Within(t, time.Minute, what, func() (bool, bool) { return ok(), false })
}

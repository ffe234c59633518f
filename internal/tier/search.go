package tier

import (
	"fmt"
	"iter"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Seeds yields the seeds of a search, from Seed on: one in make test, usual in make test-long and make e2e, and most in the nightly
// suites. If HAWSER_SEARCH_SECONDS is set, no further seed begins after that time. If the variable is set, its value is the exact number.
func Seeds(t testing.TB, variable string, usual, most int) iter.Seq[uint64] {
	t.Helper()
	if isShort() {
		usual = 1
	}
	first := Seed(t)
	return func(yield func(uint64) bool) {
		for n := range timed(t, variable, 1, Size(variable, usual, most)) {
			if !yield(first + uint64(n)) {
				return
			}
		}
	}
}

// Rounds counts the rounds of a test with random faults, from 0. Each run has at least usual rounds, because a test may need that many to
// reach its cases. The nightly suites go on for HAWSER_SEARCH_SECONDS, up to most. If the variable is set, its value is the exact number.
func Rounds(t testing.TB, variable string, usual, most int) iter.Seq[int] {
	return timed(t, variable, usual, Size(variable, usual, most))
}

func timed(t testing.TB, variable string, least, most int) iter.Seq[int] {
	limit := time.Duration(number("HAWSER_SEARCH_SECONDS", 0)) * time.Second
	if os.Getenv(variable) != "" {
		limit = 0
	}
	return func(yield func(int) bool) {
		began := time.Now()
		for n := range most {
			if n >= least && limit > 0 && time.Since(began) >= limit {
				t.Logf("%s: %d have begun in %v", variable, n, limit)
				return
			}
			if !yield(n) {
				return
			}
		}
	}
}

// Search runs a subtest for each of the seeds, one for each CPU at a time. With t.Parallel, all would be chosen before the first one runs.
//
// A seed does not decide how Go orders goroutines, so it can fail only sometimes, and then one pass proves no fix. If seeds fail, Search therefore
// repeats the lowest one, and logs how often that fails.
func Search(t *testing.T, seeds iter.Seq[uint64], run func(t *testing.T, seed uint64)) {
	var mu sync.Mutex
	var failed []uint64
	eachAtOnce(seeds, func(seed uint64) {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { run(t, seed) }) {
			mu.Lock()
			defer mu.Unlock()
			failed = append(failed, seed)
		}
	})
	if len(failed) > 0 && os.Getenv("HAWSER_PLANT") == "" { // a planted fault is meant to fail
		repeat(t, slices.Min(failed), run)
	}
}

func eachAtOnce(numbers iter.Seq[uint64], do func(uint64)) {
	var running sync.WaitGroup
	busy := make(chan struct{}, runtime.GOMAXPROCS(0))
	for n := range numbers {
		busy <- struct{}{}
		running.Go(func() {
			defer func() { <-busy }()
			do(n)
		})
	}
	running.Wait()
}

const (
	repeats    = 20
	repeatName = "-again-"
)

// IsRepeat reports whether a test is part of a repeat of a failed seed. Its first failure has printed the details already.
func IsRepeat(t testing.TB) bool { return strings.Contains(t.Name(), repeatName) }

// repeat runs a failed seed again. It stops early when half of the time until the timeout of the tests has passed, and with -failfast.
func repeat(t *testing.T, seed uint64, run func(t *testing.T, seed uint64)) {
	deadline, isLimited := t.Deadline()
	stop := time.Now().Add(time.Until(deadline) / 2)
	var runs, failures atomic.Int64
	eachAtOnce(func(yield func(uint64) bool) {
		for n := range uint64(repeats) {
			if isLimited && time.Now().After(stop) || !yield(n+1) {
				return
			}
		}
	}, func(n uint64) {
		passed := t.Run(fmt.Sprint(seed, repeatName, n), func(t *testing.T) {
			runs.Add(1)
			run(t, seed)
		})
		if !passed {
			failures.Add(1)
		}
	})
	if runs.Load() > 0 {
		t.Logf("Seed %d has failed in %d of %d repeats. A fix counts only with a scenario, or if the seed then passes with -count=%d.", seed,
			failures.Load(), runs.Load(), cleanRuns(failures.Load(), runs.Load()))
	}
}

// cleanRuns returns after how many passes in a row a seed that still had its fault would have failed with a probability of 99 %. The estimate of
// its rate is low, because the repeats are few.
func cleanRuns(failures, runs int64) int {
	rate := (float64(failures) + 0.5) / float64(runs+1)
	return int(math.Ceil(math.Log(0.01) / math.Log(1-rate)))
}

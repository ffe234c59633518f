package tier

import (
	"fmt"
	"iter"
	"os"
	"runtime"
	"sync"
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
func Search(t *testing.T, seeds iter.Seq[uint64], run func(t *testing.T, seed uint64)) {
	var running sync.WaitGroup
	busy := make(chan struct{}, runtime.GOMAXPROCS(0))
	for seed := range seeds {
		busy <- struct{}{}
		running.Go(func() {
			defer func() { <-busy }()
			t.Run(fmt.Sprint(seed), func(t *testing.T) { run(t, seed) })
		})
	}
	running.Wait()
}

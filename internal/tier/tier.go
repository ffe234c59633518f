// Package tier says in which run a test belongs, and how large it is there. Only tests use it.
//
// HAWSER_TIER names the run. It is "short" in make test and make check, empty in make test-long, make e2e and a plain go test, "nightly" in
// make nightly and "bench" in make bench. The longer runs find their tests by the calls of this package, so no script lists them.
package tier

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"testing"
)

// IsNightly reports whether a nightly suite runs the test. Use it to add cases to a table.
func IsNightly() bool { return os.Getenv("HAWSER_TIER") == "nightly" }

// Nightly skips the test, except in the nightly suites. The reason says why make test can do without it.
func Nightly(t testing.TB, reason string) {
	t.Helper()
	if !IsNightly() {
		t.Skipf("nightly only: %s. To run it, set HAWSER_TIER=nightly", reason)
	}
}

// CannotRun skips a test for which this machine lacks a program or a privilege. In CI, it fails the test, because the run would otherwise pass
// without that check.
func CannotRun(t testing.TB, reason string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatalf("CI must run this test, but %s", reason)
	}
	t.Skip(reason)
}

func isShort() bool { return os.Getenv("HAWSER_TIER") == "short" }

// Long skips the test in make test and make check, which must stay short. All other runs have it.
func Long(t testing.TB, reason string) {
	t.Helper()
	if isShort() {
		t.Skipf("make test-long runs this test, and so does a plain go test: %s", reason)
	}
}

// Size returns small in make test, and large in the nightly suites and in make bench. If the environment variable is set, Size returns
// its value in every run.
func Size(variable string, small, large int) int {
	if IsNightly() || IsBench() {
		return number(variable, large)
	}
	return number(variable, small)
}

// Seed returns the seed for the random choices of a test, and logs it. It is 1, or the value of HAWSER_SEED.
// Each nightly suite sets a new value.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := number("HAWSER_SEED", 1)
	t.Logf("HAWSER_SEED=%d", seed)
	return uint64(seed)
}

// Rand returns random numbers from Seed. Several goroutines can use it.
func Rand(t testing.TB) *rand.Rand {
	t.Helper()
	return rand.New(&lockedSource{source: rand.NewPCG(Seed(t), 0)})
}

type lockedSource struct {
	mu     sync.Mutex
	source rand.Source
}

func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}

// IsBench reports whether make bench runs the test. It then has the machine to itself.
func IsBench() bool { return os.Getenv("HAWSER_TIER") == "bench" }

// Bench skips a test that only measures, except in make bench.
func Bench(t testing.TB) {
	t.Helper()
	if !IsBench() {
		t.Skip("it measures speed. To run it, set HAWSER_TIER=bench")
	}
}

// TooSlow reports a missed limit on real time, CPU time or a rate. That fails the test only in make bench, because a busy machine
// can miss any such limit.
func TooSlow(t testing.TB, format string, args ...any) {
	t.Helper()
	if IsBench() {
		t.Errorf(format, args...)
		return
	}
	t.Logf("too slow for make bench: "+format, args...)
}

// number panics at a value that is no number. With the default in its place, the test would not be the one that was asked for.
func number(variable string, otherwise int) int {
	text := os.Getenv(variable)
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		panic(fmt.Sprintf("%s is %q. Use a whole number that is not negative", variable, text))
	}
	return n
}

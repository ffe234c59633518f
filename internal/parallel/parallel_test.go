package parallel

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var errOdd = errors.New("odd")

func failIfOdd(_, n int) error { return []error{nil, errOdd}[n%2] }

func TestDoKeepsItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for limit, want := range map[int]time.Duration{1: 6 * time.Second, 2: 3 * time.Second, 10: time.Second} {
			begun := time.Now()
			Do(limit, make([]int, 6), func(int, int) { time.Sleep(time.Second) })
			if took := time.Since(begun); took != want {
				t.Errorf("six items of a second, %d at a time, took %v", limit, took)
			}
		}
	})
}

func TestAnErrorConcernsOnlyItsItem(t *testing.T) {
	if got := Errors(2, []int{1, 2, 3}, failIfOdd); !slices.Equal(got, []error{errOdd, nil, errOdd}) {
		t.Errorf("Errors returned %v", got)
	}
	var calls atomic.Int32
	err := All(1, []int{1, 2, 4}, func(i, n int) error {
		calls.Add(1)
		return failIfOdd(i, n)
	})
	if !errors.Is(err, errOdd) || calls.Load() != 3 {
		t.Errorf("All returned %v after %d calls", err, calls.Load())
	}
}

func TestUntilErrorLeavesOutTheRest(t *testing.T) {
	var seen []int
	err := UntilError(t.Context(), 1, []int{2, 3, 4}, func(_ context.Context, i, n int) error {
		seen = append(seen, n)
		return failIfOdd(i, n)
	})
	if !errors.Is(err, errOdd) || !slices.Equal(seen, []int{2, 3}) {
		t.Errorf("it returned %v after the items %v", err, seen)
	}
}

// Package backoff waits between attempts, and between the rounds of regular work. Each wait ends with its context.
package backoff

import (
	"context"
	"errors"
	"time"
)

// Sleep waits for d. It returns false if ctx has ended.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Ticks is for a loop that does its work once in each interval, until ctx ends. The first round begins after one interval. As with a
// time.Ticker, a slow round makes the loop skip ticks.
func Ticks(ctx context.Context, interval time.Duration) func(yield func() bool) {
	return func(yield func() bool) {
		ticker := time.NewTicker(interval)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
			}
			if !yield() {
				return
			}
		}
	}
}

// Doubled returns first, doubled n times, but at most last. Callers have n from a count of failures, so they cannot use cenkalti/backoff, which
// only steps from one pause to the next.
func Doubled(first, last time.Duration, n int) time.Duration {
	for ; n > 0 && first > 0 && first < last; n-- {
		first += min(first, last-first)
	}
	return min(first, last)
}

// Pause is a wait that doubles from First to Last.
type Pause struct {
	First, Last time.Duration
	waits       int
}

// Next returns how long the next Wait takes.
func (p *Pause) Next() time.Duration { return Doubled(p.First, p.Last, p.waits) }

// Wait returns false if ctx has ended.
func (p *Pause) Wait(ctx context.Context) bool {
	d := p.Next()
	p.waits++
	return Sleep(ctx, d)
}

// Reset returns to the first wait, after a success.
func (p *Pause) Reset() { p.waits = 0 }

// Timeout limits attempts. It grows up to Last while they run out of time, because a slow server would otherwise never get to answer.
type Timeout struct{ Now, Last time.Duration }

// Try makes one attempt.
func (t *Timeout) Try(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, t.Now)
	defer cancel()
	err := do(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		t.Now = min(t.Now*3/2, t.Last)
	}
	return err
}

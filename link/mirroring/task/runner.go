package task

import (
	"context"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/link/state/mirror"
)

// Conditions determine whether a task runs now, and how often. They are read before each run.
type Conditions struct {
	Enabled bool          // the feature is turned on
	Missing string        // a config that must be set before the task can run; "" for none
	Blocked string        // a state that prevents runs, such as LINK_PAUSED; "" for none
	Period  time.Duration // between two runs
	Yields  bool          // a run is left out, because it would delay a last sync
}

// Runs reports whether the task runs.
func (c Conditions) Runs() bool { return c.Enabled && c.Missing == "" && c.Blocked == "" }

// Runner runs one task of a link, one run at a time.
type Runner struct {
	name       string
	conditions func() Conditions
	run        func(context.Context) Result
	tell       func(from, to string, first mirror.Problem)
	poke       chan struct{} // buffered
	slot       chan struct{} // held during a run

	mu       sync.Mutex // guards the following fields
	ran      bool
	problems []mirror.Problem
	failures int
	retryIn  time.Duration // of the last run
}

// NewRunner returns a runner. Call Loop to run it. tell is called with the first problem after a run without problems, and after the first run
// without problems again.
func NewRunner(name string, conditions func() Conditions, run func(context.Context) Result, tell func(from, to string, first mirror.Problem)) *Runner {
	return &Runner{name: name, conditions: conditions, run: run, tell: tell, poke: make(chan struct{}, 1), slot: make(chan struct{}, 1)}
}

// Name returns the name of the task.
func (r *Runner) Name() string { return r.name }

// Poke starts the next run immediately.
func (r *Runner) Poke() {
	wakeup.Send(r.poke)
}

// Exclusive runs fn between two runs of the task, for example for the last sync before a promotion.
func (r *Runner) Exclusive(ctx context.Context, fn func(context.Context)) error {
	select {
	case r.slot <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-r.slot }()
	fn(ctx)
	return nil
}

// Loop runs the task until ctx ends.
func (r *Runner) Loop(ctx context.Context) {
	for ctx.Err() == nil {
		now := r.conditions()
		if now.Runs() && !now.Yields {
			// The only possible error is the end of ctx.
			_ = r.Exclusive(ctx, r.once)
		}
		t := time.NewTimer(r.nextIn(max(now.Period, 10*time.Millisecond)))
		select {
		case <-ctx.Done():
		case <-r.poke:
		case <-t.C:
		}
		t.Stop()
	}
}

func (r *Runner) failed() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failures
}

// nextIn returns the wait before the next run.
func (r *Runner) nextIn(period time.Duration) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.retryIn > 0 {
		return min(period, r.retryIn)
	}
	return wait(period, r.failures)
}

func (r *Runner) once(ctx context.Context) {
	res := r.run(ctx)
	if ctx.Err() != nil {
		return
	}
	r.mu.Lock()
	before := r.problems
	r.ran, r.problems, r.retryIn = true, bound(res.Problems), res.RetryIn
	if res.Err != nil {
		r.failures++
	} else {
		r.failures = 0
	}
	r.mu.Unlock()
	switch {
	case len(before) == 0 && len(res.Problems) > 0:
		r.tell(StateActive, StateInError, res.Problems[0])
	case len(before) > 0 && len(res.Problems) == 0:
		r.tell(StateInError, StateActive, mirror.Problem{})
	}
}

// Status returns the state of the task, and the problems of its last run.
func (r *Runner) Status() (state string, problems []mirror.Problem) {
	now := r.conditions()
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !now.Enabled:
		return StateNotConfigured, nil
	case now.Missing != "":
		return StateNotConfigured, []mirror.Problem{{Code: string(mirror.Misconfiguration), Text: now.Missing}}
	case now.Blocked != "":
		return now.Blocked, r.problems
	case !r.ran:
		return StateUnknown, nil
	case len(r.problems) > 0:
		return StateInError, r.problems
	}
	return StateActive, nil
}

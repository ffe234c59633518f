package readiness

import (
	"context"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/state/promoteplan"
)

// A check finds the groups first, and then sends dozens of other requests. On a slow source, those take half a minute, or never end in time.
// The status of a migration must still learn that a group has stopped. So it gets the groups of a slow check before the rest, and they are read
// again while that check goes on.

const (
	// slowAfter is how long the groups wait for the rest of their check.
	slowAfter = 2 * time.Second
	// readersEvery is how old they get before a slow check reads them again.
	readersEvery = 10 * time.Second
)

// earlyReaders belongs to one check.
type earlyReaders struct {
	checker *Checker
	here    Here
	began   time.Time
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	// These two belong to the goroutine of found, until stop has returned.
	readers map[string]promoteplan.Readers
	at      time.Time
}

func newEarlyReaders(ctx context.Context, c *Checker, here Here) *earlyReaders {
	e := &earlyReaders{checker: c, here: here, began: time.Now(), at: here.Now}
	e.ctx, e.cancel = context.WithCancel(ctx)
	return e
}

func (e *earlyReaders) found(r Readers) {
	if e.here.Purpose.Moves {
		e.readers = r.Left
		e.running.Go(e.refresh)
	}
}

func (e *earlyReaders) refresh() {
	for wait := slowAfter; backoff.Sleep(e.ctx, wait); wait = 0 {
		isNew := e.keep()
		if isNew {
			e.checker.Current()
		}
		if !backoff.Sleep(e.ctx, max(readersEvery-e.now().Sub(e.at), slowAfter)) {
			return
		}
		at := e.now()
		r, err := e.checker.Readers(e.ctx)
		if err != nil || e.ctx.Err() != nil { // the next check reports an error
			return
		}
		if !e.knowsMoreThan(r) {
			e.readers = r.Left
			e.at = at
		}
	}
}

// knowsMoreThan reports whether a newer reading could not compare groups with the target, which the last one could. Whatever slows the check down can
// cause that. The status then keeps the older facts, and shows their age.
func (e *earlyReaders) knowsMoreThan(newer Readers) bool {
	for topic, found := range newer.Left {
		if e.readers[topic].Target.Compared && !found.Target.Compared {
			return true
		}
	}
	return false
}

// now returns the time on the clock of the check.
func (e *earlyReaders) now() time.Time { return e.here.Now.Add(time.Since(e.began)) }

func (e *earlyReaders) stop() {
	e.cancel()
	e.running.Wait()
}

// keep adds the groups to what the last whole check has found, which may have run before a restart. Without one, they must wait, because its errors
// could forbid a move.
func (e *earlyReaders) keep() (isNew bool) {
	c := e.checker
	hasSaved := !c.Saved.load().Read.IsZero()
	c.mu.Lock()
	defer c.mu.Unlock()
	hasWholeCheck := hasSaved || !c.read.IsZero()
	isNew = e.readers != nil && hasWholeCheck && c.readersAt.Before(e.at)
	if isNew {
		c.there.Readers.Left = e.readers
		c.readersAt = e.at
	}
	return isNew
}

package readiness

import (
	"time"

	"github.com/hawserio/hawser/link/state/promoteplan"
)

// A check finds the groups first, and then sends dozens of other requests. On a slow source, those take half a minute, or never end in time.
// The status of a migration must still learn that a group has stopped, so it gets the groups of a slow check before the rest.

// slowAfter is how long the groups wait for the rest of their check.
const slowAfter = 2 * time.Second

// earlyReaders belongs to one check.
type earlyReaders struct {
	checker *Checker
	here    Here
	readers map[string]promoteplan.Readers
	timer   *time.Timer // nil until they are found
}

func (e *earlyReaders) found(r Readers) {
	if !e.here.Purpose.Moves {
		return
	}
	e.readers = r.Left
	e.timer = time.AfterFunc(slowAfter, func() {
		isNew := e.keep()
		if isNew {
			e.checker.Current()
		}
	})
}

func (e *earlyReaders) cancel() {
	if e.timer != nil {
		e.timer.Stop()
	}
}

// keep adds the groups to what the last whole check has found, which may have run before a restart. Without one, they must wait, because its errors could forbid a move.
func (e *earlyReaders) keep() (isNew bool) {
	c := e.checker
	hasSaved := !c.Saved.load().Read.IsZero()
	c.mu.Lock()
	defer c.mu.Unlock()
	hasWholeCheck := hasSaved || !c.read.IsZero()
	isNew = e.readers != nil && hasWholeCheck && c.readersAt.Before(e.here.Now)
	if isNew {
		c.there.Readers.Left = e.readers
		c.readersAt = e.here.Now
	}
	return isNew
}

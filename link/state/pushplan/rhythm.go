package pushplan

import (
	"slices"
	"time"
)

// A service of the source cannot be told from an application by its name or its records. But it is still writing when the operator fails back.

const (
	// steadyLeast is how long a writer must have kept its rhythm. An application can write for a moment before the fence of a returning source.
	steadyLeast = 20 * time.Second
	// dueSlack allows for clocks that differ, and for the time of a survey.
	dueSlack = 10 * time.Second
	beatsMax = 256
)

// Rhythm has the last times at which a partition got records, in Unix ms. They rise by at least a second.
type Rhythm []int64

// Add notes the timestamp of a batch.
func (r *Rhythm) Add(ms int64) {
	if n := len(*r); n == 0 || ms-(*r)[n-1] >= time.Second.Milliseconds() {
		*r = append((*r)[max(n-beatsMax+1, 0):], ms)
	}
}

// DueMs returns the time by which a writer that keeps its rhythm follows the record of newestMs with another. It is 0 unless there has been a rhythm
// since a time: at least three times as long as its longest pause.
func (r Rhythm) DueMs(sinceMs, newestMs int64) (dueMs int64) {
	first, _ := slices.BinarySearch(r, sinceMs)
	var pauseMs int64
	for i := len(r) - 1; i >= first; i-- {
		if i+1 < len(r) {
			pauseMs = max(pauseMs, r[i+1]-r[i])
		}
		if newestMs-r[i] >= max(3*pauseMs, steadyLeast.Milliseconds()) {
			dueMs = newestMs + 2*pauseMs + dueSlack.Milliseconds()
		}
	}
	return dueMs
}

package push

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/state/board"
	"github.com/hawserio/hawser/link/state/moveplan"
)

// A source that throttles states its end only every few seconds. Subtracting the target's newer progress from that old end gives a lag that was never
// true, and is too low. So the runner remembers how far the target was in the last seconds, and the status can take both figures from the same time.

// historyStep is the least time between two entries of a history.
const historyStep = time.Second

// confirmation is the sum of the offsets below which the target had confirmed all records at one time.
type confirmation struct {
	at  time.Time
	sum int64
}

// history has the changes of that sum in the time for which a fact counts as fresh, and the one before them. The oldest comes first.
type history []confirmation

// with returns the history after a reading. Readings share their entries, so it changes none.
func (h history) with(parts map[int32]writer.Progress, at time.Time) history {
	now := confirmation{at: at}
	for _, p := range parts {
		confirmed, _ := p.ConfirmedEnd() // while it is unknown, the last confirmed end is still a lower bound
		now.sum += int64(confirmed)
	}
	for len(h) > 1 && at.Sub(h[1].at) > board.Fresh {
		h = h[1:]
	}
	isNews := len(parts) > 0
	if n := len(h); n > 0 { // a lower sum means that a leader has not answered
		isNews = now.sum > h[n-1].sum && at.Sub(h[n-1].at) >= historyStep
	}
	if !isNews {
		return h
	}
	return append(slices.Clip(h), now)
}

// aged returns the history for another broker, whose clock can differ.
func (h history) aged(now time.Time) (list []moveplan.Confirmed) {
	for _, c := range h {
		list = append(list, moveplan.Confirmed{Age: now.Sub(c.at), Offsets: c.sum})
	}
	return list
}

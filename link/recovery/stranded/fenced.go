package stranded

import (
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/meta"
)

// stillFor is how long the ends of a topic must stand still before its fence counts again.
const stillFor = time.Minute

// fencedEnd is the sum of the end offsets of a fenced topic, and when that last rose.
type fencedEnd struct {
	known bool
	sum   kafka.Offset
	rose  time.Time
}

// behindFence compares ends with those of the last look. img must be older than the ends. Markers alone do not count.
func (w *Watcher) behindFence(img *meta.Image, rec *meta.Mirror, ends []source.End, hasRecords bool) fencedEnd {
	if f := img.Fences[meta.FenceID(rec.Link, rec.SourceTopic)]; f == nil || aclplan.FenceState(f.State) != aclplan.Fenced {
		return fencedEnd{}
	}
	before := w.fenced[stopOf(rec)] // only this goroutine changes the map
	now := fencedEnd{known: true, rose: before.rose}
	for _, end := range ends {
		if end.Err != nil {
			return before
		}
		now.sum += end.Offset
	}
	if before.known && now.sum > before.sum && hasRecords {
		now.rose = w.Broker.Now()
	}
	return now
}

// PassesFence reports whether the source of a topic has lately got records in spite of its fence.
func (w *Watcher) PassesFence(rec *meta.Mirror) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.Broker.Now().Sub(w.fenced[stopOf(rec)].rose) < stillFor
}

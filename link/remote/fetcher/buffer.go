package fetcher

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/partition"
)

// A mirror partition that is a buffer fetches only while it has room (rule U2). Without room, it reads its last batch again now and then. That
// shows where the source begins and ends, and whether it has lost records or the topic.

const (
	// A partition looks for room again after a quarter of the time that it has waited, within these limits. The same holds for its probes.
	roomLookLeast, roomLookMost = 5 * time.Millisecond, 500 * time.Millisecond
	probeLeast, probeMost       = 2 * time.Second, 30 * time.Second
	// fullAfter is how long a partition waits for room until it shows a fault. Shorter waits are normal while a backlog is copied.
	fullAfter = time.Minute
)

// roomWait is the wait of a partition without room.
type roomWait struct {
	since atomic.Pointer[time.Time] // nil while it has room; written by the owner

	// the owner's
	lookAt, probedAt time.Time
}

func (w *roomWait) isOn() bool { return w.since.Load() != nil }

// mayAsk reports whether the next fetch includes the partition. Without room, that fetch is a probe.
func (q *part) mayAsk(buffer partition.BufferState) bool {
	w := &q.roomWait
	if buffer.HasRoom() {
		w.since.Store(nil)
		return true
	}
	now := time.Now()
	if !w.isOn() {
		w.since.Store(&now)
		w.probedAt = now
	}
	waited := now.Sub(*w.since.Load())
	if q.unproven.Load() || now.Sub(w.probedAt) >= min(max(waited/4, probeLeast), probeMost) {
		w.probedAt = now
		q.unproven.Store(true)
		return true
	}
	w.lookAt = now.Add(min(max(waited/4, roomLookLeast), roomLookMost))
	return false
}

// showsFullBuffer reports whether the fault of a partition is only that it waits for room.
func (q *part) showsFullBuffer(fault fetchplan.Fault) bool {
	return fault == fetchplan.TargetFull && q.roomWait.isOn()
}

// watchRoom shows a fault if the partition has waited too long for room. It reports whether the partition waits.
func (q *part) watchRoom(now time.Time) (waits bool) {
	since := q.roomWait.since.Load()
	if since == nil {
		return false
	}
	if now.Sub(*since) >= fullAfter && q.fault() == fetchplan.NoFault && q.isBehind() {
		q.show(fetchplan.TargetFull, fmt.Errorf("hawser's buffer is full, so it stopped reading the source at %s. It goes on when the target has "+
			"taken the records from offset %d on. To bridge a longer time, give hawser a larger volume", since.UTC().Format(time.DateTime+" MST"),
			q.Target.Offsets().Buffer.Compared))
	}
	return true
}

// awaitRoom reports false if the buffer stays full. The partition then gives its connections up, and waits in its loop.
func (b *backlog) awaitRoom() bool {
	for until := time.Now().Add(probeLeast); !b.q.Target.Offsets().Buffer.HasRoom(); {
		if time.Now().After(until) || !backoff.Sleep(b.q.ctx, roomLookLeast) {
			return false
		}
	}
	return true
}

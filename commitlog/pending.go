package commitlog

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

// pendingMax limits how many appends are remembered. Later ones count when a sync that began after them ends.
const pendingMax = 4096

// pendingAppends are the appends that are durable as soon as their bytes are, oldest first. In a bucket, each one is part of some upload,
// whichever sync waits at that time. If only the end of its own sync counted, its producer would wait for two uploads.
type pendingAppends []pendingAppend

type pendingAppend struct {
	change uint64 // see store.Numbered
	end    kafka.Offset
}

func (a *pendingAppends) add(change uint64, end kafka.Offset) {
	if change > 0 && len(*a) < pendingMax {
		*a = append(*a, pendingAppend{change, end})
	}
}

// take removes the appends that are durable, and returns the end of the last one, or NoOffset.
func (a *pendingAppends) take(durable uint64) kafka.Offset {
	end := kafka.NoOffset
	for len(*a) > 0 && (*a)[0].change <= durable {
		end = (*a)[0].end
		*a = (*a)[1:]
	}
	if len(*a) == 0 {
		*a = nil
	}
	return end
}

// Expedite lets a bucket begin to store the appends so far, because a client waits for them. An earlier sync can still be running.
func (l *Log) Expedite() {
	if dir, is := l.Dir().(store.Quick); is {
		dir.Expedite()
	}
}

// settleAppends waits until the work of a sync is durable. progress is as for SyncBytes.
func (l *Log) settleAppends(s snapshot, progress func(kafka.Offset)) error {
	dir, quick := l.dir.(store.Quick)
	switch {
	case !quick || progress == nil:
		return l.dir.Settle()
	case s.newNames || s.stale:
		return dir.SettleQuickly(nil) // the checkpoint that later appends need can follow them in the journal
	}
	return dir.SettleQuickly(func(durable uint64) {
		l.mu.Lock()
		end := l.pending.take(durable)
		l.synced = max(l.synced, end)
		l.mu.Unlock()
		if end != kafka.NoOffset {
			progress(end)
		}
	})
}

// changes returns the numbers of a store.Numbered, or 0 for other stores.
func (l *Log) changes() (last, durable uint64) {
	if dir, is := l.dir.(store.Numbered); is {
		return dir.Changes()
	}
	return 0, 0
}

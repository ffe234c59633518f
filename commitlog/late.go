package commitlog

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

// lateMax limits how many appends during one sync are noted. Later ones wait for the next sync.
const lateMax = 4096

// lateAppends are the appends that arrive while a sync waits. In a bucket, most of them are part of the upload that the sync waits for.
// If the sync did not count them, their producers would wait for another upload.
type lateAppends struct {
	collects bool // a sync is running
	list     []lateAppend
}

type lateAppend struct {
	change uint64 // see store.Numbered
	end    kafka.Offset
}

func (a *lateAppends) add(change uint64, end kafka.Offset) {
	if a.collects && change > 0 && len(a.list) < lateMax {
		a.list = append(a.list, lateAppend{change, end})
	}
}

// take ends the sync. It returns the end of the last append that is durable, or NoOffset.
func (a *lateAppends) take(durable uint64) kafka.Offset {
	end := kafka.NoOffset
	for _, one := range a.list {
		if one.change <= durable {
			end = one.end
		}
	}
	*a = lateAppends{}
	return end
}

// changes returns the numbers of a store.Numbered, or 0 for other stores.
func (l *Log) changes() (last, durable uint64) {
	if dir, is := l.dir.(store.Numbered); is {
		return dir.Changes()
	}
	return 0, 0
}

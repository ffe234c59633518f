package partition

import (
	"context"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
)

const (
	// restEvery is how long a partition gets no records until it counts as quiet, at least.
	restEvery = 15 * time.Second
	// restLatest is after how many of these periods a partition rests although a few records keep coming. Each of them is in another object.
	restLatest = 8
)

// restState says whether the next leader would have to read batches of a partition.
type restState struct {
	owed    bool
	written bool // in this period
	periods int  // since it became owed
}

// KeepResting writes the checkpoints and snapshots of quiet partitions in a bucket, until ctx ends. Otherwise, these follow only after some
// hundred KB, and a takeover would download that much of each partition.
func (o *Owner) KeepResting(ctx context.Context) {
	for backoff.Sleep(ctx, restEvery) {
		o.restQuiet()
	}
}

func (o *Owner) restQuiet() {
	for _, p := range o.all(nil) {
		if !p.syncing.TryLock() {
			continue // it is busy, so its bytes soon make it write both
		}
		if rested := p.restLog(); rested {
			p.saveSnapshotIfDue()
		}
		p.syncing.Unlock()
	}
}

// restLog ends a period. If it writes the checkpoint, it makes the snapshot due. It needs syncing.
func (p *Partition) restLog() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.rest.owed || p.shut || p.Err() != nil {
		return false
	}
	p.rest.periods++
	waits := p.rest.written && p.rest.periods < restLatest
	p.rest.written = false
	if waits {
		return false
	}
	rested, err := p.log.Rest()
	if err != nil {
		p.fail(p.diskError("write a checkpoint", err))
	}
	if !rested {
		return false
	}
	p.rest = restState{}
	if small := p.snapshotDue <= p.snapshotAfter(0); small { // one of thousands of producers is larger than the batches that it saves
		p.snapshotDue = 0
	}
	return true
}

package partition

import (
	"time"

	"github.com/hawserio/hawser/kafka"
)

// A consistent failover removes the last few batches of many mirrors, and each then reads its log from the snapshot below the cut. So a
// mirror with a recovery window takes a snapshot after nearBytes, but at most one in nearEvery.
const (
	nearBytes = 1 << 20
	nearEvery = 10 * time.Second
)

// nearSnapshot is such a snapshot.
type nearSnapshot struct {
	end     kafka.Offset
	content []byte // until the next sync writes it
	size    int64  // of content, in bytes
	taken   time.Time
}

// takeNearSnapshot comes before an append, because that may be the one which is removed. behind is Mirrored.Behind. It needs mu.
func (p *Partition) takeNearSnapshot(behind int64) {
	if behind > nearBytes || p.unsaved < max(nearBytes, 32*p.near.size) {
		return
	}
	now := p.now()
	if _, is := p.kept(); !is || now.Sub(p.near.taken).Abs() < nearEvery {
		return
	}
	end, content := p.takeSnapshot()
	p.near = nearSnapshot{end, content, int64(len(content)), now}
}

package task

import (
	"math"
	"sync"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/plan"
)

// doubtedMax is how many doubted commits are remembered. Forgetting one only makes its group wait longer at the cut.
const doubtedMax = 100_000

// doubted remembers the first commit of a group that was beyond the mirror after a loss (rule H3). A running group stays ahead of a mirror that
// lags, so it counts as past the loss once the mirror has reached that commit.
type doubted struct {
	mu    sync.Mutex // guards first
	first map[doubtedAt]kafka.Offset
}

type doubtedAt struct {
	group      string
	mirror     kafka.TopicPartition
	generation int64 // another loss begins anew
}

// position returns where a group continues on a partition that has cuts. waits says that only the end of the mirror keeps it at a cut.
func (d *doubted) position(b plan.Bound, group string, offset kafka.Offset, epoch kafka.LeaderEpoch, synced kafka.Offset) (_ kafka.Offset, waits bool) {
	at, trusted := b.BeforeCuts(group, offset, epoch, synced), b.BeforeCuts(group, offset, epoch, math.MaxInt64)
	key := doubtedAt{group, b.Mirror, b.Generation}
	d.mu.Lock()
	defer d.mu.Unlock()
	first, known := d.first[key]
	switch {
	case at == trusted:
		delete(d.first, key)
		return at, false
	case known && b.End >= first:
		return trusted, false
	case !known:
		if d.first == nil || len(d.first) >= doubtedMax {
			d.first = map[doubtedAt]kafka.Offset{}
		}
		d.first[key] = offset
	}
	return at, true
}

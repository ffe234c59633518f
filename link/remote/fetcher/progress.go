package fetcher

import (
	"fmt"
	"time"

	"github.com/hawserio/hawser/link/state/fetchplan"
)

// progressTime is how long a mirror can be behind without receiving a record or showing a fault.
const progressTime = 45 * time.Second

// watch shows a fault for each partition that is behind and receives nothing, for any cause. Otherwise, a mirror that does not
// progress could look healthy. More specific faults are shown earlier, where they are found.
func (p *Pool) watch(now time.Time) {
	p.mu.Lock()
	parts := make([]*part, 0, len(p.parts))
	for _, q := range p.parts {
		parts = append(parts, q)
	}
	p.mu.Unlock()
	waiting := p.watchBacklogs(parts, now)
	allPause, backlogsPause := p.pace.pauses(now), p.backlogs.pace.pauses(now)
	for _, q := range parts {
		pauses := allPause || backlogsPause && q.isLimited(p.cfg.Load())
		if q.watchRoom(now) || waiting[q] || pauses {
			continue
		}
		if err := q.standstill(now); err != nil {
			q.show(fetchplan.NoProgress, err)
		}
	}
}

// standstill returns an error if nothing has arrived for too long although the source has more records, and no other fault is
// shown.
func (q *part) standstill(now time.Time) error {
	synced := q.Target.Offsets().HighWatermark
	since := q.report.stalledSince(synced)
	if since.IsZero() || now.Sub(since) < progressTime {
		return nil
	}
	return fmt.Errorf("source partition %s has offsets %d to %d that are not mirrored, and no records have arrived for %v. Check the log of this "+
		"broker, the load of the source and the network. A large batch on a slow connection can also take this long. If the records are in "+
		"tiered storage, raise remote.fetch.max.wait.ms on the source",
		q.Source, synced, q.report.last().SourceEnd-1, now.Sub(since).Round(time.Second))
}

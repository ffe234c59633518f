package fetcher

import (
	"cmp"
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/partition"
)

// A source reads a backlog from its disks, which its own applications need too. With Config.BacklogMax, partitions that are far behind have
// their own connections, so the others never wait for the limit. What their producers write is added to it, so any limit lets them catch up.

const (
	// guessedRecord is the size of a record, in bytes, until one was seen. It only chooses the connection.
	guessedRecord = 1 << 10
	// If a limited connection has more than backlogShares partitions, each gets at most backlogShare bytes, so that all have their turn sooner.
	backlogShares = 16
	backlogShare  = 1 << 20
)

type backlogLimit struct {
	pace   pace
	growth atomic.Int64 // bytes per second that producers add to the limited partitions
}

// Backlog describes what a mirror partition lacks. Its sizes are estimates from the average size of the records so far.
type Backlog struct {
	RecordBytes    float32 // that average; 0 if it is unknown
	BytesPerSecond int64   // fetched lately, also if it has caught up since
}

// backlog is Status.Backlog of a mirror with these offsets.
func (m *trafficMeter) backlog(s Status, at partition.Offsets, now time.Time) (b Backlog) {
	if !m.oldest.at.IsZero() {
		b.BytesPerSecond = int64(float64(m.latest.bytes-m.oldest.bytes) / max(now.Sub(m.oldest.at), trafficLeast).Seconds())
	}
	if s.LagRecords == 0 {
		return b
	}
	b.RecordBytes = float32(recordBytes(at))
	if offsets := m.latest.offsets - m.oldest.offsets; offsets > 0 && b.RecordBytes == 0 {
		b.RecordBytes = float32(m.latest.bytes-m.oldest.bytes) / float32(offsets)
	}
	return b
}

// recordBytes returns the bytes of a mirror for each of its offsets, or 0 if it has none.
func recordBytes(at partition.Offsets) float64 {
	if at.LogEnd <= at.BufferStart() {
		return 0
	}
	return float64(at.Size) / float64(at.LogEnd-at.BufferStart())
}

// noteBehind decides whether the partition has a backlog. In the first copy, a small one counts too, because thousands of them add up.
func (q *part) noteBehind(bytes int64) {
	near := bytes < backlogEnds
	q.caughtUp = q.caughtUp || near
	q.cold.Store(!near && (q.cold.Load() || !q.caughtUp || bytes >= backlogBegins))
}

// guessBehind is noteBehind after a response without new batches.
func (q *part) guessBehind(sourceEnd kafka.Offset) {
	if sourceEnd < 0 || q.caughtUp && !q.cold.Load() {
		return
	}
	at := q.Target.Offsets()
	if sourceEnd <= at.LogEnd {
		q.noteBehind(0)
	} else if float64(sourceEnd-at.LogEnd)*cmp.Or(recordBytes(at), guessedRecord) >= backlogEnds {
		q.cold.Store(true)
	}
}

func (q *part) isLimited(cfg *Config) bool {
	return cfg.BacklogMax > 0 && q.cold.Load() && !q.isPreferred()
}

// backlogRate returns the bytes per second that a connection shares with the other limited ones, or 0 if it has no such limit.
func (p *Pool) backlogRate(at slot) int64 {
	limit := p.cfg.Load().BacklogMax
	if !at.limited || limit <= 0 {
		return 0
	}
	return min(limit, rateMost) + p.backlogs.growth.Load()
}

func (p *Pool) awaitBacklog(ctx context.Context, at slot, expected int) error {
	_, err := p.backlogs.pace.wait(ctx, func() int64 { return p.backlogRate(at) }, expected)
	return err
}

func (p *Pool) payBacklog(at slot, answers []Fetched, expected int) {
	p.backlogs.pace.paid(p.backlogRate(at), answers, expected)
}

// watchBacklogs measures the growth of the limited partitions. It returns those whose source broker sends records of any of them: they only
// wait for their turn.
func (p *Pool) watchBacklogs(parts []*part, now time.Time) (waiting map[*part]bool) {
	cfg := p.cfg.Load()
	waiting = map[*part]bool{}
	sending := map[int32]bool{}
	var growth float64
	for _, q := range parts {
		if !q.isLimited(cfg) {
			continue
		}
		waiting[q] = true
		s := q.statusNow()
		growth += max(float64(s.Traffic.BytesPerSecond), float64(s.OffsetRate*s.Backlog.RecordBytes))
		if s.Fault == fetchplan.NoFault && q.standstill(now) == nil {
			sending[q.leader.Load().Broker] = true
		}
	}
	maps.DeleteFunc(waiting, func(q *part, _ bool) bool { return !sending[q.leader.Load().Broker] })
	p.backlogs.growth.Store(int64(min(growth, rateMost)))
	return waiting
}

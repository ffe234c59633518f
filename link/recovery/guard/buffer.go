package guard

import (
	"context"
	"errors"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/partition"
)

// An hour after a drill, hawser has one hour of records, while the standby has 30 days. A retention of one day would remove nothing here, and
// nearly everything there. So the guard judges such a topic as if its log began with the older records of the standby (rule B7).

// olderRecords is the part of a partition that only the standby has. The zero value is for a partition without one.
type olderRecords struct {
	from, to kafka.Offset
	deleted  kafka.Offset // the log start of the source
	ask      func(spec int64) (kafka.Offset, error)
	// lastBefore returns the timestamp of the last batch of records in a range, or -1.
	lastBefore func(from, to kafka.Offset) (int64, error)
}

func (o olderRecords) exist() bool { return o.from < o.to }

// olderOnStandby asks the standby, unless the source has deleted all those records, and the guard has let them go.
func (g *Guard) olderOnStandby(ctx context.Context, m stored.Mirror, n int32, p *partition.Partition) (none olderRecords, _ error) {
	img, at := g.Broker.Metadata.Image(), p.Offsets()
	start, hasFreed := at.BufferStart(), at.FreedTo > 0 && stored.IsPair(img.Links[g.ID])
	if p.Released() >= start || !hasFreed && !stored.IsBuffer(img, m.Rec) {
		return none, nil
	}
	standby := g.Link.Standby()
	if standby == nil {
		return none, errors.New("the standby does not answer")
	}
	ask := func(spec int64) (kafka.Offset, error) {
		ctx, cancel := context.WithTimeout(ctx, askMax)
		defer cancel()
		answer := standby.ListOffsets(ctx, []kafka.TopicPartition{{Topic: m.Topic.Name, Partition: n}}, spec)[0]
		return answer.Offset, answer.Err
	}
	from, err := ask(settings.StartEarliest)
	if kafka.CodeOf(err) == kafka.UnknownTopicOrPartition {
		return none, nil
	}
	lastBefore := func(from, to kafka.Offset) (int64, error) {
		return lastTimestamp(ctx, standby, kafka.TopicPartition{Topic: m.Topic.Name, Partition: n}, from, to)
	}
	return olderRecords{from: from, to: start, ask: ask, lastBefore: lastBefore}, err
}

func lastTimestamp(ctx context.Context, standby source.Client, tp kafka.TopicPartition, from, to kafka.Offset) (ms int64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	remote, err := standby.Partition(ctx, tp, kafka.TopicID{}, false)
	if err != nil {
		return -1, err
	}
	defer remote.Close()
	last, err := source.CommittedRange(remote, from, to).LastBatch(nil)
	if err != nil || last.From == kafka.NoOffset {
		return -1, err
	}
	err = source.CommittedRange(remote, last.From, last.To).Batches(func(b batch.Batch) (bool, error) {
		ms = b.MaxTimestamp()
		return false, nil
	})
	return ms, err
}

// before puts the records in front of a log. sourceStart is the log start that the fetcher has last seen. Only hawser's own records show their size.
func (o olderRecords) before(l loss.Log, sourceStart kafka.Offset) loss.Log {
	if !o.exist() {
		return l
	}
	l.Bytes = int64(float64(max(l.Bytes, 1)) * float64(l.End-o.from) / float64(max(l.End-l.Start, 1)))
	l.Start, l.Deleted = o.from, max(l.Deleted, min(sourceStart, o.to))
	return l
}

// firstYoung is the function of that name for a log that begins with these records.
func (o olderRecords) firstYoung(p *partition.Partition, at partition.Offsets, r loss.Retention, now time.Time) (kafka.Offset, error) {
	young, err := firstYoung(p, at, r, now)
	switch {
	case err != nil || !o.exist():
		return young, err
	case !r.Deletes || r.Ms < 0 || r.Ms >= now.UnixMilli():
		return o.from, nil
	}
	there, err := o.ask(now.UnixMilli() - r.Ms)
	if err != nil || there == kafka.NoOffset || there >= o.to {
		return young, err
	}
	there = max(there, o.from)
	deleted := min(o.deleted, o.to)
	if there >= deleted {
		return there, nil
	}
	// The search may have found one of hawser's markers, which has the time of the copy. The last deleted record shows whether it has.
	lastMs, err := o.lastBefore(there, deleted)
	switch {
	case err != nil || lastMs >= now.UnixMilli()-r.Ms:
		return there, err
	case deleted == o.to:
		return young, nil
	}
	return deleted, nil
}

// awaitsJudgment returns the source's log start if that has moved among such records since the last sweep. The mirror partition does not notice it.
func (g *Guard) awaitsJudgment(m stored.Mirror, n int32, p *partition.Partition) (start kafka.Offset, is bool) {
	if p.Released() >= p.Offsets().LogStart || !stored.IsBuffer(g.Broker.Metadata.Image(), m.Rec) {
		return 0, false
	}
	start = g.Link.Status(m, n).SourceStart
	g.mu.Lock()
	defer g.mu.Unlock()
	return start, start > g.judged[kafka.PartitionID{Topic: m.Topic.ID, Partition: n}]
}

func (g *Guard) noteJudged(id kafka.PartitionID, start kafka.Offset) {
	img := g.Broker.Metadata.Image()
	g.mu.Lock()
	defer g.mu.Unlock()
	if _, isKnown := g.judged[id]; !isKnown && len(g.judged)%1024 == 0 {
		for other := range g.judged {
			if img.Mirrors[other.Topic] == nil {
				delete(g.judged, other)
			}
		}
	}
	g.judged[id] = start
}

package partition

import (
	"context"
	"errors"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// The first record after a failover gets the offset GapEnd (rule F10). Most gaps end with a marker, which moves the end offset there at once.
// The others are only reserved, because their readers may wait for a record at the last offset. Such a log ends where mirroring stopped until the
// first record arrives.

// GapRule is what a link asks of the gaps of one topic.
type GapRule struct {
	// Floor is the least size of a sized gap. No measured rate foretells a burst.
	Floor int64
	// Marked moves the end offset past the gap at once. Spark cannot continue once it has seen an end below its position.
	Marked bool
	// Sizes has the gap of each partition, if the failover has decided them already.
	Sizes []int64
}

func (o *Owner) gapRules() map[kafka.TopicID]GapRule {
	if o.cfg.GapRules == nil {
		return nil
	}
	return o.cfg.GapRules()
}

// A sized gap has room for gapMargin times the offsets that the source would use at the partition's peak rate, in its RPO and gapLead more.
const gapMargin, gapLead = 2, 10 * time.Second

// rateWindows are the times before the RPO in which that rate is measured, the longest first.
var rateWindows = [...]time.Duration{10 * time.Minute, time.Minute, 10 * time.Second}

func (p *Partition) gapLimits() (least, most int64) {
	if gap := p.owner.cfg.Gap; gap != nil {
		least = gap(p.id.Topic)
	}
	if gap := p.owner.cfg.GapMax; gap != nil && least > 0 {
		most = gap(p.id.Topic)
	}
	return least, max(least, most)
}

// gapSize returns how many offsets the partition leaves unused when it stops. away is its RPO, or 0 if that is unknown.
func (p *Partition) gapSize(away time.Duration, rule GapRule) int64 {
	if int(p.id.Partition) < len(rule.Sizes) {
		return rule.Sizes[p.id.Partition]
	}
	least, most := p.gapLimits()
	if least == most {
		return least
	}
	var sourceEnd kafka.Offset
	var rate float32
	if source := p.owner.cfg.Source; source != nil {
		sourceEnd, rate = source(p.id)
	}
	// The offsets that the source is known to have used need no estimate. They include those that a consistent failover has just removed.
	lag := min(int64(max(sourceEnd-p.log.EndOffset(), 0)), most)
	return min(lag+max(least, rule.Floor, p.gapByRate(float64(rate), most, away)), most)
}

// gapByRate returns the gap for the peak rate. If the rate or the RPO is unknown, it returns most.
func (p *Partition) gapByRate(measured float64, most int64, away time.Duration) int64 {
	rate, away, isKnown := p.peakRate(measured, away)
	if !isKnown {
		return most
	}
	return gapFor(rate, away, most)
}

// PeakRate returns the most offsets per second that the source is known to have used shortly before the mirror last had all of its records.
func (p *Partition) PeakRate() float64 {
	var measured float32
	if source := p.owner.cfg.Source; source != nil {
		_, measured = source(p.id)
	}
	if p.Err() != nil { // an offline partition may have no log
		return float64(measured)
	}
	rate, _, _ := p.peakRate(float64(measured), p.away())
	return rate
}

// peakRate returns the measured rate, or that of the timestamps in the log if it is higher. measured and away are 0 if they are unknown. In
// that case, the age of the last record stands in for the RPO.
func (p *Partition) peakRate(measured float64, away time.Duration) (rate float64, rpo time.Duration, isKnown bool) {
	end := p.log.EndOffset()
	last, err := p.LastBatch()
	switch {
	case err != nil:
		return measured, away, false
	case last == nil:
		return measured, away, true
	case last.MaxTimestamp() < 0:
		return measured, away, measured != 0 && away != 0
	}
	newest := time.UnixMilli(last.MaxTimestamp())
	if away == 0 {
		away = max(p.now().Sub(newest), 0)
	}
	caughtUp := p.now().Add(-away)
	if measured == 0 && newest.Before(caughtUp) {
		caughtUp = newest // old timestamps do not show that the partition was quiet: they can be those of events
	}
	behind := min(max(newest.Sub(caughtUp), 0), away) // a mirror that lags has got records since
	rate = measured
	for _, window := range rateWindows {
		first, err := p.log.OffsetForTime(caughtUp.Add(-window).UnixMilli(), end)
		if err != nil {
			return rate, away, false
		}
		if first.Offset == kafka.NoOffset {
			break
		}
		used := float64(end - first.Offset)
		if start := p.log.StartOffset(); start > 0 && first.Offset <= start { // the log begins in the middle, and has only a part of the window
			window = min(max(caughtUp.Sub(time.UnixMilli(first.Timestamp)), rateWindows[len(rateWindows)-1]), window)
		}
		rate = max(rate, used/(window+behind).Seconds())
		if used/(rateWindows[len(rateWindows)-1]+behind).Seconds() <= rate {
			break // no shorter window can give more, and each search may read from a bucket
		}
	}
	return rate, away, true
}

// gapFor returns the gap for a partition that uses some offsets per second.
func gapFor(rate float64, away time.Duration, most int64) int64 {
	return int64(min(gapMargin*rate*(away+gapLead).Seconds(), float64(most)))
}

// nextOffset returns the offset for the batch of a producer. A push has counted on the log end. It needs mu.
func (p *Partition) nextOffset(b batch.Batch, entry *meta.Partition) kafka.Offset {
	if b.ProducerID() == pushProducer {
		return p.end()
	}
	return max(p.end(), entry.GapEnd())
}

// markGap uses the last offset of a marked gap, unless the log has passed it. Its marker has no producer, so it ends no transaction.
// It needs mu.
func (p *Partition) markGap(entry meta.Partition, now time.Time) error {
	end := p.end()
	if !entry.Stop.Marked || end >= entry.GapEnd() {
		return nil
	}
	spec := batch.Spec{BaseOffset: entry.GapEnd() - 1, LeaderEpoch: entry.Epoch, ProducerID: kafka.NoProducerID, ProducerEpoch: -1}
	last, err := p.repeatLastRecord(spec)
	if err != nil {
		return err
	}
	if last == nil {
		last = batch.BuildMarker(spec, batch.Abort, 0, now.UnixMilli())
	}
	if err := p.appendAtStop(last, now); err != nil {
		return err
	}
	p.passedGap(end, last)
	return nil
}

// repeatLastRecord returns a batch with a copy of the last record of a table, or nil. It needs mu.
func (p *Partition) repeatLastRecord(spec batch.Spec) (repeated batch.Batch, _ error) {
	isTable, end := p.owner.cfg.RepeatsLastRecord, p.log.EndOffset()
	if isTable == nil || !isTable(p.id.Topic) || end == p.log.StartOffset() {
		return nil, nil
	}
	err := p.log.Scan(end-1, false, func(b batch.Batch) (err error) {
		repeated, err = b.RepeatLast(spec)
		return err
	})
	return repeated, err
}

// passedGap notes that the batch which was just written has left the offsets from end on unused. It needs mu.
func (p *Partition) passedGap(end kafka.Offset, b batch.Batch) {
	// The source's epoch must not reach over the gap, where the source has other records. This fails if a marker has begun the epoch already.
	_ = p.log.RefineEpochs([]kafka.EpochStart{{Epoch: b.LeaderEpoch(), Start: end}})
	p.visible.mu.Lock()
	defer p.visible.mu.Unlock()
	p.visible.gap = meta.OffsetRange{From: end, To: b.BaseOffset()}
}

// gapBeforeTransaction finds visible.gap in the log. It needs mu.
func (p *Partition) gapBeforeTransaction() meta.OffsetRange {
	entry := p.Entry()
	if to := entry.GapEnd(); to > 0 && p.derived.firstOpen() == to {
		if from, err := p.endBelow(to); err == nil { // otherwise, readers get the error
			return meta.OffsetRange{From: from, To: to}
		}
	}
	return meta.OffsetRange{}
}

// ReserveGaps leaves another gap of n offsets in the partitions that are frozen for a failback, whose source has accepted writes again. returned
// has, by partition, the source's end below which it has this cluster's records at their offsets, or 0. The call can be repeated.
func (o *Owner) ReserveGaps(ctx context.Context, topic kafka.TopicID, failback string, returned []kafka.Offset, n int64) error {
	return o.changeEach(ctx, topic, func(p *Partition) *transition {
		return &transition{p: p, mutate: func(now meta.Partition) (meta.Partition, error) {
			if now.Frozen == nil || now.Frozen.Reversal != failback || int(p.id.Partition) >= len(returned) {
				return now, errNothingToDo
			}
			stop := meta.StopPoint{Epoch: kafka.NoEpoch} // of a partition that was added after the failover
			if now.Stop != nil {
				stop = *now.Stop
			}
			size := kafka.Offset(n)
			if least, most := p.gapLimits(); least == n && stop.GapEnd < now.Frozen.End+size { // the last gap was sized for this partition
				size = max(size, min(stop.GapEnd-max(stop.Offset, stop.Returned), kafka.Offset(most)))
			}
			stop.Returned = max(stop.Returned, returned[p.id.Partition])
			stop.GapEnd = max(stop.GapEnd, max(stop.Returned, now.Frozen.End)+size)
			now.Stop = &stop
			return now, nil
		}}
	})
}

// gapMarkersMax limits the markers that PassedGap reads. A stop writes one for each open transaction.
const gapMarkersMax = 10_000

// PassedGap returns the gap of the failover, once the high watermark has reached its end. A consumer anywhere in that range gets the same
// records as one at its end. The range is empty if the gap may have records: a push ignores it, and a second gap lies beyond those of the outage.
func (p *Partition) PassedGap() meta.OffsetRange {
	entry, at := p.Entry(), p.Offsets()
	to := entry.GapEnd()
	if to == 0 || p.Err() != nil || at.HighWatermark < to || at.LogStart > to {
		return meta.OffsetRange{}
	}
	from, markers := max(entry.Stop.Offset, entry.Stop.Returned), 0
	hasRecords := errors.New("the gap may have records")
	err := p.log.Scan(max(from, at.BufferStart()), true, func(b batch.Batch) error {
		markers++
		switch {
		case b.BaseOffset() >= to:
			return errNothingToDo // far enough
		case !b.IsControl() || markers > gapMarkersMax:
			return hasRecords
		}
		return nil
	})
	if err != nil && !errors.Is(err, errNothingToDo) || p.Entry().Generation != entry.Generation {
		return meta.OffsetRange{}
	}
	return meta.OffsetRange{From: from, To: to}
}

package leaders

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/meta"
)

// The gap of a failover counts as one position. Monitors and autoscalers subtract a commit from the end offset, and would take it for lag.

type gapped interface{ PassedGap() meta.OffsetRange }

type passedGap struct {
	meta.OffsetRange
	EndsLog bool `json:",omitempty"` // no record follows
}

var passedGapQuery = Query[*local.Broker, None, passedGap]{"partitions.passed-gap",
	func(_ context.Context, _ *local.Broker, led []Led, _ None) ([]passedGap, error) {
		return Each(led, func(l Led) (gap passedGap) {
			if p, is := l.MirrorPartition.(gapped); is {
				gap.OffsetRange = p.PassedGap()
				gap.EndsLog = l.Offsets().LogEnd == gap.To
			}
			return gap
		}), nil
	}}

type paced interface{ PeakRate() float64 }

var peakRateQuery = Query[*local.Broker, None, float64]{"partitions.peak-rate",
	func(_ context.Context, _ *local.Broker, led []Led, _ None) ([]float64, error) {
		return Each(led, func(l Led) (rate float64) {
			if p, is := l.MirrorPartition.(paced); is {
				rate = p.PeakRate()
			}
			return rate
		}), nil
	}}

// PeakRates returns the offsets per second of mirror partitions, from which a failover sizes their gaps.
func PeakRates(ctx context.Context, b *local.Broker, ranges []Range) (Parts[float64], error) {
	return peakRateQuery.Ask(ctx, b, ranges, None{})
}

// GroupOffset is an offset of a group that SkipGaps can change.
type GroupOffset struct {
	Partition kafka.TopicPartition
	Offset    *kafka.Offset
}

// SkipGaps raises each offset in a gap that the log has passed to the end of that gap. An offset stays if its leader does not answer, which loses
// no record.
func SkipGaps(ctx context.Context, b *local.Broker, list []GroupOffset) {
	eachInGap(ctx, b, list, func(offset *kafka.Offset, gap passedGap) { *offset = gap.To })
}

// SkipUsedGaps is SkipGaps for a failback. If no record follows a gap, a group has read nothing here that is newer than the source's unmirrored
// records. So its offset goes to the start of the gap, from where it reads those in their order.
func SkipUsedGaps(ctx context.Context, b *local.Broker, list []GroupOffset) {
	eachInGap(ctx, b, list, func(offset *kafka.Offset, gap passedGap) {
		*offset = gap.To
		if gap.EndsLog {
			*offset = gap.From
		}
	})
}

// eachInGap finds the offsets that are in a passed gap, or at its end. It asks no broker unless an offset may be there.
func eachInGap(ctx context.Context, b *local.Broker, list []GroupOffset, found func(*kafka.Offset, passedGap)) {
	img := b.Metadata.Image()
	var ranges []Range
	asked := map[kafka.PartitionID]bool{}
	for _, c := range list {
		id := kafka.PartitionID{Topic: img.TopicIDs[c.Partition.Topic], Partition: c.Partition.Partition}
		if !asked[id] && (MayBeInGap(img, c.Partition, *c.Offset) || MayBeInGap(img, c.Partition, *c.Offset-1)) {
			asked[id] = true
			ranges = append(ranges, Range{id.Topic, id.Partition, id.Partition + 1})
		}
	}
	gaps, _ := passedGapQuery.Ask(ctx, b, ranges, None{})
	for _, c := range list {
		if gap := gaps[img.TopicIDs[c.Partition.Topic]][c.Partition.Partition]; gap.To > 0 && gap.From <= *c.Offset && *c.Offset <= gap.To {
			found(c.Offset, gap)
		}
	}
}

// MayBeInGap reports whether an offset is between the stop of a partition and the end of its gap.
func MayBeInGap(img *meta.Image, tp kafka.TopicPartition, offset kafka.Offset) bool {
	entries := img.Partitions[img.TopicIDs[tp.Topic]]
	if entries == nil || tp.Partition < 0 || int(tp.Partition) >= len(entries.List) {
		return false
	}
	entry := &entries.List[tp.Partition]
	return offset < entry.GapEnd() && entry.Stop != nil && offset >= entry.Stop.Offset
}

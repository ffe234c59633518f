package stored

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// The mirror topics of a link with a target are buffers: when the disk fills, their leaders free old records that the target has (rule U1).

// HasFreed reports whether a partition of a topic lacks such records.
func HasFreed(img *meta.Image, topic kafka.TopicID) bool {
	entries := img.Partitions[topic]
	return entries != nil && slices.ContainsFunc(entries.List, func(p meta.Partition) bool { return p.HasFreed() })
}

// FreedOf returns the offsets that a partition has freed.
func FreedOf(img *meta.Image, topic kafka.TopicID, partition int32) (none meta.OffsetRange) {
	if entries := img.Partitions[topic]; entries != nil && int(partition) < len(entries.List) {
		return entries.List[partition].Freed
	}
	return none
}

// LacksOlder reports whether only the Kafkas have the older records of a mirror topic, because it has freed them, or begins at a seam.
func LacksOlder(img *meta.Image, rec *meta.Mirror) bool {
	return rec.Seam != nil || HasFreed(img, rec.Topic)
}

// Compared returns the offset below which a mirror partition may free records. isBuffer is false if it must keep them all, and so gets no limit.
func Compared(img *meta.Image, rec *meta.Mirror, partition int32) (below kafka.Offset, isBuffer bool) {
	target := TargetOf(img, rec.Link)
	if target == nil || !Moves(img, rec, target.ID) || kafka.IsInternal(img.Topics[rec.Topic].Name) {
		return 0, false
	}
	p := img.Pushes[meta.PushID(target.ID, rec.Topic)]
	isPreparing := StageOf(p) == pushplan.Locking || StageOf(p) == pushplan.Checking || StageOf(p) == pushplan.Preparing
	switch {
	case p != nil && !MethodOf(p).KeepsOffsets(): // the places of its groups are found by counting all records
		return 0, false
	case rec.Overlap != nil:
		return 0, true
	case isPreparing || !Running(p) && !Pushed(p):
		return 0, !awaitsComparison(img, rec, p) && !OnTarget(img, rec)
	case p.Error != "", EndedEarly(p): // a Kafka has lost records, and nothing says yet from where on
		return 0, true
	}
	part := PartOf(p, partition)
	below = part.Local
	if entries := img.Partitions[rec.Topic]; entries != nil && int(partition) < len(entries.List) {
		if to, isTruncated := entries.List[partition].TruncatedTo(part.Truncations); isTruncated {
			below = min(below, to)
		}
	}
	if forOthers := Unpushed(img, kafka.PartitionID{Topic: rec.Topic, Partition: partition}); forOthers != kafka.NoOffset {
		below = min(below, forOthers)
	}
	return below, true
}

// NoteUnfetched lowers the offset from which the source has records of a partition that neither hawser nor the target has.
func NoteUnfetched(rec *meta.Mirror, partition int32, from kafka.Offset) (isChanged bool) {
	if old, is := UnfetchedFrom(rec, partition); is && old <= from {
		return false
	}
	missing := max(int(partition)+1-len(rec.Unfetched), 0)
	rec.Unfetched = slices.Concat(rec.Unfetched, slices.Repeat([]kafka.Offset{kafka.NoOffset}, missing))
	rec.Unfetched[partition] = from
	return true
}

// UnfetchedFrom returns that offset. The repair of a failover must begin there.
func UnfetchedFrom(rec *meta.Mirror, partition int32) (_ kafka.Offset, lacksFreed bool) {
	if int(partition) >= len(rec.Unfetched) {
		return 0, false
	}
	return rec.Unfetched[partition], rec.Unfetched[partition] != kafka.NoOffset
}

// LastRefillMs returns when a buffer of a topic has last begun again, or 0. Such a topic is known not to fit.
func LastRefillMs(img *meta.Image, topic kafka.TopicID) (ms int64) {
	for _, p := range cmp.Or(img.Partitions[topic], &meta.Partitions{}).List {
		ms = max(ms, p.RefilledMs)
	}
	return ms
}

// AwaitsPush reports whether the target takes no records of a mirror topic, because its push has not begun, has ended, or waits for a
// new copy.
func AwaitsPush(img *meta.Image, rec *meta.Mirror) bool {
	target := TargetOf(img, rec.Link)
	return target != nil && (rec.Overlap != nil || !Running(img.Pushes[meta.PushID(target.ID, rec.Topic)]))
}

// awaitsComparison reports whether the target has the topic already, so that hawser must first mirror all of it up to the target's end.
// The comparison with the standby of a pair asks for its room by itself, so the limit holds while that Kafka is down.
func awaitsComparison(img *meta.Image, rec *meta.Mirror, p *meta.Push) bool {
	link := img.Links[rec.Link]
	isContinued := Running(p) && p.Merged().Continued || CopyOn(link, rec.SourceTopic) != nil
	isReturning := IsHidden(link) || ReturnRuns(ReturnOf(img, rec.Link, rec.SourceTopic))
	return isContinued && !IsPair(link) || isReturning
}

// BufferStart returns the offset at which hawser's copy of a whole topic begins in a partition, or 0 if it lacks nothing.
func (a Aside) BufferStart(img *meta.Image, partition int32) kafka.Offset {
	return max(SeamStart(a.Whole.Mirror.Seam, partition), FreedOf(img, a.Topic.ID, partition).To)
}

// EarlierRetention returns the configs that hawser has turned off on the Kafka which keeps a deleted topic. nil stands for the default.
func (a Aside) EarlierRetention() map[string]*string {
	values := map[string]*string{}
	if !a.OnlyOnKafka {
		return values
	}
	for _, key := range []string{configplan.RetentionMs, configplan.RetentionBytes} {
		values[key] = nil
		if value, has := a.Topic.Configs[key]; has {
			values[key] = &value
		}
	}
	return values
}

// KeepsNameOnStandby reports whether the standby has a deleted topic that does not fit on hawser, in the place of its successor (rule U7).
func (a Aside) KeepsNameOnStandby(img *meta.Image) bool {
	return a.OnlyOnKafka && a.LacksHistory(img) && a.WaitingPush(img) != nil && img.Mirrors[img.TopicIDs[a.Name]] != nil
}

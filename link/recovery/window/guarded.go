package window

import (
	"math"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// Guarded reports whether a topic keeps what its source deletes early (rule L2).
func Guarded(img *meta.Image, id kafka.TopicID) bool {
	return SavesLostEnd(img, id) && settings.Protecting(img.Links[img.Mirrors[id].Link])
}

// SavesLostEnd reports whether a mirror topic saves the last records that its source loses (rule L1). It has their last copy then, so that holds
// for every link, except the hidden ones that only serve the return of a move. A restore saves by itself what it removes.
func SavesLostEnd(img *meta.Image, id kafka.TopicID) bool {
	rec, topic := img.Mirrors[id], img.Topics[id]
	if rec == nil || topic == nil || img.Links[rec.Link] == nil || !img.Links[rec.Link].ReturnOf.IsZero() {
		return false
	}
	state := stored.NewMirror(rec, topic).State
	ofApplication := !kafka.IsInternal(topic.Name) && !topicplan.ServiceTopic(rec.SourceTopic)
	return ofApplication && state.Live() && state != mirror.PendingRestore
}

// guard returns the limits of a guarded partition from those of its window. What was released after a wait does not wait for the window again.
func guard(img *meta.Image, id kafka.PartitionID, kept partition.Kept) partition.Kept {
	rec := img.Mirrors[id.Topic]
	if settings.Window(img.Links[rec.Link]) == 0 {
		kept = partition.Kept{Start: math.MaxInt64, Floor: math.MaxInt64}
	}
	if entries := img.Partitions[id.Topic]; entries != nil && int(id.Partition) < len(entries.List) {
		kept.Start = max(kept.Start, meta.MarkedOffset(rec.Released, id.Partition, entries.List[id.Partition].Truncations))
		kept.Start = max(kept.Start, afterLongOutage(img.Links[rec.Link], entries.List[id.Partition]))
	}
	kept.Guarded = true
	return kept
}

// afterLongOutage returns where a partition of a pair has gone on after many offsets had expired on the source, or 0. A pair cannot return to an
// earlier time, and its standby gets a new copy only if hawser's log begins after those offsets. So the window keeps nothing before them.
func afterLongOutage(link *meta.Link, entry meta.Partition) (start kafka.Offset) {
	for _, j := range entry.Jumps {
		if stored.IsPair(link) && j.To-j.From >= pushplan.ManyPurged {
			start = j.To
		}
	}
	return start
}

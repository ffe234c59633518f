package partition

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// freedMarkersKept is small, because all partitions of a topic share one record. The time of the last marker already covers most transactions.
const freedMarkersKept = 12

// markersFreedAt returns the entry's FreedMarkers for a new buffer start. A cut could otherwise not tell a freed marker from one that has not
// arrived yet (rule U8).
func (p *Partition) markersFreedAt(start kafka.Offset) ([]meta.FreedMarker, error) {
	list := slices.Clone(p.Entry().FreedMarkers)
	if !slices.ContainsFunc(p.Producers(), Producer.Transactional) {
		return list, nil
	}
	err := p.ScanHeaders(p.Offsets().BufferStart(), start, func(b batch.Batch) error {
		list = withFreedBatch(list, b)
		return nil
	})
	return list, err
}

// withFreedBatch keeps three entries for a producer: its open transaction, its last commit with records, and its last other marker.
func withFreedBatch(list []meta.FreedMarker, b batch.Batch) []meta.FreedMarker {
	marker, _, isMarker := b.Marker()
	if !b.IsTransactional() || b.IsControl() && !isMarker {
		return list
	}
	open := meta.FreedMarker{Producer: b.ProducerID(), HasRecords: true}
	next := open
	if isMarker {
		next.AtMs, next.HasRecords = b.MaxTimestamp(), marker == batch.Commit && slices.Contains(list, open)
	}
	list = slices.DeleteFunc(list, func(old meta.FreedMarker) bool {
		isReplaced := isMarker && old.Producer == next.Producer && old.HasRecords == next.HasRecords
		return old == open || isReplaced
	})
	if len(list) >= freedMarkersKept { // a marker without records matters least, because any later one tells the time too
		oldest := max(slices.IndexFunc(list, func(m meta.FreedMarker) bool { return !m.HasRecords }), 0)
		list = slices.Delete(list, oldest, oldest+1)
	}
	return append(list, next)
}

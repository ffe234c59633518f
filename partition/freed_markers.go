package partition

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// freedMarkersKept is small, because all partitions of a topic share one record. The time of the last marker already covers most transactions.
const freedMarkersKept = 4

// markersFreedAt returns the entry's FreedMarkers for a new buffer start. A cut could otherwise not tell a freed marker from one that has not
// arrived yet (rule U8).
func (p *Partition) markersFreedAt(start kafka.Offset) ([]meta.FreedMarker, error) {
	list := slices.Clone(p.Entry().FreedMarkers)
	if !slices.ContainsFunc(p.Producers(), Producer.Transactional) {
		return list, nil
	}
	err := p.ScanHeaders(p.Offsets().BufferStart(), start, func(b batch.Batch) error {
		if _, _, isMarker := b.Marker(); isMarker {
			list = append(list[max(len(list)+1-freedMarkersKept, 0):], meta.FreedMarker{Producer: b.ProducerID(), AtMs: b.MaxTimestamp()})
		}
		return nil
	})
	return list, err
}

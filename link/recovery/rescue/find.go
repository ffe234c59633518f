package rescue

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// Find returns the records that a source partition lacks whose leader epochs cannot be trusted, as after a restore. It compares batches, and
// halves the range each time. The tail is empty if the source has them all. theirs is nil if it has no such partition.
func (p Partition) Find(ctx context.Context, log *partition.Partition, theirs source.Partition) (meta.Tail, error) {
	var cut kafka.Offset
	if theirs != nil {
		var err error
		if cut, err = shared(log, theirs); err != nil {
			return meta.Tail{}, err
		}
	}
	return p.outline(ctx, log, cut), ctx.Err()
}

// shared returns the exclusive end of the common history. In a compacted topic, it can be too low.
func shared(log *partition.Partition, theirs source.Partition) (kafka.Offset, error) {
	bounds, err := theirs.Bounds()
	if err != nil {
		return 0, err
	}
	at := log.Offsets()
	high := min(at.LogEnd, bounds.High)
	for low := max(at.BufferStart(), bounds.Start); low < high; {
		middle := low + (high-low)/2
		switch same, err := sameFrom(log, theirs, middle); {
		case err != nil:
			return 0, err
		case same:
			low = middle + 1
		default:
			high = middle
		}
	}
	if high == at.FreedTo && high < bounds.High { // the logs have parted somewhere among the freed records
		return min(high, max(at.LogStart, bounds.Start)), nil
	}
	return high, nil
}

// sameFrom reports whether the mirror has the first batch of the source at or after an offset.
func sameFrom(log *partition.Partition, theirs source.Partition, offset kafka.Offset) (bool, error) {
	read, _, err := theirs.Fetch(offset, kafka.ReadUncommitted)
	if err != nil || len(read) < batch.HeaderSize {
		return false, err
	}
	other := batch.Batch(read)
	if other.BaseOffset() >= log.Offsets().LogEnd {
		return false, nil
	}
	own, err := log.HeaderAt(max(offset, other.BaseOffset()))
	return own != nil && fetchplan.Compare(own, other) != fetchplan.OtherBatch, err
}

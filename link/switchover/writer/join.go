package writer

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/errcode"
)

// Kafka replicates one request of a connection at a time, and each old batch costs a round trip. So neighbors are sent as one batch. Rule F1
// holds with any borders, because sequence numbers count records.

const (
	// joinedBytes limits a joined batch of new records. One of old records can have a whole page.
	joinedBytes = 256 << 10
	// decodedBytes limits the memory for the records that are being joined. Each needs recordBytes beside its content.
	decodedBytes, recordBytes = 2 << 20, 96
)

// joinLimit returns the size in bytes up to which a batch is joined with others. A fetch ends with a part of a batch, which is read again. So new
// batches stay much smaller than the partition's share of memory.
func (r *round) joinLimit(b batch.Batch, share int) int {
	limit := min(r.rec.Target.BatchMax, pageBytes) / 4 * 3 // longer deltas make the records grow
	if !r.isOld(b) {
		limit = min(limit, joinedBytes, share/8)
	}
	worthless := len(b) >= keptBytes && !r.isOld(b)
	if worthless || b.BaseOffset() < r.Pushed.Local {
		return 0
	}
	return limit >> (2 * r.tooLarge)
}

// joinNeighbors returns the same records in fewer batches.
func (r *round) joinNeighbors(list []batch.Batch) (out []batch.Batch, _ error) {
	share, err := r.remote.Share()
	if err != nil {
		return nil, err
	}
	held := cap(r.room)
	for len(list) > 0 {
		n, size := 1, len(list[0])
		for ; n < len(list); n++ {
			last, next := list[n-1], list[n]
			size += len(next)
			adjoins := next.BaseOffset() == last.NextOffset() && next.Codec() == last.Codec()
			if !adjoins || size > min(r.joinLimit(last, share), r.joinLimit(next, share)) {
				break
			}
		}
		b := list[0]
		if n > 1 {
			if b, n, err = joinFirst(list[:n]); err != nil {
				return nil, errcode.Local(err)
			}
			held += len(b)
		}
		out = append(out, b)
		list = list[n:]
	}
	r.remote.Hold(held)
	return out, nil
}

// joinFirst makes one batch of the first n batches of a list.
func joinFirst(list []batch.Batch) (b batch.Batch, n int, err error) {
	var records []batch.Record
	for size := 0; n < len(list) && size < decodedBytes; n++ {
		for record, err := range list[n].Records(plainMax) {
			if err != nil {
				return nil, 0, err
			}
			records = append(records, record)
			size += recordBytes + sizeOf(record)
		}
	}
	b, err = batch.Build(batch.Spec{BaseOffset: records[0].Offset, Codec: list[0].Codec(), ProducerID: kafka.NoProducerID, ProducerEpoch: -1,
		BaseSequence: -1}, records)
	return b, n, err
}

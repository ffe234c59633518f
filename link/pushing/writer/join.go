package writer

import (
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/stored"
)

// Kafka replicates one request of a connection at a time, and each old batch costs a round trip. So neighbors are sent as one batch. Rule F1
// holds with any borders, because sequence numbers count records. For compressed batches, pushplan.JoinChoice says whether that is worth its CPU time.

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
	if worthless || r.keepsBorders(b) || b.BaseOffset() < r.Pushed.Local {
		return 0
	}
	return limit >> (2 * r.tooLarge)
}

// keepsBorders reports whether a share group may still get records of a batch. Kafka hands those out by whole batches (rule F33).
func (r *round) keepsBorders(b batch.Batch) bool {
	start, isQueue := r.unfinished[r.partition]
	return isQueue && b.NextOffset() > start
}

// nextRuns returns what to send for the first n batches of a list, from an offset on.
func (r *round) nextRuns(list []batch.Batch, from kafka.Offset, share int) (runs []batch.Batch, n int, err error) {
	b, n, err := r.joinNeighbors(list, share)
	if err == nil {
		runs, err = b.Runs(from, r.rec.Target.BatchMax, plainMax)
	}
	if err != nil {
		return nil, 0, errcode.Local(err)
	}
	return runs, n, r.checkSizes(runs...)
}

// joinNeighbors returns the first n batches of a list as one.
func (r *round) joinNeighbors(list []batch.Batch, share int) (b batch.Batch, n int, err error) {
	b, r.unjoined = list[0], 0
	limit := func(b batch.Batch) int { return r.joinLimit(b, share) }
	if stored.FillStep(r.rec).Open() || adjoining(list[:min(len(list), 2)], limit) == 1 { // after fillers, each batch is a try to begin a segment
		return b, 1, nil
	}
	if b.Codec() != batch.CodecNone && b.IsPlain() && !r.joins.Joins(r.until) {
		// A trip that an append begins often has one partition, which pays for the round trip of each old batch alone. That would speak for joining,
		// although a partition that falls behind goes on in the coordinator's rounds, where all share their round trips. So it does not count.
		if r.byAppend && r.isOld(b) {
			return b, 1, nil
		}
		if r.costs == nil {
			r.costs = &r.leader.runOf(r.rec).costs
		}
		r.unjoined, err = r.costs.of(list, r.leader.Broker.Now)
		return b, 1, err
	}
	if r.joined == 0 {
		r.joinedSince = r.leader.Broker.Now()
	}
	b, n, err = joinFirst(list[:adjoining(list, limit)])
	r.joined += n
	return b, n, err
}

// noteLanded tells the choice what the last batch has taken.
func (r *round) noteLanded() {
	switch {
	case r.unjoined > 0:
		r.sent.unjoined++
		r.joins.Note(r.until, r.remote.Waited(), r.unjoined)
	case r.joined > 0 && r.peers > 0 && r.sent.markerRuns == 0:
		written := r.leader.Broker.Now().Sub(r.joinedSince) / time.Duration(r.joined*r.peers)
		r.joins.NoteJoined(r.until, written*4/3) // the comparison is still to come
	}
}

// adjoining returns how many batches at the start of a list can be one, within the limit of each.
func adjoining(list []batch.Batch, limit func(batch.Batch) int) (n int) {
	size := len(list[0])
	for n = 1; n < len(list); n++ {
		last, next := list[n-1], list[n]
		size += len(next)
		adjoins := next.BaseOffset() == last.NextOffset() && next.Codec() == last.Codec()
		if !adjoins || size > min(limit(last), limit(next)) {
			break
		}
	}
	return n
}

// joinFirst makes one batch of the first n batches of a list.
func joinFirst(list []batch.Batch) (b batch.Batch, n int, err error) {
	records := make([]batch.Record, 0, min(max(list[len(list)-1].NextOffset()-list[0].BaseOffset(), 0), decodedBytes/recordBytes/2))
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
		BaseSequence: -1, Quick: len(list[0]) < keptBytes}, records) // small batches still shrink together
	return b, n, err
}

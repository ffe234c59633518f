package rescue

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// lookBack is how many offsets before a cut are searched for the records of transactions whose COMMIT marker is lost.
const lookBack = 100_000

// outline returns what a truncation to cut removes, without reading the log.
func (p Partition) outline(ctx context.Context, log *partition.Partition, cut kafka.Offset) meta.Tail {
	at := log.Offsets()
	tail := meta.Tail{Partition: p.ID.Partition, AtMs: p.Broker.Now().UnixMilli(), Generation: at.Generation, Cut: max(cut, at.LogStart), End: at.LogEnd}
	tail.From = tail.Cut
	tail.Before = p.before(ctx, log, cut)
	rec := p.Broker.Metadata.Image().Mirrors[p.ID.Topic]
	lacksOlder := rec != nil && rec.Spared != nil || log.SourceStart() > max(at.LogStart, log.Released())
	if cut < log.CleanedTo() && lacksOlder { // the truncation empties the log (rule T2)
		tail.From = at.LogStart
	}
	tail.Records = int64(tail.End - tail.Cut)
	return tail
}

// measure counts the records of a tail, and extends it to whole batches and transactions. matters is false if no record depends on it.
func measure(log *partition.Partition, tail meta.Tail) (_ meta.Tail, matters bool, _ error) {
	type transaction struct {
		first   kafka.Offset
		records int64
	}
	open := map[kafka.ProducerID]transaction{} // as far as they lie before the cut
	end := tail.End
	tail.Records = 0
	err := log.ScanHeaders(max(tail.Cut-lookBack, log.Offsets().BufferStart()), end, func(b batch.Batch) error {
		lost := b.NextOffset() > tail.Cut
		txn, begun := open[b.ProducerID()]
		tail.End = b.NextOffset()
		switch {
		case b.IsControl():
			if marker, _, is := b.Marker(); is && marker == batch.Commit && begun && lost { // the source may abort it now
				tail.From = min(tail.From, txn.first)
				tail.Records += txn.records
			}
			delete(open, b.ProducerID())
		case lost:
			tail.From = min(tail.From, b.BaseOffset())
			tail.Records += int64(b.Count())
		case b.IsTransactional():
			if !begun {
				txn.first = b.BaseOffset()
			}
			txn.records += int64(b.Count())
			open[b.ProducerID()] = txn
		}
		return nil
	})
	tail.From = max(tail.From, log.Offsets().BufferStart())
	return tail, tail.Records > 0 || tail.From < tail.Cut, err
}

package writer

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// original is a partition whose bytes a staging topic is about to replace. It makes sure that none of its records is lost by that (rule F6).
type original struct {
	log       log
	part      pushplan.PushPart
	method    pushplan.Method
	compacted bool
}

func (l *Leader) originalIn(rec *meta.Push, partition int32, log log) *original {
	topic := l.Broker.Metadata.Image().Topics[rec.Topic]
	return &original{log, stored.PartOf(rec, partition), stored.MethodOf(rec), topic != nil && configplan.Compacts(topic.Configs["cleanup.policy"])}
}

// admit reports whether batches of the source may be staged next. First it stages the records below deleted, until it has had enough.
func (o *original) admit(ctx context.Context, staging leaders.Led, read batch.Batches, deleted kafka.Offset, enough func() bool) (bool, error) {
	if err := o.check(ctx, read); err != nil {
		return false, err
	}
	if at := staging.Offsets(); read != nil && at.LogEnd > at.LogStart && batch.Batch(read).BaseOffset() < at.LogEnd &&
		batch.Batch(read).NextOffset() > at.LogEnd {
		return false, errPushedLost(batch.Batch(read).BaseOffset()) // it had another batch there
	}
	for more := true; more; more = !enough() {
		if some, err := o.keep(ctx, staging, deleted); !some || err != nil {
			return err == nil, err
		}
	}
	return false, nil
}

// check returns an error if the source has other records where the push has written.
func (o *original) check(ctx context.Context, read batch.Batches) error {
	for b, err := range read.All() {
		if err != nil {
			return err
		}
		from, to := max(b.BaseOffset(), o.part.Base), min(b.NextOffset(), o.part.Target)
		if from >= to || b.ProducerID() == pushplan.PushProducer || b.IsControl() || b.Count() == 0 {
			continue
		}
		if o.method.KeepsOffsets() { // an aborted transaction can have used up offsets without a record
			if from, err = ours(ctx, o.log, from, to).First(); err != nil {
				return err
			}
		}
		if from != kafka.NoOffset {
			return errPushedLost(from)
		}
	}
	return nil
}

// keep stages the next records of the original below an offset, because the source has deleted them. It reports whether there were any.
func (o *original) keep(ctx context.Context, staging leaders.Led, below kafka.Offset) (some bool, _ error) {
	at := o.log.Offsets()
	below = min(below, o.part.Same(o.method), at.LastStable)
	for from := max(staging.Offsets().LogEnd, at.LogStart); from < below && !plant.On("deleted-records-dropped"); {
		kept, next, err := o.committed(from, below)
		if err != nil {
			return false, errcode.Local(err)
		}
		if len(kept) > 0 {
			epoch := o.epochFor(staging)
			for _, b := range kept {
				b.SetLeaderEpoch(epoch)
			}
			return true, storeFetched(ctx, staging, batch.Batches(slices.Concat(kept...)))
		}
		if next <= from {
			return false, errMoving
		}
		from = next
	}
	return false, nil
}

// epochFor returns the last epoch of the source in the new log. Its next batch can have the same one.
func (o *original) epochFor(staging leaders.Led) (epoch kafka.LeaderEpoch) {
	if staged := staging.Epochs(); len(staged) > 0 {
		return staged[len(staged)-1].Epoch
	}
	for _, e := range o.log.Epochs() {
		if e.Start < o.part.Cut {
			epoch = e.Epoch
		}
	}
	return epoch
}

// committed reads one page of a range. Records lose their transaction, whose marker may be in the part that the source replaces. Markers stay,
// because they may end a transaction from before the range.
func (o *original) committed(from, to kafka.Offset) (kept []batch.Batch, next kafka.Offset, _ error) {
	var read []byte
	page, err := readPage(o.log, from, &read)
	if err != nil {
		return nil, 0, err
	}
	for b, err := range batch.Batches(read).All() {
		if err != nil || b.BaseOffset() >= to {
			return kept, page.Next, err
		}
		if b.IsControl() {
			kept = append(kept, b)
		}
		if len(page.Batches) == 0 || page.Batches[0].BaseOffset() != b.BaseOffset() {
			continue
		}
		page.Batches = page.Batches[1:]
		if b, err = plainPart(b, from, to); err != nil {
			return nil, 0, err
		}
		if b != nil {
			kept = append(kept, b)
		}
	}
	return kept, page.Next, nil
}

// plainPart returns the records of a batch that are in a range, outside of any transaction. It returns nil if there are none.
func plainPart(b batch.Batch, from, to kafka.Offset) (batch.Batch, error) {
	if !b.IsTransactional() && b.BaseOffset() >= from && b.NextOffset() <= to {
		return b, nil
	}
	var records []batch.Record
	for record, err := range b.Records(plainMax) {
		if err != nil {
			return nil, err
		}
		if record.Offset >= from && record.Offset < to {
			records = append(records, record)
		}
	}
	if len(records) == 0 {
		return nil, nil
	}
	return batch.Build(batch.Spec{BaseOffset: records[0].Offset, Codec: b.Codec(), ProducerID: kafka.NoProducerID, ProducerEpoch: -1,
		BaseSequence: -1}, records)
}

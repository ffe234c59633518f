package replay

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// Each batch is stored as pending before it is sent, and has a producer ID of its own. So a later command finds
// it in the live partition, and that partition refuses a second copy, also one that arrives late.

const (
	// firstProducer begins the producer IDs of replays, above those of pushes and their markers.
	firstProducer = pushplan.PushProducer + 1<<61
	// batchBytes limits a batch before compression, unless it has only one record.
	batchBytes = 512 << 10
)

// producerOf returns the ID of a pending batch that was stored without one.
func producerOf(rec meta.Replay, done meta.ReplayMark) kafka.ProducerID {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %d %v", rec.Topic, rec.Partition, done.Next, done.Last))
	return firstProducer + kafka.ProducerID(binary.BigEndian.Uint64(sum[:])>>4)
}

// writer is the state of a partitionRun that writes.
type writer struct {
	stored meta.Replay // as in the metadata, if it exists
	exists bool
	// done is how far the batches have landed, while stored still has the last one as pending.
	done *meta.ReplayMark
	// again is the end of a pending batch that was not found. It may still arrive, so it is sent with the same records. 0 for none.
	again kafka.Offset

	codec batch.Codec
	last  meta.Fingerprint
	size  int
	limit int
}

func (w *writer) mark() meta.ReplayMark { return *cmp.Or(w.done, &w.stored.Done) }

var errRaced = errors.New("another replay of the topic is running. Run the command again when that has ended")

// store replaces a record, unless another command has changed it.
func (p *partitionRun) store(before *meta.Replay, next meta.Replay) error {
	return p.Broker.Metadata.Update(p.ctx, func(img *meta.Image) ([]meta.Change, error) {
		switch now := img.Replays[next.ID()]; {
		case reflect.DeepEqual(now, &next):
			return nil, nil
		case !reflect.DeepEqual(now, before):
			return nil, errRaced
		}
		return append(p.earlier.beside(next.Done), meta.PutReplay(next)), nil
	})
}

func (p *partitionRun) storeOwn(done meta.ReplayMark, pending *meta.ReplayBatch) error {
	return p.change(func(r *meta.Replay) {
		r.Done = done
		r.Pending = pending
	})
}

// change stores the record of this origin.
func (p *partitionRun) change(how func(*meta.Replay)) error {
	next, before := p.stored, &p.stored
	how(&next)
	if !p.exists {
		before = nil
	}
	if err := p.store(before, next); err != nil {
		return err
	}
	p.stored, p.exists, p.done = next, true, nil
	return nil
}

// settle finds out whether the pending batch of an earlier command has landed. A batch of another origin that has not is left pending.
func (p *partitionRun) settle(rec *meta.Replay, own bool) error {
	if err := p.openLive(); err != nil {
		return err
	}
	before, pending := *rec, *rec.Pending
	landed, searched, err := p.search(*rec)
	switch {
	case landed:
		rec.Done, rec.Pending = pending.Done, nil
	case err != nil && !errors.Is(err, errTime):
		return err
	case pending.OnSource == p.job.OnSource:
		pending.LiveEnd = max(pending.LiveEnd, searched) // so that the next command continues the search
		rec.Pending = &pending
	}
	if own && !landed {
		p.again = pending.Done.Next
	}
	if p.writes() {
		return cmp.Or(p.store(&before, *rec), err)
	}
	return err
}

// search looks for a pending batch in the live partition.
func (p *partitionRun) search(rec meta.Replay) (landed bool, end kafka.Offset, err error) {
	pending := rec.Pending
	if plant.On("replayed-batch-not-searched") {
		return false, pending.LiveEnd, nil
	}
	// A failback gives the records another producer, and may give them other offsets.
	returned := p.job.OnSource && !pending.OnSource
	from, producer := pending.LiveEnd, cmp.Or(pending.Producer, producerOf(rec, pending.Done))
	var last *batch.Record
	if returned {
		from = min(from, rec.From)
		if last, err = p.recordBefore(cmp.Or(pending.Written, pending.Done.Next), *pending); err != nil {
			return false, from, err
		}
	}
	end, err = p.live.scan(from, noEnd, func(b batch.Batch) bool {
		landed = b.ProducerID() == producer
		if last != nil && b.ProducerID() == pushplan.PushProducer {
			records, _ := recordsOf(b) // the failback has compared them
			landed = slices.ContainsFunc(records, func(r batch.Record) bool {
				return same(r, *last) || p.job.topic.Configs["message.timestamp.type"] == "LogAppendTime" && sameContent(r, *last)
			})
		}
		return !landed
	})
	// A batch of a repair may have had only held-back records. Its keys keep a second copy from doing harm.
	if !landed && err == nil && pending.Producer == 0 && (p.live.Start > pending.LiveEnd || returned && last == nil) {
		p.warn("an earlier replay was interrupted, and it is too late to find out whether it has written the offsets %d to %d. They count as "+
			"replayed.", rec.Done.Next, pending.Done.Next-1)
		landed = true
	}
	return landed, end, err
}

// recordBefore returns the last record of a batch, or nil if the origin does not have it.
func (p *partitionRun) recordBefore(next kafka.Offset, of meta.ReplayBatch) (last *batch.Record, _ error) {
	var failed error
	_, err := p.origin.scan(next-1, next, func(b batch.Batch) bool {
		var records []batch.Record
		records, failed = recordsOf(b)
		if n := countBelow(records, next); n > 0 && (of.Written > 0 || fingerprint(b) == of.Done.Last) {
			last = &records[n-1]
		}
		return false
	})
	return last, cmp.Or(err, failed)
}

// batchLimit is in bytes, before compression.
func (p *partitionRun) batchLimit() int {
	if p.limit == 0 {
		most, err := strconv.Atoi(p.job.topic.Configs["max.message.bytes"])
		if err != nil {
			most = batchBytes
		}
		p.limit = max(min(most*3/4-batch.HeaderSize, batchBytes), 1) // compression can add some bytes
	}
	return p.limit
}

// full reports whether a record must begin a new batch.
func (p *partitionRun) full(record batch.Record) bool {
	if p.again > 0 {
		return record.Offset >= p.again
	}
	return p.size+sizeOf(record) > p.batchLimit()
}

// build gives records consecutive offsets, and encodes them.
func build(spec batch.Spec, records []batch.Record) (batch.Batch, error) {
	for i := range records {
		records[i].Offset = spec.BaseOffset + kafka.Offset(i)
	}
	return batch.Build(spec, records)
}

package writer

import (
	"math"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// The part of the writer that uses up holes with fillers. Each offset has a sequence number then, so batches need not wait for each other.

// keptBytes is the size from which a batch without holes keeps its bytes. Smaller ones are joined.
const keptBytes = 16 << 10

// goal returns the offset up to which the round writes.
func (r *round) goal() kafka.Offset {
	stable := r.log.Offsets().LastStable
	if at, isHeld := r.heldAt(); isHeld { // after the offset, so that a failover which has not begun yet has all records below it
		stable = min(stable, at)
	}
	if step := stored.FillStep(r.rec); step.Open() {
		return min(stable, r.filled.Limit(step))
	}
	return stable
}

// fills reports whether the next hole gets a filler.
func (r *round) fills() bool { return stored.FillStep(r.rec).Open() && r.Pushed.Local < r.filled.To }

// sequenceAt returns the sequence number of an offset below FillPart.To, where all earlier ones have had one.
func sequenceAt(offset kafka.Offset) int32 { return int32(offset & math.MaxInt32) }

// passFillers makes a comparison pass over records without a key below an offset. The cleaner also removes those that applications have written.
// found gets the offsets of those on the target.
func passFillers(v *compare.Visible, below kafka.Offset, found func(kafka.Offset)) {
	v.Ours.Filler = func(_ batch.Batch, record batch.Record) bool { return record.Key == nil && record.Offset < below }
	v.Theirs.Filler = func(b batch.Batch, record batch.Record) bool {
		is := record.Key == nil && record.Offset < below && b.ProducerID() == pushplan.PushProducer
		if is {
			found(record.Offset)
		}
		return is
	}
}

// joined has the records for the next batch.
type joined struct {
	records []batch.Record
	codec   batch.Codec // of the first one. Consumers may not be able to read another
	bytes   int         // decompressed, with the fillers
	limit   int
}

// writeFilled appends the records of a page below FillPart.To. It can stop early, when the round's time is over.
func (r *round) writeFilled(page compare.Page) error {
	share, err := r.remote.Share()
	if err != nil {
		return err
	}
	from, to := r.Pushed.Local, min(page.Next, r.filled.To)
	j := &joined{limit: min(r.rec.Target.BatchMax/4*3, max(share, keptBytes), 1<<20)} // snappy can add a sixth
	for _, b := range page.Batches {
		if b.BaseOffset() >= to {
			break
		}
		if r.Pushed.Local > from && r.enough() {
			return r.flush(j)
		}
		add := r.join
		if r.keepsBorders(b) {
			add = r.joinAlone
		}
		if b.IsPlain() && len(b) >= keptBytes && len(b) <= r.rec.Target.BatchMax && b.BaseOffset() >= r.Pushed.Local && b.NextOffset() <= to {
			add = r.keep
		}
		if done, err := add(j, b, to); !done {
			return err
		}
	}
	_, err = r.fillTo(j, to)
	return err
}

// keep sends a batch as it is.
func (r *round) keep(j *joined, b batch.Batch, _ kafka.Offset) (done bool, _ error) {
	if done, err := r.fillTo(j, b.BaseOffset()); !done {
		return false, err
	}
	r.noteTime(b.MaxTimestamp())
	err := r.append(b)
	return err == nil, err
}

// joinAlone is join for a batch whose records must not share one with others.
func (r *round) joinAlone(j *joined, b batch.Batch, below kafka.Offset) (done bool, _ error) {
	if err := r.flush(j); err != nil {
		return false, err
	}
	return r.join(j, b, below)
}

// join adds the records of a batch below an offset, and sends what does not fit.
func (r *round) join(j *joined, b batch.Batch, below kafka.Offset) (done bool, _ error) {
	for record, err := range b.Records(plainMax) {
		if err != nil {
			return false, errcode.Local(err)
		}
		next := r.Pushed.Local
		if n := len(j.records); n > 0 {
			next = j.records[n-1].Offset + 1
		}
		if record.Offset < next || record.Offset >= below {
			continue
		}
		holes, size := int(min(record.Offset-next, moveplan.OwnBatchHoles)), sizeOf(record)
		// A full segment ends before any batch. So records that are ahead get a small one of their own, which is unlikely to be that.
		isApart := r.filled.IsAhead(record.Timestamp) != (len(j.records) > 0 && r.filled.IsAhead(j.records[0].Timestamp))
		if isApart || holes == moveplan.OwnBatchHoles || size+holes*batch.FillerBytes > j.limit {
			if done, err := r.fillTo(j, record.Offset); !done {
				return false, err
			}
			holes = 0
		}
		size += holes * batch.FillerBytes
		if j.bytes+size > j.limit {
			if err := r.flush(j); err != nil {
				return false, err
			}
		}
		if len(j.records) == 0 {
			j.codec = b.Codec()
		}
		j.records, j.bytes = append(j.records, record), j.bytes+size
	}
	return true, nil
}

// sizeOf returns at least the encoded size of a record.
func sizeOf(record batch.Record) int {
	const fields, headerFields = 32, 10
	size := fields + len(record.Key) + len(record.Value)
	for _, h := range record.Headers {
		size += headerFields + len(h.Key) + len(h.Value)
	}
	return size
}

func (r *round) flush(j *joined) error {
	if len(j.records) == 0 {
		return nil
	}
	hasFillers := j.records[len(j.records)-1].Offset-r.Pushed.Local >= kafka.Offset(len(j.records))
	if hasFillers && j.codec == batch.CodecNone { // a filler would take 9 bytes, and every client can read gzip
		j.codec = batch.CodecGzip
	}
	b, err := batch.Filled(r.Pushed.Local, j.records, j.codec)
	if err != nil {
		return errcode.Local(err)
	}
	if err := r.checkSizes(b); err != nil {
		return err
	}
	r.noteTime(j.records[len(j.records)-1].Timestamp)
	j.records, j.bytes = j.records[:0], 0
	return r.append(b)
}

// noteTime keeps the timestamp of a record for the fillers after it.
func (r *round) noteTime(ms int64) {
	if !r.filled.IsAhead(ms) {
		r.lastMs = &ms
	}
}

// fillTo sends the joined records, and uses up the offsets after them. These fillers get the timestamp of an earlier record: the cleaner can keep
// their empty batch, and a search by time must not choose its segment for a later one.
func (r *round) fillTo(j *joined, end kafka.Offset) (done bool, _ error) {
	if err := r.flush(j); err != nil {
		return false, err
	}
	for more := true; more && r.Pushed.Local < end; more = !r.enough() {
		if r.lastMs == nil {
			ms, err := r.fillerTime(r.log.Offsets().BufferStart())
			if err != nil {
				return false, err
			}
			r.lastMs = &ms
		}
		if err := r.fill(end, func() (int64, error) { return *r.lastMs, nil }); err != nil {
			return false, err
		}
	}
	return r.Pushed.Local >= end, nil
}

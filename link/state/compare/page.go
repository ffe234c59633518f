package compare

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// Page is a part of a partition as a consumer with read_committed sees it.
type Page struct {
	Batches []batch.Batch // with visible records. The first can begin before the offset that was read
	Next    kafka.Offset  // where the next read begins
}

// Committed returns the page in the response to a fetch with read_committed at an offset. It drops markers, empty batches and aborted
// transactions, and checks the CRC of the rest. An incomplete last batch is ignored.
func Committed(read batch.Batches, aborted []kafka.Aborted, from kafka.Offset) (Page, error) {
	aborted = slices.SortedFunc(slices.Values(aborted), func(a, b kafka.Aborted) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	page, dropping := Page{Next: from}, map[kafka.ProducerID]bool{}
	for b, err := range read.All() {
		if errors.Is(err, batch.ErrShort) {
			break
		}
		if err == nil {
			err = b.CheckCRC()
		}
		if err != nil {
			return Page{}, fmt.Errorf("decode the batch at offset %d: %w", page.Next, err)
		}
		for ; len(aborted) > 0 && aborted[0].FirstOffset <= b.LastOffset(); aborted = aborted[1:] {
			dropping[aborted[0].Producer] = true
		}
		if marker, _, is := b.Marker(); is && marker == batch.Abort {
			delete(dropping, b.ProducerID())
		}
		if b.NextOffset() <= page.Next {
			continue
		}
		page.Next = b.NextOffset()
		if !b.IsControl() && b.Count() > 0 && !(b.IsTransactional() && dropping[b.ProducerID()]) {
			page.Batches = append(page.Batches, b)
		}
	}
	return page, nil
}

// Range is a range of a partition, with the means to read it. To is exclusive. A page is valid until the next Read.
type Range struct {
	From, To kafka.Offset
	Read     func(from kafka.Offset) (Page, error)
	// Restamped reports whether the timestamps of a batch do not count, because its broker has replaced them. nil: all count.
	Restamped func(batch.Batch) bool
	// Filler reports whether Visible passes over a record, because it only uses up an offset. nil: none does.
	Filler func(batch.Batch, batch.Record) bool
}

// page reads the next page, and returns an error if that does not move forward.
func (r Range) page(from kafka.Offset) (Page, error) {
	page, err := r.Read(from)
	if err == nil && page.Next <= from {
		err = fmt.Errorf("a read at offset %d returned nothing, although the log ends at %d or later", from, r.To)
	}
	return page, err
}

// Offsets calls found with runs of offsets that have visible records, in order, until it returns false. The end of a run is exclusive.
func (r Range) Offsets(found func(from, to kafka.Offset) bool) error {
	for at := r.From; at < r.To; {
		page, err := r.page(at)
		if err != nil {
			return err
		}
		emit := func(from, to kafka.Offset) bool {
			from, to = max(from, at), min(to, r.To)
			return from >= to || found(from, to)
		}
		for _, b := range page.Batches {
			if b.IsPlain() {
				if !emit(b.BaseOffset(), b.NextOffset()) {
					return nil
				}
				continue
			}
			for record, err := range b.Records(recordsMax) {
				if err != nil || !emit(record.Offset, record.Offset+1) {
					return err
				}
			}
		}
		at = page.Next
	}
	return nil
}

// First returns the offset of the first visible record, or NoOffset.
func (r Range) First() (kafka.Offset, error) {
	first := kafka.NoOffset
	err := r.Offsets(func(from, _ kafka.Offset) bool {
		first = from
		return false
	})
	return first, err
}

// Batches calls found with each batch that has visible records in the range, until it returns false. The first can begin before the range.
func (r Range) Batches(found func(batch.Batch) (more bool, _ error)) error {
	for at := r.From; at < r.To; {
		page, err := r.page(at)
		if err != nil {
			return err
		}
		for _, b := range page.Batches {
			if b.BaseOffset() >= r.To {
				return nil
			}
			if more, err := found(b); !more || err != nil {
				return err
			}
		}
		at = page.Next
	}
	return nil
}

// LastBatch returns the offsets of the last batch with visible records, or kafka.NoOffset in From and To. It leaves out the offsets that skips
// accepts, which can be nil. A log can end in many markers and aborted records, and can only be read forward. So it searches ever longer pieces,
// from the end on.
func (r Range) LastBatch(skips func(kafka.Offset) bool) (last Range, err error) {
	last, piece := Range{From: kafka.NoOffset, To: kafka.NoOffset}, r
	for length := kafka.Offset(2); piece.To > r.From && last.From == kafka.NoOffset && err == nil; length = 8 * min(length, 1<<40) {
		piece.From = max(piece.To-length, r.From)
		err = piece.Batches(func(b batch.Batch) (bool, error) {
			if first := max(b.BaseOffset(), r.From); skips == nil || !skips(first) {
				last = Range{From: first, To: min(b.NextOffset(), piece.To)}
			}
			return true, nil
		})
		piece.To = piece.From
	}
	return last, err
}

// Records calls found with those records of a batch that are in the range.
func (r Range) Records(b batch.Batch, found func(batch.Record)) error {
	for record, err := range b.Records(recordsMax) {
		if err != nil {
			return err
		}
		if record.Offset >= r.From && record.Offset < r.To {
			found(record)
		}
	}
	return nil
}

// Detached returns a record that does not keep its whole batch in memory.
func Detached(r batch.Record) batch.Record {
	r.Key, r.Value, r.Headers = slices.Clone(r.Key), slices.Clone(r.Value), slices.Clone(r.Headers)
	for i, h := range r.Headers {
		r.Headers[i] = batch.Header{Key: slices.Clone(h.Key), Value: slices.Clone(h.Value)}
	}
	return r
}

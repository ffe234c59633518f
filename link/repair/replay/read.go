package replay

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// plainMax limits the decompressed records of one batch, in bytes.
const plainMax = 128 << 20

// errTime means that the command has used up its time.
var errTime = errors.New("the command has used up its time")

// reader reads a log, as far as that reached when it was opened.
type reader struct {
	log
	pushplan.Bounds
	late func() bool
	// undone has the transactions from Stable on that were not committed; see settle.
	undone []undone
	// isLive says that the log start may move while it is read, as Kafka Streams and retention make it do. Start then follows it.
	isLive bool
}

// wasPurged reports whether a read of a live log has failed only because its start has passed an offset.
func (r *reader) wasPurged(at kafka.Offset, err error) bool {
	if !r.isLive || kafka.CodeOf(err) != kafka.OffsetOutOfRange {
		return false
	}
	now, err := r.log.Bounds()
	if err != nil || now.Start <= at {
		return false
	}
	r.Start = now.Start
	return true
}

type undone struct {
	kafka.Aborted
	marker kafka.Offset // noEnd if it has none
}

func open(l log, late func() bool) (*reader, error) {
	bounds, err := l.Bounds()
	if err != nil {
		l.Close()
		return nil, err
	}
	return &reader{log: l, Bounds: bounds, late: late}, nil
}

func never() bool { return false }

// patient returns a reader for a short range, which could not be continued by the next command.
func (r reader) patient() *reader {
	r.late = never
	return &r
}

// scan calls found with each batch that has offsets in a range, also with markers and aborted ones, until it returns false. It returns where it
// has ended.
func (r *reader) scan(from, to kafka.Offset, found func(batch.Batch) bool) (kafka.Offset, error) {
	at := max(from, r.Start)
	for to = min(to, r.High); at < to; {
		read, _, err := r.Fetch(at, kafka.ReadUncommitted)
		if r.wasPurged(at, err) {
			at = min(r.Start, to)
			continue
		} else if err != nil {
			return at, err
		}
		before := at
		for b, err := range read.All() {
			switch {
			case errors.Is(err, batch.ErrShort):
			case err != nil:
				return at, err
			case b.NextOffset() <= at:
			case b.BaseOffset() >= to:
				return to, nil
			case !found(b):
				return b.BaseOffset(), nil
			default:
				at = b.NextOffset()
			}
		}
		if at == before {
			return at, fmt.Errorf("a read at offset %d returned nothing, although the log ends at %d", at, r.High)
		}
		if at < to && r.late() {
			return at, errTime
		}
	}
	return at, nil
}

// settle lets committed read past transactions that are open. In a quarantine topic, they never end, and would hide all later records.
func (r *reader) settle() error {
	begun := map[kafka.ProducerID]kafka.Offset{}
	_, err := r.scan(r.Stable, r.High, func(b batch.Batch) bool {
		first, is := begun[b.ProducerID()]
		marker, _, ends := b.Marker()
		switch {
		case ends && is && marker == batch.Abort:
			r.undone = append(r.undone, undone{kafka.Aborted{Producer: b.ProducerID(), FirstOffset: first}, b.BaseOffset()})
			fallthrough
		case ends:
			delete(begun, b.ProducerID())
		case b.IsTransactional() && !is:
			begun[b.ProducerID()] = b.BaseOffset()
		}
		return true
	})
	for id, first := range begun {
		r.undone = append(r.undone, undone{kafka.Aborted{Producer: id, FirstOffset: first}, noEnd})
	}
	return err
}

// committed is a range as a consumer with read_committed sees it. It may reach beyond Stable only after settle.
func (r *reader) committed(from, to kafka.Offset) compare.Range {
	return compare.Range{From: from, To: to, Read: func(at kafka.Offset) (compare.Page, error) {
		page, err := r.readCommitted(at)
		if r.wasPurged(at, err) {
			return compare.Page{Next: r.Start}, nil
		}
		return page, err
	}}
}

func (r *reader) readCommitted(at kafka.Offset) (compare.Page, error) {
	switch {
	case at < r.Start:
		return compare.Page{Next: r.Start}, nil
	case at < r.Stable:
		read, aborted, err := r.Fetch(at, kafka.ReadCommitted)
		if err != nil {
			return compare.Page{}, err
		}
		return compare.Committed(read, aborted, at)
	}
	read, _, err := r.Fetch(at, kafka.ReadUncommitted)
	if err != nil {
		return compare.Page{}, err
	}
	var aborted []kafka.Aborted
	for _, u := range r.undone {
		if u.marker >= at {
			aborted = append(aborted, u.Aborted)
		}
	}
	return compare.Committed(read, aborted, at)
}

// twin finds the records that the topic of this cluster has at the same offsets as an origin. Offsets must rise from one call to the next.
type twin struct {
	*reader
	next    kafka.Offset
	batches []batch.Batch
	records []batch.Record
	pushed  bool // the batch of these records
}

func (t *twin) has(want batch.Record) (bool, error) {
	for {
		t.records = t.records[countBelow(t.records, want.Offset):]
		switch {
		case len(t.records) > 0:
			return t.records[0].Offset == want.Offset && same(t.records[0], want), nil
		case len(t.batches) > 0:
			var err error
			t.records, err = recordsOf(t.batches[0])
			t.pushed, t.batches = pushplan.Pushed(t.batches[0]), t.batches[1:]
			if err != nil {
				return false, err
			}
			continue
		}
		at := max(t.next, want.Offset)
		if at > want.Offset || at >= t.Stable {
			return false, nil
		}
		page, err := t.committed(at, t.Stable).Read(at)
		if err != nil || page.Next <= at {
			return false, errors.Join(err, fmt.Errorf("cannot read offset %d of the topic", at))
		}
		t.next, t.batches = page.Next, page.Batches
	}
}

func countBelow(records []batch.Record, offset kafka.Offset) (n int) {
	for n < len(records) && records[n].Offset < offset {
		n++
	}
	return n
}

// recordsOf returns records that outlive the batch.
func recordsOf(b batch.Batch) (list []batch.Record, _ error) {
	for record, err := range slices.Clone(b).Records(plainMax) {
		if err != nil {
			return nil, err
		}
		list = append(list, record)
	}
	return list, nil
}

func sameContent(a, b batch.Record) bool {
	return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value)
}

func same(a, b batch.Record) bool { return a.Timestamp == b.Timestamp && sameContent(a, b) }

// sizeOf is at least the size of an uncompressed record, in bytes.
func sizeOf(r batch.Record) int {
	size := 40 + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += 10 + len(h.Key) + len(h.Value)
	}
	return size
}

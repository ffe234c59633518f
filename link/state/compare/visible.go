package compare

import (
	"bytes"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// A pushed copy has other batches than the original, and markers in place of aborted records. So this file compares what consumers see: the
// offset, key, value, headers and timestamp of each committed record.

// Mismatch is a kind of difference between visible records.
type Mismatch int

// The kinds.
const (
	OnlyOurs   Mismatch = iota + 1 // the other cluster lacks a record
	OnlyTheirs                     // the other cluster has a record that this one lacks
	Unequal                        // they have different records
)

// Visible compares the visible records of this cluster with those of another one.
type Visible struct {
	Ours, Theirs Range
	// Dense says that the other cluster has the records at consecutive offsets from Theirs.From on. The comparison ends at Theirs.To. Otherwise,
	// both ranges must be equal.
	Dense bool
	// Accept reports whether a record may be missing on one side. nil: none may.
	Accept func(kind Mismatch, at kafka.Offset) bool
	// Keys gets those records instead of Accept, in a compacted topic. It may be nil.
	Keys *Keys
	// Enough ends the comparison early. It is called between the pages of Theirs, so that none is read twice. nil: never.
	Enough func() bool
}

// Agreement is how far two copies have the same visible records.
type Agreement struct {
	Ours, Theirs kafka.Offset // exclusive
	Records      int64        // that both have
	Accepted     int64        // records that only one side has
	Mismatch     Mismatch     // of the next record; 0 for none
	Done         bool         // the ranges were compared to their end
}

// Verified is a comparison of a pushed partition.
type Verified struct {
	Agreement
	// Here and There are the offsets that each side has, and HereRead and ThereRead those that were compared. They cannot be read.
	Here, There, HereRead, ThereRead Range
}

// Difference describes the mismatch. other names the other cluster.
func (a Agreement) Difference(other string) Difference {
	return a.DifferenceBetween("this cluster", "the "+other)
}

// DifferenceBetween describes the mismatch with the names of both sides.
func (a Agreement) DifferenceBetween(ours, theirs string) Difference {
	why := map[Mismatch]string{
		OnlyOurs:   theirs + " lacks the record that " + ours + " has",
		OnlyTheirs: theirs + " has a record that " + ours + " lacks",
		Unequal:    theirs + " has another record than " + ours,
	}[a.Mismatch]
	return Difference{Offset: a.Theirs, Why: why}
}

// cursor walks through the visible records of a range.
type cursor struct {
	Range
	low, next kafka.Offset // of the last read, and of the next one
	batches   []batch.Batch
	records   []batch.Record // of a decoded batch, before those of batches
	restamped bool           // that batch
	room      []batch.Record // the memory of records
}

func (c *cursor) empty() bool { return len(c.records) == 0 && len(c.batches) == 0 }

// at is the lowest offset that may have a record which was not passed yet.
func (c *cursor) at() kafka.Offset {
	switch {
	case len(c.records) > 0:
		return c.records[0].Offset
	case len(c.batches) > 0:
		return min(max(c.batches[0].BaseOffset(), c.low), c.To)
	}
	return min(c.next, c.To)
}

func (c *cursor) read() error {
	page, err := c.page(c.next)
	c.low, c.next, c.batches = c.next, page.Next, page.Batches
	return err
}

// whole returns the next batch if it can be compared without decoding it.
func (c *cursor) whole() batch.Batch {
	if len(c.records) > 0 || len(c.batches) == 0 {
		return nil
	}
	if b := c.batches[0]; b.IsPlain() && b.BaseOffset() >= c.low && b.NextOffset() <= c.To {
		return b
	}
	return nil
}

func (c *cursor) decode() error {
	b := c.batches[0]
	c.batches, c.restamped = c.batches[1:], c.Restamped != nil && c.Restamped(b)
	clear(c.room)
	c.room = c.room[:0]
	for record, err := range b.Records(recordsMax) {
		if err != nil {
			return err
		}
		if record.Offset >= c.low && record.Offset < c.To && (c.Filler == nil || !c.Filler(b, record)) {
			c.room = append(c.room, record)
		}
	}
	c.records = c.room
	return nil
}

// walk is a running comparison of visible records.
type walk struct {
	Visible
	ours, theirs cursor
	found        Agreement
}

// Run compares until the end, the first mismatch that is not accepted, or Enough. With an error, it returns how far the copies have agreed at the
// end of the last page of Theirs, or the zero value.
func (v Visible) Run() (Agreement, error) {
	w := &walk{Visible: v, ours: cursor{Range: v.Ours, next: v.Ours.From}, theirs: cursor{Range: v.Theirs, next: v.Theirs.From}}
	var safe Agreement
	for !w.found.Done && w.found.Mismatch == 0 {
		read, err := w.step()
		if err != nil {
			return safe, err
		}
		w.place()
		betweenPages := w.theirs.empty() && (read || w.theirs.next < w.theirs.To)
		if !betweenPages || w.found.Theirs <= v.Theirs.From {
			continue
		}
		safe = w.found
		if v.Enough != nil && v.Enough() {
			break
		}
	}
	return w.found, nil
}

func (w *walk) place() {
	if w.Dense {
		w.found.Ours, w.found.Theirs = w.ours.at(), w.Theirs.From+kafka.Offset(w.found.Records)
		return
	}
	w.found.Ours = min(w.ours.at(), w.theirs.at())
	w.found.Theirs = w.found.Ours
}

// aligned reports whether the next records of both sides belong to each other.
func (w *walk) aligned(ours, theirs kafka.Offset) bool {
	if w.Dense {
		return theirs == w.Theirs.From+kafka.Offset(w.found.Records)
	}
	return ours == theirs
}

// step reads a page, decodes a batch, or compares a batch or some records.
func (w *walk) step() (read bool, _ error) {
	a, b := &w.ours, &w.theirs
	if w.Dense && w.Theirs.From+kafka.Offset(w.found.Records) >= b.To {
		w.found.Done = true
		return false, nil
	}
	for _, c := range []*cursor{b, a} {
		if c.empty() && c.next < c.To {
			return true, c.read()
		}
	}
	if x, y := a.whole(), b.whole(); x != nil && y != nil && !w.Keys.waits() && w.aligned(x.BaseOffset(), y.BaseOffset()) && samePayload(x, y) {
		a.batches, b.batches = a.batches[1:], b.batches[1:]
		w.found.Records += int64(x.Count())
		return false, nil
	}
	for _, c := range []*cursor{a, b} {
		if len(c.records) == 0 && len(c.batches) > 0 {
			return false, c.decode()
		}
	}
	return false, w.record()
}

// record compares the next record. A side without one has ended.
func (w *walk) record() error {
	a, b := &w.ours, &w.theirs
	switch {
	case w.Dense && a.empty():
		w.found.Mismatch = OnlyTheirs
	case w.Dense && (b.empty() || !w.aligned(a.at(), b.at())):
		w.found.Mismatch = OnlyOurs
	case a.empty() && b.empty():
		w.found.Done = true
	case !w.Dense && a.at() < b.at():
		return w.alone(a, OnlyOurs)
	case !w.Dense && a.at() > b.at():
		return w.alone(b, OnlyTheirs)
	case (b.restamped || a.records[0].Timestamp == b.records[0].Timestamp) && sameContent(a.records[0], b.records[0]):
		w.Keys.shared(a.records[0])
		a.records, b.records = a.records[1:], b.records[1:]
		w.found.Records++
	default:
		w.found.Mismatch = Unequal
	}
	return nil
}

func (w *walk) alone(c *cursor, kind Mismatch) (err error) {
	if w.Keys != nil {
		err = w.Keys.alone(kind, c.records[0])
	} else if w.Accept == nil || !w.Accept(kind, c.at()) {
		w.found.Mismatch = kind
		return nil
	}
	c.records = c.records[1:]
	w.found.Accepted++
	return err
}

// samePayload reports whether two plain batches have the same records because they have the same bytes.
func samePayload(x, y batch.Batch) bool {
	return x.Count() == y.Count() && x.Codec() == y.Codec() && x.BaseTimestamp() == y.BaseTimestamp() && bytes.Equal(x.Payload(), y.Payload())
}

func sameContent(x, y batch.Record) bool {
	return sameField(x.Key, y.Key) && sameField(x.Value, y.Value) &&
		slices.EqualFunc(x.Headers, y.Headers, func(g, h batch.Header) bool { return sameField(g.Key, h.Key) && sameField(g.Value, h.Value) })
}

// sameField tells null from empty: only a null value is a tombstone.
func sameField(x, y []byte) bool { return (x == nil) == (y == nil) && bytes.Equal(x, y) }

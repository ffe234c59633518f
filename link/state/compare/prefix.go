package compare

import (
	"encoding/binary"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// Flaw is why the log of another cluster is not the beginning of this cluster's.
type Flaw int

// The flaws.
const (
	OwnRecord     Flaw = iota + 1 // it has another record, or one where this cluster has none
	MissingRecord                 // it has passed a record of this cluster
	LeftFiller
	StaleValue // this cluster has deleted the key, and has no tombstone that could still be appended
)

// Logs is one partition on both clusters, from their log starts to their last stable offsets. Theirs must not end after Ours.
type Logs struct {
	Ours, Theirs Range
	// IsFiller reports whether a record of theirs has the form of a filler.
	IsFiller func(batch.Batch, batch.Record) bool
	Enough   func() bool
	// IsKept reports whether one side may have a record where the other one has a marker. It can be nil, and does not count in a table.
	IsKept func(kind Mismatch, at kafka.Offset) bool
}

// Prefix finds out, in any number of calls, whether another cluster has the records of this one at the same offsets, and no others (rule F31).
// Retention explains what one side lacks below its log start. In a table, so does a later record of the key.
type Prefix struct {
	Table bool // either side is compacted

	Next    kafka.Offset // the records below it were compared
	Records int64        // that both have
	Some    bool         // the other cluster has a record
	Flaw    Flaw
	At      kafka.Offset // of the flaw

	// A table whose keys do not fit into memory is read once for each share of them. There are 1<<splits shares.
	splits, share uint32
	keysMax       int
	pass
}

// pass is the state of one share.
type pass struct {
	keys Keys
	// deleted has the tombstones that only one side has.
	deleted [OnlyTheirs + 1]map[keyHash]kafka.Offset
	// later is the next offset for the records after the end of theirs, and searched that for the values of deleted keys.
	later    kafka.Offset
	searched [OnlyTheirs + 1]kafka.Offset
}

// Continue compares until the result is known, or until Enough. An error loses nothing.
func (p *Prefix) Continue(l Logs) (done bool, err error) {
	for {
		done, err = p.compare(l)
		if p.Flaw == 0 && p.isFull() { // that is also the cause of an error
			*p = Prefix{Table: true, splits: p.splits + 1, keysMax: p.keysMax}
			continue
		}
		if done && p.Table && p.Flaw == 0 {
			done, err = p.explain(l)
		}
		if !done || p.Flaw != 0 || p.share+1 == 1<<p.splits {
			return done || p.Flaw != 0, err
		}
		p.share, p.Next, p.pass = p.share+1, 0, pass{}
	}
}

func (p *Prefix) isFull() bool {
	held := len(p.keys.waiting) + len(p.deleted[OnlyOurs]) + len(p.deleted[OnlyTheirs])
	return held >= questionsMax || p.keysMax > 0 && held > p.keysMax
}

func (p *Prefix) note(flaw Flaw, at kafka.Offset) {
	if p.Flaw == 0 {
		p.Flaw, p.At = flaw, at
	}
}

func (p *Prefix) isOfOtherShare(_ batch.Batch, r batch.Record) bool {
	if p.splits == 0 {
		return false
	}
	key := hashOf(r.Key)
	return binary.BigEndian.Uint32(key[:])%(1<<p.splits) != p.share
}

func (p *Prefix) compare(l Logs) (done bool, _ error) {
	from := max(p.Next, l.Theirs.From)
	v := Visible{Ours: l.Ours, Theirs: l.Theirs, Accept: l.IsKept, Enough: func() bool { return p.Flaw != 0 || p.isFull() || l.Enough() }}
	v.Ours.From, v.Ours.To, v.Theirs.From, v.Ours.Filler = from, l.Theirs.To, from, p.isOfOtherShare
	mayLackTombstones := p.Table && l.Theirs.To < l.Ours.From
	fillers := map[kafka.Offset]bool{} // of the last decoded batch. A real record can look like one
	decoded := kafka.NoOffset
	v.Theirs.Filler = func(b batch.Batch, r batch.Record) bool {
		if b.BaseOffset() != decoded {
			decoded = b.BaseOffset()
			clear(fillers)
		}
		p.Some = true
		isOlder := r.Offset < l.Ours.From
		if l.IsFiller(b, r) && isOlder {
			p.note(LeftFiller, r.Offset)
		} else if l.IsFiller(b, r) {
			fillers[r.Offset] = true
		}
		return isOlder && !mayLackTombstones || p.isOfOtherShare(b, r)
	}
	foreign := func(at kafka.Offset) {
		if fillers[at] {
			p.note(LeftFiller, at)
		}
		p.note(OwnRecord, at)
	}
	if p.Table {
		v.Keys = &p.keys
		p.keys.onAlone = func(kind Mismatch, r batch.Record) {
			if r.Key == nil && kind == OnlyTheirs {
				foreign(r.Offset)
			}
			p.noteTombstone(kind, r)
		}
	}
	found, err := v.Run()
	p.keys.onAlone = nil
	if err != nil { // the next call reads the same records again, and the last one of each key decides
		return false, err
	}
	p.Next, p.Records, p.Some = found.Theirs, p.Records+found.Records, p.Some || found.Records > 0
	if found.Mismatch == OnlyOurs {
		p.note(MissingRecord, found.Theirs)
	} else if found.Mismatch != 0 {
		foreign(found.Theirs)
	}
	return found.Done, nil
}

func (p *Prefix) noteTombstone(kind Mismatch, r batch.Record) {
	if r.Key == nil || r.Value != nil {
		return
	}
	if p.deleted[kind] == nil {
		p.deleted[kind] = map[keyHash]kafka.Offset{}
	}
	p.deleted[kind][hashOf(r.Key)] = r.Offset
}

// explain judges the records of a table that only one side has.
func (p *Prefix) explain(l Logs) (done bool, err error) {
	p.later = max(p.later, l.Theirs.To)
	done, err = l.scan(l.Ours, &p.later, p.keys.waits, func(key keyHash, _ batch.Record) {
		if p.keys.waiting[key].kind == OnlyTheirs {
			delete(p.keys.waiting, key)
		}
	})
	if !done {
		return false, err
	}
	if kind, first, n := p.keys.Unexplained(l.Theirs.From); n > 0 {
		p.note(map[Mismatch]Flaw{OnlyOurs: MissingRecord, OnlyTheirs: StaleValue}[kind], first)
	}
	l.Ours.To = l.Theirs.To
	if done, err = p.findDeleted(l, OnlyTheirs, l.Ours, OwnRecord); !done {
		return false, err
	}
	return p.findDeleted(l, OnlyOurs, l.Theirs, MissingRecord)
}

// findDeleted reads the side that lacks some tombstones. A cleaner removes a tombstone only after the values before it, so a side that still has
// one of those never had the tombstone.
func (p *Prefix) findDeleted(l Logs, kind Mismatch, lacking Range, flaw Flaw) (done bool, _ error) {
	needed := func() bool { return p.Flaw == 0 && len(p.deleted[kind]) > 0 }
	return l.scan(lacking, &p.searched[kind], needed, func(key keyHash, r batch.Record) {
		if at := p.deleted[kind][key]; r.Value != nil && r.Offset < at {
			p.note(flaw, at)
		}
	})
}

// scan passes on the records with a key from next on, as long as they are needed.
func (l Logs) scan(r Range, next *kafka.Offset, needed func() bool, found func(keyHash, batch.Record)) (done bool, _ error) {
	for r.From = max(r.From, *next); r.From < r.To && needed(); {
		page, err := r.page(r.From)
		for i := 0; err == nil && i < len(page.Batches); i++ {
			err = r.Records(page.Batches[i], func(record batch.Record) {
				if record.Key != nil {
					found(hashOf(record.Key), record)
				}
			})
		}
		if err != nil {
			return false, err
		}
		r.From, *next = page.Next, min(page.Next, r.To)
		if l.Enough() {
			break
		}
	}
	return r.From >= r.To || !needed(), nil
}

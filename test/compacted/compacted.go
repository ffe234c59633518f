// Package compacted judges two copies of a compacted partition, for tests. Each has its own cleaner, so they need not have the same records.
//
// A record that both copies have must be equal. A record that one lacks must have a reason: for example, the mirror may lack the value of key k
// at offset 3 if it has a later one at offset 8, and its cleaner has passed offset 3.
package compacted

import (
	"crypto/sha256"
	"fmt"

	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

type keyHash [sha256.Size]byte

// Survivor is a record of a compacted partition, as hashes.
type Survivor struct {
	Offset    kafka.Offset
	key       keyHash
	sum       [16]byte
	keyless   bool
	tombstone bool
	void      bool
}

// NewSurvivor hashes a record. void means that it is a transaction marker or belongs to an aborted transaction, so one side may have
// removed it already.
func NewSurvivor(r batch.Record, void bool) Survivor {
	return Survivor{Offset: r.Offset, key: sha256.Sum256(r.Key), sum: retain.Sum(r), keyless: r.Key == nil, tombstone: r.Value == nil, void: void}
}

// Side is one of two copies of a compacted partition.
type Side struct {
	Records    []Survivor   // rising
	Start, End kafka.Offset // log start and high watermark
	// CleanedTo is how far the side may have been compacted: below it, records can be missing. If a source does not report it, it is
	// End.
	CleanedTo kafka.Offset
}

// Difference is a difference that compaction does not explain.
type Difference struct {
	Offset kafka.Offset
	Why    string
}

// String returns the text for reports.
func (d Difference) String() string { return fmt.Sprintf("offset %d: %s", d.Offset, d.Why) }

// Compare finds up to most differences between two copies, in the range that both cover. A record on both sides must be the same. A
// record on one side only must be below the other side's CleanedTo. The other side must also have a later record with its key, or
// the record must be an expired tombstone or superseded by one.
func Compare(source, mirror Side, most int) []Difference {
	from, to := max(source.Start, mirror.Start), min(source.End, mirror.End)
	var found []Difference
	newestSource, newestMirror := newestOf(source.Records), newestOf(mirror.Records)
	a, b := source.Records, mirror.Records
	for len(found) < most && (len(a) > 0 || len(b) > 0) {
		var why string
		var at Survivor
		switch {
		case len(b) == 0 || len(a) > 0 && a[0].Offset < b[0].Offset:
			at, a = a[0], a[1:]
			why = absent("mirror", at, mirror, newestMirror, newestSource)
		case len(a) == 0 || b[0].Offset < a[0].Offset:
			at, b = b[0], b[1:]
			why = absent("source", at, source, newestSource, newestMirror)
		default:
			at = a[0]
			if a[0].sum != b[0].sum {
				why = "source and mirror have different records"
			}
			a, b = a[1:], b[1:]
		}
		if why != "" && at.Offset >= from && at.Offset < to {
			found = append(found, Difference{at.Offset, why})
		}
	}
	return found
}

// newestOf returns the last valid record of each key.
func newestOf(records []Survivor) map[keyHash]Survivor {
	newest := make(map[keyHash]Survivor, len(records))
	for _, r := range records {
		if !r.void && !r.keyless {
			newest[r.key] = r
		}
	}
	return newest
}

// absent returns why the record must not be missing, or "" if compaction may have removed it. own and other are the newest records
// on the side where it is missing and on the side that has it.
func absent(name string, r Survivor, side Side, own, other map[keyHash]Survivor) string {
	if r.Offset >= side.CleanedTo {
		return "the " + name + " lacks a record above its cleaner"
	}
	if r.void || r.keyless || r.tombstone {
		return ""
	}
	if own[r.key].Offset > r.Offset {
		return ""
	}
	if last := other[r.key]; last.Offset > r.Offset && last.tombstone && last.Offset < side.CleanedTo {
		return "" // superseded by a tombstone that has expired meanwhile
	}
	return "the " + name + " lacks a record and has no later one of its key"
}

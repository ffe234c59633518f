package replay

import (
	"encoding/json"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/meta"
)

// A held-back record has other offsets than its groups have committed. So the repair notes its readers in the copy itself, where a crash
// cannot separate the two. The notes are its last headers, and are removed before it is delivered.
const (
	// noteHeader is on the first record of each batch, and on each one whose readers differ from those of the record before.
	noteHeader = "hawser.readers"
	// newerHeader is on a record whose key had a newer one.
	newerHeader = "hawser.outdated"
)

// note is what was known of a record when it was held back.
type note struct {
	delivery.Readers
	// Since is where the live log ended then. It is kafka.NoOffset for a record without a note.
	Since         kafka.Offset `json:"since"`
	InTransaction bool         `json:"transactional,omitempty"`
	outdated      bool
}

var noNote = note{Readers: delivery.Readers{Unseen: true}, Since: kafka.NoOffset}

func (p *pieceRun) noteOf(r judged) note {
	if p.facts.Chosen {
		return noNote
	}
	return note{Readers: p.facts.ReadersOf(r.Offset), Since: p.live.High, InTransaction: r.transactional,
		outdated: r.Key != nil && p.sieve.marked(r.Key)}
}

// differsFrom compares a note with that of the record before. Offsets rise, so groups only leave one list and join the other.
func (n note) differsFrom(before note) bool {
	return len(n.Have) != len(before.Have) || len(n.Lack) != len(before.Lack) || n.InTransaction != before.InTransaction
}

// withNotes returns copies of the records for a quarantine topic.
func withNotes(records []batch.Record, notes []note) []batch.Record {
	noted := slices.Clone(records)
	for i, n := range notes {
		headers := slices.Clip(noted[i].Headers)
		if i == 0 || n.differsFrom(notes[i-1]) {
			text, _ := json.Marshal(n) //nolint:errchkjson // it has only strings and numbers
			headers = append(headers, batch.Header{Key: []byte(noteHeader), Value: text})
		}
		if n.outdated {
			headers = append(headers, batch.Header{Key: []byte(newerHeader)})
		}
		noted[i].Headers = headers
	}
	return noted
}

// takeNotes removes the notes from the records of one batch, and returns them.
func takeNotes(records []batch.Record) []note {
	notes := make([]note, len(records))
	last := noNote
	for i := range records {
		take := func(key string) (value []byte, has bool) {
			headers := records[i].Headers
			has = len(headers) > 0 && string(headers[len(headers)-1].Key) == key
			if has {
				value = headers[len(headers)-1].Value
				records[i].Headers = headers[:len(headers)-1]
			}
			return value, has
		}
		_, outdated := take(newerHeader)
		if text, has := take(noteHeader); has {
			last = note{}
			if json.Unmarshal(text, &last) != nil {
				last = noNote
			}
		}
		notes[i] = last
		notes[i].outdated = outdated
	}
	return notes
}

// holdsBack reports whether the origin has the held-back records of a repair.
func (j *job) holdsBack() bool {
	return j.quarantine != nil && j.quarantine.Aside != nil && j.quarantine.Aside.Cause == meta.CauseHeld
}

package layout

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
)

// noteVersion is the version of encoded notes.
const noteVersion = 1

// Change is an entry of the journal with its data, while no committed flush has it.
type Change struct {
	Number uint64 // among all changes of the life
	Flush  uint64 // the number of the flush that will have it
	Entry  Entry
	Data   []byte
}

// size is about how many bytes the change takes in a note.
func (c *Change) size() int64 {
	return int64(len(c.Data) + len(c.Entry.Inline) + len(c.Entry.Name) + 24)
}

// Note has the latest changes of some directories. It makes them durable until their flushes are committed.
type Note struct {
	Number  uint64 // rises with each note of a life
	Flush   uint64 // the last flush that it has changes of
	Bytes   int64
	changes []Change
	parts   []notePart
	follows []*Note // had earlier changes of its directories, and had not ended when it was made
	stage   noteStage
	name    NoteName // of its object, once that is uploaded
}

// notePart is a queue, and its last change in a note.
type notePart struct {
	queue *queue
	last  uint64
}

type noteStage int8

const (
	noteUnderway noteStage = iota
	noteStored
	noteFailed
)

// Encode appends the note to b, as it is stored.
func (n *Note) Encode(b []byte) []byte {
	b = appendNumbers(slices.Grow(b, int(n.Bytes)+32), noteVersion, int64(n.Number), int64(len(n.changes)))
	for i := range n.changes {
		c := &n.changes[i]
		b = c.Entry.encode(binary.AppendUvarint(b, c.Flush))
		b = append(binary.AppendUvarint(b, uint64(len(c.Data))), c.Data...)
	}
	return b
}

func decodeNote(b []byte) (Note, error) {
	r := &reader{rest: b}
	if version := r.number(); version > noteVersion {
		return Note{}, fmt.Errorf("a note has format %d, which this version cannot read. Start the newer hawser version that wrote it", version)
	}
	n := Note{Number: uint64(r.number())}
	for range r.count(3) {
		n.changes = append(n.changes, Change{Flush: uint64(r.number()), Entry: r.entry(), Data: r.take(r.count(1))})
	}
	if r.bad || len(r.rest) > 0 {
		return Note{}, fmt.Errorf("read a note: %w", errDamaged)
	}
	return n, nil
}

// LastFlush turns the notes of an ended life into the flush that follows its committed ones, and returns that with its data. The flush gets
// the given number for its object. Names must have been replaced with the notes in their objects.
func LastFlush(at Committed, object ObjectID) (f *Flush, data []byte, err error) {
	notes := make([]Note, len(at.Notes))
	for i, b := range at.Notes {
		if notes[i], err = decodeNote(b); err != nil {
			return nil, nil, err
		}
	}
	slices.SortFunc(notes, func(a, b Note) int { return cmp.Compare(a.Number, b.Number) })
	f = &Flush{Object: object}
	for _, n := range notes {
		for _, c := range n.changes {
			if c.Flush <= at.Last() && !plant.On("note-applied-twice") {
				continue
			}
			if len(c.Data) > 0 {
				c.Entry.At, c.Entry.Len = int64(len(data)), int64(len(c.Data))
			}
			f.Entries, data = append(f.Entries, c.Entry), append(data, c.Data...)
		}
	}
	return f, data, nil
}

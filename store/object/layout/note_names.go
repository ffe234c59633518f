package layout

import (
	"fmt"
	"slices"
	"strings"
)

const (
	// namesVersion begins a note of the ledger that has only names.
	namesVersion = 2
	// NotePrefix begins the keys of notes in a bucket.
	NotePrefix = "note/"
)

// NoteName is what the ledger has of a note in a bucket.
type NoteName struct {
	Number, Flush uint64 // as in Note
	Bucket        string // the URL of a fast bucket, or "" for the bucket of the store
	Object        Ref
}

// NoteKey names the object of a note. prefix begins with NotePrefix and ends with a slash.
func NoteKey(prefix string, life Life, random string) string {
	return fmt.Sprintf("%s%016x/%s", prefix, life, random)
}

// EncodeNames returns the note for the ledger that names uploaded ones, and the flush that replaces all of them.
func EncodeNames(notes []*Note) (b []byte, flush uint64) {
	b = appendNumbers(nil, namesVersion, int64(len(notes)))
	for _, n := range notes {
		b = appendNumbers(b, int64(n.Number), int64(n.Flush), n.name.Object.Size, int64(n.name.Object.CRC))
		b = appendText(appendText(b, n.name.Bucket), n.name.Object.Key)
		flush = max(flush, n.Flush)
	}
	return b, flush
}

// SplitNotes separates the notes of a ledger that have changes from the names of others. It leaves out the names of notes that the flushes
// up to last have replaced, because their objects can be gone.
func SplitNotes(stored [][]byte, last uint64) (notes [][]byte, names []NoteName, err error) {
	for _, b := range stored {
		r := &reader{rest: b}
		if r.number() != namesVersion {
			notes = append(notes, b)
			continue
		}
		for range r.count(6) {
			if name := r.noteName(); name.Flush > last {
				names = append(names, name)
			}
		}
		if r.bad || len(r.rest) > 0 {
			return nil, nil, fmt.Errorf("read the names of notes: %w", errDamaged)
		}
	}
	return notes, names, nil
}

func (r *reader) noteName() NoteName {
	name := NoteName{Number: uint64(r.number()), Flush: uint64(r.number()), Object: Ref{Size: r.number(), CRC: uint32(r.number())}, Bucket: r.text()}
	name.Object.Key = r.text()
	name.Object.Len = name.Object.Size
	r.bad = r.bad || name.Object.Size == 0 || name.Object.Size > objectsMax
	return name
}

// NotesBefore returns the notes that do not depend on the one with this number. Its directories are unknown if it is lost, so these are
// the earlier ones.
func NotesBefore(notes [][]byte, number uint64) [][]byte {
	return slices.DeleteFunc(slices.Clone(notes), func(b []byte) bool {
		n, err := decodeNote(b)
		return err != nil || n.Number >= number
	})
}

// mayName reports whether the ledger can still name an object as a note, although the life that wrote it has ended. A takeover can fail for
// any time. It has succeeded once another life has written the journal's image or its last flush.
func (r References) mayName(key string) bool {
	if !strings.HasPrefix(key, NotePrefix) {
		return false
	}
	life := LifeOf(key)
	for _, at := range r.Streams {
		newest := at.Image
		if len(at.Flushes) > 0 {
			newest = at.Flushes[len(at.Flushes)-1]
		}
		if at.Life == life && LifeOf(newest.Key) == life {
			return true
		}
	}
	return false
}

package layout

import (
	"bytes"
	"testing"
)

func FuzzFooter(f *testing.F) {
	f.Add(AppendFooter("k", []byte("content"), 3))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if footer, ok := ParseFooter("k", int64(len(raw)), raw); ok && (footer.Entries > footer.Content || int64(len(footer.Sums)) != blocks(footer.Content)) {
			t.Errorf("%+v does not fit its object", footer)
		}
	})
}

func FuzzNote(f *testing.F) {
	b := newBook(&testing.T{}, 1)
	b.begin()
	for range 20 {
		b.step()
	}
	for _, entry := range b.flush.Entries {
		f.Add((&Note{Number: 1, changes: []Change{{Flush: 1, Entry: entry, Data: []byte("data")}}}).Encode(nil))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		if note, err := decodeNote(raw); err == nil {
			if again, err := decodeNote(note.Encode(nil)); err != nil || !bytes.Equal(again.Encode(nil), note.Encode(nil)) {
				t.Errorf("a note that was read cannot be read again: %v", err)
			}
		}
	})
}

package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Size says how much a request asks for.
type Size struct {
	// Elements counts the entries of all lists, and the tagged fields.
	Elements int
	// NameBytes counts, for each entry, the name of the topic or group that it belongs to. Errors and stored records repeat that name.
	NameBytes int64
}

// Measure reads what Decode would, and allocates nothing for it. Decoding can need a hundred times the bytes of a request. It stops counting
// above most elements. Its error wraps ErrMalformed. Private requests have no size, because their decoders have their own limits.
func Measure(rq kmsg.Request, rest []byte, most int) (Size, error) {
	layout, known := layoutOf(rq.Key(), rq.GetVersion())
	if !known {
		return Size{}, nil
	}
	w := walker{rest: rest, flexible: rq.IsFlexible(), most: most}
	w.tags() // of the header
	w.field(layout, 0)
	if w.bad && w.Elements <= most {
		return Size{}, fmt.Errorf("%w: %s version %d", ErrMalformed, kmsg.NameForKey(rq.Key()), rq.GetVersion())
	}
	return w.Size, nil
}

// walker reads lengths and skips their content. After an error, all reads fail.
type walker struct {
	Size
	rest     []byte
	flexible bool
	most     int
	bad      bool
}

// field skips a field. name is the length of the longest name above it.
func (w *walker) field(f field, name int) {
	switch f.kind {
	case fixedField:
		w.skip(f.size)
	case stringField:
		w.skip(max(w.length(2), 0))
	case bytesField:
		w.skip(max(w.length(4), 0))
	case listField:
		n := w.count()
		w.add(n)
		w.NameBytes += int64(n) * int64(name)
		for ; n > 0 && !w.bad; n-- {
			w.field(f.inner[0], name)
		}
	case nullableStructField:
		null := len(w.rest) > 0 && int8(w.rest[0]) == -1
		w.skip(1)
		if !null {
			w.fields(f.inner, name)
		}
	case structField:
		w.fields(f.inner, name)
	}
}

// fields skips a struct. Its first string is its name.
func (w *walker) fields(list []field, name int) {
	named := false
	for _, f := range list {
		before := len(w.rest)
		w.field(f, name)
		if f.kind == stringField && !named {
			name = max(name, before-len(w.rest))
			named = true
		}
	}
	w.tags()
}

func (w *walker) add(elements int) {
	w.Elements += elements
	if w.Elements > w.most {
		w.rest = nil
		w.bad = true
	}
}

func (w *walker) skip(n int) {
	if n < 0 || n > len(w.rest) {
		w.rest, w.bad = nil, true
		return
	}
	w.rest = w.rest[n:]
}

func (w *walker) uvarint() int {
	v, n := binary.Uvarint(w.rest)
	if n <= 0 || v >= 1<<32 {
		w.rest, w.bad = nil, true
		return 0
	}
	w.rest = w.rest[n:]
	return int(v)
}

// length reads a compact length, or one of size bytes. It returns -1 for null.
func (w *walker) length(size int) int {
	if w.flexible {
		return w.uvarint() - 1
	}
	if len(w.rest) < size {
		w.rest, w.bad = nil, true
		return 0
	}
	at := w.rest
	w.rest = w.rest[size:]
	if size == 2 {
		return int(int16(binary.BigEndian.Uint16(at)))
	}
	return int(int32(binary.BigEndian.Uint32(at)))
}

// count reads the length of a list. Each element has at least one byte.
func (w *walker) count() int {
	n := max(w.length(4), 0)
	if n > len(w.rest) {
		w.rest, w.bad = nil, true
		return 0
	}
	return n
}

// Kafka numbers its tags from 0. kmsg decodes those that it knows, and they can have tags of their own. So below decodedTags, each
// tagBytes count as one more element.
const (
	decodedTags = 100
	tagBytes    = 32
)

func (w *walker) tags() {
	if !w.flexible {
		return
	}
	for n := w.uvarint(); n > 0 && !w.bad; n-- {
		tag := w.uvarint()
		size := w.uvarint()
		w.skip(size)
		w.add(1)
		if tag < decodedTags {
			w.add(size / tagBytes)
		}
	}
}

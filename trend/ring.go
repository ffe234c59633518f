package trend

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"os"
	"sync"
	"time"
)

// The file has a slot for each minute of a day. A slot has one sample and its checksum, so an incomplete write loses one minute.
const (
	slotBytes  = 4096
	headBytes  = 15 // CRC-32C, version, length, time
	version    = 1
	nameMax    = 600  // a link and a topic, or a group
	entriesMax = 1000 // more cannot be in a slot
)

var table = crc32.MakeTable(crc32.Castagnoli)

// Ring is the file.
type Ring struct {
	mu   sync.Mutex
	file *os.File
}

// Open opens the file, and creates it if it does not exist.
func Open(path string) (*Ring, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o640)
	if err != nil {
		return nil, fmt.Errorf("open the file of the graphs: %w", err)
	}
	return &Ring{file: file}, nil
}

// Close closes the file.
func (r *Ring) Close() error { return r.file.Close() }

// Add writes a sample in place of the one a day before. Entries at the end that do not fit are left out. It does not sync: a power
// failure may lose the last minutes, a crash of the process loses nothing.
func (r *Ring) Add(s Sample) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, err := r.file.WriteAt(encode(s), slotOf(s.At)*slotBytes)
	if err != nil {
		return fmt.Errorf("write the file of the graphs: %w", err)
	}
	return nil
}

func slotOf(at time.Time) int64 { return at.Unix() / int64(Every/time.Second) % slots }

// Read returns the samples of the day before now, oldest first. It skips incomplete and outdated ones.
func (r *Ring) Read(now time.Time) ([]Sample, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	raw := make([]byte, slots*slotBytes)
	n, err := r.file.ReadAt(raw, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("read the file of the graphs: %w", err)
	}
	var list []Sample
	for i := range slots {
		at := (slotOf(now) + 1 + i) % slots * slotBytes
		if at >= int64(n) {
			continue
		}
		s, ok := decode(raw[at:min(at+slotBytes, int64(n))])
		if ok && s.At.After(now.Add(-Keep)) && !s.At.After(now) {
			list = append(list, s)
		}
	}
	return list, nil
}

func encode(s Sample) []byte {
	out := make([]byte, headBytes, slotBytes)
	for _, e := range s.Entries {
		one := appendEntry(nil, e)
		if len(out)+len(one) > slotBytes || max(len(e.Link), len(e.Name)) > nameMax { // decode would reject the whole sample
			continue
		}
		out = append(out, one...)
	}
	out[4] = version
	binary.BigEndian.PutUint16(out[5:], uint16(len(out)))
	binary.BigEndian.PutUint64(out[7:], uint64(s.At.Unix()))
	binary.BigEndian.PutUint32(out, crc32.Checksum(out[4:], table))
	return out[:slotBytes]
}

func appendEntry(out []byte, e Entry) []byte {
	out = append(out, byte(e.Kind))
	for _, name := range []string{e.Link, e.Name} {
		out = binary.AppendUvarint(out, uint64(len(name)))
		out = append(out, name...)
	}
	for _, value := range e.list() {
		out = binary.AppendUvarint(out, uint64(max(*value, Unknown)+1))
	}
	return out
}

func decode(slot []byte) (s Sample, ok bool) {
	if len(slot) < headBytes || slot[4] != version {
		return s, false
	}
	length := int(binary.BigEndian.Uint16(slot[5:]))
	if length < headBytes || length > len(slot) || crc32.Checksum(slot[4:length], table) != binary.BigEndian.Uint32(slot) {
		return s, false
	}
	s.At = time.Unix(int64(binary.BigEndian.Uint64(slot[7:])), 0)
	for rest := slot[headBytes:length]; len(rest) > 0 && len(s.Entries) < entriesMax; {
		var e Entry
		if e, rest, ok = takeEntry(rest); !ok {
			return s, false
		}
		s.Entries = append(s.Entries, e)
	}
	return s, true
}

func takeEntry(in []byte) (e Entry, rest []byte, ok bool) {
	e.Kind, rest = Kind(in[0]), in[1:]
	for _, name := range []*string{&e.Link, &e.Name} {
		size, n := binary.Uvarint(rest)
		if n <= 0 || size > nameMax || uint64(len(rest)-n) < size {
			return e, nil, false
		}
		*name, rest = string(rest[n:n+int(size)]), rest[n+int(size):]
	}
	for _, value := range e.list() {
		v, n := binary.Uvarint(rest)
		if n <= 0 || v > math.MaxInt64 {
			return e, nil, false
		}
		*value, rest = int64(v)-1, rest[n:]
	}
	return e, rest, true
}

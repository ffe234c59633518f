package object

import (
	"fmt"
	"io"
	"os"

	"github.com/hawserio/hawser/store"
)

// Place is a part of a committed object. Any broker can read it, for at least Config.DeleteDelay after it was looked up.
type Place struct {
	Key  string `json:"key"`
	Size int64  `json:"size"` // of the object, in bytes
	At   int64  `json:"at"`
	Len  int64  `json:"len"`
}

// Places returns where n bytes of a file are. It returns nil if some of them are not in a committed object.
func (s *Store) Places(file store.File, at, n int64) (places []Place) {
	f, ours := file.(*File)
	if !ours {
		return nil
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	end := at + n
	for _, e := range f.node.Find(at, end) {
		o := s.live.Object(e.Object)
		if e.Start > at || o == nil || s.bodies[e.Object] != nil {
			return nil
		}
		length := min(end, e.Start+e.Len) - at
		places = append(places, Place{Key: o.Key, Size: o.Size, At: e.At + at - e.Start, Len: length})
		at += length
	}
	if at < end {
		return nil
	}
	return places
}

// Assemble returns a read-only file of head, which it keeps, followed by the places. It reads through the cache.
func (s *Store) Assemble(head []byte, places []Place) (store.File, error) {
	f := &assembled{cache: s.cache, head: head, places: places, size: int64(len(head))}
	for _, p := range places {
		if p.At < 0 || p.Len <= 0 || p.At > p.Size || p.Len > p.Size-p.At {
			return nil, fmt.Errorf("read object %s: it has %d bytes, not %d at %d", p.Key, p.Size, p.Len, p.At)
		}
		f.size += p.Len
	}
	return f, nil
}

// assembled is a file of another broker, or a part of one.
type assembled struct {
	cache  *cache
	head   []byte
	places []Place
	size   int64
}

func (f *assembled) ReadAt(p []byte, at int64) (n int, err error) {
	start := int64(len(f.head))
	if at < start {
		n = copy(p, f.head[at:])
	}
	for i, place := range f.places {
		from := at + int64(n) - start
		start += place.Len
		if n == len(p) || from >= place.Len {
			continue
		}
		for _, next := range f.places[i:min(i+aheadAtOnce, len(f.places))] {
			f.cache.ahead(next.Key, next.Size, next.At, next.Len)
		}
		part := p[n:min(len(p), n+int(place.Len-from))]
		if err := f.cache.read(place.Key, place.Size, place.At+from, part); err != nil {
			return n, err
		}
		n += len(part)
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (f *assembled) Size() int64               { return f.size }
func (*assembled) Append([]byte) error         { return errReadOnly }
func (*assembled) Sync() error                 { return nil }
func (*assembled) StartWriteback(int64, int64) {}
func (*assembled) Uncache(int64, int64)        {}
func (*assembled) OSFile() *os.File            { return nil }
func (*assembled) Close() error                { return nil }

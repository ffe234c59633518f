package merge

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"

	"github.com/hawserio/hawser/kafka/batch"
)

const (
	// idsMax is how many different IDs the keys or the values of a sample may have. More are hardly schemas.
	idsMax = 20
	// idMax is far above the IDs of a registry, also after hundreds of failovers.
	idMax = 1 << 28
	// monthMs is how close to the time of its record a number must be to count as a timestamp.
	monthMs = 30 * 24 * 3_600_000
)

// Sighting is a schema that records seem to name.
type Sighting struct {
	ID   int    `json:",omitempty"`
	GUID string `json:",omitempty"` // instead of ID
	// Likely says that the data cannot be explained as something else. Otherwise, only the source registry can tell.
	Likely bool `json:",omitempty"`
}

// Name returns the ID or the GUID.
func (s Sighting) Name() string {
	if s.GUID != "" {
		return s.GUID
	}
	return strconv.Itoa(s.ID)
}

// Sample finds schema IDs in some records of one partition. The zero value is ready.
type Sample struct{ keys, values part }

// part is the keys or the values.
type part struct {
	all, framed int // those that are not empty; those with a zero byte and an ID
	numbers     int // framed ones that other serializers would also write
	ids         []int
	headers     []Sighting
}

// Add looks at a record, and keeps none of its bytes.
func (s *Sample) Add(r batch.Record) {
	s.keys.add(r.Key, r, "__key_schema_id")
	s.values.add(r.Value, r, "__value_schema_id")
}

func (p *part) add(data []byte, r batch.Record, header string) {
	for _, h := range r.Headers {
		if seen, is := inHeader(h.Value); is && string(h.Key) == header {
			if !slices.Contains(p.headers, seen) && len(p.headers) < idsMax {
				p.headers = append(p.headers, seen)
			}
			return
		}
	}
	if len(data) > 0 {
		p.all++
	}
	id := framedID(data)
	if id == 0 {
		return
	}
	p.framed++
	if isNumber(data, r.Timestamp) {
		p.numbers++
	}
	if !slices.Contains(p.ids, id) && len(p.ids) <= idsMax {
		p.ids = append(p.ids, id)
	}
}

func framedID(data []byte) int {
	if len(data) < 5 || data[0] != 0 || binary.BigEndian.Uint32(data[1:]) >= idMax {
		return 0
	}
	return int(binary.BigEndian.Uint32(data[1:]))
}

func inHeader(value []byte) (Sighting, bool) {
	if len(value) > 16 && value[0] == 1 {
		g := value[1:17]
		return Sighting{GUID: fmt.Sprintf("%x-%x-%x-%x-%x", g[:4], g[4:6], g[6:8], g[8:10], g[10:]), Likely: true}, true
	}
	id := framedID(value)
	return Sighting{ID: id, Likely: true}, id != 0
}

// isNumber reports whether the zero byte may only be the beginning of a big-endian number.
func isNumber(data []byte, timestampMs int64) bool {
	first := int64(binary.BigEndian.Uint32(data))
	switch {
	case len(data) == 8, len(data) == 16: // one or two longs
		return true
	case first == int64(len(data)-4): // the length of the rest
		return true
	case first > 1 && first < int64(len(data)-4) && isField(data[4:4+first]): // as in the keys of a foreign-key join
		return true
	case data[1] != 0: // a short length, or UTF-16. A registry hardly has IDs above 16 million
		return true
	}
	// A time can follow a version, as in the heartbeats of MirrorMaker, or a number, as in the windowed keys of Kafka Streams.
	for at := 0; at <= 8 && at+8 <= len(data); at++ {
		if ms := int64(binary.BigEndian.Uint64(data[at:])); ms > timestampMs-monthMs && ms < timestampMs+monthMs && timestampMs > 2*monthMs {
			return true
		}
	}
	return false
}

// isField reports whether bytes after a length look like a small number or a name.
func isField(data []byte) bool {
	if data[0] == 0 {
		return len(data) == 4 || len(data) == 8
	}
	return data[1] != '{' && !slices.ContainsFunc(data, func(c byte) bool { return c < ' ' || c > '~' })
}

// Sightings returns what it has found. Random bytes also begin with a zero now and then, but not most of them, and not with the same few IDs.
func (s *Sample) Sightings() (list []Sighting) {
	for _, p := range []*part{&s.keys, &s.values} {
		list = append(list, p.headers...)
		if 2*p.framed < p.all || len(p.ids) > idsMax {
			continue
		}
		likely := 10*p.framed >= 9*p.all && p.framed >= 3*len(p.ids) && 10*p.numbers < 9*p.framed
		for _, id := range p.ids {
			list = append(list, Sighting{ID: id, Likely: likely})
		}
	}
	return list
}

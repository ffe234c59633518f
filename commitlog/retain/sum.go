package retain

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/hawserio/hawser/kafka/batch"
)

// Sum returns a hash over timestamp, key, value and headers of a record, without its offset.
func Sum(r batch.Record) [16]byte {
	h := sha256.New()
	field := func(b []byte) {
		size := int64(len(b))
		if b == nil {
			size = -1
		}
		h.Write(binary.BigEndian.AppendUint64(nil, uint64(size)))
		h.Write(b)
	}
	h.Write(binary.BigEndian.AppendUint64(nil, uint64(r.Timestamp)))
	field(r.Key)
	field(r.Value)
	for _, header := range r.Headers {
		field(header.Key)
		field(header.Value)
	}
	return [16]byte(h.Sum(nil)[:16])
}

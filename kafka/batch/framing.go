package batch

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// lz4Magic is the start of an LZ4 frame. A byte with flags follows.
var lz4Magic = []byte{0x04, 0x22, 0x4d, 0x18}

// lz4Independent is the flag for blocks that do not refer to earlier ones.
const lz4Independent = 0x20

var errS2 = errors.New("the records are compressed with S2, which Kafka clients cannot read. Use the snappy format")

// CheckFraming returns an error for compressed records that Decompress reads, but Java clients do not. It is for batches of producers.
// Those that are stored or mirrored stay readable.
func (b Batch) CheckFraming() error {
	if b.Codec() == CodecLZ4 {
		rest, is := bytes.CutPrefix(b.Payload(), lz4Magic)
		if !is || len(rest) == 0 || rest[0]&lz4Independent == 0 {
			return errors.New("the records are not an LZ4 frame with independent blocks")
		}
	}
	// Decompress reports all other damage.
	if b.Codec() == CodecSnappy && errors.Is(snappyBlocks(b.Payload(), rejectS2), errS2) {
		return errS2
	}
	return nil
}

// rejectS2 returns errS2 if a block uses the one extension of S2 over snappy: a short copy with offset 0, which repeats the last offset.
func rejectS2(block []byte) error {
	const literal, copy1, copy2, copy4 = 0, 1, 2, 3 // kinds of elements. A copy has an offset of this many bytes
	const shortLiteral = 60                         // a longer literal has its length in the next 1 to 4 bytes
	_, head := binary.Uvarint(block)
	for at, end := int64(head), int64(len(block)); head > 0 && at+1 < end; {
		tag := block[at]
		at++
		switch tag & 3 {
		case literal:
			length := int64(tag >> 2)
			if size := length - shortLiteral + 1; size > 0 {
				var long [4]byte
				copy(long[:size], block[at:])
				at, length = at+size, int64(binary.LittleEndian.Uint32(long[:]))
			}
			at += length + 1
		case copy1:
			if tag>>5 == 0 && block[at] == 0 {
				return errS2
			}
			at++
		case copy2:
			at += 2
		case copy4:
			at += 4
		}
	}
	return nil
}

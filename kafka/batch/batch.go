// Package batch reads and checks record batches in place, without encoding them again. The log, the handlers and the fetcher use it.
// It does no I/O.
//
// Format: Apache Kafka, "Record Batch", magic 2 (KIP-98). Big-endian:
//
//	 0 baseOffset int64     8 batchLength int32   12 partitionLeaderEpoch int32
//	16 magic int8          17 crc uint32          21 attributes int16
//	23 lastOffsetDelta i32 27 baseTimestamp i64   35 maxTimestamp int64
//	43 producerId int64    51 producerEpoch i16   53 baseSequence int32
//	57 recordCount int32   61 records
//
// The CRC-32C covers everything from attributes on; so the base offset and the
// leader epoch may be set without touching it.
package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"iter"

	"github.com/hawserio/hawser/kafka"
)

const (
	// HeaderSize is the size of a batch without records, in bytes.
	HeaderSize = 61
	// lengthEnd is where the bytes counted by batchLength begin.
	lengthEnd = 12
	// PrefixSize is the number of bytes that SizeOf and Magic need.
	PrefixSize = 17

	posEpoch     = 12
	posMagic     = 16
	posCRC       = 17
	posAttrs     = 21
	posLastDelta = 23
	posBaseTime  = 27
	posMaxTime   = 35
	posProducer  = 43
	posProdEpoch = 51
	posSequence  = 53
	posCount     = 57
)

// Codec is how a batch's records are compressed.
type Codec int8

// The codecs, with the protocol's numbers.
const (
	CodecNone Codec = iota
	CodecGzip
	CodecSnappy
	CodecLZ4
	CodecZstd
	numCodecs
)

// Attribute bits beside the codec (the lowest three).
const (
	attrLogAppendTime = 1 << 3
	attrTransactional = 1 << 4
	attrControl       = 1 << 5
	attrDeleteHorizon = 1 << 6
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrShort means that the bytes end before the batch does.
var ErrShort = errors.New("bytes end inside a record batch")

// ErrCRC means that the bytes of a batch have changed.
var ErrCRC = errors.New("record batch fails its CRC")

// ErrHeader means that the header of a batch is inconsistent.
var ErrHeader = errors.New("record batch header is wrong")

// ErrCodec means that a batch has an unknown codec.
var ErrCodec = errors.New("unknown codec")

// ErrMagic means that the bytes are an older message format (v0 or v1), or not a batch.
type ErrMagic int8

// Error names the format found.
func (m ErrMagic) Error() string {
	return fmt.Sprintf("message format %d is not supported. Only format 2 is supported", int8(m))
}

// Batch is exactly one record batch. Use its methods only after Split, Parse or All has accepted the bytes. Before that, they can
// panic.
type Batch []byte

// SizeOf returns the size in bytes of the batch that begins at b[0]. b needs only PrefixSize bytes. SizeOf does not check the rest
// or the CRC.
func SizeOf(b []byte) (int, error) {
	if len(b) < PrefixSize {
		return 0, ErrShort
	}
	length := int64(int32(binary.BigEndian.Uint32(b[8:])))
	if magic := int8(b[posMagic]); magic != 2 {
		return 0, ErrMagic(magic)
	}
	if length < HeaderSize-lengthEnd {
		return 0, fmt.Errorf("record batch says it is %d bytes long, less than its header", length+lengthEnd)
	}
	return int(length + lengthEnd), nil
}

// Split returns the first batch of b without copying it, and checks its header. It does not check the records or the CRC. With an
// error, rest is b.
func Split(b []byte) (first Batch, rest []byte, err error) {
	size, err := SizeOf(b)
	if err != nil {
		return nil, b, err
	}
	if size > len(b) {
		return nil, b, ErrShort
	}
	first = Batch(b[:size:size])
	if err := first.checkHeader(); err != nil {
		return first, b, err
	}
	return first, b[size:], nil
}

// Head returns the first batch without its records (HeaderSize bytes, not copied) and its full size. It makes the same checks as
// Split. b needs only the header.
func Head(b []byte) (head Batch, size int, err error) {
	size, err = SizeOf(b)
	if err != nil {
		return nil, 0, err
	}
	if len(b) < HeaderSize {
		return nil, 0, ErrShort
	}
	head = Batch(b[:HeaderSize:HeaderSize])
	return head, size, head.checkHeader()
}

func (b Batch) checkHeader() error {
	switch {
	case b.BaseOffset() < 0:
		return fmt.Errorf("%w: base offset %d", ErrHeader, b.BaseOffset())
	case b.lastDelta() < 0:
		return fmt.Errorf("%w: at offset %d it has last offset delta %d", ErrHeader, b.BaseOffset(), b.lastDelta())
	case b.LastOffset() < b.BaseOffset():
		return fmt.Errorf("%w: at offset %d it passes the largest offset", ErrHeader, b.BaseOffset())
	case b.Count() < 0 || int64(b.Count()) > int64(b.lastDelta())+1:
		return fmt.Errorf("%w: at offset %d it says it holds %d records in %d offsets",
			ErrHeader, b.BaseOffset(), b.Count(), int64(b.lastDelta())+1)
	case b.Codec() >= numCodecs:
		return fmt.Errorf("record batch at offset %d names %w %d", b.BaseOffset(), ErrCodec, b.Codec())
	}
	return nil
}

// Batches is any number of batches, one after another.
type Batches []byte

// All iterates over the batches and stops after the first error. An incomplete last batch returns ErrShort. Kafka's fetch responses
// can end with one, so callers that read them stop there.
func (bs Batches) All() iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		rest := []byte(bs)
		for len(rest) > 0 {
			var b Batch
			var err error
			b, rest, err = Split(rest)
			if !yield(b, err) || err != nil {
				return
			}
		}
	}
}

// BaseOffset is the first offset of the batch, inclusive. Compaction may have removed its record.
func (b Batch) BaseOffset() kafka.Offset { return kafka.Offset(binary.BigEndian.Uint64(b)) }

// SetBaseOffset sets the base offset. The CRC does not cover it.
func (b Batch) SetBaseOffset(o kafka.Offset) { binary.BigEndian.PutUint64(b, uint64(o)) }

// LeaderEpoch is the epoch of the leader that appended the batch.
func (b Batch) LeaderEpoch() kafka.LeaderEpoch {
	return kafka.LeaderEpoch(binary.BigEndian.Uint32(b[posEpoch:]))
}

// SetLeaderEpoch sets the epoch. The CRC does not cover it.
func (b Batch) SetLeaderEpoch(e kafka.LeaderEpoch) {
	binary.BigEndian.PutUint32(b[posEpoch:], uint32(e))
}

func (b Batch) lastDelta() int32 { return int32(binary.BigEndian.Uint32(b[posLastDelta:])) }

// LastOffset is the last offset of the batch, inclusive.
func (b Batch) LastOffset() kafka.Offset { return b.BaseOffset() + kafka.Offset(b.lastDelta()) }

// NextOffset is the offset after the batch, even if compaction removed its last records.
func (b Batch) NextOffset() kafka.Offset { return b.LastOffset() + 1 }

// CRC is the checksum in the header.
func (b Batch) CRC() uint32 { return binary.BigEndian.Uint32(b[posCRC:]) }

// CheckCRC compares the checksum with the bytes.
func (b Batch) CheckCRC() error {
	if crc32.Checksum(b[posAttrs:], castagnoli) != b.CRC() {
		return fmt.Errorf("offset %d: %w", b.BaseOffset(), ErrCRC)
	}
	return nil
}

// SetCRC sets the checksum for the current bytes.
func (b Batch) SetCRC() {
	binary.BigEndian.PutUint32(b[posCRC:], crc32.Checksum(b[posAttrs:], castagnoli))
}

func (b Batch) attrs() int16 { return int16(binary.BigEndian.Uint16(b[posAttrs:])) }

// Codec is how the records are compressed.
func (b Batch) Codec() Codec { return Codec(b.attrs() & 7) }

// IsLogAppendTime reports whether the broker set the timestamps.
func (b Batch) IsLogAppendTime() bool { return b.attrs()&attrLogAppendTime != 0 }

// IsTransactional reports whether the batch belongs to a transaction.
func (b Batch) IsTransactional() bool { return b.attrs()&attrTransactional != 0 }

// IsControl reports whether the batch has a transaction marker instead of data.
func (b Batch) IsControl() bool { return b.attrs()&attrControl != 0 }

// HasDeleteHorizon reports whether BaseTimestamp is the time when the tombstones of the batch can be removed (KIP-534), not the time
// of a record.
func (b Batch) HasDeleteHorizon() bool { return b.attrs()&attrDeleteHorizon != 0 }

// SetLogAppendTime sets the broker's timestamp ms and the CRC. It does not change the records, because readers use MaxTimestamp for
// each of them.
func (b Batch) SetLogAppendTime(ms int64) {
	binary.BigEndian.PutUint16(b[posAttrs:], uint16(b.attrs())|attrLogAppendTime)
	b.SetMaxTimestamp(ms)
}

// SetCreateTime marks the timestamps as the producer's, with ms as the largest one, and sets the CRC.
func (b Batch) SetCreateTime(ms int64) {
	binary.BigEndian.PutUint16(b[posAttrs:], uint16(b.attrs())&^attrLogAppendTime)
	b.SetMaxTimestamp(ms)
}

// BaseTimestamp is the time the records' deltas count from, in Unix milliseconds.
func (b Batch) BaseTimestamp() int64 { return int64(binary.BigEndian.Uint64(b[posBaseTime:])) }

// MaxTimestamp is the largest timestamp of the records in Unix milliseconds, -1 if the producer did not set any.
func (b Batch) MaxTimestamp() int64 { return int64(binary.BigEndian.Uint64(b[posMaxTime:])) }

// SetMaxTimestamp writes the largest time and renews the CRC.
func (b Batch) SetMaxTimestamp(ms int64) {
	binary.BigEndian.PutUint64(b[posMaxTime:], uint64(ms))
	b.SetCRC()
}

// ProducerID is the producer of the batch, NoProducerID if it has none.
func (b Batch) ProducerID() kafka.ProducerID {
	return kafka.ProducerID(binary.BigEndian.Uint64(b[posProducer:]))
}

// ProducerEpoch distinguishes instances of the same producer.
func (b Batch) ProducerEpoch() int16 { return int16(binary.BigEndian.Uint16(b[posProdEpoch:])) }

// BaseSequence is the sequence number of the first record. After 2^31-1 comes 0.
func (b Batch) BaseSequence() int32 { return int32(binary.BigEndian.Uint32(b[posSequence:])) }

// LastSequence is the sequence number of the last offset in the batch.
func (b Batch) LastSequence() int32 { return AddSequence(b.BaseSequence(), b.lastDelta()) }

// AddSequence adds to a sequence number as producers do: after 2^31-1 comes 0.
func AddSequence(sequence, n int32) int32 {
	return int32((int64(sequence) + int64(n)) & 0x7fffffff)
}

// Count is the number of records in the batch. Compaction lowers it.
func (b Batch) Count() int32 { return int32(binary.BigEndian.Uint32(b[posCount:])) }

// Payload has the stored records, compressed with Codec. It is part of b.
func (b Batch) Payload() []byte { return b[HeaderSize:] }

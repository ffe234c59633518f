package batch

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// ErrTooLarge means that the decompressed records exceed the caller's limit.
var ErrTooLarge = errors.New("decompressed records are too large")

// xerialMagic is the start of Java's snappy format. Go clients send plain snappy blocks.
var xerialMagic = []byte{0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0}

// Decompress returns the decompressed records, at most maxBytes. With CodecNone, the result is part of b.
func (b Batch) Decompress(maxBytes int) ([]byte, error) {
	plain, err := decompress(b.Codec(), b.Payload(), maxBytes)
	if err != nil {
		return nil, fmt.Errorf("decompress record batch at offset %d: %w", b.BaseOffset(), err)
	}
	return plain, nil
}

func decompress(codec Codec, payload []byte, maxBytes int) ([]byte, error) {
	switch codec {
	case CodecNone:
		return payload, nil
	case CodecGzip:
		r, err := gzip.NewReader(bytes.NewReader(payload))
		if err != nil {
			return nil, err
		}
		return readCapped(r, maxBytes)
	case CodecSnappy:
		plain := []byte{}
		err := snappyBlocks(payload, func(block []byte) (err error) {
			plain, err = unsnap(plain, block, maxBytes)
			return err
		})
		if err != nil {
			return nil, err
		}
		return plain, nil
	case CodecLZ4:
		return readCapped(lz4.NewReader(bytes.NewReader(payload)), maxBytes)
	case CodecZstd:
		return unzstd(payload, maxBytes)
	}
	return nil, fmt.Errorf("unknown codec %d", codec)
}

func readCapped(r io.Reader, maxBytes int) ([]byte, error) {
	plain, err := io.ReadAll(io.LimitReader(r, int64(maxBytes)+1))
	if err != nil {
		return nil, err
	}
	if len(plain) > maxBytes {
		return nil, ErrTooLarge
	}
	return plain, nil
}

// zstdDecoders have different limits for memory and window size. A writer that does not know the length in advance sets the window
// for the worst case: 128 MiB at Java's highest level.
var zstdDecoders = []zstdDecoder{newZstdDecoder(1 << 20), newZstdDecoder(8 << 20), newZstdDecoder(32 << 20), newZstdDecoder(128 << 20),
	newZstdDecoder(512 << 20)}

type zstdDecoder struct {
	limit int
	*zstd.Decoder
}

// wideZstd accepts large windows, but no more output than its buffer takes.
var wideZstd = newZstdDecoder(512<<20, zstd.WithDecodeAllCapLimit(true))

func newZstdDecoder(limit int, options ...zstd.DOption) zstdDecoder {
	d, err := zstd.NewReader(nil, append(options, zstd.WithDecoderMaxMemory(uint64(limit)))...)
	if err != nil {
		panic("BUG: the options of a zstd decoder are refused: " + err.Error())
	}
	return zstdDecoder{limit, d}
}

// unzstd uses the smallest decoder that can work, so that a decompression bomb fails early. Memory grows with the output.
func unzstd(payload []byte, maxBytes int) ([]byte, error) {
	for i, d := range zstdDecoders {
		last := i == len(zstdDecoders)-1
		if d.limit < maxBytes && !last {
			continue
		}
		plain, err := d.DecodeAll(payload, nil)
		switch {
		case errors.Is(err, zstd.ErrWindowSizeExceeded) && !last:
			return unzstdWide(payload, maxBytes)
		case errors.Is(err, zstd.ErrDecoderSizeExceeded) || err == nil && len(plain) > maxBytes:
			return nil, ErrTooLarge
		}
		return plain, err
	}
	panic("BUG: there is no zstd decoder")
}

// unzstdWide tries larger and larger buffers, so that a large window does not raise the limit of the output.
func unzstdWide(payload []byte, maxBytes int) ([]byte, error) {
	// A block that does not fit can give the error of a damaged one. With room for one more, the length of the output tells them apart.
	const spare = 129 << 10
	for size := min(256<<10, maxBytes); ; size = min(4*size, maxBytes) {
		plain, err := wideZstd.DecodeAll(payload, make([]byte, 0, size+spare))
		switch {
		case !errors.Is(err, zstd.ErrDecoderSizeExceeded) && len(plain) <= size:
			return plain, err
		case size == maxBytes:
			return nil, ErrTooLarge
		}
	}
}

// snappyRatio is more than any snappy block can grow: at most 64 bytes from 3.
const snappyRatio = 24

// unsnap appends a raw snappy block to plain.
func unsnap(plain, block []byte, maxBytes int) ([]byte, error) {
	size, err := snappy.DecodedLen(block)
	if err != nil {
		return nil, err
	}
	if size > maxBytes-len(plain) {
		return nil, ErrTooLarge
	}
	if size > snappyRatio*len(block) { // check before memory is allocated for a false size
		return nil, snappy.ErrCorrupt
	}
	part, err := snappy.Decode(nil, block)
	return append(plain, part...), err
}

// xerialHead is the size of the header: the magic value, its version, and the oldest compatible version, an int32 each.
const xerialHead = 16

// snappyBlocks calls each for the blocks of a payload. That is one plain block, or Java's format: a header, then blocks with an int32 size
// each. Another header can follow instead of a block, if two streams were joined. As in Java, version 0 is rejected, because it was never
// released.
func snappyBlocks(payload []byte, each func(block []byte) error) error {
	if !bytes.HasPrefix(payload, xerialMagic) {
		return each(payload)
	}
	for rest := payload; len(rest) > 0; {
		if bytes.HasPrefix(rest, xerialMagic) {
			if len(rest) < xerialHead {
				return io.ErrUnexpectedEOF
			}
			if version := int32(binary.BigEndian.Uint32(rest[len(xerialMagic):])); version < 1 {
				return fmt.Errorf("snappy framing of version %d", version)
			}
			rest = rest[xerialHead:]
			continue
		}
		if len(rest) < 4 {
			return io.ErrUnexpectedEOF
		}
		size := binary.BigEndian.Uint32(rest)
		rest = rest[4:]
		if uint64(size) > uint64(len(rest)) {
			return io.ErrUnexpectedEOF
		}
		if err := each(rest[:size]); err != nil {
			return err
		}
		rest = rest[size:]
	}
	return nil
}

// Both encoders write the length into the frame, so that readers know how much memory they need. The quick one leaves the checksum to the batch.
var (
	zstdEncoder = newZstdEncoder()
	quickZstd   = newZstdEncoder(zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderCRC(false))
)

func newZstdEncoder(options ...zstd.EOption) *zstd.Encoder {
	e, err := zstd.NewWriter(nil, options...)
	if err != nil {
		panic("BUG: the options of a zstd encoder are refused: " + err.Error())
	}
	return e
}

func (s Spec) compress(plain []byte) ([]byte, error) {
	if s.Quick && s.Codec == CodecZstd {
		return quickZstd.EncodeAll(plain, nil), nil
	}
	return Compress(s.Codec, plain)
}

// Compress compresses the records of a new batch.
func Compress(codec Codec, plain []byte) ([]byte, error) {
	var out bytes.Buffer
	var w io.WriteCloser
	switch codec {
	case CodecNone:
		return plain, nil
	case CodecGzip:
		w = gzip.NewWriter(&out)
	case CodecSnappy:
		return snappy.Encode(nil, plain), nil
	case CodecLZ4:
		w = lz4.NewWriter(&out)
	case CodecZstd:
		return zstdEncoder.EncodeAll(plain, nil), nil
	default:
		return nil, fmt.Errorf("unknown codec %d", codec)
	}
	if _, err := w.Write(plain); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

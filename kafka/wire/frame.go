// Package wire reads and writes the frames and headers of requests and responses, and converts them to the types of kmsg. It also has
// the encoding of hawser's private messages. It does not depend on the meaning of requests, and does not trust any byte.
package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

const (
	// minFrame is the size of the shortest request: key, version, correlation id, null client id.
	minFrame = 10
	// firstChunk is how much memory a request gets before its bytes arrive. After that, memory grows only with received bytes.
	firstChunk = 64 << 10
	// trusted is how many bytes of a request must have arrived before its memory grows in larger steps: to eight times the received
	// size.
	trusted = 1 << 20
)

// ErrFrameSize means that the size of a frame is not valid. Close the connection, because the following bytes cannot be parsed.
var ErrFrameSize = errors.New("request size is out of bounds")

// FrameReader reads requests. All fields except Larger are required.
type FrameReader struct {
	R io.Reader
	// Limit returns the maximum size of a request with this API key, without its size field.
	Limit func(key int16) int32
	// Progress is called before each wait for bytes, to move a deadline. An error stops the read.
	Progress func() error
	// Buffer returns reusable memory for a request with this key and size, or nil.
	Buffer func(key int16, size int) []byte
	// Larger, if set, copies a partly received request into reusable memory for n bytes. It then owns the old memory. It returns nil
	// if it has none.
	Larger func(key int16, frame []byte, n int) []byte
	// Reserve is called with the number of additional bytes before a request gets more than firstChunk of memory. An error stops the
	// read.
	Reserve func(bytes int) error
}

// Next reads one request, without its size field. The error is io.EOF only if no byte was received.
func (f *FrameReader) Next() ([]byte, error) {
	if err := f.Progress(); err != nil {
		return nil, err
	}
	// Read the size and the key, because the limit depends on the key.
	var head [6]byte
	if _, err := io.ReadFull(f.R, head[:]); err != nil {
		if errors.Is(err, io.EOF) {
			return nil, io.EOF
		}
		return nil, fmt.Errorf("read request size: %w", err)
	}
	size := int32(binary.BigEndian.Uint32(head[:]))
	key := int16(binary.BigEndian.Uint16(head[4:]))
	if size < minFrame {
		return nil, fmt.Errorf("%w: %d bytes, less than a header", ErrFrameSize, size)
	}
	if limit := f.Limit(key); size > limit {
		return nil, fmt.Errorf("%w: %d bytes for API key %d. The maximum is %d (socket.request.max.bytes)",
			ErrFrameSize, size, key, limit)
	}
	frame := append(f.Buffer(key, int(size))[:0], head[4:]...)
	return f.rest(key, frame, int(size))
}

// Token reads one frame without a header, of at most limit bytes. SASL messages after SaslHandshake version 0 have this form.
func (f *FrameReader) Token(limit int32) ([]byte, error) {
	if err := f.Progress(); err != nil {
		return nil, err
	}
	var head [4]byte
	if _, err := io.ReadFull(f.R, head[:]); err != nil {
		if errors.Is(err, io.EOF) {
			return nil, io.EOF
		}
		return nil, fmt.Errorf("read token size: %w", err)
	}
	size := int32(binary.BigEndian.Uint32(head[:]))
	if size < 0 || size > limit {
		return nil, fmt.Errorf("%w: token of %d bytes. The maximum is %d", ErrFrameSize, size, limit)
	}
	return f.rest(noKey, nil, int(size))
}

// noKey is the key for frames without a header.
const noKey = -1

func (f *FrameReader) rest(key int16, frame []byte, size int) ([]byte, error) {
	for len(frame) < size {
		// Grow to at most twice the received size, so that a false size does not allocate more.
		until := min(size, max(cap(frame), 2*len(frame), firstChunk))
		if len(frame) >= trusted && cap(frame) < until {
			until = min(size, 8*len(frame))
		}
		if cap(frame) < until {
			var err error
			if frame, err = f.grow(key, frame, until); err != nil {
				return nil, err
			}
		}
		if err := f.Progress(); err != nil {
			return nil, err
		}
		n, err := io.ReadFull(f.R, frame[len(frame):until])
		frame = frame[:len(frame)+n]
		if err != nil {
			return nil, fmt.Errorf("read request: %d of %d bytes: %w", len(frame), size, noEOF(err))
		}
	}
	return frame, nil
}

// grow copies the received bytes into memory for until bytes.
func (f *FrameReader) grow(key int16, frame []byte, until int) ([]byte, error) {
	if until > firstChunk {
		if err := f.Reserve(until - cap(frame)); err != nil {
			return nil, err
		}
	}
	if f.Larger != nil {
		if larger := f.Larger(key, frame, until); larger != nil {
			return larger, nil
		}
	}
	grown := make([]byte, len(frame), until)
	copy(grown, frame)
	return grown, nil
}

// noEOF replaces io.EOF inside a frame, because only the end between two frames is regular.
func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

package wire

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ApiVersionsKey is the API whose responses always have the oldest header, because the client does not know the supported versions
// yet (KIP-511).
const ApiVersionsKey = 18

// ErrMalformed means that the bytes are not the message that they claim to be.
var ErrMalformed = errors.New("malformed message")

// Header is a request's header.
type Header struct {
	Key           int16
	Version       int16
	CorrelationID int32
	ClientID      *string // nil for null
}

// ParseHeader parses the part of the header that all versions share. rest begins with the tagged fields, if the version has them,
// otherwise with the body. It is part of frame, but the client id is copied.
func ParseHeader(frame []byte) (h Header, rest []byte, err error) {
	if len(frame) < minFrame {
		return h, nil, fmt.Errorf("%w: %d bytes are less than a header", ErrMalformed, len(frame))
	}
	be := binary.BigEndian
	h.Key, h.Version = int16(be.Uint16(frame)), int16(be.Uint16(frame[2:]))
	h.CorrelationID = int32(be.Uint32(frame[4:]))
	size, rest := int(int16(be.Uint16(frame[8:]))), frame[minFrame:]
	switch {
	case size == -1:
		return h, rest, nil
	case size < -1 || size > len(rest):
		return h, nil, fmt.Errorf("%w: client id of %d bytes", ErrMalformed, size)
	}
	id := string(rest[:size])
	h.ClientID = &id
	return h, rest[size:], nil
}

// Decode parses the tagged fields of the header and the body into rq, whose version must be set. Byte fields of rq point into rest,
// strings are copied. The caller must have checked that the key and version are supported. It refuses a string above StringMax.
// All errors wrap ErrMalformed. It does not panic.
func Decode(rq kmsg.Request, rest []byte) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %s version %d: decoder failed: %v", ErrMalformed, kmsg.NameForKey(rq.Key()), rq.GetVersion(), r)
		}
	}()
	if rq.IsFlexible() {
		tags := tagReader{rest: rest}
		kmsg.SkipTags(&tags)
		if tags.bad {
			return fmt.Errorf("%w: tagged fields of the header", ErrMalformed)
		}
		rest = tags.rest
	}
	if err := rq.ReadFrom(rest); err != nil {
		return fmt.Errorf("%w: %s version %d: %w", ErrMalformed, kmsg.NameForKey(rq.Key()), rq.GetVersion(), err)
	}
	if len(rest) > StringMax {
		return checkStrings(rq)
	}
	return nil
}

// tagReader implements what kmsg needs to skip tagged fields. After an error, all reads fail.
type tagReader struct {
	rest []byte
	bad  bool
}

// Ok lets kmsg stop at the first error, whatever count the request has.
func (r *tagReader) Ok() bool { return !r.bad }

func (r *tagReader) Uvarint() uint32 {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 || v > 1<<32-1 {
		r.rest, r.bad = nil, true
		return 0
	}
	r.rest = r.rest[n:]
	return uint32(v)
}

func (r *tagReader) Span(n int) []byte {
	if n < 0 || n > len(r.rest) {
		r.rest, r.bad = nil, true
		return nil
	}
	span := r.rest[:n]
	r.rest = r.rest[n:]
	return span
}

// AppendResponse appends the whole frame of a response: size, header and body. The version of the response must be set.
func AppendResponse(dst []byte, correlationID int32, resp kmsg.Response) []byte {
	start := len(dst)
	dst = AppendResponseHeader(dst, correlationID, resp.Key(), resp.IsFlexible())
	dst = appendReadable(dst, resp)
	SetSize(dst[start:], 0)
	return dst
}

// AppendResponseHeader appends a size field, which SetSize fills in, and the header.
func AppendResponseHeader(dst []byte, correlationID int32, key int16, flexible bool) []byte {
	dst = append(dst, 0, 0, 0, 0)
	dst = binary.BigEndian.AppendUint32(dst, uint32(correlationID))
	if flexible && key != ApiVersionsKey {
		dst = append(dst, 0) // no tagged fields
	}
	return dst
}

// SetSize sets the size field at the start of a frame. extra is the number of further bytes that are not in b.
func SetSize(b []byte, extra int64) {
	binary.BigEndian.PutUint32(b, uint32(int64(len(b)-4)+extra))
}

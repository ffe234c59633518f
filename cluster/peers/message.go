package peers

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/wire"
)

// The private API of calls between brokers. Its number is never used again for anything else.
const (
	CallKey     = 31300
	CallVersion = 0
	CallName    = "BrokerCall"
)

const (
	// askMost bounds the body of a call, in bytes. Brokers take requests of at most 16 MiB.
	askMost = 15 << 20
	// replyMost bounds the body of a response, in bytes.
	replyMost = answerMost - 1<<20
	methodMax = 100
	idMax     = 200
	textMax   = 4096
)

// Request is a call as it is sent. It implements kmsg.Request.
//
// Wire form, big-endian: cluster ID and method with a 16-bit length, the number of the called broker (32 bits), the time for the response in ms
// (32 bits), and the body with a 32-bit length.
type Request struct {
	Cluster       string
	Node          int32 // another broker may use the address now, and refuses
	Method        string
	TimeoutMillis int32
	Body          []byte // JSON
}

// Response is the response to a call as it is sent. It implements kmsg.Response.
//
// Wire form: error code (16 bits), error text with a 16-bit length, and the body with a 32-bit length.
type Response struct {
	Code kafka.ErrorCode
	Text string
	Body []byte // JSON
}

var (
	_ kmsg.Request        = (*Request)(nil)
	_ kmsg.TimeoutRequest = (*Request)(nil)
	_ kmsg.Response       = (*Response)(nil)
)

// Key implements kmsg.Request.
func (r *Request) Key() int16 { return CallKey }

// MaxVersion implements kmsg.Request.
func (r *Request) MaxVersion() int16 { return CallVersion }

// SetVersion implements kmsg.Request.
func (r *Request) SetVersion(int16) {}

// GetVersion implements kmsg.Request.
func (r *Request) GetVersion() int16 { return CallVersion }

// IsFlexible implements kmsg.Request.
func (r *Request) IsFlexible() bool { return false }

// Timeout implements kmsg.TimeoutRequest.
func (r *Request) Timeout() int32 { return r.TimeoutMillis }

// ResponseKind implements kmsg.Request.
func (r *Request) ResponseKind() kmsg.Response { return &Response{} }

// AppendTo implements kmsg.Request.
func (r *Request) AppendTo(b []byte) []byte {
	b = wire.AppendString(b, r.Cluster)
	b = wire.AppendString(b, r.Method)
	b = wire.AppendInt32(b, r.Node)
	b = wire.AppendInt32(b, r.TimeoutMillis)
	return wire.AppendBytes(b, r.Body)
}

// ReadFrom implements kmsg.Request. Body aliases b.
func (r *Request) ReadFrom(b []byte) error {
	in := wire.Reader{Rest: b}
	r.Cluster, r.Method = in.String(idMax), in.String(methodMax)
	r.Node, r.TimeoutMillis = in.Int32(), in.Int32()
	r.Body = in.Bytes(askMost)
	return in.End()
}

// Key implements kmsg.Response.
func (r *Response) Key() int16 { return CallKey }

// MaxVersion implements kmsg.Response.
func (r *Response) MaxVersion() int16 { return CallVersion }

// SetVersion implements kmsg.Response.
func (r *Response) SetVersion(int16) {}

// GetVersion implements kmsg.Response.
func (r *Response) GetVersion() int16 { return CallVersion }

// IsFlexible implements kmsg.Response.
func (r *Response) IsFlexible() bool { return false }

// RequestKind implements kmsg.Response.
func (r *Response) RequestKind() kmsg.Request { return &Request{} }

// AppendTo implements kmsg.Response.
func (r *Response) AppendTo(b []byte) []byte {
	b = wire.AppendInt16(b, int16(r.Code))
	b = wire.AppendString(b, r.Text[:min(len(r.Text), textMax)])
	return wire.AppendBytes(b, r.Body)
}

// ReadFrom implements kmsg.Response. Body aliases b.
func (r *Response) ReadFrom(b []byte) error {
	in := wire.Reader{Rest: b}
	r.Code, r.Text = kafka.ErrorCode(in.Int16()), in.String(textMax)
	r.Body = in.Bytes(replyMost)
	return in.End()
}

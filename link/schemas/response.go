package schemas

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
)

const (
	// responsesMax is how many bytes the open responses of a registry may have together.
	responsesMax = 128 << 20
	// valuesMax is how many JSON values a response may have. Each takes far more memory than its text.
	valuesMax = 20 * versionsMax
)

// limited bounds the size of responses.
type limited struct {
	next http.RoundTripper
	open atomic.Int64 // bytes
}

// RoundTrip implements http.RoundTripper.
func (l *limited) RoundTrip(rq *http.Request) (*http.Response, error) {
	response, err := l.next.RoundTrip(rq)
	if err == nil {
		response.Body = &countedBody{ReadCloser: response.Body, all: &l.open}
	}
	return response, err
}

type countedBody struct {
	io.ReadCloser
	all *atomic.Int64
	own atomic.Int64
}

// Read implements io.Reader.
func (b *countedBody) Read(into []byte) (int, error) {
	n, err := b.ReadCloser.Read(into)
	b.own.Add(int64(n))
	if b.all.Add(int64(n)) > responsesMax {
		return n, fmt.Errorf("its responses have more than %d MiB", responsesMax>>20)
	}
	return n, err
}

// Close implements io.Closer.
func (b *countedBody) Close() error {
	b.all.Add(-b.own.Swap(0))
	return b.ReadCloser.Close()
}

// decode counts the values first. A response of nothing but {} would otherwise take fifty times its size.
func decode(text []byte, into any) error {
	var depth, entries, values int
	quoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\':
			i++
		case quoted:
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		case c == ',' && depth == 1:
			entries++
		case c == ',':
			values++
		}
	}
	if entries >= versionsMax || values >= valuesMax {
		return fmt.Errorf("it has more than %d entries or %d values, which is the most that a link syncs", versionsMax, valuesMax)
	}
	return json.Unmarshal(text, into)
}

package object

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
)

// Limits of responses, in bytes.
const (
	refusalMost = 16 << 10
	listingMost = 32 << 20
)

// loan is the body of an upload. net/http can still read a body after its request has returned, when the memory has other content.
type loan struct {
	bytes []byte

	mu    sync.Mutex // held during a read
	ended bool
}

func (l *loan) size() int64 { return int64(len(l.bytes)) }

func (l *loan) reader() io.Reader { return io.NewSectionReader(l, 0, l.size()) }

// ReadAt relies on the bounds of the section in reader.
func (l *loan) ReadAt(p []byte, at int64) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended {
		return 0, errors.New("the upload has ended")
	}
	return copy(p, l.bytes[at:]), nil
}

func (l *loan) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = true
}

// readBody reads up to n bytes of a response, and closes it. size is negative if it is unknown.
func readBody(body io.ReadCloser, size, n int64) (content []byte, err error) {
	if size >= 0 {
		content = newBlock(min(n, size))
		_, err = io.ReadFull(body, content)
	} else {
		content, err = io.ReadAll(io.LimitReader(body, n))
	}
	if err = errors.Join(err, body.Close()); err != nil {
		return nil, err
	}
	return content, nil
}

// webAPI sends the requests of a cloud. It follows no redirects, and its errors have no queries, because both could reveal credentials.
type webAPI struct {
	transport http.RoundTripper
	access
	explain func(body []byte) (code, message string) // reads an error response
}

// access is how requests prove who sends them.
type access struct {
	authorize func(*http.Request) error
	rejected  func(*http.Request) // after the status 401. It can be nil
}

type request struct {
	method, url string
	header      map[string]string
	body        io.Reader
	size        int64 // of body, in bytes
}

// send returns a successful response, whose body the caller must close. Other responses become a refusal.
func (w webAPI) send(ctx context.Context, r request) (*http.Response, error) {
	rq, err := http.NewRequestWithContext(ctx, r.method, r.url, r.body)
	if err != nil {
		return nil, err
	}
	rq.ContentLength = r.size
	if r.size == 0 {
		rq.Body = http.NoBody // net/http would take the length as unknown, and Azure refuses chunks
	}
	rq.Header.Set("User-Agent", "hawser")
	for name, value := range r.header {
		rq.Header.Set(name, value)
	}
	if err := w.authorize(rq); err != nil {
		return nil, err
	}
	rs, err := w.transport.RoundTrip(rq)
	if err != nil {
		return nil, &url.Error{Op: r.method, URL: rq.URL.Host, Err: err}
	}
	if rs.StatusCode/100 == 2 {
		return rs, nil
	}
	if rs.StatusCode == http.StatusUnauthorized && w.rejected != nil {
		w.rejected(rq)
	}
	body, _ := readBody(rs.Body, rs.ContentLength, refusalMost) // without it, the status is the reason
	code, message := w.explain(body)
	return nil, refusal{rs.StatusCode, code, cmp.Or(message, string(body))}
}

// call is send, and returns the body.
func (w webAPI) call(ctx context.Context, r request) ([]byte, error) {
	rs, err := w.send(ctx, r) //nolint:bodyclose // readBody closes it
	if err != nil {
		return nil, err
	}
	return readBody(rs.Body, rs.ContentLength, listingMost)
}

// download reads a range of an object.
func (w webAPI) download(ctx context.Context, url string, from, n int64) ([]byte, error) {
	rs, err := w.send(ctx, request{method: http.MethodGet, url: url, header: map[string]string{"Range": fmt.Sprintf("bytes=%d-%d", from, from+n-1)}})
	if err != nil {
		return nil, err
	}
	if from > 0 && rs.StatusCode != http.StatusPartialContent {
		return nil, errors.Join(errors.New("the server or a proxy ignores the header Range"), rs.Body.Close())
	}
	return readBody(rs.Body, rs.ContentLength, n)
}

// queryOf encodes the parameters that have a value.
func queryOf(parameters map[string]string) string {
	query := url.Values{}
	for name, value := range parameters {
		if value != "" {
			query.Set(name, value)
		}
	}
	return "?" + strings.ReplaceAll(query.Encode(), "+", "%20")
}

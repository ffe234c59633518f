// Package schema converts records that were written with a schema registry to JSON, for the console and the command line. It reads
// Avro, Protobuf and JSON Schema records that begin with the ID of their schema, as Confluent's serializers write them. It never
// writes to the registry.
package schema

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	"golang.org/x/sync/singleflight"
)

const (
	lookupTime  = 5 * time.Second // for a schema with its references
	responseMax = 4 << 20         // bytes
	schemasMax  = 1000            // that are cached
	// At most failuresMax lookups fail in failureTime. Binary records that only look as if they had an ID must not flood the registry.
	failuresMax = 20
	failureTime = 10 * time.Second
)

// ErrUnavailable means that the registry did not say whether it has a schema.
var ErrUnavailable = errors.New("the schema registry is not available")

// Registry says how to reach a schema registry.
type Registry struct {
	URLs     []string
	UserInfo string         // USER:PASSWORD, or empty
	Roots    *x509.CertPool // nil: those of the system
}

// Decoded is a key or value as JSON.
type Decoded struct {
	ID   int
	Type string // AVRO, PROTOBUF or JSON
	JSON []byte
}

// Decoder caches the schemas of a registry. Several goroutines can use it.
type Decoder struct {
	registry *sr.Client
	lookups  singleflight.Group

	mu       sync.Mutex // guards the following fields
	schemas  map[int]*compiled
	failures map[int]error
	blocked  error // why no other lookup is tried until forgetAt
	forgetAt time.Time
}

// compiled converts the bytes after the ID to JSON.
type compiled struct {
	kind    string
	convert func(payload []byte) ([]byte, error)
}

// NewDecoder sends no request.
func NewDecoder(r Registry) (*Decoder, error) {
	for _, text := range r.URLs {
		if u, err := url.Parse(text); err != nil || u.Host == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https" {
			return nil, errors.New("the URL of the schema registry is not valid. Use http://HOST:PORT or https://HOST:PORT, without a user")
		}
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, IdleConnTimeout: time.Minute,
		TLSClientConfig: &tls.Config{RootCAs: r.Roots, MinVersion: tls.VersionTLS12}}
	options := []sr.ClientOpt{sr.URLs(r.URLs...), sr.UserAgent("hawser"), sr.HTTPClient(&http.Client{Transport: limited{transport}})}
	if r.UserInfo != "" {
		user, password, _ := strings.Cut(r.UserInfo, ":")
		options = append(options, sr.BasicAuth(user, password))
	}
	registry, err := sr.NewClient(options...)
	return &Decoder{registry: registry, schemas: map[int]*compiled{}, failures: map[int]error{}}, err
}

// limited bounds the size of responses.
type limited struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (l limited) RoundTrip(rq *http.Request) (*http.Response, error) {
	response, err := l.RoundTripper.RoundTrip(rq)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, responseMax)
	}
	return response, err
}

// Decode converts a key or value. The result is nil if d is nil, or if raw does not begin with an ID. It does not refer to raw.
func (d *Decoder) Decode(ctx context.Context, raw []byte) (*Decoded, error) {
	id, payload, err := new(sr.ConfluentHeader).DecodeID(raw)
	if d == nil || err != nil || id <= 0 {
		return nil, nil //nolint:nilerr // it was written without a registry
	}
	s, err := d.schema(ctx, id)
	if err != nil {
		return nil, err
	}
	text, err := s.convert(payload)
	if err != nil {
		return nil, fmt.Errorf("the data does not match schema %d: %w", id, err)
	}
	return &Decoded{ID: id, Type: s.kind, JSON: text}, nil
}

func (d *Decoder) schema(ctx context.Context, id int) (*compiled, error) {
	if s, err := d.cached(id); s != nil || err != nil {
		return s, err
	}
	s, err, _ := d.lookups.Do(fmt.Sprint(id), func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lookupTime) // other callers wait for it too
		defer cancel()
		s, err := d.compile(ctx, id)
		d.remember(id, s, err)
		return s, err
	})
	return s.(*compiled), err
}

// cached returns nothing if the registry is to be asked.
func (d *Decoder) cached(id int) (*compiled, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.schemas[id]; s != nil {
		return s, nil
	}
	if time.Now().After(d.forgetAt) {
		clear(d.failures)
		d.blocked = nil
	}
	if err := d.failures[id]; err != nil {
		return nil, err
	}
	return nil, d.blocked
}

func (d *Decoder) remember(id int, s *compiled, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil {
		if len(d.schemas) >= schemasMax {
			clear(d.schemas)
		}
		d.schemas[id] = s
		return
	}
	if len(d.failures) == 0 {
		d.forgetAt = time.Now().Add(failureTime)
	}
	d.failures[id] = err
	if errors.Is(err, ErrUnavailable) {
		d.blocked = err
	} else if len(d.failures) >= failuresMax {
		d.blocked = fmt.Errorf("the schema was not looked up, because the last %d lookups have failed. Try again in %v", failuresMax, failureTime)
	}
}

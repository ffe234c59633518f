package source

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

const (
	metadataKey     = 3
	handshakeKey    = 17 // SaslHandshake
	versionsKey     = 18 // ApiVersions
	authenticateKey = 36 // SaslAuthenticate

	// withClusterID is the first version of Metadata with the cluster id in the response (Kafka 0.10.1). metadataLatest is the last version
	// that the check uses, because later ones have no more information about the cluster.
	withClusterID  = 2
	metadataLatest = 12
	// versionsMost is the maximum number of bytes of an ApiVersions response that are kept. Kafka's response has less than 1 KiB.
	versionsMost = 64 << 10
	// identityMost is the largest response that the check reads, in bytes. It has room for 100,000 brokers.
	identityMost = 8 << 20
)

// identified is a connection that sends no request before it has checked the cluster id. Another cluster may respond at the same address,
// and the client library can reconnect at any time, even between two tries of a request. So the check is part of each new connection. It
// needs one round trip after TLS and authentication.
type identified struct {
	net.Conn
	address string
	want    string // expected cluster id
	client  string // client id for the request headers
	timeout time.Duration

	checked atomic.Bool
	// During the check, only one goroutine uses the connection, so these fields need no lock.
	versions int16  // version of the running ApiVersions request; -1 for none
	seen     []byte // its response

	mu       sync.Mutex // guards the following fields, and the read deadline during the check
	until    time.Time  // the write deadline
	checking bool
}

// identify makes conn reject requests if it reaches another cluster than the expected one. A source that had no cluster id must still have
// none.
func (c *Cluster) identify(conn net.Conn, address string) net.Conn {
	if c.cfg.ClusterID == "" && !c.anonymous.Load() {
		return conn
	}
	return &identified{Conn: conn, address: address, want: c.cfg.ClusterID, client: c.cfg.ClientID, timeout: c.cfg.RequestTimeout, versions: -1}
}

// keyOf returns the API key of a request. The library writes each request in one call. It also writes authentication tokens for brokers
// before Kafka 1.0, which have no header.
func (c *identified) keyOf(p []byte) (key int16, is bool) {
	const client = requestHead + 2
	if len(p) < client+len(c.client) || int(binary.BigEndian.Uint32(p)) != len(p)-4 ||
		int(binary.BigEndian.Uint16(p[requestHead:])) != len(c.client) || string(p[client:client+len(c.client)]) != c.client {
		return 0, false
	}
	return int16(binary.BigEndian.Uint16(p[4:])), true
}

// Write implements net.Conn. The first request after authentication waits for the check.
func (c *identified) Write(p []byte) (int, error) {
	if c.checked.Load() {
		return c.Conn.Write(p)
	}
	switch key, is := c.keyOf(p); {
	case !is, key == handshakeKey, key == authenticateKey:
	case key == versionsKey && !c.versed():
		c.versions, c.seen = int16(binary.BigEndian.Uint16(p[6:])), nil
	default:
		if err := c.check(); err != nil {
			return 0, err
		}
		c.checked.Store(true)
		c.seen = nil
	}
	return c.Conn.Write(p)
}

// versed reports whether the broker has returned its API versions. The library requests them at the beginning, and once more if the broker
// does not support the version of this request. Any later ApiVersions request must wait for the check.
func (c *identified) versed() bool {
	return len(c.seen) >= answerHead+2 && binary.BigEndian.Uint16(c.seen[answerHead:]) == 0
}

// Read implements net.Conn. It keeps the ApiVersions response of the broker.
func (c *identified) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if !c.checked.Load() && c.versions >= 0 && len(c.seen) < versionsMost {
		c.seen = append(c.seen, p[:n]...)
	}
	return n, err
}

// SetWriteDeadline implements net.Conn. The library uses it to limit and cancel requests, so it also applies to the check.
func (c *identified) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.until = t
	if c.checking {
		if err := c.Conn.SetReadDeadline(t); err != nil {
			return err
		}
	}
	return c.Conn.SetWriteDeadline(t)
}

// check requests the cluster id and compares it.
func (c *identified) check() error {
	if err := c.bound(true); err != nil {
		return err
	}
	id, err := c.ask()
	if err != nil {
		return fmt.Errorf("ask for the cluster ID: %w", err)
	}
	if id != c.want {
		return otherCluster(c.address, c.want, id)
	}
	return c.bound(false)
}

// bound sets the read deadline for the check, and restores it afterwards.
func (c *identified) bound(checking bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.checking = checking
	var until time.Time
	if checking {
		until = c.until
		if until.IsZero() {
			until = time.Now().Add(c.timeout)
		}
	}
	return c.Conn.SetReadDeadline(until)
}

// ask sends a Metadata request without topics, and returns the cluster id.
func (c *identified) ask() (string, error) {
	const correlation = -1 // the library uses no negative ids
	rq := kmsg.NewPtrMetadataRequest()
	rq.Version, rq.Topics, rq.AllowAutoTopicCreation = c.metadataVersion(), []kmsg.MetadataRequestTopic{}, false
	if _, err := c.Conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(c.client)).AppendRequest(nil, rq, correlation)); err != nil {
		return "", err
	}
	var head [answerHead]byte
	if _, err := io.ReadFull(c.Conn, head[:]); err != nil {
		return "", err
	}
	length, id := int64(int32(binary.BigEndian.Uint32(head[:]))), int32(binary.BigEndian.Uint32(head[4:]))
	if length < 4 || length > identityMost || id != correlation {
		return "", errors.New("the response is damaged")
	}
	body, err := io.ReadAll(io.LimitReader(c.Conn, length-4)) // allocates only for bytes that arrive
	if err != nil {
		return "", err
	}
	if int64(len(body)) < length-4 {
		return "", io.ErrUnexpectedEOF
	}
	answer := kmsg.NewPtrMetadataResponse()
	answer.Version = rq.Version
	if rq.IsFlexible() {
		tags := kbin.Reader{Src: body}
		kmsg.SkipTags(&tags)
		body = tags.Src
	}
	if err := answer.ReadFrom(body); err != nil {
		return "", fmt.Errorf("read the response: %w", err)
	}
	return kafka.OrEmpty(answer.ClusterID), nil
}

// metadataVersion returns the latest version that the broker and the check support.
func (c *identified) metadataVersion() int16 {
	const head = answerHead + 2
	if len(c.seen) < head {
		return withClusterID
	}
	answer := kmsg.NewPtrApiVersionsResponse()
	answer.Version = c.versions
	const unsupported = 35 // the broker responds with version 0, whatever version the request has
	if binary.BigEndian.Uint16(c.seen[answerHead:]) == unsupported {
		answer.Version = 0
	}
	if err := answer.ReadFrom(c.seen[answerHead:]); err != nil {
		return withClusterID
	}
	for _, key := range answer.ApiKeys {
		if key.ApiKey == metadataKey {
			return max(min(key.MaxVersion, metadataLatest), withClusterID)
		}
	}
	return withClusterID
}

// otherCluster returns the error for another cluster than the expected one. got is empty for a cluster without an id.
func otherCluster(address, want, got string) *Error {
	got, want = cmp.Or(got, "not known"), cmp.Or(want, "without an ID")
	return &Error{Class: OtherCluster, Address: address,
		Err:  fmt.Errorf("this address belongs to another cluster. Its cluster ID is %s, but the link mirrors cluster %s", got, want),
		Hint: hints[OtherCluster]}
}

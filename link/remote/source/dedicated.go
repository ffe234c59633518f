package source

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/protocol"
)

// Dedicated is an authenticated connection to one broker. After some requests, the caller can take over the network connection. It does
// not reconnect.
type Dedicated struct {
	cluster  *Cluster
	client   *kgo.Client
	address  string
	dialled  atomic.Bool
	conn     dedicatedConn
	versions kmsg.Response // to its first request
}

// Dedicate connects to the broker that advertises the address, or to any broker with "", and authenticates.
func (c *Cluster) Dedicate(ctx context.Context, address string) (*Dedicated, error) {
	if err := c.gate(); err != nil {
		return nil, err
	}
	probe, err := c.Probe(ctx)
	if err != nil {
		return nil, err
	}
	if address, err = pick(probe, address); err != nil {
		return nil, err
	}
	return c.dedicate(ctx, address)
}

// dedicate is Dedicate for an address from the metadata. It uses no shared connection, where it could wait behind a slow request.
func (c *Cluster) dedicate(ctx context.Context, address string) (_ *Dedicated, err error) {
	d := &Dedicated{cluster: c, address: address}
	// Wait as long as the client library allows, because a dedicated connection can be idle until it is used.
	d.client, err = c.newClient([]string{address}, kgo.Dialer(d.dial), kgo.ConnIdleTimeout(15*time.Minute))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.RequestTimeout)
	defer cancel()
	if d.versions, err = d.ask(ctx, versionsRequest()); err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

// pick finds a broker by its address. It accepts an address from the other cluster only if a broker of this cluster advertises it.
func pick(probe Probe, address string) (string, error) {
	if address == "" && len(probe.Brokers) > 0 {
		return probe.Brokers[rand.IntN(len(probe.Brokers))].Address, nil
	}
	for _, broker := range probe.Brokers {
		if broker.Address == address {
			return address, nil
		}
	}
	return "", kafka.Errorf(kafka.BrokerNotAvailable, "no broker of cluster %s advertises the address %q", probe.ClusterID, address)
}

func (d *Dedicated) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if d.dialled.Swap(true) {
		return nil, &Error{Class: Refused, Address: address, Err: errors.New("the connection has ended"), Hint: hints[Refused]}
	}
	conn, err := d.cluster.dialer.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	d.conn.put(conn, d.cluster.watch(d.cluster.identify(conn, address), address, func() int64 { return answerMost }, nil, nil, nil))
	return &d.conn, nil
}

func (d *Dedicated) ask(ctx context.Context, rq kmsg.Request) (kmsg.Response, error) {
	seeds := d.client.SeedBrokers()
	if len(seeds) == 0 {
		return nil, errClosed
	}
	resp, err := seeds[0].Request(ctx, rq)
	return resp, d.cluster.classify(err, d.address)
}

// Call sends a private request over this connection. See Cluster.Call.
func (d *Dedicated) Call(ctx context.Context, rq *protocol.Request) ([]byte, error) {
	if err := rq.Check(); err != nil {
		return nil, err
	}
	resp, err := d.ask(ctx, rq)
	if err != nil {
		return nil, err
	}
	answer := resp.(*protocol.Answer)
	return answer.Body, answer.Err()
}

// Take removes the connection from the client library and returns it. The library does not read from it between requests. The caller
// must close it.
func (d *Dedicated) Take() (net.Conn, error) {
	conn, err := d.conn.take()
	d.client.Close()
	if err != nil {
		return nil, err
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		conn.Close()
		return nil, fmt.Errorf("take over the connection to %s: %w", d.address, err)
	}
	return conn, nil
}

// Close closes the connection unless it was taken.
func (d *Dedicated) Close() { d.client.Close() }

// dedicatedConn is a connection that can be taken from the client library. The library reads ahead, so dedicatedConn returns one response at a
// time. The bytes after the last response belong to the new owner.
type dedicatedConn struct {
	net.Conn          // used by the library, with the checks of responses
	raw      net.Conn // given to the new owner
	head     [4]byte  // size of the current response, as far as it was read
	have     int
	left     int // remaining bytes of the response

	mu    sync.Mutex // guards the following fields
	ended bool       // closed or taken
}

func (c *dedicatedConn) put(raw, conn net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.raw, c.Conn = raw, conn
}

func (c *dedicatedConn) take() (net.Conn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended || c.Conn == nil {
		return nil, net.ErrClosed
	}
	c.ended = true
	return c.raw, nil
}

// Read implements net.Conn. It returns at most the current response.
func (c *dedicatedConn) Read(p []byte) (int, error) {
	if c.left > 0 {
		n, err := c.Conn.Read(p[:min(len(p), c.left)])
		c.left -= n
		return n, err
	}
	n, err := c.Conn.Read(p[:min(len(p), len(c.head)-c.have)])
	c.have += copy(c.head[c.have:], p[:n])
	if c.have == len(c.head) {
		c.have, c.left = 0, max(int(int32(binary.BigEndian.Uint32(c.head[:]))), 0)
	}
	return n, err
}

// SetDeadline implements net.Conn. It does nothing after the connection was taken. The library sets a passed deadline when its client is
// closed, in a goroutine that can run after Take has returned.
func (c *dedicatedConn) SetDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return nil
	}
	return c.Conn.SetDeadline(t)
}

// Close implements net.Conn. It does nothing after the connection was taken.
func (c *dedicatedConn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return nil
	}
	c.ended = true
	return c.Conn.Close()
}

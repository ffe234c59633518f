package bubble

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// Network has listeners and connections in memory. The zero value is ready to use.
type Network struct {
	mu        sync.Mutex
	ports     int
	listeners map[string]*listener // by address
}

// Listen listens on a new address, or again on that of an earlier listener. Its arguments are those of net.Listen.
func (n *Network) Listen(_, address string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners == nil {
		n.listeners = map[string]*listener{}
	}
	n.ports++
	l := &listener{addr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: n.ports}, conns: make(chan net.Conn), closed: make(chan struct{})}
	if address == "0.0.0.0:0" {
		l.addr = &net.TCPAddr{IP: net.IPv4zero, Port: n.ports}
	}
	if earlier := n.listeners[address]; earlier != nil {
		l.addr = earlier.addr
	}
	n.listeners[l.addr.String()] = l
	return l, nil
}

// Dial connects to a listener of this network. Without one, it fails as TCP does.
func (n *Network) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	n.mu.Lock()
	l := n.listeners[address]
	n.mu.Unlock()
	if l != nil {
		up, down := new(stream), new(stream)
		select {
		case l.conns <- &conn{in: up, out: down, addr: l.addr}:
			return &conn{in: down, out: up, addr: l.addr}, nil
		case <-ctx.Done():
			return nil, &net.OpError{Op: "dial", Net: network, Err: ctx.Err()}
		case <-l.closed:
		}
	}
	return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
}

type listener struct {
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *listener) Addr() net.Addr { return l.addr }

// bufferBytes is how much a connection takes before a write waits. net.Pipe has no buffer, so a client could not send a request before the
// server has answered the previous one.
const bufferBytes = 256 << 10

// stream is one direction of a connection.
type stream struct {
	mu               sync.Mutex
	changed          chan struct{} // closed at the next change. nil while nobody waits
	data             bytes.Buffer
	reading, writing end
}

// end is the state of the reader or the writer of a stream.
type end struct {
	closed   bool
	deadline time.Time
}

// wake needs mu.
func (s *stream) wake() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

func (s *stream) change(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
	s.wake()
}

// await waits until ready is true, or until this end is closed or past its deadline. It needs mu, and releases it while it waits.
func (s *stream) await(own *end, ready func() bool) error {
	for {
		switch {
		case own.closed:
			return net.ErrClosed
		case !own.deadline.IsZero() && !time.Now().Before(own.deadline):
			return os.ErrDeadlineExceeded
		case ready():
			return nil
		}
		var expired <-chan time.Time
		if !own.deadline.IsZero() {
			expired = time.After(time.Until(own.deadline))
		}
		if s.changed == nil {
			s.changed = make(chan struct{})
		}
		changed := s.changed
		s.mu.Unlock()
		select {
		case <-changed:
		case <-expired:
		}
		s.mu.Lock()
	}
}

type conn struct {
	in, out *stream
	addr    net.Addr
}

func (c *conn) Read(p []byte) (int, error) {
	s := c.in
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.await(&s.reading, func() bool { return s.data.Len() > 0 || s.writing.closed }); err != nil {
		return 0, &net.OpError{Op: "read", Net: "tcp", Err: err}
	}
	if s.data.Len() == 0 {
		return 0, io.EOF
	}
	s.wake()
	return s.data.Read(p)
}

func (c *conn) Write(p []byte) (n int, _ error) {
	s := c.out
	s.mu.Lock()
	defer s.mu.Unlock()
	for n < len(p) {
		err := s.await(&s.writing, func() bool { return s.data.Len() < bufferBytes || s.reading.closed })
		if err == nil && s.reading.closed {
			err = syscall.EPIPE
		}
		if err != nil {
			return n, &net.OpError{Op: "write", Net: "tcp", Err: err}
		}
		some := min(len(p)-n, bufferBytes-s.data.Len())
		s.data.Write(p[n : n+some])
		n += some
		s.wake()
	}
	return n, nil
}

func (c *conn) Close() error {
	c.in.change(func() { c.in.reading.closed = true })
	c.out.change(func() { c.out.writing.closed = true })
	return nil
}

func (c *conn) SetDeadline(t time.Time) error {
	_ = c.SetReadDeadline(t) // it cannot fail
	return c.SetWriteDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.change(func() { c.in.reading.deadline = t })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.change(func() { c.out.writing.deadline = t })
	return nil
}

func (c *conn) LocalAddr() net.Addr  { return c.addr }
func (c *conn) RemoteAddr() net.Addr { return c.addr }

package handler

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/bits"
	"net"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka/wire"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/state/apps"
)

const (
	readBuffer = 4 << 10
	// keepBuffer is the largest buffer that is used again.
	keepBuffer = 1 << 20
	// keepLarge is the same for buffers of produce requests.
	keepLarge = 64 << 20
	// otherMaxBytes limits requests without records, because they need several times their size in memory when they are decoded.
	otherMaxBytes = 16 << 20
	// writeTimeout is how long a client can take no byte of a response.
	writeTimeout = 60 * time.Second
	// writeChunk is how many bytes are written with one such timeout.
	writeChunk = 1 << 20
	// handshakeTimeout bounds the TLS handshake.
	handshakeTimeout = 30 * time.Second
)

// conn is one connection. Its goroutine reads a request, responds, and only then reads the next one, because the protocol requires
// responses in order. The exception are produce requests and offset commits that wait for a sync. The next ones are appended
// meanwhile, so that one sync covers several. Their responses are still sent in order.
type conn struct {
	server   *Server
	listener *listener
	net      net.Conn
	r        *bufio.Reader
	ahead    readAhead // below r
	host     string
	login    *login
	opened   time.Time
	frames   wire.FrameReader
	in       []byte        // the request, if nothing uses its memory after the response
	begun    time.Time     // when the current request began to be handled
	arrived  time.Time     // when its first bytes arrived
	out      []byte        // the response
	size     int           // bytes of the request
	resting  time.Duration // wait before the next request is read
	held     *requestShare // memory of the request from Server.memory, without the first part

	later responseQueue

	software  apps.Software
	searched  [coordinatorShare]search // by kind of coordinator
	refused   time.Time                // of the first request that belonged to another cluster
	course    clients.Course           // of the last request
	served    bool                     // while a link sent its client to this cluster
	entered   bool                     // the link of its bootstrap address knows the client
	returning returningProducer
	arriving  arrivingConsumer
	sighted   map[kmsg.Key]time.Time

	order      batchOrder
	forwarding uint32 // its number among the connections that forward; 0 for none
	shares     bool   // it may have opened share sessions

	mu       sync.Mutex
	draining bool
	idle     bool      // waiting for a request
	rested   time.Time // when it began to wait
}

func newConn(s *Server, l *listener, nc net.Conn) *conn {
	host, _, err := net.SplitHostPort(nc.RemoteAddr().String())
	if err != nil {
		host = nc.RemoteAddr().String()
	}
	c := &conn{server: s, listener: l, net: nc, host: "/" + host, login: newLogin(l), opened: time.Now()}
	c.held = &requestShare{lost: make(chan struct{}), drop: c.dropped}
	c.ahead.net, c.ahead.total = nc, &s.readAhead
	c.r = bufio.NewReaderSize(&arriving{Reader: &c.ahead, held: c.held}, readBuffer)
	c.frames = wire.FrameReader{R: c.r, Limit: c.limit, Progress: c.progress, Buffer: c.buffer, Larger: c.larger, Reserve: c.reserve}
	return c
}

// ip returns the address of the client, without the slash that Kafka puts before it.
func (c *conn) ip() string { return strings.TrimPrefix(c.host, "/") }

// serve answers requests until the connection or the context ends.
func (c *conn) serve(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer c.close()
	defer c.ahead.drop()
	defer c.endLater()
	defer c.endShares()
	defer c.arriving.blind.Close()
	log := c.server.Logger.With("listener", c.listener.Name, "client", c.host)
	if err := c.handshake(ctx); err != nil {
		c.server.noise.line(slog.LevelInfo, "TLS handshake failed", "listener", c.listener.Name, "client", c.host, "err", err)
		return
	}
	for {
		err := c.one(ctx)
		switch {
		case err == nil:
			c.mute(ctx)
			continue
		case c.drained(err):
			log.Debug("connection closed: the broker is stopping")
		case errors.Is(err, io.EOF), errors.Is(err, net.ErrClosed):
			c.hungUp(cancel)
		case errors.Is(err, errMoved):
			log.Debug("connection closed", "err", err)
		case errors.Is(err, os.ErrDeadlineExceeded):
			log.Debug("connection closed: idle or slow", "err", err)
		default:
			if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) {
				c.hungUp(cancel)
			}
			c.server.noise.line(slog.LevelInfo, "connection closed", "listener", c.listener.Name, "client", c.host, "err", err)
		}
		return
	}
}

// hungUp cancels all waiting responses, because the client has closed the connection.
func (c *conn) hungUp(cancel context.CancelFunc) {
	c.close()
	cancel()
}

func (c *conn) handshake(ctx context.Context) error {
	tc, ok := c.net.(*tls.Conn)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	if err := tc.HandshakeContext(ctx); err != nil {
		return err
	}
	if c.listener.Principal == nil || c.listener.SASL != nil {
		return nil
	}
	state := tc.ConnectionState()
	name, err := c.listener.Principal(&state)
	if err == nil && name != "" {
		c.login.principal = name
	}
	return err
}

// errDrained means that the server stops and the connection was idle.
var errDrained = errors.New("the broker is stopping")

// one reads and handles one request.
func (c *conn) one(ctx context.Context) error {
	if err := c.rest(); err != nil {
		return err
	}
	defer c.release()
	if c.login.raw() {
		return c.rawToken()
	}
	c.held.reading = true
	frame, err := c.frames.Next()
	c.held.reading = false
	c.held.steady()
	if err != nil {
		return err
	}
	c.server.counters.in.Add(int64(len(frame)))
	h, rest, err := wire.ParseHeader(frame)
	if err != nil {
		return err
	}
	c.size = len(frame)
	if h.Key == kmsg.Produce.Int16() {
		c.in = frame
		c.server.counters.produced.Add(int64(len(frame)))
		c.ahead.begin()
		defer c.ahead.end()
	}
	return c.answer(ctx, h, rest)
}

// buffers has memory for requests and responses that nothing else uses. Idle connections have no buffer.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// largeBuffers has memory for produce requests with many batches. New memory for each page would cost more than copying the records
// into the log.
var largeBuffers = sync.Pool{New: func() any { return new([]byte) }}

func takeBuffer() []byte { return *buffers.Get().(*[]byte) }

func giveBuffer(b []byte) {
	b = b[:0]
	switch {
	case cap(b) == 0 || cap(b) > keepLarge:
	case cap(b) > keepBuffer:
		largeBuffers.Put(&b)
	default:
		buffers.Put(&b)
	}
}

// buffer returns memory for a produce request, which is free again when the records are in the log. Other requests get new memory,
// because the group coordinator keeps parts of them.
func (c *conn) buffer(key int16, size int) []byte {
	if key != kmsg.Produce.Int16() || size > keepBuffer {
		return nil
	}
	b := takeBuffer()
	if c.server.memory.try(c.held, int64(cap(b))) {
		return b
	}
	giveBuffer(b) // it would exceed its share, so the request uses new memory that grows
	return nil
}

// larger moves the received part of a produce request into a used buffer with room for n bytes.
func (c *conn) larger(key int16, frame []byte, n int) []byte {
	if key != kmsg.Produce.Int16() || n <= keepBuffer || n > keepLarge {
		return nil
	}
	size := 1 << bits.Len(uint(n-1)) // so that the next request can use it too
	if !c.server.memory.try(c.held, int64(size-n)) {
		return nil
	}
	b := *largeBuffers.Get().(*[]byte)
	if cap(b) < n || cap(b) > size {
		b = make([]byte, 0, size)
	}
	b = append(b[:0], frame...)
	giveBuffer(frame)
	return b
}

// rest marks the connection as idle.
func (c *conn) rest() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.draining && c.r.Buffered() == 0 {
		return errDrained
	}
	c.idle, c.rested = true, time.Now()
	return nil
}

// idleSince returns since when the connection has been idle.
func (c *conn) idleSince() (since time.Time, idle bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rested, c.idle
}

// progress is called before each wait for more bytes of a request.
func (c *conn) progress() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.draining && c.idle && c.r.Buffered() == 0 {
		return errDrained
	}
	if idle := c.server.Settings.MaxIdle; idle > 0 {
		return c.net.SetReadDeadline(c.server.deadline(idle))
	}
	return c.net.SetReadDeadline(time.Time{})
}

// deadline uses the system clock, like all network deadlines.
func (s *Server) deadline(d time.Duration) time.Time { return time.Now().Add(d) }

func (c *conn) limit(key int16) int32 {
	// The first bytes of a request have arrived.
	c.arrived = c.ahead.at
	c.mu.Lock()
	c.idle = false
	c.mu.Unlock()
	if c.login.principal == "" {
		return c.server.Settings.LoginMaxBytes // clients without authentication get little memory
	}
	if key == kmsg.Produce.Int16() {
		return c.server.Settings.RequestMaxBytes
	}
	return min(c.server.Settings.RequestMaxBytes, otherMaxBytes)
}

func (c *conn) answer(ctx context.Context, h wire.Header, rest []byte) error {
	row, rq := c.server.table.request(h.Key, h.Version)
	if row == nil {
		if h.Key == wire.ApiVersionsKey {
			c.waitForEarlier()
			return c.send(h.CorrelationID, c.server.unknownApiVersions())
		}
		return fmt.Errorf("API key %d version %d is not supported", h.Key, h.Version)
	}
	if err := c.login.check(h.Key, c.server.Now()); err != nil {
		return err
	}
	if err := c.account(rq, rest); err != nil {
		return err
	}
	if err := wire.Decode(rq, rest); err != nil {
		return err
	}
	if err := dropRepeats(rq); err != nil {
		return err
	}
	call := &call{Server: c.server, listener: c.listener, conn: c, version: h.Version, size: c.size,
		begun: time.Now(), arrived: c.arrived}
	call.from = group.Client{Host: c.host, Principal: c.login.principal, Librdkafka: c.software.IsLibrdkafka(), FranzGo: c.software.IsFranzGo()}
	call.identify(h.ClientID)
	if h.Key != c.later.key {
		c.waitForEarlier()
	}
	resp, err := c.run(ctx, row, call, rq)
	if err != nil {
		return err
	}
	c.resting = call.charge(row, resp)
	if resp == nil {
		return nil
	}
	resp.SetVersion(h.Version)
	if h.Key == kmsg.Produce.Int16() || h.Key == kmsg.OffsetCommit.Int16() {
		return c.sendLater(ctx, h.CorrelationID, call, resp)
	}
	return c.send(h.CorrelationID, resp)
}

// run calls the handler. After a panic, only this connection is closed.
func (c *conn) run(ctx context.Context, row *api, call *call, rq kmsg.Request) (resp kmsg.Response, err error) {
	defer func() {
		if r := recover(); r != nil {
			c.server.Logger.Error("BUG: a request's handler failed",
				"api", row.name, "version", call.version, "panic", r, "stack", string(debug.Stack()))
			resp, err = nil, fmt.Errorf("%s version %d: handler failed", row.name, call.version)
		}
	}()
	counts, begun := c.server.counters.apis[row.key], call.begun
	c.begun = begun
	defer func() {
		took := time.Since(begun)
		counts.requests.Add(1)
		counts.nanos.Add(int64(took))
		if row.key == kmsg.Fetch.Int16() {
			c.server.counters.fetch.Observe(took)
		}
		if log := c.server.Logger; log.Enabled(ctx, config.LevelTrace) {
			log.Log(ctx, config.LevelTrace, "request", "api", row.name, "version", call.version, "client", c.host, "client_id", call.from.ID,
				"principal", call.from.Principal, "took", took)
		}
	}()
	resp, err = call.handle(ctx, row, rq)
	call.audit(row.name, rq, resp)
	call.observeRequest(row.name, rq, resp)
	return resp, err
}

// rawToken handles one SASL message without a request header. This form has no error response, so a failure closes the connection.
func (c *conn) rawToken() error {
	token, err := c.frames.Token(c.server.Settings.LoginMaxBytes)
	if err != nil {
		return err
	}
	answer, _, err := c.login.step(token, c.server.Now())
	if err != nil {
		c.delayRefusal(c.server.ctx)
		return fmt.Errorf("authenticate: %w", err)
	}
	c.out = binary.BigEndian.AppendUint32(c.out[:0], uint32(len(answer)))
	c.out = append(c.out, answer...)
	return c.write(c.out)
}

// delayRefusal delays the response to a failed authentication, to slow down password guessing.
func (c *conn) delayRefusal(ctx context.Context) {
	if c.server.Settings.FailedLoginDelay <= 0 {
		return
	}
	backoff.Sleep(ctx, c.server.Settings.FailedLoginDelay)
}

// streamed is a response that writes its own bytes.
type streamed interface {
	writeTo(c *conn, correlationID int32) error
}

func (c *conn) send(correlationID int32, resp kmsg.Response) error {
	if s, ok := resp.(streamed); ok {
		return s.writeTo(c, correlationID)
	}
	c.out = wire.AppendResponse(takeBuffer(), correlationID, resp)
	return c.write(c.out)
}

// write writes b, a chunk at a time, each within writeTimeout.
func (c *conn) write(b []byte) error {
	for len(b) > 0 {
		if err := c.net.SetWriteDeadline(c.server.deadline(c.server.writeTimeout)); err != nil {
			return err
		}
		n, err := c.net.Write(b[:min(len(b), writeChunk)])
		if err != nil {
			return fmt.Errorf("write response: %w", err)
		}
		c.server.counters.out.Add(int64(n))
		b = b[n:]
	}
	return nil
}

// drain lets running requests finish, and ends the wait for the next one.
func (c *conn) drain() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.draining = true
	if c.idle {
		_ = c.net.SetReadDeadline(time.Unix(1, 0)) // a closed connection waits for nothing anyway
	}
}

// drained reports whether an error only means that the server stops.
func (c *conn) drained(err error) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Is(err, errDrained) || c.draining && c.idle && errors.Is(err, os.ErrDeadlineExceeded)
}

func (c *conn) close() { _ = c.net.Close() } // everything that could be sent was sent

// watchGone calls gone if the client closes the connection while its request waits. Call stop before the next request is read.
func (c *conn) watchGone(gone func()) (stop func()) {
	if c == nil || c.r.Buffered() > 0 {
		return func() {} // it has sent more already, so it was still connected
	}
	if err := c.net.SetReadDeadline(time.Time{}); err != nil {
		gone()
		return func() {}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if _, err := c.r.Peek(1); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			gone()
		}
	}()
	return func() {
		_ = c.net.SetReadDeadline(time.Unix(1, 0)) // this ends Peek
		<-done
	}
}

// Package distance provides a TCP proxy that behaves like a long line, for tests of links between regions. The kernel of a test machine may
// have no way to delay packets. The proxy models what matters there: the round trip, the window of each connection and slow start.
package distance

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// segment is how much goes into the line at once, in bytes. A new connection has one under way.
	segment = 16 << 10
	// idle is how long beyond a round trip a connection may rest before it starts slowly again.
	idle = 200 * time.Millisecond
	// fullSize is the largest write that fits into a packet of a line that drops full-size packets.
	fullSize = 1400
)

// Line is a proxy before one target.
type Line struct {
	target   string
	listener net.Listener
	dial     func(ctx context.Context, network, address string) (net.Conn, error)
	trip     atomic.Int64 // ns
	window   atomic.Int64 // bytes that a connection has under way at most
	drops    atomic.Bool  // full-size packets
	conns    atomic.Int64 // open now
	most     atomic.Int64 // open at once
	trips    atomic.Int64
	bytes    atomic.Int64

	mu     sync.Mutex // guards open
	open   map[net.Conn]bool
	closed bool
}

// New listens on loopback before a target. A connection carries one window in a round trip.
func New(target string, roundTrip time.Duration, window int) (*Line, error) {
	return NewOn(net.Listen, (&net.Dialer{Timeout: 5 * time.Second}).DialContext, target, roundTrip, window)
}

// NewOn is New on another network, such as a bubble.Network.
func NewOn(listen func(network, address string) (net.Listener, error), dial func(ctx context.Context, network, address string) (net.Conn, error),
	target string, roundTrip time.Duration, window int) (*Line, error) {
	listener, err := listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	l := &Line{target: target, listener: listener, dial: dial, open: make(map[net.Conn]bool)}
	l.Set(roundTrip, window)
	go l.accept()
	return l, nil
}

// Addr is where to dial it.
func (l *Line) Addr() string { return l.listener.Addr().String() }

// To sends new connections to another target.
func (l *Line) To(target string) { l.mu.Lock(); l.target = target; l.mu.Unlock() }

// Target is where new connections go.
func (l *Line) Target() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.target
}

// Set changes the line, also for connections that are open.
func (l *Line) Set(roundTrip time.Duration, window int) {
	l.trip.Store(int64(roundTrip))
	l.window.Store(int64(window))
}

// DropFullSize loses what fills a packet, as a network with a wrong MTU does: short messages arrive.
func (l *Line) DropFullSize(drop bool) { l.drops.Store(drop) }

// Most is how many connections were open at once.
func (l *Line) Most() int { return int(l.most.Load()) }

// Trips is how often a client has sent something after it had got a response, on all connections together.
func (l *Line) Trips() int { return int(l.trips.Load()) }

// Bytes is how many bytes it has carried, in both directions.
func (l *Line) Bytes() int64 { return l.bytes.Load() }

// Open is how many connections are open.
func (l *Line) Open() int { return int(l.conns.Load()) }

// Close ends the listener and all connections.
func (l *Line) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	_ = l.listener.Close()
	for conn := range l.open {
		conn.Close()
	}
}

// keep notes a connection, unless the line is closed.
func (l *Line) keep(conn net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		conn.Close()
		return false
	}
	l.open[conn] = true
	return true
}

func (l *Line) accept() {
	for {
		near, err := l.listener.Accept()
		if err != nil {
			return
		}
		go l.serve(near)
	}
}

func (l *Line) serve(near net.Conn) {
	far, err := l.dial(context.Background(), "tcp", l.Target())
	if err != nil {
		near.Close()
		return
	}
	if !l.keep(near) || !l.keep(far) {
		near.Close()
		far.Close()
		return
	}
	for now := l.conns.Add(1); ; {
		if most := l.most.Load(); now <= most || l.most.CompareAndSwap(most, now) {
			break
		}
	}
	var both sync.WaitGroup
	var answered atomic.Bool
	asks := func() {
		if answered.Swap(false) {
			l.trips.Add(1)
		}
	}
	both.Go(func() { l.carry(far, near, asks, func() {}) })
	both.Go(func() { l.carry(near, far, func() {}, func() { answered.Store(true) }) })
	both.Wait()
	l.conns.Add(-1)
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.open, near)
	delete(l.open, far)
}

// piece is what is under way.
type piece struct {
	at    time.Time // when it arrives
	bytes []byte
}

// carry is one direction. A piece arrives after half a round trip, and makes room in the window after a whole one. It calls leaves and
// arrives for each.
func (l *Line) carry(to, from net.Conn, leaves, arrives func()) {
	defer from.Close()
	line := make(chan piece, 1<<12)
	var sent sync.WaitGroup
	sent.Go(func() {
		defer to.Close()
		for p := range line {
			time.Sleep(time.Until(p.at))
			arrives()
			if _, err := to.Write(p.bytes); err != nil {
				from.Close()
			}
		}
	})
	defer sent.Wait()
	defer close(line)
	var under []piece // that the other side has not confirmed yet; at is when it has
	window, flying, last := segment, 0, time.Now()
	for {
		buf := make([]byte, segment)
		n, err := from.Read(buf)
		trip := time.Duration(l.trip.Load())
		if n > 0 && !(l.drops.Load() && n > fullSize) {
			leaves()
			l.bytes.Add(int64(n))
			now := time.Now()
			if now.Sub(last) > trip+idle {
				window = segment
			}
			for len(under) > 0 && (flying+n > window || !under[0].at.After(now)) && flying > 0 {
				time.Sleep(time.Until(under[0].at))
				flying -= len(under[0].bytes)
				window = min(window+len(under[0].bytes), max(int(l.window.Load()), segment))
				under = under[1:]
				now = time.Now()
			}
			flying, last = flying+n, now
			under = append(under, piece{now.Add(trip), buf[:n]})
			line <- piece{now.Add(trip / 2), buf[:n]}
		}
		if err != nil {
			return
		}
	}
}

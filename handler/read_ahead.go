package handler

import (
	"bytes"
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// aheadAfter is how long a produce request runs before its connection reads ahead.
	aheadAfter = 100 * time.Millisecond
	// A connection can always read aheadLeast bytes ahead, and up to aheadMost while all connections together have less than aheadTotal.
	aheadLeast = 64 << 10
	aheadMost  = 8 << 20
	aheadTotal = 64 << 20
	// aheadRead is the size of one read, and aheadCost the memory of a piece beside its bytes.
	aheadRead = 16 << 10
	aheadCost = 64
)

// readAhead reads a connection while its produce request waits. Bytes that stayed in the socket would hide since when their requests have
// waited, and that the client has closed the connection behind them.
type readAhead struct {
	net   net.Conn
	total *atomic.Int64 // bytes of all connections
	gone  atomic.Bool   // the client has closed the connection
	at    time.Time     // when the bytes of the last Read arrived

	timer *time.Timer
	ended chan struct{}

	mu      sync.Mutex
	stopped bool

	// Between begin and end, only run uses these fields.
	pieces []piece
	bytes  int64
	err    error // follows the pieces
}

type piece struct {
	bytes []byte
	at    time.Time
}

// Read implements io.Reader. It must not be called between begin and end.
func (a *readAhead) Read(b []byte) (int, error) {
	if len(a.pieces) == 0 {
		if a.err != nil {
			return 0, a.err
		}
		n, err := a.net.Read(b)
		a.at = time.Now()
		return n, err
	}
	first := &a.pieces[0]
	n := copy(b, first.bytes)
	a.at, first.bytes = first.at, first.bytes[n:]
	a.count(-int64(n))
	if len(first.bytes) == 0 {
		a.count(-aheadCost)
		*first = piece{}
		a.pieces = a.pieces[1:]
	}
	return n, nil
}

func (a *readAhead) count(bytes int64) {
	a.bytes += bytes
	a.total.Add(bytes)
}

// begin reads ahead after aheadAfter, unless end is called before.
func (a *readAhead) begin() {
	a.stopped = false
	if a.timer == nil {
		a.ended = make(chan struct{})
		a.timer = time.AfterFunc(aheadAfter, a.run)
		return
	}
	a.timer.Reset(aheadAfter)
}

func (a *readAhead) end() {
	if a.timer.Stop() {
		return
	}
	a.mu.Lock()
	a.stopped = true
	_ = a.net.SetReadDeadline(time.Unix(1, 0)) // this ends the read, and a closed connection has none
	a.mu.Unlock()
	<-a.ended
}

func (a *readAhead) run() {
	defer func() { a.ended <- struct{}{} }()
	a.mu.Lock()
	stopped := a.stopped
	if !stopped {
		_ = a.net.SetReadDeadline(time.Time{}) // the read reports a closed connection
	}
	a.mu.Unlock()
	if stopped {
		return
	}
	buffer := make([]byte, aheadRead)
	for a.err == nil && a.hasRoom() {
		n, err := a.net.Read(buffer)
		if n > 0 {
			a.pieces = append(a.pieces, piece{bytes.Clone(buffer[:n]), time.Now()})
			a.count(int64(n) + aheadCost)
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}
		a.err = err
	}
	a.gone.Store(a.err != nil)
}

func (a *readAhead) hasRoom() bool {
	return a.bytes < aheadLeast || a.bytes < aheadMost && a.total.Load() < aheadTotal
}

// drop forgets the unread bytes when the connection ends.
func (a *readAhead) drop() {
	a.count(-a.bytes)
	a.pieces = nil
}

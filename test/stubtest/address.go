package stubtest

import (
	"io"
	"net"
	"sync"
)

// Address is an address that can be moved from one cluster to another, like a host name.
type Address struct {
	listener net.Listener

	mu     sync.Mutex
	target string
	conns  map[net.Conn]bool
	closed bool
}

// NewAddress listens and connects to target, until the test ends.
func NewAddress(t interface {
	Cleanup(func())
	Fatal(...any)
}, target string) *Address {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	a := &Address{listener: listener, target: target, conns: map[net.Conn]bool{}}
	t.Cleanup(func() {
		_ = listener.Close() // the test has ended
		a.mu.Lock()
		a.closed = true
		a.mu.Unlock()
		a.Move("")
	})
	go a.accept()
	return a
}

// String returns host:port.
func (a *Address) String() string { return a.listener.Addr().String() }

// Move connects the address to another target, and closes all existing connections. With "", nothing responds.
func (a *Address) Move(target string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.target = target
	for conn := range a.conns {
		conn.Close()
	}
	clear(a.conns)
}

func (a *Address) accept() {
	for {
		near, err := a.listener.Accept()
		if err != nil {
			return
		}
		go a.connect(near)
	}
}

func (a *Address) connect(near net.Conn) {
	defer near.Close()
	a.mu.Lock()
	target := a.target
	a.mu.Unlock()
	far, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	defer far.Close()
	a.mu.Lock()
	if a.target != target || a.closed {
		a.mu.Unlock()
		return
	}
	a.conns[near], a.conns[far] = true, true
	a.mu.Unlock()
	var both sync.WaitGroup
	for _, pair := range [][2]net.Conn{{near, far}, {far, near}} {
		both.Go(func() {
			_, _ = io.Copy(pair[0], pair[1]) // both ends can close the connection at any time
			pair[0].Close()
			pair[1].Close()
		})
	}
	both.Wait()
	a.mu.Lock()
	delete(a.conns, near)
	delete(a.conns, far)
	a.mu.Unlock()
}

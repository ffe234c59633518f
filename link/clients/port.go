package clients

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"github.com/hawserio/hawser/internal/descriptors"
	"github.com/hawserio/hawser/link/state/apps"
)

// Port accepts the connections of a bootstrap address, on a broker or in an agent.
type Port struct {
	work sync.WaitGroup
	turn atomic.Uint32 // which broker of the source is tried first

	mu       sync.Mutex // guards the fields below
	address  string
	listener net.Listener // nil if the address is not bound
	problem  string       // why it is not
	side     apps.Side
	period   context.Context // ends when the side changes
	end      context.CancelFunc
	open     int
}

// Set binds an address, or none for "". Each connection is closed when serve returns.
func (p *Port) Set(ctx context.Context, address string, side apps.Side, serve func(context.Context, net.Conn)) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if side != p.side || address != p.address || p.period == nil {
		if p.end != nil {
			p.end()
		}
		p.side = side
		p.period, p.end = context.WithCancel(ctx)
	}
	if address != p.address {
		p.unbind()
		p.address = address
	}
	p.problem = ""
	if address == "" || p.listener != nil {
		return nil
	}
	listener, err := descriptors.ListenForClients(address)
	if err != nil {
		p.problem = err.Error()
		return err
	}
	p.listener = listener
	p.work.Go(func() { p.accept(ctx, listener, serve) })
	return nil
}

// Side returns where the port leads, and a context that ends when that changes.
func (p *Port) Side() (apps.Side, context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.side, p.period
}

// Close waits for the connections. The context of Set must have ended.
func (p *Port) Close() {
	p.mu.Lock()
	p.unbind()
	p.mu.Unlock()
	p.work.Wait()
}

func (p *Port) unbind() {
	if p.listener != nil {
		_ = p.listener.Close() // accept ends
		p.listener = nil
	}
}

func (p *Port) accept(ctx context.Context, listener net.Listener, serve func(context.Context, net.Conn)) {
	for {
		conn, err := listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			await(ctx, nil, dialPause) // there are no file descriptors
		case p.count(1) > ConnectionsMax:
			p.count(-1)
			conn.Close()
		default:
			p.work.Go(func() {
				defer p.count(-1)
				defer conn.Close()
				serve(ctx, conn)
			})
		}
	}
}

func (p *Port) count(n int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open += n
	return p.open
}

// Connect passes bytes between a client and any of the servers, until either closes the connection or the period ends.
func (p *Port) Connect(period context.Context, conn net.Conn, servers []string) (served bool) {
	far := p.dial(period, servers)
	if far == nil {
		return false
	}
	ctx, closed := context.WithCancel(period)
	defer closed()
	// franz-go takes an orderly close before the first response for a wrong security protocol, and fails its records. After a reset, it
	// tries again. A load balancer before a dead source closes like that, and so does a failover from a silent one.
	setLinger(conn, lingerReset)
	p.work.Go(func() {
		defer closed()
		_, _ = io.Copy(far, conn) // the client connects again
	})
	p.work.Go(func() {
		defer closed()
		if _, err := io.CopyN(conn, far, 1); err == nil {
			setLinger(conn, lingerDefault)
			_, _ = io.Copy(conn, far) // the same
		}
	})
	<-ctx.Done()
	far.Close()
	return true
}

// The values of net.TCPConn.SetLinger.
const lingerReset, lingerDefault = 0, -1

func setLinger(conn net.Conn, seconds int) {
	if tcp, is := conn.(*net.TCPConn); is {
		_ = tcp.SetLinger(seconds) // it is closed already
	}
}

// dial returns a connection to any of the servers, or nil. Connections take turns, so that one broker that accepts them without responding does
// not block all clients.
func (p *Port) dial(ctx context.Context, servers []string) net.Conn {
	first := int(p.turn.Add(1))
	for i := range servers {
		conn, err := (&net.Dialer{Timeout: dialMax}).DialContext(ctx, "tcp", servers[(first+i)%len(servers)])
		if err == nil {
			return conn
		}
	}
	return nil
}

// Status describes the bootstrap address on one broker.
type Status struct {
	Listening   bool
	Problem     string `json:",omitempty"` // why it is not
	Connections int
}

// Status returns the state of the port.
func (p *Port) Status() Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Status{p.listener != nil, p.problem, p.open}
}

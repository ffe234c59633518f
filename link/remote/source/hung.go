package source

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
)

// A broker whose machine has frozen refuses nothing: each request to it waits for its timeout. Pushes list groups and read configs between their
// rounds, so such a broker would stop the topics of all other brokers for minutes (rule F38).
//
// So when a broker owes a response and sends nothing, it gets an ApiVersions request over a new connection. A broker that is only busy with a slow
// request, or that throttles, answers that. If it does not, although another broker does, it hangs. Its connections are then closed, and new ones fail
// at once, as if it were down. That lasts until it answers again. If all brokers are silent, the usual timeouts apply.

const (
	// suspectAfter is the silence after which a broker is probed.
	suspectAfter = time.Second
	// witnessesMax is how many other brokers are probed for comparison.
	witnessesMax = 3
	// hungKept is for how long a hung broker is probed after anybody has last wanted it. It may have left the cluster for good.
	hungKept = time.Minute
)

// hangs watches the connections of a cluster. A nil hangs watches nothing.
type hangs struct {
	cluster *Cluster
	plain   dialer // for probes, which are not watched

	mu      sync.Mutex // guards brokers, and their fields
	brokers map[string]*vigil
}

// vigil is what is known about the broker at one address.
type vigil struct {
	*hangs
	address string

	conns      map[*vigilConn]bool
	waiting    int       // connections that wait for the broker now
	quietSince time.Time // the start of that waiting, or heard if that is later
	heard      time.Time // the broker's last bytes
	wanted     time.Time // the last try to connect
	watched    bool      // watch runs
	hung       bool
	name       string // for errors; set while it hangs
}

// vigilConn is a connection that tells when it waits.
type vigilConn struct {
	net.Conn
	vigil *vigil
	abort func() // ends the connection, or the try to open it; guarded by hangs.mu
}

func (v *vigil) errHung() error {
	// With a net.OpError, the client library goes on to another broker if any can answer its request.
	return &Error{Class: Timeout, Address: v.address, Hint: "Check its machine, and the network to it.",
		Err: &net.OpError{Op: "connect", Err: fmt.Errorf("%s hangs, while others respond", v.name)}}
}

// dial opens a watched connection, unless the broker hangs.
func (h *hangs) dial(ctx context.Context, address string, open func(context.Context) (net.Conn, error)) (net.Conn, error) {
	if h == nil {
		return open(ctx)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := &vigilConn{abort: cancel}
	if err := h.add(address, c); err != nil {
		return nil, err
	}
	c.vigil.beginWait()
	conn, err := open(ctx)
	if err = c.vigil.endWait(false, err); err != nil {
		c.forget()
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	c.Conn = conn
	c.abort = func() { conn.Close() }
	return c, nil
}

func (h *hangs) add(address string, c *vigilConn) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.brokers, func(_ string, v *vigil) bool { return len(v.conns) == 0 && !v.watched })
	v := h.brokers[address]
	if v == nil {
		v = &vigil{hangs: h, address: address, conns: map[*vigilConn]bool{}}
		h.brokers[address] = v
	}
	v.wanted = time.Now()
	if v.hung {
		return v.errHung()
	}
	c.vigil = v
	v.conns[c] = true
	return nil
}

func (c *vigilConn) Read(p []byte) (int, error) {
	c.vigil.beginWait()
	n, err := c.Conn.Read(p)
	return n, c.vigil.endWait(n > 0, err)
}

func (c *vigilConn) Write(p []byte) (int, error) {
	c.vigil.beginWait()
	n, err := c.Conn.Write(p)
	return n, c.vigil.endWait(false, err)
}

// writePieces needs one system call. net.Buffers does that only for a connection that nothing wraps.
func (c *vigilConn) writePieces(pieces net.Buffers) error {
	c.vigil.beginWait()
	_, err := pieces.WriteTo(c.Conn)
	return c.vigil.endWait(false, err)
}

func (c *vigilConn) Close() error {
	c.forget()
	return c.Conn.Close()
}

func (c *vigilConn) forget() {
	c.vigil.mu.Lock()
	defer c.vigil.mu.Unlock()
	delete(c.vigil.conns, c)
}

func (v *vigil) beginWait() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.waiting == 0 {
		v.quietSince = time.Now()
	}
	v.waiting++
	if !v.watched {
		v.watched = true
		go v.watch(v.cluster.ctx)
	}
}

// endWait returns the error of a wait, with its true cause if the connection was closed because the broker hangs.
func (v *vigil) endWait(heard bool, err error) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.waiting--
	if heard {
		v.heard = time.Now()
		v.quietSince = v.heard
	}
	if err != nil && v.hung {
		return v.errHung()
	}
	return err
}

// watch runs until no connection waits for the broker.
func (v *vigil) watch(ctx context.Context) {
	for pause := suspectAfter; backoff.Sleep(ctx, pause); {
		v.mu.Lock()
		since := v.quietSince
		waits := v.waiting > 0
		v.watched = waits
		v.mu.Unlock()
		if !waits {
			return
		}
		pause = suspectAfter - time.Since(since)
		if pause > 0 {
			continue
		}
		if v.isSilentAlone(ctx) && v.cutOff(since) {
			v.awaitAnswer(ctx)
		}
		pause = stragglerWait
	}
}

// isSilentAlone reports whether the broker leaves a probe unanswered for much longer than another broker needs.
func (v *vigil) isSilentAlone(ctx context.Context) bool {
	witnesses := v.witnesses()
	if len(witnesses) == 0 {
		return false
	}
	var probes sync.WaitGroup
	defer probes.Wait()
	silent, cancel := context.WithCancel(ctx) // ends with the broker's probe
	defer cancel()
	probes.Go(func() {
		defer cancel()
		_ = v.probe(silent, v.address) // a broker that refuses does not hang either
	})
	if !backoff.Sleep(silent, stragglerWait) {
		return false
	}
	began := time.Now()
	answered := make(chan struct{}, len(witnesses))
	for _, address := range witnesses {
		probes.Go(func() {
			if v.probe(silent, address) == nil {
				answered <- struct{}{}
			}
		})
	}
	select {
	case <-answered:
		return backoff.Sleep(silent, suspectAfter+stragglerFactor*time.Since(began))
	case <-silent.Done():
		return false
	}
}

func (v *vigil) witnesses() []string {
	v.cluster.mu.Lock()
	defer v.cluster.mu.Unlock()
	all := slices.Collect(maps.Values(v.cluster.brokers))
	others := slices.DeleteFunc(all, func(address string) bool { return address == v.address })
	return others[:min(len(others), witnessesMax)]
}

func (c *Cluster) brokerAt(address string) (name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, advertised := range c.brokers {
		if advertised == address {
			return fmt.Sprint("broker ", id)
		}
	}
	return "this broker"
}

// cutOff closes all connections to the broker, unless it has sent something after a time.
func (v *vigil) cutOff(quietSince time.Time) (hung bool) {
	var aborts []func()
	name := v.cluster.brokerAt(v.address)
	v.mu.Lock()
	v.name = name
	hung = !v.heard.After(quietSince)
	v.hung = hung
	v.wanted = time.Now()
	for c := range v.conns {
		aborts = append(aborts, c.abort)
	}
	v.mu.Unlock()
	if !hung {
		return false
	}
	v.cluster.cfg.Logger.Warn("a broker of the other cluster hangs, and gets no requests until it responds", "address", v.address)
	for _, abort := range aborts {
		abort()
	}
	return true
}

// awaitAnswer allows connections again when the broker answers or refuses, or when nobody needs it anymore.
func (v *vigil) awaitAnswer(ctx context.Context) {
	for hung := true; hung; {
		hung = backoff.Sleep(ctx, suspectAfter) && isTimeout(v.probe(ctx, v.address))
		v.mu.Lock()
		hung = hung && time.Since(v.wanted) < hungKept
		v.hung = hung
		v.mu.Unlock()
	}
}

// probe waits for a response to ApiVersions, which needs no login.
func (h *hangs) probe(ctx context.Context, address string) error {
	conn, err := h.plain.dial(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	p := h.cluster.newPipe(address, conn)
	p.patience = defaultDialTimeout
	p.exchange([]kmsg.Request{&kmsg.ApiVersionsRequest{}}, func(int, kmsg.Response, error) {})
	return p.err
}

package reverseconn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
)

const (
	offersReady  = 4 // connections that all brokers together offer to each broker of the other cluster
	offerWaitMax = 20 * time.Second
	// findEvery is how often the brokers of the other cluster are listed.
	findEvery = 2 * time.Second
)

// Cluster is what an Opener uses of source.Cluster.
type Cluster interface {
	Probe(ctx context.Context) (source.Probe, error)
	Dedicate(ctx context.Context, address string) (*source.Dedicated, error)
	Close()
}

// Opener opens connections to a cluster that cannot open them itself. Each connection waits there until it is needed. Then its bytes go to and
// from one of this cluster's own brokers, where the link was authenticated with its local. configs. So the broker serves the other cluster like
// any client, with the permissions of that user.
type Opener struct {
	spec   Spec
	cancel context.CancelFunc
	wait   sync.WaitGroup
	open   chan struct{} // a token for each connection that is offered or used

	waiting atomic.Int32 // connections that are offered

	mu     sync.Mutex
	faults map[string]error // guarded by mu: of the last try, by the address of the other cluster's broker
}

// Spec says for whom an Opener opens connections.
type Spec struct {
	Link     string        // its name
	LinkID   kafka.TopicID // its id
	Own      string        // this cluster's id
	RemoteID string        // the other cluster's id
	Remote   Cluster       // the other cluster
	Local    Cluster       // this cluster. The Opener closes it.
	Brokers  int           // how many brokers of this cluster open connections
	Settings settings.Settings
	Logger   *slog.Logger
	Agent    *Agent // nil for a cluster that opens connections itself
}

// Agent is a process that opens connections for a cluster, and decides which requests reach it.
type Agent struct {
	Writes bool
	// Pass copies requests until the connection must end. It can answer some itself.
	Pass func(to io.Writer, from io.ReadWriter)
}

// code returns what an offer says about the agent. It may be called on nil.
func (a *Agent) code() string {
	switch {
	case a == nil:
		return ""
	case a.Writes:
		return protocol.WritingAgent
	}
	return protocol.ReadingAgent
}

// Open starts to open connections, until ctx ends or Close is called.
func Open(ctx context.Context, spec Spec) *Opener {
	o := &Opener{spec: spec, open: make(chan struct{}, usedMax), faults: map[string]error{}}
	ctx, o.cancel = context.WithCancel(ctx)
	o.wait.Go(func() { o.followBrokers(ctx) })
	return o
}

// Close ends all connections. It may be called on nil.
func (o *Opener) Close() {
	if o == nil {
		return
	}
	o.cancel()
	o.wait.Wait()
	o.spec.Local.Close()
}

// followBrokers offers connections to every broker of the other cluster, because each of them fetches the partitions that it leads.
func (o *Opener) followBrokers(ctx context.Context) {
	offering := map[string]context.CancelFunc{}
	for ctx.Err() == nil {
		if probe, err := o.spec.Remote.Probe(ctx); err == nil { // the link's own check reports an error
			o.offerTo(ctx, probe.Brokers, offering)
		}
		backoff.Sleep(ctx, findEvery)
	}
}

func (o *Opener) offerTo(ctx context.Context, brokers []source.Broker, offering map[string]context.CancelFunc) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for address, stop := range offering {
		if !slices.ContainsFunc(brokers, func(b source.Broker) bool { return b.Address == address }) {
			stop()
			delete(offering, address)
			delete(o.faults, address)
		}
	}
	for _, b := range brokers[:min(len(brokers), usedMax/offersReady)] {
		if offering[b.Address] != nil {
			continue
		}
		one, stop := context.WithCancel(ctx)
		offering[b.Address], o.faults[b.Address] = stop, nil
		for range (offersReady-1)/max(o.spec.Brokers, 1) + 1 {
			o.wait.Go(func() { o.loop(one, b.Address) })
		}
	}
}

// loop offers one connection after the other to a broker.
func (o *Opener) loop(ctx context.Context, address string) {
	local := o.spec.Settings.Local
	pause := backoff.Pause{First: local.Backoff, Last: max(local.Backoff, local.BackoffMax)}
	for ctx.Err() == nil {
		err := o.offer(ctx, address)
		if ctx.Err() != nil {
			return
		}
		o.note(address, err)
		if err == nil {
			pause.Reset()
			continue
		}
		o.spec.Logger.Debug("reverse connection ended", "link", o.spec.Link, "error", err)
		pause.Wait(ctx)
	}
}

// For reports whether connections are opened over this connection to the other cluster.
func (o *Opener) For(remote Cluster) bool { return o.spec.Remote == remote }

func (o *Opener) note(address string, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if kafka.CodeOf(err) == kafka.ThrottlingQuotaExceeded {
		err = nil // other brokers offer enough connections
	}
	if _, listed := o.faults[address]; listed {
		o.faults[address] = err
	}
}

// Problem says why connections cannot be opened. It is empty if any broker accepts them: the others report their own errors.
// Problem may be called on nil.
func (o *Opener) Problem() mirror.Problem {
	if o == nil {
		return mirror.Problem{}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	var problem mirror.Problem
	for _, address := range slices.Sorted(maps.Keys(o.faults)) {
		fault := o.faults[address]
		if fault == nil {
			return mirror.Problem{}
		}
		problem = mirror.Problem{Code: errcode.Of(fault), Text: fault.Error()}
	}
	return problem
}

func (o *Opener) call(ctx context.Context, remote *source.Dedicated, m protocol.ConnectRequest) (protocol.ConnectAnswer, error) {
	rq := &protocol.Request{Ask: protocol.Ask{Key: protocol.Connect, Body: m.Encode()}, Link: o.spec.LinkID, Caller: o.spec.Own, Callee: o.spec.RemoteID}
	body, err := remote.Call(ctx, rq)
	if err != nil || m.Phase != protocol.Offer {
		return protocol.ConnectAnswer{}, err
	}
	return protocol.DecodeConnectAnswer(body)
}

// offer opens a connection, waits until it is needed, and connects it to a broker of this cluster.
func (o *Opener) offer(ctx context.Context, address string) error {
	select {
	case o.open <- struct{}{}:
	case <-ctx.Done():
		return nil
	}
	release := func() { <-o.open }
	remote, answer, err := o.awaitRequest(ctx, address)
	if err != nil {
		release()
		return err
	}
	defer remote.Close()
	local, err := o.connectLocal(ctx, answer.Address)
	if err != nil {
		release()
		_, told := o.call(ctx, remote, protocol.ConnectRequest{Phase: protocol.Failed, Token: answer.Token, Code: errcode.Of(err), Words: err.Error()})
		if o.spec.Agent == nil {
			err = &LocalError{err}
		}
		return errors.Join(err, told)
	}
	_, err = o.call(ctx, remote, protocol.ConnectRequest{Phase: protocol.Ready, Token: answer.Token})
	var taken net.Conn
	if err == nil {
		taken, err = remote.Take()
	}
	if err != nil {
		release()
		local.Close()
		return fmt.Errorf("hand over a reverse connection: %w", err)
	}
	o.wait.Go(func() {
		defer release()
		o.join(ctx, taken, local)
	})
	return nil
}

// awaitRequest opens a connection and offers it until the other cluster needs one.
func (o *Opener) awaitRequest(ctx context.Context, address string) (*source.Dedicated, protocol.ConnectAnswer, error) {
	remote, err := o.spec.Remote.Dedicate(ctx, address)
	if err != nil {
		return nil, protocol.ConnectAnswer{}, fmt.Errorf("connect to the other cluster: %w", err)
	}
	o.waiting.Add(1)
	defer o.waiting.Add(-1)
	wait := min(o.spec.Settings.Source.RequestTimeout/2, offerWaitMax)
	for {
		answer, err := o.call(ctx, remote, protocol.ConnectRequest{Phase: protocol.Offer, WaitMs: int32(wait.Milliseconds()), Code: o.spec.Agent.code()})
		switch {
		case err != nil:
			remote.Close()
			return nil, answer, fmt.Errorf("offer a connection: %w", err)
		case answer.Wanted:
			return remote, answer, nil
		case ctx.Err() != nil:
			remote.Close()
			return nil, answer, ctx.Err()
		}
		o.note(address, nil)
	}
}

// connectLocal opens an authenticated connection to one of this cluster's own brokers.
func (o *Opener) connectLocal(ctx context.Context, address string) (net.Conn, error) {
	dedicated, err := o.spec.Local.Dedicate(ctx, address)
	if err != nil {
		return nil, err
	}
	return dedicated.Take()
}

// join carries bytes between two connections until one of them ends, and closes both.
func (o *Opener) join(ctx context.Context, remote, local net.Conn) {
	end := func() { remote.Close(); local.Close() }
	defer context.AfterFunc(ctx, end)()
	plain := func(to io.Writer, from io.ReadWriter) { _, _ = io.Copy(to, from) } // either side may end it, in any way
	requests := plain
	if o.spec.Agent != nil {
		requests = o.spec.Agent.Pass
	}
	var both sync.WaitGroup
	both.Go(func() { defer end(); requests(local, remote) })
	both.Go(func() { defer end(); plain(remote, local) })
	both.Wait()
}

// LocalError says that the link could not connect to its own cluster.
type LocalError struct{ Err error }

func (e *LocalError) Error() string {
	return "the link cannot connect to its own cluster with its local. configs: " + e.Err.Error()
}

func (e *LocalError) Unwrap() error { return e.Err }

// ReasonCode implements errcode.Reasoned.
func (e *LocalError) ReasonCode() string {
	switch code := errcode.Of(e.Err); mirror.Reason(code) {
	case mirror.Authentication, mirror.TLSError:
		return string(mirror.BrokerAuthentication)
	case mirror.Authorization:
		return string(mirror.BrokerAuthorization)
	default:
		return code
	}
}

// Counts returns how many offered connections wait to be used, and how many are in use.
func (o *Opener) Counts() (waiting, used int) {
	waiting = int(o.waiting.Load())
	return waiting, max(len(o.open)-waiting, 0)
}

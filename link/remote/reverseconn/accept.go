// Package reverseconn implements connections that the source cluster opens, for a destination cluster that cannot reach it (ADR 0012). The
// cluster that opens connections runs an Opener, or has an agent that does. The other one runs an Acceptor.
package reverseconn

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
)

// Limits for the connections of one link.
const (
	offersMax = 16  // waiting to be used
	usedMax   = 512 // in use
	// readyMax is how long the cluster that offered a connection may take to reach its own broker.
	readyMax = 10 * time.Second
	// offerAge is a time within which each agent that runs makes an offer.
	offerAge = 2 * offerWaitMax
	// offerGap is a time within which an agent repeats an offer that was used, or has run out.
	offerGap = 2 * time.Second
)

// Acceptor provides connections to a link that cannot open them. The other cluster opens connections and offers them. Each is used when the
// link needs one. A link that connects directly uses them only to reach the writer of an agent.
type Acceptor struct {
	requests chan *request
	writers  chan *request // requests that an agent which only reads must not get

	mu              sync.Mutex // guards the fields below
	offers          int
	used            int
	readAt, writeAt time.Time          // of the last offer that passes only reads, and of the last other one
	byAgents        bool               // the last offer came from an agent
	writing         int                // the offers of agents that allow writes
	answeredAt      time.Time          // the last of those
	accepted        map[int64]*request // by token: offers that were accepted, and whose connections are not ready yet
}

// request is a caller that waits for a connection.
type request struct {
	address string
	result  chan result // room for one

	mu       sync.Mutex
	canceled bool // guarded by mu: the caller does not wait any longer
	answered bool // guarded by mu
}

type result struct {
	conn  net.Conn
	err   error // why this offer failed
	final bool  // another offer would fail as well
}

// deliver ends the wait. It closes a connection that the caller does not wait for any longer.
func (q *request) deliver(r result) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.canceled || q.answered {
		if r.conn != nil {
			r.conn.Close()
		}
		return
	}
	q.answered = true
	q.result <- r
}

// cancel ends the wait on the caller's side.
func (q *request) cancel() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.canceled = true
	select {
	case r := <-q.result:
		if r.conn != nil {
			r.conn.Close()
		}
	default:
	}
}

// NewAcceptor makes the acceptor of a link.
func NewAcceptor() *Acceptor {
	return &Acceptor{requests: make(chan *request), writers: make(chan *request), accepted: map[int64]*request{}}
}

// Dial takes an offered connection, or waits for one. It is the Dial of a source.Config.
func (a *Acceptor) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	return a.dial(ctx, a.requests, address)
}

// HasReadingAgent reports whether an agent that passes only reads has offered a connection lately.
func (a *Acceptor) HasReadingAgent() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return time.Since(a.readAt) < offerAge
}

// HasWritingAgent reports whether an agent that allows writes is connected now.
func (a *Acceptor) HasWritingAgent() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.writing > 0 || time.Since(a.answeredAt) < offerGap
}

// DialWriter is Dial for a connection that changes the other cluster.
func (a *Acceptor) DialWriter(ctx context.Context, _, address string) (net.Conn, error) {
	a.mu.Lock()
	onlyReads := time.Since(a.readAt) < offerAge && time.Since(a.writeAt) > offerAge
	a.mu.Unlock()
	if onlyReads {
		return nil, &source.Error{Class: source.Refused, Err: errors.New("the agents of the link pass only reads"),
			Hint: "To let hawser change the source, start one with --allow-writes."}
	}
	return a.dial(ctx, a.writers, address)
}

func (a *Acceptor) dial(ctx context.Context, queue chan *request, address string) (net.Conn, error) {
	if address == settings.AnyBroker {
		address = ""
	}
	// The caller has the same deadline. Ending a little earlier leaves time to say why.
	if deadline, is := ctx.Deadline(); is {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*9/10)
		defer cancel()
	}
	if err := a.reserve(); err != nil {
		return nil, err
	}
	for {
		q := &request{address: address, result: make(chan result, 1)}
		select {
		case queue <- q:
		case <-ctx.Done():
			a.release()
			return nil, &source.Error{Class: source.Timeout, Err: errors.New("the other cluster has offered no connection"),
				Hint: "This link opens no connections. Run 'hawser agent' beside the source, and see its log. Or create the link on the other " +
					"hawser too, with connection.mode=OUTBOUND, and see its link_error."}
		}
		select {
		case r := <-q.result:
			if r.conn != nil {
				return &countedConn{Conn: r.conn, release: a.release}, nil
			}
			if r.final {
				a.release()
				return nil, r.err
			}
		case <-ctx.Done():
			q.cancel()
			a.release()
			return nil, &source.Error{Class: source.Timeout,
				Err:  errors.New("the other cluster has offered a connection, but it did not become ready"),
				Hint: "See the log of the agent, or the link_error of the link on the other cluster."}
		}
	}
}

func (a *Acceptor) reserve() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.used >= usedMax {
		return &source.Error{Class: source.Other, Err: fmt.Errorf("%d connections of the other cluster are in use", a.used),
			Hint: "Lower num.cluster.link.fetchers."}
	}
	a.used++
	return nil
}

func (a *Acceptor) release() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.used--
}

// ByAgents reports whether agents offer the connections, and not the other cluster itself.
func (a *Acceptor) ByAgents() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.byAgents
}

// Counts returns how many offered connections wait to be used, and how many are in use.
func (a *Acceptor) Counts() (waiting, used int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.offers, a.used
}

// take returns the request that a token belongs to, or nil if its caller does not wait any longer.
func (a *Acceptor) take(token int64) *request {
	a.mu.Lock()
	defer a.mu.Unlock()
	q := a.accepted[token]
	delete(a.accepted, token)
	return q
}

// Answer answers the other cluster's LinkConnect; see handler.Peers.
func (a *Acceptor) Answer(ctx context.Context, m protocol.ConnectRequest) ([]byte, func(net.Conn, error), error) {
	if m.Phase == protocol.Offer {
		answer, err := a.offer(ctx, time.Duration(m.WaitMs)*time.Millisecond, m.Code)
		return answer.Encode(), nil, err
	}
	q := a.take(m.Token)
	switch {
	case q == nil:
		return nil, nil, kafka.Errorf(kafka.InvalidRequest, "The link does not wait for this connection any longer.")
	case m.Phase == protocol.Failed && a.ByAgents(): // another agent may reach the source, and gets the next request
		q.deliver(result{final: true, err: &source.Error{Class: classNamed(m.Code), Err: errors.New("an agent cannot connect to the source: " + m.Words)}})
		return nil, nil, nil
	case m.Phase == protocol.Failed:
		q.deliver(result{final: true, err: &source.Error{Class: classNamed(m.Code),
			Err:  errors.New("the other cluster cannot connect to itself with the local.* configs of its link: " + m.Words),
			Hint: "Correct the local. configs of the link on the other cluster."}})
		return nil, nil, nil
	}
	return nil, func(conn net.Conn, err error) {
		q.deliver(result{conn: conn, err: err})
	}, nil
}

// classNamed is a class of the other cluster. One that this version does not know is Other.
func classNamed(name string) source.Class {
	switch class := source.Class(name); class {
	case source.Auth, source.TLS, source.Timeout, source.Refused, source.Unresolvable:
		return class
	}
	return source.Other
}

// offer waits until a connection is needed.
func (a *Acceptor) offer(ctx context.Context, wait time.Duration, code string) (protocol.ConnectAnswer, error) {
	writers := a.writers
	a.mu.Lock()
	a.byAgents = code != ""
	if code == protocol.ReadingAgent {
		writers, a.readAt = nil, time.Now()
	} else {
		a.writeAt = time.Now()
	}
	full, writing := a.offers >= offersMax, 0
	if code == protocol.WritingAgent {
		writing = 1
	}
	if !full {
		a.offers, a.writing = a.offers+1, a.writing+writing
	}
	a.mu.Unlock()
	if full {
		return protocol.ConnectAnswer{}, kafka.Errorf(kafka.ThrottlingQuotaExceeded, "%d connections are offered on this link already.", offersMax)
	}
	defer func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.offers, a.writing = a.offers-1, a.writing-writing
		if writing > 0 && ctx.Err() == nil {
			a.answeredAt = time.Now()
		}
	}()
	t := time.NewTimer(wait)
	defer t.Stop()
	select {
	case q := <-a.requests:
		return a.accept(q), nil
	case q := <-writers:
		return a.accept(q), nil
	case <-t.C:
	case <-ctx.Done():
	}
	return protocol.ConnectAnswer{}, nil
}

// accept gives an offered connection to a request. If the other cluster says nothing more, the request waits for another offer.
func (a *Acceptor) accept(q *request) protocol.ConnectAnswer {
	token := rand.Int64()
	a.mu.Lock()
	a.accepted[token] = q
	a.mu.Unlock()
	time.AfterFunc(readyMax, func() {
		if late := a.take(token); late != nil {
			late.deliver(result{err: context.DeadlineExceeded})
		}
	})
	return protocol.ConnectAnswer{Wanted: true, Address: q.address, Token: token}
}

// countedConn counts as in use until it is closed.
type countedConn struct {
	net.Conn
	once    sync.Once
	release func()
}

// Close implements net.Conn.
func (c *countedConn) Close() error {
	c.once.Do(c.release)
	return c.Conn.Close()
}

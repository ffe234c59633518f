package fetcher

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/state/fetchplan"
)

const (
	// renewAge is how often a session requests all partitions again. This finds changes of the log start that the source
	// does not report or that were lost.
	renewAge = time.Minute
	// hangTime is how long a response can take beyond its long poll after its partitions got another leader.
	hangTime = 2 * time.Second
	// lingerTime is how long a loop without partitions keeps its connection.
	lingerTime = 10 * time.Second
	// authWait is the longest wait after a failed authentication.
	authWait = 5 * time.Second
)

var serials atomic.Int64 // numbers the connections of all pools

// loop fetches the partitions of one source broker and slot over one connection.
type loop struct {
	pool    *Pool
	at      slot
	wake    chan struct{} // buffered
	waiting atomic.Pointer[waiting]
	regroup atomic.Bool // a partition has become preferred since the last fetch was built
	frame   frame

	arrivals atomic.Bool               // inbox is not empty
	opened   atomic.Pointer[time.Time] // when the connection had its first response; nil before that

	hasSession atomic.Bool // of a loop for quiet partitions

	inbox []*part // new partitions; guarded by Pool.mu

	// used only by run
	parts    []*part // by source topic and partition
	session  Session
	serial   int64
	renewed  time.Time
	failures int // failed connections in a row
	last     int // size of the last response in bytes, once answered is set
	answered bool
	inFlight *exchange // a fetch that was sent while the response before it is appended
	memory   []*Memory // for the next responses; at most two, like the exchanges

	lastAsked time.Time // when the last answered fetch was sent
	reviewed  time.Time
	sessions  fetchplan.Sessions // as of then
	haste     fetchplan.Haste

	ahead map[*part]position // set while a fetch is built beside an append
}

func newLoop(p *Pool, at slot) *loop {
	return &loop{pool: p, at: at, wake: make(chan struct{}, 1)}
}

func (l *loop) run() {
	defer l.end()
	var x *exchange
	for l.pool.ctx.Err() == nil {
		if l.inFlight != nil {
			l.receive()
			x, l.inFlight = l.inFlight, nil
			<-x.done
		} else if amended := l.amend(x, time.Now()); amended != nil {
			x = amended
			l.askNow(x)
		} else {
			x = nil
			changes := l.pool.changes.Load() // first, so that no change is missed
			l.receive()
			if len(l.parts) == 0 {
				l.releaseMemory()
				if !l.isUnwanted() {
					l.linger()
				}
				if l.retire() {
					return
				}
				continue
			}
			x = l.open()
			if x == nil {
				continue
			}
			x.basis = l.basis(x, changes, time.Now())
			l.askNow(x)
		}
		if errors.Is(x.err, errRegroup) {
			continue
		}
		if x.err != nil {
			if x.elapsed > frameTime+l.pool.cfg.Load().MaxWait {
				l.frame.lost()
			}
			l.failed(x.err)
			continue
		}
		l.learn(x)
		pause := l.spacing(x)
		if pause == 0 {
			l.fetchAhead(x)
			pause = l.gather(x)
		}
		l.handleAll(x)
		if pause > 0 {
			l.sleepFull(pause)
		}
	}
}

func (l *loop) askNow(x *exchange) {
	x.memory = l.takeMemory()
	l.ask(x)
}

// end closes the connection, and waits for a running fetch.
func (l *loop) end() {
	l.disconnect()
	if l.inFlight != nil {
		<-l.inFlight.done
	}
}

// open builds the next fetch on an open connection. It returns nil if there is nothing to fetch or no connection.
func (l *loop) open() *exchange {
	x := l.build(time.Now())
	if len(x.wants) == 0 {
		l.sleep(x.wait)
		return nil
	}
	if l.session == nil {
		if err := l.connect(); err != nil {
			l.failed(err)
			return nil
		}
		x = l.build(time.Now())
		if len(x.wants) == 0 { // build again, with the alignment checks of the new connection
			return nil
		}
	}
	return x
}

// waiting is a running fetch.
type waiting struct {
	since  time.Time
	cancel context.CancelFunc
}

// release cancels a fetch that its broker has not answered for a long time. It is called after partitions got another
// leader. Otherwise, a broker that hangs or was disconnected would keep them until the request times out.
func (l *loop) release() {
	if w := l.waiting.Load(); w != nil && time.Since(w.since) > l.pool.cfg.Load().MaxWait+hangTime {
		w.cancel()
	}
}

// receive adds new partitions.
func (l *loop) receive() {
	l.parts = slices.DeleteFunc(l.parts, func(q *part) bool { return q.off.Load() })
	l.pool.mu.Lock()
	fresh := l.inbox
	l.inbox = nil
	l.arrivals.Store(false)
	l.pool.mu.Unlock()
	if len(fresh) > 0 {
		l.parts = append(l.parts, fresh...)
		slices.SortFunc(l.parts, func(a, b *part) int {
			return cmp.Or(strings.Compare(a.Source.Topic, b.Source.Topic), cmp.Compare(a.Source.Partition, b.Source.Partition))
		})
		for _, q := range fresh {
			q.turn++
			q.line.Store(l)
			q.moving.Store(false)
		}
	}
}

// linger keeps a loop without partitions for a while. They may return soon from a repair or from findLeaders, and can then
// use the connection, or the known number of failures.
func (l *loop) linger() {
	timer := time.NewTimer(lingerTime)
	defer timer.Stop()
	for {
		l.pool.mu.Lock()
		more := len(l.inbox) > 0
		l.pool.mu.Unlock()
		if more {
			return
		}
		select {
		case <-l.wake:
		case <-timer.C:
			return
		case <-l.pool.ctx.Done():
			return
		}
	}
}

// retire removes a loop without partitions from the pool.
func (l *loop) retire() bool {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	if len(l.inbox) > 0 {
		return false
	}
	delete(l.pool.loops, l.at)
	if l.at.quiet > 0 {
		l.pool.survey.quietLoops--
	}
	return true
}

// remove takes a partition out of the loop for a lookup, a repair or lanes. It then begins in the main loop again.
func (l *loop) remove(q *part) {
	l.parts = slices.DeleteFunc(l.parts, func(other *part) bool { return other == q })
	q.line.Store(nil)
	q.quiet, q.vouched = 0, time.Time{}
}

func (l *loop) sleep(wait time.Duration) {
	if wait <= 0 {
		wait = l.pool.cfg.Load().MaxWait
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-l.wake:
	case <-l.pool.ctx.Done():
	}
}

// connect opens a session. After a new connection, each partition must compare its last batch.
func (l *loop) connect() (err error) {
	var session Session
	if l.at.quiet > 0 {
		session = l.pool.take(l.at, nil)
		if session == nil {
			return errNoSession
		}
	} else if session, err = l.pool.src.Session(l.pool.ctx, l.at.broker); err != nil {
		return fmt.Errorf("connect to source broker %d: %w", l.at.broker, err)
	}
	l.session, l.serial, l.renewed = session, serials.Add(1), time.Now()
	l.frame.begin()
	return nil
}

func (l *loop) disconnect() {
	if l.session != nil {
		l.session.Close()
		l.session = nil
	}
	l.opened.Store(nil)
	l.hasSession.Store(false)
}

// failed closes the connection and waits. findLeaders gets the partitions, because they may have other leaders now.
func (l *loop) failed(err error) {
	l.disconnect()
	if l.pool.ctx.Err() != nil {
		return
	}
	if !errors.Is(err, errNoSession) {
		l.backOff(err)
	}
	lost := l.parts
	l.parts = nil // at once, because remove searches the list
	for _, q := range lost {
		l.remove(q)
		l.pool.lose(q)
	}
}

// backOff shows the failure of a connection if it lasts, and waits.
func (l *loop) backOff(err error) {
	l.failures++
	fault := faultOf(err)
	most := l.pool.cfg.Load().Backoff
	if fault == fetchplan.SourceAuth {
		most = max(most, authWait)
	}
	wait := min(50*time.Millisecond<<min(l.failures, 12), most)
	for _, q := range l.parts {
		// A single failure needs no message. But a connection can answer other fetches while each fetch of one partition
		// fails.
		q.broken++
		if l.failures > 1 || q.broken > 1 || fault == fetchplan.SourceAuth {
			q.show(fault, err)
		}
	}
	l.sleepFull(wait)
}

// sleepFull is like sleep, but new partitions do not shorten it.
func (l *loop) sleepFull(wait time.Duration) {
	backoff.Sleep(l.pool.ctx, wait)
}

// connected clears the fault of the connection on its partitions. Those that are behind keep it until they receive records
// again.
func (l *loop) connected() {
	for _, q := range l.parts {
		if q.broken > 1 && q.isBehind() {
			continue
		}
		if fault := q.fault(); fault == fetchplan.SourceUnreachable || fault == fetchplan.SourceAuth {
			q.noteSuccess()
		}
	}
}

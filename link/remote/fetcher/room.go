package fetcher

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
)

// A source can limit its connections, and its applications come first. At max.connections, Kafka lets a connection wait instead of refusing it.
// So the sessions for quiet partitions are used only if all of them have answered, and a few more connections would have fitted.

const (
	// spareConnections is how many connections a pool leaves room for, at the least.
	spareConnections = 4
	// greetingMax is how long a new connection may take to answer, with its login.
	greetingMax = 5 * time.Second
	// refusedFor is how long a pool has no sessions for quiet partitions after a source had no room for them.
	refusedFor = time.Hour
)

// room has the connections that a pool opens for quiet partitions. Guarded by Pool.mu.
type room struct {
	growing map[int32]bool    // by source broker
	ready   map[slot]*greeted // they have answered, and wait for their loops
	refused time.Time
}

// greeted is a session that has answered.
type greeted struct{ Session }

// errNoSession sends the partitions of a loop back to the main one.
var errNoSession = errors.New("the loop has no connection that has answered")

func (r *room) isFull(now time.Time) bool { return now.Sub(r.refused) < refusedFor }

// hasConnection needs mu.
func (p *Pool) hasConnection(at slot) bool {
	return p.room.ready[at] != nil || p.loops[at] != nil && p.loops[at].hasSession.Load()
}

// grow opens the connections of some loops beside this one, unless that is being done for their broker.
func (l *loop) grow(slots []slot) {
	p, opened := l.pool, l.opened.Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	slots = slices.DeleteFunc(slots, p.hasConnection) // another loop may have asked first
	needed := len(slots) > 0 && opened != nil && !p.closed
	if !needed || p.room.growing[l.at.broker] || p.room.isFull(time.Now()) {
		return
	}
	p.room.growing[l.at.broker] = true
	p.wg.Go(func() {
		sessions, err := p.greet(l.at.broker, len(slots))
		poll := p.cfg.Load().MaxWait
		// A broker that has stopped ends the connection of this loop too.
		full := err != nil && backoff.Sleep(p.ctx, poll+reviewEvery) && l.opened.Load() == opened
		offered := p.endGrowth(l.at.broker, slots, sessions, full)
		if full {
			p.emit(Event{Kind: NoRoom, Err: err})
		}
		backoff.Sleep(p.ctx, lingerTime+2*poll)
		for at, g := range offered {
			if p.take(at, g) != nil {
				g.Close()
			}
		}
	})
}

// greet opens n sessions and the spare ones, one by one. It returns all n, or none.
func (p *Pool) greet(broker int32, n int) (sessions []Session, err error) {
	for err == nil && len(sessions) < n+spareConnections {
		var s Session
		ctx, cancel := context.WithTimeout(p.ctx, greetingMax)
		if s, err = p.src.Session(ctx, broker); err == nil {
			sessions = append(sessions, s)
			err = s.Greet(ctx)
		}
		cancel()
	}
	if err != nil {
		n, err = 0, fmt.Errorf("open another connection to source broker %d: %w", broker, err)
	}
	for _, s := range sessions[n:] {
		s.Close()
	}
	return sessions[:n], err
}

// endGrowth offers sessions to their loops.
func (p *Pool) endGrowth(broker int32, slots []slot, sessions []Session, full bool) map[slot]*greeted {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.room.growing, broker)
	if full {
		p.room.refused = time.Now()
	}
	offered := map[slot]*greeted{}
	for i, s := range sessions {
		offered[slots[i]] = &greeted{s}
		p.room.ready[slots[i]] = offered[slots[i]]
	}
	return offered
}

// take removes the session that waits for a loop, and returns it. only, unless it is nil, leaves a newer one there.
func (p *Pool) take(at slot, only *greeted) Session {
	p.mu.Lock()
	defer p.mu.Unlock()
	g := p.room.ready[at]
	if g == nil || only != nil && g != only {
		return nil
	}
	delete(p.room.ready, at)
	if l := p.loops[at]; l != nil && only == nil {
		l.hasSession.Store(true)
	}
	return g.Session
}

// isUnwanted reports whether the source had no room for loops like this one.
func (l *loop) isUnwanted() bool {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	return l.at.quiet > 0 && l.pool.room.isFull(time.Now())
}

package auth

import (
	"maps"
	"net/netip"
	"sync"
	"time"
)

const (
	// guessesAtOnce is how many authentications from one address can fail without a wait. Each further one takes guessTime.
	guessesAtOnce = 10
	guessTime     = time.Second
	// guessWaitMax is the longest wait before an authentication. If it would take longer, the authentication is rejected.
	guessWaitMax = 5 * time.Second
	// guessersMax limits the number of remembered addresses. Further ones share one allowance.
	guessersMax = 10000
)

// Guesses slows down clients that try passwords: an address can fail only once a second in the long run, over all its connections.
type Guesses struct {
	mu sync.Mutex
	// free is when the allowance of an address is complete again. Each attempt moves it on, and a successful one moves it back.
	free  map[netip.Addr]time.Time
	swept time.Time
}

// Begin counts an authentication, and returns how long to wait before it is checked. It rejects those that would have to wait too
// long.
func (g *Guesses) Begin(client netip.Addr, now time.Time) (wait time.Duration, allowed bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	key := g.keyOf(client, now)
	free := g.free[key]
	if free.Before(now) {
		free = now
	}
	wait = max(0, free.Sub(now)-(guessesAtOnce-1)*guessTime)
	if wait > guessWaitMax {
		return wait, false
	}
	g.free[key] = free.Add(guessTime)
	return wait, true
}

// Succeeded removes a successful authentication from the count.
func (g *Guesses) Succeeded(client netip.Addr) {
	g.mu.Lock()
	defer g.mu.Unlock()
	key := network(client)
	if free, counted := g.free[key]; counted {
		g.free[key] = free.Add(-guessTime)
	}
}

// keyOf finds the entry of an address, and forgets those whose allowance is complete if there are too many.
func (g *Guesses) keyOf(client netip.Addr, now time.Time) netip.Addr {
	if g.free == nil {
		g.free = map[netip.Addr]time.Time{}
	}
	key := network(client)
	if _, known := g.free[key]; known || len(g.free) < guessersMax {
		return key
	}
	if now.Sub(g.swept) >= time.Second {
		g.swept = now
		maps.DeleteFunc(g.free, func(_ netip.Addr, free time.Time) bool { return free.Before(now) })
	}
	if len(g.free) < guessersMax {
		return key
	}
	return netip.Addr{}
}

// network is the part of an address that its owner cannot change freely: 64 bits of IPv6.
func network(client netip.Addr) netip.Addr {
	client = client.Unmap().WithZone("")
	if client.Is6() {
		if prefix, err := client.Prefix(64); err == nil {
			return prefix.Addr()
		}
	}
	return client
}

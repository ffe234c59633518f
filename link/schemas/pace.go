package schemas

import (
	"math"
	"net/http"
	"strconv"
	"sync"
	"time"
)

const (
	// retriesMax is how often a request is sent again after HTTP 429.
	retriesMax = 6
	// A registry's Retry-After counts up to holdMax. A request that would wait longer than waitMax fails instead.
	holdMax = 10 * time.Minute
	waitMax = 30 * time.Second
	// After HTTP 429, the link uses this share of its rate, which leaves the rest to applications. The rate then doubles in doublingTime.
	keptShare    = 0.75
	doublingTime = 3 * time.Minute
	rateLeast    = 5 // requests in a second
)

// pacer spaces requests to stay below a registry's rate limit. It has no limit until the registry has refused one.
type pacer struct {
	mu        sync.Mutex
	rate      float64 // in a second, at heldUntil
	heldUntil time.Time
	next      time.Time   // the earliest start of a request
	recent    []time.Time // the starts of the last second
}

func (p *pacer) rateAt(now time.Time) float64 {
	return p.rate * math.Exp2(now.Sub(p.heldUntil).Seconds()/doublingTime.Seconds())
}

// take starts a request, or returns how long to wait before asking again.
func (p *pacer) take(now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Before(p.next) {
		return p.next.Sub(now)
	}
	for len(p.recent) > 0 && now.Sub(p.recent[0]) > time.Second {
		p.recent = p.recent[1:]
	}
	p.recent = append(p.recent, now)
	if p.rate > 0 {
		p.next = now.Add(time.Duration(float64(time.Second) / p.rateAt(now)))
	}
	return 0
}

// refused notes HTTP 429. Requests that were on their way together lower the rate only once.
func (p *pacer) refused(now time.Time, retryAfter string) {
	hold := time.Second
	if seconds, err := strconv.ParseUint(retryAfter, 10, 31); err == nil {
		hold = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(retryAfter); err == nil {
		hold = at.Sub(now)
	}
	until := now.Add(min(max(hold, time.Second), holdMax))
	p.mu.Lock()
	defer p.mu.Unlock()
	if !now.Before(p.heldUntil) {
		p.rate = max(keptShare*float64(len(p.recent)), rateLeast)
	}
	if until.After(p.heldUntil) {
		p.heldUntil = until
		p.next = until
	}
}

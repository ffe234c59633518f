package source

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Heard says when the cluster has last shown that it works. A time is zero for never.
type Heard struct {
	Answered  time.Time // a fetch, or any request that it has throttled
	Throttled time.Time // because of a quota
}

// heard is a hook of all clients.
type heard struct{ answered, throttled atomic.Pointer[time.Time] }

func (h *heard) answer() { h.answered.Store(new(time.Now())) }

// OnBrokerThrottle is a hook of kgo.
func (h *heard) OnBrokerThrottle(kgo.BrokerMetadata, time.Duration, bool) {
	h.answer()
	h.throttled.Store(new(time.Now()))
}

// Heard tells a slow cluster from one that is down.
func (c *Cluster) Heard() (h Heard) {
	if at := c.heard.answered.Load(); at != nil {
		h.Answered = *at
	}
	if at := c.heard.throttled.Load(); at != nil {
		h.Throttled = *at
	}
	return h
}

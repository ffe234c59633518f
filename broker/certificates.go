package broker

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/event"
)

const (
	// certificateWarning is how long before a certificate expires the warnings start.
	certificateWarning = 30 * 24 * time.Hour
	// certificatesEvery is how often the certificates are checked. warnedEvery is how often a warning is repeated.
	certificatesEvery = time.Hour
	warnedEvery       = 24 * time.Hour
)

// certificates has the expiration times of this broker's certificates.
type certificates struct {
	mu     sync.Mutex
	ends   map[string]time.Time // by owner, for example "listener SSL" and "link east"
	warned map[string]time.Time
}

// openCertificates warns about certificates that expire soon, now and every day.
func (b *Broker) openCertificates(context.Context) error {
	stop, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	b.lookAtCertificates(time.Now())
	go func() {
		defer close(done)
		tick := time.NewTicker(certificatesEvery)
		defer tick.Stop()
		for {
			select {
			case now := <-tick.C:
				b.lookAtCertificates(now)
			case <-stop.Done():
				return
			}
		}
	}()
	b.onClose(func() error {
		cancel()
		<-done
		return nil
	})
	return nil
}

func (b *Broker) lookAtCertificates(now time.Time) {
	ends := map[string]time.Time{}
	for _, g := range b.guards {
		if leaf := g.certificate(); leaf != nil {
			ends["listener "+g.listener] = leaf.NotAfter
		}
	}
	for name, end := range b.links.Certificates() {
		ends["link "+name] = end
	}
	c := &b.certificates
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ends = ends
	if c.warned == nil {
		c.warned = map[string]time.Time{}
	}
	for _, of := range slices.Sorted(maps.Keys(ends)) {
		if end := ends[of]; end.Sub(now) < certificateWarning && now.Sub(c.warned[of]) >= warnedEvery {
			c.warned[of] = now
			b.events.Emit(event.CertificateExpires{Of: of, At: end, Now: now})
		}
	}
}

// all returns a copy of the expiration times.
func (c *certificates) all() map[string]time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.ends)
}

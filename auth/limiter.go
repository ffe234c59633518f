package auth

import (
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/aclhost"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/quota"
)

const (
	// metersSwept is the number of meters at which unused ones are first removed.
	metersSwept = 1024
	// metersMax limits the number of meters, because clients can choose any client id. Further clients share one.
	metersMax = 100_000
	// sweepTime is the minimum time between two such removals.
	sweepTime = time.Second
	// restMax is the longest wait of a client because of request time or new connections (quota.window.size.seconds in Kafka).
	restMax = time.Second
)

// LimiterConfig has the windows for measurements.
type LimiterConfig struct {
	Windows   quota.Windows    // quota.window.num, quota.window.size.seconds
	Mutations quota.Windows    // controller.quota.window.num, controller.quota.window.size.seconds
	Now       func() time.Time // nil: time.Now
}

// Limiter measures clients and returns how long they must wait under the quotas in metadata. A changed quota applies to the next
// request. It implements handler.Quotas.
type Limiter struct {
	cfg   LimiterConfig
	image func() *meta.Image

	mu     sync.Mutex
	meters map[meterKey]*meter
	sweep  int // number of meters at which unused ones are removed
	swept  time.Time
}

type meterKey struct {
	quota string
	owner quota.Owner // for an address, User has its text
}

// meter measures a rate, or is a token bucket for controller mutations.
type meter struct {
	rate   quota.Rate
	bucket quota.Bucket
	used   time.Time
}

// NewLimiter returns a limiter that uses the quotas of the newest image.
func NewLimiter(image func() *meta.Image, cfg LimiterConfig) *Limiter {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	return &Limiter{cfg: cfg, image: image, meters: map[meterKey]*meter{}, sweep: metersSwept}
}

// find returns the limit of a client, and the owner of the meter that applies.
func (l *Limiter) find(name, principal, client string) (limit float64, owner quota.Owner, ok bool) {
	quotas := l.image().Quotas
	if len(quotas) == 0 {
		return 0, owner, false
	}
	_, user, _ := strings.Cut(principal, ":")
	return quota.Resolve(user, client, func(user, client string) (float64, bool) {
		return valueOf(quotas[meta.QuotaEntity{User: user, ClientID: client}], name)
	})
}

func valueOf(q *meta.Quota, name string) (float64, bool) {
	if q == nil {
		return 0, false
	}
	v, ok := q.Values[name]
	return v, ok
}

// of returns a meter, and creates it if necessary. It needs mu.
func (l *Limiter) of(name string, owner quota.Owner, now time.Time) *meter {
	key := meterKey{name, owner}
	m := l.meters[key]
	if m == nil {
		if len(l.meters) >= l.sweep && now.Sub(l.swept) >= sweepTime {
			l.forget(now)
		}
		if len(l.meters) >= metersMax {
			key.owner = quota.Owner{}
			m = l.meters[key]
		}
		if m == nil {
			m = &meter{}
			l.meters[key] = m
		}
	}
	m.used = now
	return m
}

// forget removes meters without recent measurements.
func (l *Limiter) forget(now time.Time) {
	span := max(l.cfg.Windows.Span(), l.cfg.Mutations.Span())
	maps.DeleteFunc(l.meters, func(_ meterKey, m *meter) bool { return now.Sub(m.used) >= span })
	l.swept = now
	l.sweep = min(max(metersSwept, 2*len(l.meters)), metersMax)
}

// spend adds an amount and returns how long to wait.
func (l *Limiter) spend(name string, limit, amount float64, owner quota.Owner) time.Duration {
	now := l.cfg.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.of(name, owner, now)
	m.rate.Record(l.cfg.Windows, amount, now)
	rate, over := m.rate.Measure(l.cfg.Windows, now)
	return quota.Throttle(rate, limit, over)
}

func (l *Limiter) client(name, principal, client string, amount float64) time.Duration {
	limit, owner, ok := l.find(name, principal, client)
	if !ok {
		return 0
	}
	return l.spend(name, limit, amount, owner)
}

// Produced implements handler.Quotas.
func (l *Limiter) Produced(principal, client string, bytes int) time.Duration {
	return l.client(quota.ProducerByteRate, principal, client, float64(bytes))
}

// Fetched implements handler.Quotas.
func (l *Limiter) Fetched(principal, client string, bytes int) time.Duration {
	return l.client(quota.ConsumerByteRate, principal, client, float64(bytes))
}

// FetchMax implements handler.Quotas. It returns what all windows except one allow.
func (l *Limiter) FetchMax(principal, client string) (int, bool) {
	limit, _, ok := l.find(quota.ConsumerByteRate, principal, client)
	if !ok {
		return 0, false
	}
	most := limit * float64(l.cfg.Windows.Count-1) * l.cfg.Windows.Size.Seconds()
	return int(min(most, 1<<31-1)), true
}

// Worked implements handler.Quotas.
func (l *Limiter) Worked(principal, client string, busy time.Duration) time.Duration {
	return min(l.client(quota.RequestPercentage, principal, client, busy.Seconds()*100), max(restMax, l.cfg.Windows.Size))
}

// Mutated implements handler.Quotas (KIP-599).
func (l *Limiter) Mutated(principal, client string, partitions int, mode quota.Mode) (time.Duration, error) {
	limit, owner, ok := l.find(quota.ControllerMutationRate, principal, client)
	if !ok {
		return 0, nil
	}
	now, w := l.cfg.Now(), l.cfg.Mutations
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.of(quota.ControllerMutationRate, owner, now)
	if wait := m.bucket.Wait(w, limit, now); wait > 0 && mode == quota.Strict {
		return wait, kafka.Errorf(kafka.ThrottlingQuotaExceeded, "The throttling quota has been exceeded.")
	}
	m.bucket.Take(w, limit, float64(partitions), now)
	if mode == quota.Strict {
		return 0, nil
	}
	return m.bucket.Wait(w, limit, now), nil
}

// Connected implements handler.Quotas (KIP-612). A connection that must wait is rejected, so it does not count.
func (l *Limiter) Connected(ip string) time.Duration {
	quotas := l.image().Quotas
	if len(quotas) == 0 {
		return 0
	}
	limit, ok := valueOf(quotaOfAddress(quotas, ip), quota.ConnectionCreationRate)
	if !ok {
		limit, ok = valueOf(quotas[meta.QuotaEntity{IP: meta.DefaultEntity}], quota.ConnectionCreationRate)
	}
	if !ok {
		return 0
	}
	owner := quota.Owner{User: ip}
	rest := min(l.spend(quota.ConnectionCreationRate, limit, 1, owner), max(restMax, l.cfg.Windows.Size))
	if rest > 0 {
		l.spend(quota.ConnectionCreationRate, limit, -1, owner)
	}
	return rest
}

// quotaOfAddress returns the quota of a client address, or nil. Quotas keep their addresses as they were written, and an IPv6 address
// has several forms. If there are quotas for several of them, the same one always applies.
func quotaOfAddress(quotas map[meta.QuotaEntity]*meta.Quota, ip string) *meta.Quota {
	found := quotas[meta.QuotaEntity{IP: ip}]
	if found != nil || !strings.Contains(ip, ":") {
		return found
	}
	for entity, q := range quotas {
		if strings.Contains(entity.IP, ":") && aclhost.Covers(entity.IP, ip) && (found == nil || entity.IP < found.Entity.IP) {
			found = q
		}
	}
	return found
}

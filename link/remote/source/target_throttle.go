package source

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
)

// When a client exceeds a quota, Kafka puts a time into its response, and ignores the connection for that long. That is no error. A throttled write
// has landed, so only the next one waits. A throttled fetch has no partitions, so it is repeated after the wait.
//
// Kafka serves a fetch only if all of it fits into the quota, so a large one could lose against small ones forever. And a large write earns a long
// wait. So each throttle also halves the waves to that broker, and they grow again while it does not throttle.

// Quota is Kafka's name for a client quota.
type Quota string

// The quotas that can slow a copy down.
const (
	ReadQuota    Quota = "consumer_byte_rate"
	WriteQuota   Quota = "producer_byte_rate"
	RequestQuota Quota = "request_percentage"
)

const (
	// throttleMax limits the wait for one throttle, because a damaged response can ask for weeks.
	throttleMax = 5 * time.Minute
	// throttleKept is for how long after its end a throttle keeps the waves small. Kafka measures rates over 11 s by default.
	throttleKept = 15 * time.Second
	// throttledLeast and throttledMost limit the size of such waves right after a throttle, in bytes.
	throttledLeast, throttledMost = 32 << 10, 128 << 10
	// starvedAfter is for how long one fetch is repeated. Kafka never serves a batch that is larger than the quota of its whole window.
	starvedAfter = 2 * time.Minute
)

// Throttle is a broker's demand to wait.
type Throttle struct {
	Quota Quota
	Until time.Time
}

// Recent reports whether the quota probably still limits the client.
func (t Throttle) Recent(now time.Time) bool { return now.Sub(t.Until) < throttleKept }

func errThrottled(broker int32, quota Quota) error {
	return kafka.Errorf(kafka.ThrottlingQuotaExceeded, "the quota %s on broker %d of the other cluster makes hawser wait. To go faster, raise it for hawser's user",
		quota, broker)
}

// Guard decides whether a partition may still change its target. A wave can wait long for a quota, so it asks just before it is sent.
type Guard struct {
	// Await may be nil. It waits for a permission that is about to come, and all partitions on the connection wait with it.
	Await func()
	// Check must not wait. If it fails, nothing of the partition is sent, and its requests get the error.
	Check func() error
}

// throttles has the recent throttles of a cluster. Each broker counts by itself, but for all connections of a user together.
type throttles struct {
	mu    sync.Mutex
	known map[brokerQuota]allowance
}

type brokerQuota struct {
	broker int32
	quota  Quota
}

// allowance is the last throttle of one quota, and the size that waves may have because of it.
type allowance struct {
	Throttle
	waveBytes int
}

// of returns the zero value unless a quota has throttled recently.
func (ts *throttles) of(broker int32, quota Quota) allowance {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	key := brokerQuota{broker, quota}
	if a, is := ts.known[key]; is && !a.Recent(time.Now()) {
		delete(ts.known, key)
	}
	return ts.known[key]
}

func (ts *throttles) shrink(broker int32, t Throttle) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if ts.known == nil {
		ts.known = map[brokerQuota]allowance{}
	}
	key := brokerQuota{broker, t.Quota}
	a := ts.known[key]
	if t.Until.After(a.Until) {
		a.Throttle = t
	}
	half := cmp.Or(a.waveBytes/2, throttledMost)
	a.waveBytes = min(max(half, throttledLeast), throttledMost)
	ts.known[key] = a
}

// grow notes bytes that have passed without a throttle.
func (ts *throttles) grow(broker int32, quota Quota, bytes int) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	key := brokerQuota{broker, quota}
	if a, is := ts.known[key]; is {
		a.waveBytes = min(a.waveBytes+bytes/4, fetchBytes)
		ts.known[key] = a
	}
}

func (ts *throttles) holdsWrites(broker int32) bool {
	return time.Now().Before(ts.of(broker, WriteQuota).Until)
}

// throttleIn returns the throttle of a response. Old versions of a request have none to obey, because the broker delays the response itself.
func throttleIn(resp kmsg.Response) (_ Throttle, has bool) {
	throttled, can := resp.(kmsg.ThrottleResponse)
	if !can {
		return Throttle{}, false
	}
	ms, clientWaits := throttled.Throttle()
	if ms <= 0 {
		return Throttle{}, false
	}
	t := Throttle{Quota: RequestQuota, Until: time.Now()}
	if clientWaits {
		t.Until = t.Until.Add(min(time.Duration(ms)*time.Millisecond, throttleMax))
	}
	switch resp.(type) {
	case *kmsg.FetchResponse:
		t.Quota = ReadQuota
	case *kmsg.ProduceResponse:
		t.Quota = WriteQuota
	}
	return t, true
}

// noteResponse reports whether a response was throttled. Kafka does not say by which quota. But only that of requests throttles a request without
// records, and it never asks for more than one window of a second.
func (l *leader) noteResponse(resp kmsg.Response) (throttled bool) {
	l.contact.noteAnswer()
	t, throttled := throttleIn(resp)
	if !throttled {
		return false
	}
	all := &l.cluster.throttles
	if t.Quota != RequestQuota && all.of(l.id, RequestQuota).Quota != "" && time.Until(t.Until) <= time.Second {
		t.Quota = RequestQuota
		l.muted.Store(&t)
	} else {
		all.shrink(l.id, t)
	}
	l.contact.noteThrottle(t)
	return true
}

// noteUnthrottled lets the next waves grow.
func (l *leader) noteUnthrottled(calls []*Call) {
	read := 0
	for _, c := range calls {
		read += len(c.Read)
	}
	l.cluster.throttles.grow(l.id, ReadQuota, read)
	l.cluster.throttles.grow(l.id, WriteQuota, bytesToSend(calls))
}

// awaitQuota waits as long as the broker has asked. A throttled write counts for all connections, or a new one would get around the quota. The
// question before a write waits too, so that its answer is fresh.
func (l *leader) awaitQuota(calls []*Call) error {
	t := l.lastThrottle()
	writes := slices.ContainsFunc(calls, func(c *Call) bool { return len(c.Batches) > 0 || c.Step == AskProducer || c.Step == AskTip })
	if shared := l.cluster.throttles.of(l.id, WriteQuota); writes && shared.Until.After(t.Until) {
		t = shared.Throttle
	}
	wait := time.Until(t.Until)
	if wait <= 0 || len(calls) == 0 {
		return nil
	}
	l.contact.noteThrottle(t)
	if limit := calls[0].patientUntil; !limit.IsZero() && t.Until.After(limit) {
		return errThrottled(l.id, t.Quota)
	}
	if !backoff.Sleep(l.ctx, wait) {
		return &interruptedWait{errThrottled(l.id, t.Quota), l.ctx.Err()}
	}
	return nil
}

// interruptedWait is the error of a caller whose time has ended during a throttle. Its text names the quota.
type interruptedWait struct {
	error
	cause error
}

func (e *interruptedWait) Unwrap() error { return e.cause }

// admit waits until a wave may be sent, and returns the calls that may take part. The others get their errors.
func (l *leader) admit(calls []*Call) []*Call {
	interrupted := l.awaitQuota(calls)
	for _, c := range calls {
		if c.changes() && c.guard.Await != nil {
			c.guard.Await()
		}
	}
	return slices.DeleteFunc(slices.Clone(calls), func(c *Call) bool {
		err := interrupted
		if err == nil && c.changes() && c.guard.Check != nil && !plant.On("write-after-throttle") {
			err = c.guard.Check()
		}
		if err != nil {
			c.failWhole(err)
		}
		return err != nil || c.refuse()
	})
}

func (l *lane) errStarved() error {
	_, last := l.contact.Last()
	return kafka.Errorf(kafka.ThrottlingQuotaExceeded, "the quota %s on broker %d of the other cluster is too low: it has let no batch of the "+
		"partition pass for %v. Raise it for hawser's user, so that it allows at least the largest batch in 10 s", last.Quota, l.contact.Broker, starvedAfter)
}

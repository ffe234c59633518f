package fetcher

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
)

// brokerTime is how long a broker is expected to need before it begins a response.
const brokerTime = 5 * time.Millisecond

// lane is one connection of lanes. It requests the next stretch shortly before the running response ends. Later, the connection would be idle for a
// round trip. Earlier, the stretch could wait behind a slow response while other connections are free.
type lane struct {
	session Session        // nil before the first stretch
	all     *atomic.Int64  // lanes.arrived
	wake    chan struct{}  // buffered
	wg      sync.WaitGroup // of running stretches
	failed  atomic.Bool    // the session was closed after an error
	due     atomic.Int64   // requested bytes that have not arrived, roughly
	lead    atomic.Int64   // value of due at which to send the next request

	// guarded by lanes.mu
	running int       // stretches
	since   time.Time // when the connection began with the oldest of them
}

// arrived counts bytes from the connection.
func (c *lane) arrived(bytes int) {
	c.all.Add(int64(bytes))
	if due, lead := c.due.Add(-int64(bytes)), c.lead.Load(); due <= lead && due+int64(bytes) > lead {
		c.nudge()
	}
}

func (c *lane) nudge() {
	wakeup.Send(c.wake)
}

// disconnect waits for the running stretches, and closes the connection.
func (c *lane) disconnect() {
	c.wg.Wait()
	if c.session != nil {
		c.session.Close()
	}
	c.session = nil
	c.failed.Store(false)
	c.lead.Store(0)
}

// read runs one connection. It reads the next stretch of the next stream.
func (l *lanes) read() {
	c := &lane{all: &l.arrived, wake: make(chan struct{}, 1)}
	for x := l.take(); x != nil; x = l.take() {
		l.start(c, x)
		for !l.isReady(c) {
			<-c.wake
		}
	}
	c.disconnect()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open--
	l.meter.rest(time.Now(), -1)
}

// isReady reports whether it is time for the next request on a connection.
func (l *lanes) isReady(c *lane) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return c.running == 0 || c.running < PipelineMost && c.due.Load() <= c.lead.Load()
}

// start begins to read a stretch.
func (l *lanes) start(c *lane, x *stretch) {
	if c.failed.Load() {
		c.disconnect()
	}
	if c.session == nil {
		session, err := l.src.Session(x.stream.ctx, l.broker)
		if err != nil {
			l.finish(x, true, err)
			return
		}
		c.session = session
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	c.running++
	if c.running == 1 {
		c.since = time.Now()
		c.due.Store(0)
		l.meter.rest(c.since, -1)
	}
	c.due.Add(int64(x.size+x.margin) - min(c.due.Load(), 0))
	c.wg.Go(func() {
		again, err := l.fill(c, x)
		if again {
			c.failed.Store(true)
			c.session.Close()
		}
		l.ended(c, x)
		l.finish(x, again, err)
	})
}

// ended frees the place of a stretch on its connection.
func (l *lanes) ended(c *lane, x *stretch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if x.bytes > 0 {
		rate := rateOf(x.bytes, now.Sub(c.since), 0)
		l.note(x, c.session.RoundTrip(), rate)
		c.lead.Store(int64(rate * (2*l.roundTrip + brokerTime).Seconds()))
	}
	c.since = now
	c.running--
	if c.running == 0 {
		l.meter.rest(now, 1)
	}
	c.nudge()
}

// finish passes a stretch to its stream, or to another connection if another try may help.
func (l *lanes) finish(x *stretch, again bool, err error) {
	if again && x.tries < stretchTries && x.stream.pause() {
		l.retry(x)
		return
	}
	x.err = err
	close(x.done)
	l.grow()
}

// starvedAfter is for how long a fetch is repeated that a quota empties.
const starvedAfter = 2 * time.Minute

// fill reads a stretch. If one response is not enough, it continues exactly where that one ended. again reports whether another try may help. If the
// stretch has reached its maximum size or the link has no more memory, another stretch gets the rest.
func (l *lanes) fill(conn *lane, x *stretch) (again bool, err error) {
	s, need, early := x.stream, x.size+x.margin, 0
	served := time.Now()
	for x.end < x.until && x.joint == 0 && x.bytes < stretchHeld*x.size {
		if x.bytes > 0 && !l.reserve(x, max(need, x.largest)) {
			break
		}
		reserved, err := l.pace(s.ctx, need)
		if err != nil {
			return false, err
		}
		want, ask := s.want, Ask{MaxWait: stretchWait, MinBytes: 1, MaxBytes: need, Arrived: conn.arrived, Pipelined: true}
		want.Offset, want.MaxBytes = x.end, need
		if x.memory == nil {
			x.memory = l.takeMemory(x)
			ask.Memory = x.memory
		}
		answers, asOf, err := fetchDated(s.ctx, conn.session, []Want{want}, ask)
		l.paid(answers, reserved)
		if err != nil {
			return true, err
		}
		switch isWithheld := asOf.IsZero() && l.awaitsQuota; {
		case isWithheld && time.Since(served) < starvedAfter:
			need = max(need/2, paceLeast) // Kafka serves a fetch only if all of it fits into the quota
			continue
		case isWithheld:
			return false, kafka.Errorf(kafka.ThrottlingQuotaExceeded, "a quota of the source has let no batch of partition %s pass for %v. Raise "+
				"consumer_byte_rate or request_percentage for hawser's user", want.TopicPartition, starvedAfter)
		case len(answers) == 1 && answers[0].Err != nil:
			return false, fmt.Errorf("fetch source partition %s at offset %d: %w", want.TopicPartition, x.end, answers[0].Err)
		case len(answers) != 1 || answers[0].Diverging:
			return false, fmt.Errorf("source partition %s sent no data for offset %d", want.TopicPartition, x.end)
		}
		served = time.Now()
		f := answers[0]
		c := f.parse()
		switch {
		case c.err != nil:
			return false, c.err
		case len(c.whole) > 0:
			x.take(f, c)
			need = max(x.margin, paceLeast) + int(min(float64(x.until-x.end)*x.shape().density, float64(x.size)))
		case c.above && early < earlyMost: // they were committed meanwhile; the next response includes them
			early++
		case c.need > need && c.need <= stretchMost*4:
			need = c.need
		default:
			return false, fmt.Errorf("source partition %s has no records between offsets %d and %d", want.TopicPartition, x.end, x.until)
		}
	}
	return false, nil
}

// take keeps the complete batches of a response.
func (x *stretch) take(f Fetched, c parsed) {
	f.Batches, f.walked = c.whole, nil
	x.answers, x.bytes, x.end = append(x.answers, f), x.bytes+len(c.whole), c.last.NextOffset()
	x.largest, x.batches = max(x.largest, c.largest), x.batches+c.count
	if c.next != nil && c.next.BaseOffset() >= x.end && c.next.NextOffset() > x.until {
		x.joint = c.next.BaseOffset()
	}
}

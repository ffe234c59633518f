package fetcher

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/fetchplan"
)

const (
	// aheadLeast is the smallest response, in bytes, for which the next fetch is sent before its append ends.
	aheadLeast = 1 << 20
	// turnWait is the wait of a mirror while another one of the same source partition is fetched.
	turnWait = time.Millisecond
)

// exchange is a fetch and its response.
type exchange struct {
	wants []Want
	index map[kafka.TopicPartition]entry
	wait  time.Duration // until a partition that was left out can be fetched; 0 for none
	limit int           // bytes
	// joinable says that it is a small fetch of a main loop that has others beside it.
	joinable bool

	basis   basis
	changed []int // not nil if it is an earlier exchange with new positions at these indexes of wants

	session Session       // its session; the loop may have closed it meanwhile
	done    chan struct{} // closed after the response, for a fetch that was sent ahead
	answers []Fetched
	err     error
	sent    time.Time
	elapsed time.Duration
	asOf    time.Time // the omitted partitions were unchanged until then; zero if the response does not show that
	memory  *Memory   // memory for the response; used again after its batches are appended
}

// entry is the state of a partition when the exchange was built.
type entry struct {
	q     *part
	asked asked
	turn  int
	at    int // index in wants
}

// position is where the next fetch of a partition begins if the running append succeeds.
type position struct {
	offset kafka.Offset
	epoch  kafka.LeaderEpoch
}

// build returns a fetch for all partitions that are due.
func (l *loop) build(now time.Time) *exchange {
	cfg := l.pool.cfg.Load()
	l.review(now)
	l.size(cfg)
	l.takeTurns()
	l.regroup.Store(false)
	x := &exchange{
		limit: l.frame.size, session: l.session,
		index: make(map[kafka.TopicPartition]entry, len(l.parts)), wants: make([]Want, 0, len(l.parts)),
	}
	later := func(wait time.Duration) {
		if x.wait == 0 || wait < x.wait {
			x.wait = wait
		}
	}
	leaving := map[*part]bool{}
	for _, q := range l.parts {
		if q.off.Load() {
			continue
		}
		if hint := q.hint.Swap(nil); hint != nil {
			q.take(*hint, q.topicID)
		}
		if q.slot(cfg) != l.at {
			leaving[q] = true
			continue
		}
		if wait := q.notBefore.Sub(now); wait > 0 {
			later(wait)
			continue
		}
		other, taken := x.index[q.Source]
		if taken {
			later(turnWait) // a session can have a partition only once, so two mirrors of it take turns
			if other.q.served <= q.served {
				continue
			}
		}
		want, ok := q.want(l, cfg)
		if !ok {
			if wait := q.roomWait.lookAt.Sub(now); wait > 0 {
				later(wait)
			}
			continue
		}
		e := entry{q: q, asked: q.asked, turn: q.turn, at: len(x.wants)}
		if taken {
			e.at = other.at
			x.wants[e.at] = want
		} else {
			x.wants = append(x.wants, want)
		}
		x.index[q.Source] = e
	}
	x.joinable = l.at == l.at.main() && l.sessions.Quiet > 0 && len(x.wants) <= fetchplan.SmallSession
	if len(leaving) > 0 {
		l.parts = slices.DeleteFunc(l.parts, func(q *part) bool { return leaving[q] })
	}
	for q := range leaving {
		l.handOver(q)
	}
	return x
}

// ask sends a fetch and waits for the response.
func (l *loop) ask(x *exchange) {
	expected := l.last
	if !l.answered && !l.at.preferred && l.at.quiet == 0 { // it may have a backlog
		expected = l.pool.paced(l.at, x.limit)
	}
	x.err = l.pool.awaitBacklog(l.pool.ctx, l.at, expected)
	if x.err != nil {
		return
	}
	reserved, err := l.awaitRate(expected)
	x.err = err
	if err != nil {
		return
	}
	cfg := l.pool.cfg.Load()
	ask := Ask{MaxWait: cfg.MaxWait, MinBytes: cfg.MinBytes, MaxBytes: l.pool.paced(l.at, x.limit), Memory: x.memory, Changed: x.changed}
	if l.at.preferred {
		ask.MaxWait, ask.MinBytes = min(ask.MaxWait, preferredPoll), 1
	}
	if x.wait > 0 {
		ask.MaxWait = min(ask.MaxWait, x.wait)
	}
	if x.joinable {
		ask.MaxWait = min(ask.MaxWait, joinPoll)
	}
	if time.Since(l.renewed) > renewAge {
		l.renewed = time.Now()
		_, x.err = x.session.Fetch(l.pool.ctx, nil, ask)
	}
	begun := time.Now()
	if x.err == nil {
		ctx, cancel := context.WithCancel(l.pool.ctx)
		l.waiting.Store(&waiting{since: begun, cancel: cancel})
		x.answers, x.asOf, x.err = fetchDated(ctx, x.session, x.wants, ask)
		l.waiting.Store(nil)
		cancel()
		l.last, l.answered = bytesOf(x.answers), x.err == nil
	}
	charged := x.charged(l.pool.paced(l.at, frameMost))
	l.pay(cfg.RateMax, charged, reserved)
	l.pool.payBacklog(l.at, charged, expected)
	x.sent, x.elapsed = begun, time.Since(begun)
	if x.err != nil {
		x.err = fmt.Errorf("fetch from source broker %d: %w", l.at.broker, x.err)
	}
}

// fetchDated is Session.Fetch, and returns the earliest time at which the source can have made the response. Its arrival would make the mirror
// look too young, by as much as the response was delayed (rule X3). The time is zero for a response that a quota has emptied.
func fetchDated(ctx context.Context, s Session, wants []Want, ask Ask) (answers []Fetched, asOf time.Time, err error) {
	asOf, withheld := time.Now(), false
	ask.Withheld = &withheld
	answers, err = s.Fetch(ctx, wants, ask)
	for i := range answers {
		answers[i].asOf = asOf
	}
	switch waited := asOf.Add(ask.MaxWait); {
	case withheld:
		asOf = time.Time{}
	case len(answers) == 0 && ask.MinBytes > 0 && !time.Now().Before(waited): // with nothing to say, the source waits to the end
		asOf = waited
	}
	return answers, asOf, err
}

// learn updates the loop from a response.
func (l *loop) learn(x *exchange) {
	// Skipping this makes the RPO longer than it is by at most amendMost.
	if now := time.Now(); x.changed == nil || !now.Before(x.basis.expires) {
		if unheard := x.noteUnchanged(now); unheard {
			l.renewed = time.Time{}
		}
	}
	l.lastAsked = x.sent
	if l.opened.Load() == nil {
		l.opened.Store(new(time.Now()))
	}
	if l.failures > 0 {
		l.failures = 0
		l.connected()
	}
	bytes := l.frame.note(x.answers, x.elapsed, l.session.RoundTrip())
	l.noteDropped(x, bytes)
	if bytes > 0 {
		l.pool.times.Observe(x.elapsed)
	}
	slices.SortFunc(x.answers, func(a, b Fetched) int { return cmp.Compare(len(a.Batches), len(b.Batches)) })
}

// noteUnchanged counts a response for the requested partitions that it omits, because a session does not report unchanged ones. It says
// nothing about partitions that were not requested (rule X3). unheard says that one has never been in a response: it was assigned again at
// the position that the session knew, so only a new session reports it.
func (x *exchange) noteUnchanged(now time.Time) (unheard bool) {
	reported := make([]bool, len(x.wants))
	for i := range x.answers {
		if e, ok := x.index[x.answers[i].TopicPartition]; ok {
			reported[e.at] = true
		}
	}
	for _, e := range x.index {
		if !reported[e.at] {
			e.q.report.omitted.Store(now.UnixNano())
			if !x.asOf.IsZero() {
				e.q.report.quiet.Store(x.asOf.UnixNano())
				unheard = unheard || !e.q.report.answered.Load()
			}
		}
	}
	return unheard
}

// fetchAhead sends the next fetch before the response is appended, so that network and disk work at the same time.
// It assumes that the appends succeed. Otherwise, the next response is dropped, because an append needs the
// position of its fetch (rule D3). A response with anything except valid batches is handled first.
func (l *loop) fetchAhead(x *exchange) {
	bytes := 0
	for i := range x.answers {
		bytes += len(x.answers[i].Batches)
	}
	if bytes < aheadLeast || l.slowFor(bytes, x.elapsed) {
		return
	}
	l.ahead = make(map[*part]position)
	defer func() { l.ahead = nil }()
	for i := range x.answers {
		f := &x.answers[i]
		e := x.index[f.TopicPartition]
		if f.Err != nil || f.Diverging || e.asked.unproven || f.HighWatermark < f.Offset {
			return
		}
		if len(f.Batches) == 0 || !l.current(e) {
			continue // nothing is appended, so its next fetch begins at the end of the mirror
		}
		c := f.parse()
		if c.err != nil || c.last == nil || c.last.NextOffset() <= f.Offset {
			return
		}
		l.ahead[e.q] = position{offset: c.last.NextOffset(), epoch: c.last.LeaderEpoch()}
	}
	next := l.build(time.Now())
	if len(next.wants) == 0 {
		return
	}
	next.memory, next.done = l.takeMemory(), make(chan struct{})
	l.inFlight = next
	l.pool.wg.Go(func() {
		defer close(next.done)
		l.ask(next)
	})
}

// rateOf returns the throughput of a response in bytes per second.
func rateOf(bytes int, elapsed, roundTrip time.Duration) float64 {
	return float64(bytes) / max(elapsed-roundTrip, time.Millisecond).Seconds()
}

// handleAll passes the responses to their partitions. Small ones are first, so that they do not wait for the disk.
func (l *loop) handleAll(x *exchange) {
	bytes := 0
	for i := range x.answers {
		bytes += len(x.answers[i].Batches)
	}
	for i := range x.answers {
		f := &x.answers[i]
		if e, ok := x.index[f.TopicPartition]; ok && l.current(e) {
			e.q.asked = e.asked
			e.q.served++
			f.more = i < len(x.answers)-1 && bytes < aheadLeast
			if !e.asked.unproven && len(f.Batches) > l.pool.paced(l.at, frameMost) {
				e.q.largeAt = x.sent
			}
			l.handle(e.q, f)
		}
	}
	before := len(l.parts)
	if bytes > 0 {
		l.widen(x, bytes)
	}
	for i := range x.answers {
		x.answers[i].Batches, x.answers[i].walked = nil, nil
	}
	l.returnMemory(x, bytes)
	l.frame.sampling = len(l.parts) < before
	if l.frame.sampling {
		l.memory = nil // the lanes have their own buffers for these partitions
	}
}

// current reports whether a response still matches its partition: the loop has the partition, it does not wait, and
// the append that determined its position has succeeded.
func (l *loop) current(e entry) bool {
	if e.q.line.Load() != l || e.q.turn != e.turn || time.Now().Before(e.q.notBefore) {
		return false
	}
	return e.asked.unproven || !e.asked.ahead || e.q.Target.Offsets().LogEnd == e.asked.offset
}

// handle passes a response to its partition and carries out the verdict.
func (l *loop) handle(q *part, f *Fetched) {
	switch q.handleResponse(f) {
	case keepFetching:
	case findLeader:
		l.remove(q)
		l.pool.lose(q)
	case repair:
		l.remove(q)
		l.pool.startRepair(q)
	}
}

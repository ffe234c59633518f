package fetcher

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

const (
	// backlogLeast is how many bytes a partition must be behind to be fetched in parallel.
	backlogLeast = 2 * stretchLeast
	// backlogTime is the minimum time that one connection would need for all partitions that are behind.
	backlogTime = 250 * time.Millisecond
	// lanesWindow is the maximum number of bytes per round trip on a connection for which more connections are tried.
	lanesWindow = 4 << 20
	// A round trip below nearTrip can come from a source nearby. It is near if a response of nearBytes arrives at nearRate, in bytes per
	// second.
	nearTrip  = 10 * time.Millisecond
	nearBytes = 1 << 20
	nearRate  = 400 << 20
)

// backlog is a partition that is far behind. It is fetched over lanes until it has almost caught up. Meanwhile, only run uses the part.
type backlog struct {
	pool   *Pool
	q      *part
	stream *stream
	cancel context.CancelCauseFunc
	joint  kafka.Offset // joint of the previous stretch
}

// slowFor reports whether the throughput of the connection is so low for its distance that several connections may be faster.
func (l *loop) slowFor(bytes int, elapsed time.Duration) bool {
	return slowLine(bytes, elapsed, l.session.RoundTrip())
}

// slowLine implements slowFor. A busy broker on the same machine can also take a millisecond to respond. Its throughput is higher than that
// of a distant one, but a short response shows the throughput only roughly.
func slowLine(bytes int, elapsed, roundTrip time.Duration) bool {
	rate := rateOf(bytes, elapsed, roundTrip)
	if roundTrip < nearTrip && (rate > nearRate || rate > nearRate/16 && bytes < nearBytes) {
		return false
	}
	return roundTrip >= lanesDelay && rate*roundTrip.Seconds() <= lanesWindow
}

// widen moves partitions that are far behind on a slow, long connection to the lanes of their broker.
func (l *loop) widen(x *exchange, bytes int) {
	if l.session == nil || !l.slowFor(bytes, x.elapsed) {
		return
	}
	if l.at.preferred && l.pool.rateMax() > 0 {
		return // they would share the limit with the backlogs there
	}
	trip, all, now := l.session.RoundTrip(), 0.0, time.Now()
	rate := rateOf(bytes, x.elapsed, trip)
	for i := range x.answers {
		all += behind(&x.answers[i])
	}
	if all < rate*backlogTime.Seconds() {
		return
	}
	for i := range x.answers {
		f := &x.answers[i]
		e, ok := x.index[f.TopicPartition]
		if !ok || behind(f) < backlogLeast {
			continue
		}
		q := e.q
		if q.line.Load() != l || q.unproven.Load() || !q.last.known || q.last.end != f.parse().last.NextOffset() || now.Before(q.notBefore) || now.Before(q.noLanes) ||
			q.share.most > 0 {
			continue
		}
		if buffer := q.Target.Offsets().Buffer; buffer.IsLimited && buffer.Room < backlogLeast { // a stretch would not fit
			continue
		}
		if l.pool.limitsLanes(q, rate, f.parse().largest) {
			continue
		}
		if b := l.pool.newBacklog(q, f, trip, rate); b != nil {
			l.remove(q)
			l.pool.wg.Go(b.run)
		}
	}
}

// limitsLanes reports whether a rate limit leaves nothing to gain for several connections. They would use it up for later stretches, which cannot be
// appended while the first one waits for its turn.
func (p *Pool) limitsLanes(q *part, rate float64, batchBytes int) bool {
	const batchesLeast = 4 // in a second
	limit := p.paced(slot{limited: q.isLimited(p.cfg.Load())}, frameMost)
	return limit < frameMost && (float64(limit) <= rate || limit < batchesLeast*batchBytes)
}

// behind estimates how many bytes the source has after the batches of the response.
func behind(f *Fetched) float64 {
	c := f.parse()
	if f.Err != nil || c.last == nil {
		return 0
	}
	return float64(f.HighWatermark-c.last.NextOffset()) * density(f)
}

// density returns the average number of bytes per offset in a response.
func density(f *Fetched) float64 {
	c := f.parse()
	if c.last == nil || c.last.NextOffset() <= f.Offset {
		return 0
	}
	return float64(len(c.whole)) / float64(c.last.NextOffset()-f.Offset)
}

// newBacklog prepares to fetch a partition over several connections. It returns nil if that is not possible.
func (p *Pool) newBacklog(q *part, f *Fetched, roundTrip time.Duration, rate float64) *backlog {
	leader, c := *q.leader.Load(), f.parse()
	b := &backlog{pool: p, q: q}
	at := slot{broker: leader.Broker, limited: q.isLimited(p.cfg.Load())}
	ctx, cancel := context.WithCancelCause(q.ctx)
	b.cancel = cancel
	b.stream = &stream{
		ctx:     ctx,
		want:    Want{TopicPartition: q.Source, TopicID: q.topicID, LastEpoch: kafka.NoEpoch, CurrentEpoch: leader.Epoch},
		high:    f.HighWatermark,
		planned: q.last.end,
		shape:   shape{density: density(f), batch: float64(len(c.whole)) / float64(c.count), largest: c.largest},
		least:   stretchLeast,
		moved: func() error {
			if q.hint.Load() != nil {
				return fmt.Errorf("the leader of source partition %s moved", q.Source)
			}
			if !at.limited && q.isLimited(p.cfg.Load()) {
				return fmt.Errorf("the limit for backlogs applies to source partition %s now", q.Source)
			}
			return nil
		},
	}
	for b.stream.lanes == nil {
		l := p.lanesTo(at, roundTrip, rate)
		if l == nil {
			cancel(nil)
			return nil
		}
		b.stream.lanes = l
		if !l.join(b.stream) {
			b.stream.lanes = nil
			p.forgetLanes(l)
		}
	}
	return b
}

// lanesTo returns the lanes to a broker, or nil after the pool is closed.
func (p *Pool) lanesTo(at slot, roundTrip time.Duration, rate float64) *lanes {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil
	}
	l := p.lanes[at]
	if l == nil {
		l = newLanes(p.src, at.broker, roundTrip, rate, func() int64 { return p.cfg.Load().MemoryMax })
		l.share = p.share
		l.paced = func(bytes int) int { return p.paced(at, bytes) }
		l.pace = func(ctx context.Context, expected int) (int, error) {
			if err := p.awaitBacklog(ctx, at, expected); err != nil {
				return 0, err
			}
			_, err := p.pace.wait(ctx, p.rateMax, expected)
			return expected, err
		}
		l.paid = func(answers []Fetched, reserved int) {
			p.payBacklog(at, answers, reserved)
			p.pace.paid(p.rateMax(), answers, reserved)
		}
		p.lanes[at] = l
		p.spread()
	}
	return l
}

// spread gives each broker the same share of the link's connections. It needs mu.
func (p *Pool) spread() {
	for _, l := range p.lanes {
		l.most.Store(int64(max(lanesMost/len(p.lanes), 1)))
	}
}

func (p *Pool) forgetLanes(l *lanes) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.lanes, func(_ slot, known *lanes) bool { return known == l })
	p.spread()
}

// tidyLanes closes connections that have had nothing to read for this time, or all of them.
func (p *Pool) tidyLanes(idle time.Duration) {
	p.mu.Lock()
	all := slices.Collect(maps.Values(p.lanes))
	p.mu.Unlock()
	for _, l := range all {
		if l.close(idle) {
			p.forgetLanes(l)
			if idle == 0 {
				l.wg.Wait()
			}
		}
	}
}

// share takes memory for backlogs from the memory of the link. A negative number returns it.
func (p *Pool) share(bytes int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if bytes > 0 && bytes > p.spare {
		return false
	}
	p.spare -= bytes
	return true
}

// run appends one stretch after another until little is left, then returns the partition to the pool.
func (b *backlog) run() {
	err := b.copy()
	b.cancel(err)
	b.stream.leave()
	q := b.q
	switch {
	case q.ctx.Err() != nil:
	case err != nil:
		q.noLanes = time.Now().Add(stuckWait)
		q.unproven.Store(true)
		b.pool.lose(q)
	case q.hint.Load() != nil:
		b.pool.lose(q)
	default:
		b.pool.place(q)
	}
}

func (b *backlog) copy() error {
	for b.awaitRoom() {
		x, err := b.stream.next()
		if err != nil || x == nil {
			return err
		}
		err = b.append(x)
		b.stream.release(x)
		if err != nil {
			return err
		}
	}
	return nil
}

// append stores a stretch at the end of the mirror.
func (b *backlog) append(x *stretch) error {
	q := b.q
	joint := b.joint
	b.joint = x.joint
	if end := q.Target.Offsets().LogEnd; x.from > end && (joint == 0 || x.begin() != joint) {
		return fmt.Errorf("source partition %s lacks records below offset %d", q.Source, x.from)
	}
	for i := range x.answers {
		f := &x.answers[i]
		q.noteResponse(f)
		b.stream.high = max(b.stream.high, f.HighWatermark)
		o := q.Target.Offsets()
		q.start.follow(o, b.pool.cfg.Load())
		fresh := after(f.Batches, o.LogEnd)
		if len(fresh) == 0 {
			continue
		}
		if first := batch.Batch(fresh); first.BaseOffset() < o.LogEnd {
			return fmt.Errorf("source partition %s changed while it was read: a batch begins at %d, the mirror ends at %d", q.Source,
				first.BaseOffset(), o.LogEnd)
		}
		f.Offset, f.Batches = o.LogEnd, fresh
		q.asked = asked{generation: o.Generation, offset: o.LogEnd, epoch: b.stream.want.CurrentEpoch}
		if !q.append(f, parsed{whole: fresh, last: lastOf(fresh)}) {
			return errors.New("not appended") // the part shows the reason
		}
	}
	q.noteSuccess()
	return nil
}

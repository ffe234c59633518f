package fetcher

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/fetchplan"
)

const (
	checksAtOnce = 16               // concurrent requests for last stable offsets that a fetch has not returned
	checkIdle    = 30 * time.Second // how long an unused connection for these checks stays open
)

// Checked is a mirror topic in a call of CaughtUp.
type Checked struct {
	Topic string
	Led   []int32 // the partitions to check
	Count int32   // how many the mirror topic has on all brokers
}

// Verdict is the result for a Checked. Text says what is missing. An error means that the check failed, not that the mirror lags.
type Verdict struct {
	Text string
	Err  error
}

// CaughtUp reports whether the mirror topic has all records of its source.
func (v Verdict) CaughtUp() bool { return v.Text == "" && v.Err == nil }

func lacks(format string, args ...any) Verdict { return Verdict{Text: fmt.Sprintf(format, args...)} }

// question is what a source broker is asked about one partition.
type question struct {
	topic   int // its index in the call
	part    *part
	broker  int32
	want    Want
	verdict Verdict
}

// CaughtUp checks for a promotion whether mirror topics have all records of their sources (rules X2, P5). It asks the source at the ends of
// the mirrors. The source must have nothing more, and each synced end must equal the source's high watermark and last stable offset. Records
// that are written to the source after the response are not covered. Each source broker gets one request, however many topics there are.
func (p *Pool) CaughtUp(ctx context.Context, topics []Checked) []Verdict {
	parts := make([][]*part, len(topics))
	var sources []string
	for i, t := range topics {
		parts[i] = p.partsOf(t)
		if len(parts[i]) > 0 {
			sources = append(sources, parts[i][0].Source.Topic)
		}
	}
	leaders, failures := p.src.AllLeaders(ctx, sources, true)
	verdicts := make([]Verdict, len(topics))
	var questions []*question
	for i, t := range topics {
		if len(parts[i]) == 0 {
			verdicts[i] = lacks("not all partitions of %s are being fetched", t.Topic)
			continue
		}
		source := parts[i][0].Source.Topic
		if err := failures[source]; err != nil {
			verdicts[i].Err = fmt.Errorf("find the leaders of source topic '%s': %w", source, err)
			continue
		}
		var some []*question
		some, verdicts[i] = questionsOf(i, parts[i], t.Count, leaders[source])
		questions = append(questions, some...)
	}
	byBroker := make(map[int32][]*question)
	for _, q := range questions {
		byBroker[q.broker] = append(byBroker[q.broker], q)
	}
	var brokers sync.WaitGroup
	for broker, some := range byBroker {
		brokers.Go(func() { p.askAtEnds(ctx, broker, some) })
	}
	brokers.Wait()
	for _, q := range questions {
		if verdicts[q.topic].CaughtUp() {
			verdicts[q.topic] = q.verdict
		}
	}
	return verdicts
}

// partsOf returns nil unless all partitions are being fetched.
func (p *Pool) partsOf(t Checked) []*part {
	p.mu.Lock()
	defer p.mu.Unlock()
	parts := make([]*part, len(t.Led))
	for i, n := range t.Led {
		parts[i] = p.parts[kafka.TopicPartition{Topic: t.Topic, Partition: n}]
	}
	if slices.Contains(parts, nil) {
		return nil
	}
	return parts
}

// questionsOf returns the questions about a topic, or why it has not caught up in any case.
func questionsOf(topic int, parts []*part, count int32, leaders Leaders) (list []*question, _ Verdict) {
	if len(leaders.List) != int(count) {
		return nil, lacks("the source topic has %d partitions, the mirror %d", len(leaders.List), count)
	}
	for _, q := range parts {
		if id := q.SourceID; !id.IsZero() && !leaders.TopicID.IsZero() && id != leaders.TopicID {
			return nil, lacks("the source topic was deleted and created again: its id is %s, not %s", leaders.TopicID, id)
		}
		leader := leaders.List[q.Source.Partition]
		if leader.Broker < 0 {
			return nil, lacks("partition %d has no leader on the source cluster", q.Source.Partition)
		}
		o := q.Target.Offsets()
		if o.HighWatermark != o.LogEnd {
			return nil, lacks("%s is synced up to %d of %d", q.Mirror, o.HighWatermark, o.LogEnd)
		}
		list = append(list, &question{topic: topic, part: q, broker: leader.Broker, want: Want{
			TopicPartition: q.Source, TopicID: leaders.TopicID, Offset: o.LogEnd,
			LastEpoch: kafka.NoEpoch, CurrentEpoch: leader.Epoch, MaxBytes: 1,
		}})
	}
	return list, Verdict{}
}

// askAtEnds sets the verdicts of the partitions that one broker leads.
func (p *Pool) askAtEnds(ctx context.Context, broker int32, questions []*question) {
	wants := make([]Want, len(questions))
	for i, q := range questions {
		wants[i] = q.want
	}
	list, err := p.checks.fetch(ctx, p.src, broker, wants)
	answers := make(map[kafka.TopicPartition]*Fetched, len(list))
	for i := range list {
		answers[list[i].TopicPartition] = &list[i]
	}
	var g errgroup.Group
	g.SetLimit(checksAtOnce)
	for _, q := range questions {
		tp := q.want.TopicPartition
		uncompared := q.part.uncompared(q.want.CurrentEpoch)
		switch f := answers[tp]; {
		case err != nil:
			q.verdict.Err = fmt.Errorf("read the end offsets from source broker %d: %w", broker, err)
		case f == nil:
			q.verdict = lacks("the response of source broker %d does not include %s", broker, tp)
		case f.Err != nil:
			q.verdict = lacks("%s: %v", tp, f.Err)
		case len(f.Batches) > 0 || f.HighWatermark != q.want.Offset:
			q.verdict = lacks("%s ends at %d, the mirror at %d", tp, f.HighWatermark, q.want.Offset)
		case uncompared != "":
			q.verdict.Text = uncompared
		case f.LastStable >= 0:
			q.verdict = decided(q.want, f.LastStable, nil)
		default:
			g.Go(func() error {
				stable, err := p.src.LastStable(ctx, tp)
				q.verdict = decided(q.want, stable, err)
				return nil
			})
		}
	}
	_ = g.Wait() // each question has its own error
	for _, q := range questions {
		if f := answers[q.want.TopicPartition]; q.verdict.CaughtUp() && q.part.start.lags(f.LogStart) {
			g.Go(func() error {
				if err := q.part.start.catchUp(ctx, f.LogStart); err != nil {
					q.verdict.Err = fmt.Errorf("follow the log start of source partition %s: %w", q.want.TopicPartition, err)
				}
				return nil
			})
		}
	}
	_ = g.Wait()
}

// uncompared returns the reason if it is unknown whether the mirror has the same records as the source below its end. A source that lost
// records and accepted others can have the same end (rule E6). epoch is the current leader epoch of the source. The loop may not know it yet.
func (q *part) uncompared(epoch kafka.LeaderEpoch) string {
	status := q.report.last()
	fault, err := status.Fault, status.Err
	switch {
	case fault != fetchplan.NoFault:
		return fmt.Sprintf("%s is not mirrored now: %v", q.Mirror, err)
	case !q.isFetched() || q.leader.Load().Epoch < epoch || q.unproven.Load():
		return fmt.Sprintf("%s is still being compared with its source", q.Mirror)
	}
	return ""
}

// decided checks that a source partition has no open transaction below the end of its mirror (rule P5).
func decided(w Want, stable kafka.Offset, err error) Verdict {
	switch {
	case err != nil:
		return Verdict{Err: fmt.Errorf("ask for the last stable offset of source partition %s: %w", w.TopicPartition, err)}
	case stable < w.Offset:
		return lacks("%s has an open transaction from offset %d", w.TopicPartition, stable)
	case stable > w.Offset:
		return lacks("%s has grown to %d, the mirror ends at %d", w.TopicPartition, stable, w.Offset)
	}
	return Verdict{}
}

// checks has the sessions of CaughtUp. They stay open for a while, because a promotion checks its topics repeatedly.
type checks struct {
	mu   sync.Mutex // guards list and done
	list map[int32]*check
	done bool
}

// check is the session to one broker.
type check struct {
	turn    chan struct{} // full while session is used. Unlike a wait for a mutex, a wait for it ends with its context
	session Session
	used    time.Time // guarded by checks.mu
}

// ended reports whether the pool is closed. After that, a check opens no session.
func (c *checks) ended() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.done
}

// fetch sends all wants to a broker in one request.
func (c *checks) fetch(ctx context.Context, src Source, broker int32, wants []Want) ([]Fetched, error) {
	c.mu.Lock()
	if c.done {
		c.mu.Unlock()
		return nil, context.Canceled
	}
	if c.list == nil {
		c.list = make(map[int32]*check)
	}
	one := c.list[broker]
	if one == nil {
		one = &check{turn: make(chan struct{}, 1)}
		c.list[broker] = one
	}
	one.used = time.Now() // so that tidy does not close it
	c.mu.Unlock()

	select {
	case one.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-one.turn }()
	if c.ended() {
		return nil, context.Canceled
	}
	for kept := one.session != nil; ; kept = false {
		if one.session == nil {
			session, err := src.Session(ctx, broker)
			if err != nil {
				return nil, err
			}
			one.session = session
		}
		_, err := one.session.Fetch(ctx, nil, Ask{MaxBytes: 1})
		var answers []Fetched
		if err == nil {
			answers, err = one.session.Fetch(ctx, wants, Ask{MaxBytes: 1})
		}
		if err == nil {
			return answers, nil
		}
		one.session.Close()
		one.session = nil
		if !kept || ctx.Err() != nil {
			return nil, err
		}
		// The broker may have closed an idle connection. Try once more with a new one.
	}
}

// tidy closes sessions that were not used since this time.
func (c *checks) tidy(since time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for broker, one := range c.list {
		select {
		case one.turn <- struct{}{}:
		default:
			continue
		}
		if one.used.Before(since) {
			if one.session != nil {
				one.session.Close()
			}
			one.session = nil
			delete(c.list, broker)
		}
		<-one.turn
	}
}

// close closes all sessions. It waits for those in use.
func (c *checks) close() {
	c.mu.Lock()
	c.done = true
	list := c.list
	c.list = nil
	c.mu.Unlock()
	for _, one := range list {
		one.turn <- struct{}{}
		if one.session != nil {
			one.session.Close()
		}
		one.session = nil
		<-one.turn
	}
}

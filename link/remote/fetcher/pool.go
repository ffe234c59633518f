package fetcher

import (
	"context"
	"hash/fnv"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
)

const (
	// eventsHeld is how many events are queued for a slow listener before the loops wait too.
	eventsHeld = 1024
	// repairsAtOnce limits how many partitions ask the source questions beside the loops.
	repairsAtOnce = 8
	// leadersAtOnce limits for how many topics the leaders are requested at the same time. The source
	// combines these requests.
	leadersAtOnce = 256
)

// Pool fetches the partitions of one link. There is one loop for each source broker and slot. The goroutine
// findLeaders passes partitions to the loop of their leader. At any time, a partition belongs to a loop, to
// findLeaders or to a repair.
type Pool struct {
	src    Source
	events func(Event)
	cfg    atomic.Pointer[Config]

	ctx    context.Context // done when the pool is closed
	cancel context.CancelFunc
	wg     sync.WaitGroup
	queue  chan Event
	repair chan struct{} // has a value for each running repair
	starts chan struct{} // holds a value for each log start that is being moved
	wake   chan struct{} // wakes findLeaders; buffered
	checks checks        // connections of CaughtUp
	pace   pace
	once   sync.Once // starts findLeaders and deliver with the first Assign
	times  event.Histogram

	preferredPace pace // of the preferred loops alone
	backlogs      backlogLimit

	refining atomic.Int64 // appends whose epochs are being refined beside the loops
	changes  atomic.Int64 // rises after a partition got a hint, or was dropped, and after Reconfigure

	mu     sync.Mutex // guards the following fields; never held while waiting
	parts  map[kafka.TopicPartition]*part
	loops  map[slot]*loop
	lost   []*part         // partitions without a loop, for findLeaders
	spare  int64           // bytes of MemoryMax that no loop uses; negative after a Reconfigure until the loops shrink
	lanes  map[slot]*lanes // by source broker, with and without the limit for backlogs
	survey survey
	room   room
	closed bool
}

// slot is one connection to one source broker.
type slot struct {
	broker    int32
	n         int
	preferred bool
	limited   bool // its partitions have a backlog, and the link limits the rate of those
	quiet     int  // the number of a session for quiet partitions, as in fetchplan.Sessions
}

// New returns a pool without partitions, and starts nothing. events is called from one goroutine, in order.
func New(src Source, cfg Config, events func(Event)) *Pool {
	p := &Pool{
		src:    src,
		events: events,
		queue:  make(chan Event, eventsHeld),
		starts: make(chan struct{}, startsAtOnce),
		repair: make(chan struct{}, repairsAtOnce),
		wake:   make(chan struct{}, 1),
		parts:  make(map[kafka.TopicPartition]*part),
		loops:  make(map[slot]*loop),
		lanes:  make(map[slot]*lanes),
		room:   room{growing: map[int32]bool{}, ready: map[slot]*greeted{}},
		survey: survey{at: time.Now()}, // a count in the middle of the first lookup would find only some partitions
	}
	cfg = cfg.withDefaults()
	p.cfg.Store(&cfg)
	p.spare = cfg.MemoryMax
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

func (cfg Config) withDefaults() Config {
	cfg.Fetchers = max(cfg.Fetchers, 1)
	if cfg.MaxWait <= 0 {
		cfg.MaxWait = 500 * time.Millisecond
	}
	cfg.MinBytes = max(cfg.MinBytes, 1)
	if cfg.PartitionMax <= 0 {
		cfg.PartitionMax = 5 << 20
	}
	if cfg.ResponseMax <= 0 {
		cfg.ResponseMax = 10 << 20
	}
	if cfg.MemoryMax <= 0 {
		cfg.MemoryMax = 256 << 20
	}
	if cfg.Backoff <= 0 {
		cfg.Backoff = time.Second
	}
	if cfg.MetadataAge <= 0 {
		cfg.MetadataAge = 10 * time.Second
	}
	return cfg
}

// Assign sets the partitions to fetch. When it returns, dropped partitions are not fetched any more, and no
// call of their Target is running.
func (p *Pool) Assign(list []Assignment) {
	wanted := make(map[kafka.TopicPartition]Assignment, len(list))
	for _, a := range list {
		wanted[a.Mirror] = a
	}
	p.mu.Lock()
	var dropped []*part
	for mirror, old := range p.parts {
		if a, ok := wanted[mirror]; !ok || a != old.Assignment {
			dropped = append(dropped, old)
			delete(p.parts, mirror)
		}
	}
	if !p.closed {
		p.once.Do(func() {
			p.wg.Go(p.findLeaders)
			p.wg.Go(p.deliver)
		})
		for mirror, a := range wanted {
			if p.parts[mirror] == nil {
				p.parts[mirror] = p.newPart(a)
				p.lost = append(p.lost, p.parts[mirror])
			}
		}
	}
	p.mu.Unlock()
	drop(dropped)
	p.nudge()
}

// drop first cancels all of them, so that their appends end at the same time, and then waits for each.
func drop(parts []*part) {
	for _, q := range parts {
		q.off.Store(true)
		q.pool.changes.Add(1)
		q.cancel()
	}
	for _, q := range parts {
		q.work.Lock()
		q.start.work.Lock()
		q.gone.Store(true)
		q.start.work.Unlock()
		q.work.Unlock()
	}
}

// Reconfigure changes the limits of a running pool. Loops use them from their next fetch on, findLeaders
// immediately.
func (p *Pool) Reconfigure(cfg Config) {
	cfg = cfg.withDefaults()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.spare += cfg.MemoryMax - p.cfg.Load().MemoryMax
	p.cfg.Store(&cfg)
	p.changes.Add(1)
	p.nudge() // findLeaders may have to run sooner
}

// Status returns the state of a partition. If it is not assigned, everything is unknown.
func (p *Pool) Status(mirror kafka.TopicPartition) Status {
	p.mu.Lock()
	q := p.parts[mirror]
	p.mu.Unlock()
	if q == nil {
		return Status{SourceEnd: -1, SourceStart: -1, LastFetched: -1, LagRecords: -1}
	}
	return q.statusNow()
}

// Heard returns when the source last showed the end of a partition, or the zero time. It costs much less than Status.
func (p *Pool) Heard(mirror kafka.TopicPartition) time.Time {
	p.mu.Lock()
	q := p.parts[mirror]
	p.mu.Unlock()
	if q == nil {
		return time.Time{}
	}
	return q.report.endHeard()
}

// Times returns how long the fetches with records took, from the request to the end of the response.
func (p *Pool) Times() event.Times { return p.times.Read() }

// Close ends all fetching, and waits for it.
func (p *Pool) Close() {
	p.mu.Lock()
	p.closed = true
	all := slices.Collect(maps.Values(p.parts))
	clear(p.parts)
	p.mu.Unlock()
	p.cancel()
	drop(all)
	p.checks.close()
	p.wg.Wait()
	p.tidyLanes(0)
}

// nudge wakes findLeaders.
func (p *Pool) nudge() {
	wakeup.Send(p.wake)
}

// lose passes a partition to findLeaders, which looks up its leader after q.notBefore.
func (p *Pool) lose(q *part) {
	p.mu.Lock()
	p.lost = append(p.lost, q)
	p.mu.Unlock()
	p.nudge()
}

// place passes a partition to the loop of its leader.
func (p *Pool) place(q *part) {
	at := q.slot(p.cfg.Load())
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return
	}
	l := p.loops[at]
	if l == nil {
		l = newLoop(p, at)
		p.loops[at] = l
		p.wg.Go(l.run)
		if at.quiet > 0 {
			p.survey.quietLoops++
		}
	}
	l.inbox = append(l.inbox, q)
	l.arrivals.Store(true)
	wakeup.Send(l.wake)
}

func hashOf(topic string) uint32 {
	h := fnv.New32a()
	h.Write([]byte(topic))
	return h.Sum32()
}

// fetcher returns slot.n. The partitions of a topic use the slots in turn, so that busy partitions are spread evenly.
func (q *part) fetcher(cfg *Config) int {
	return int((q.hash + uint32(q.Source.Partition)) % uint32(cfg.Fetchers))
}

// emit queues an event.
func (p *Pool) emit(e Event) {
	select {
	case p.queue <- e:
	case <-p.ctx.Done():
	}
}

func (p *Pool) deliver() {
	for {
		select {
		case e := <-p.queue:
			if p.events != nil {
				p.events(e)
			}
		case <-p.ctx.Done():
			return
		}
	}
}

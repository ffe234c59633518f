package share

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/share/ranges"
)

const (
	// tidyEvery is how often failed writes are repeated, and unused lanes are looked for.
	tidyEvery = 5 * time.Second
	// idleTime is how long a lane without locks stays in memory after its last use.
	idleTime = time.Minute
)

// LeaderEnv is what a Leader uses of its broker.
type LeaderEnv struct {
	Image func() *meta.Image
	// Configs returns the configs that apply to a group. They change only with the image.
	Configs      func(group string) config.Values
	Refuse       func(kafka.TopicPartition) error // see StoreEnv
	SessionsMost int
	Logger       *slog.Logger
}

// Leader delivers the records of this broker's partitions.
type Leader struct {
	env      LeaderEnv
	states   *States
	life     context.Context
	end      context.CancelFunc
	work     sync.WaitGroup
	sequence atomic.Int64 // see update

	mu       sync.Mutex // guards the following fields, and those of the sessions. It is taken before the lock of a lane.
	sessions map[member]*session
	closed   chan struct{}                          // is closed and replaced when a session ends
	lanes    map[string]map[kafka.PartitionID]*lane // by group

	counting sync.Mutex
	counts   ranges.Counts
}

// NewLeader returns a leader without sessions.
func NewLeader(states *States, env LeaderEnv) *Leader {
	l := &Leader{env: env, states: states, sessions: map[member]*session{}, closed: make(chan struct{}),
		lanes: map[string]map[kafka.PartitionID]*lane{}}
	l.life, l.end = context.WithCancel(context.Background())
	l.sequence.Store(time.Now().UnixNano()) // above those of an earlier run
	l.work.Go(l.tidyRegularly)
	return l
}

// Close ends all work. Call it after the last request.
func (l *Leader) Close() {
	l.end()
	for _, n := range l.allLanes() {
		n.close()
	}
	l.work.Wait()
}

// settings are the configs of a group.
type settings struct {
	limits    ranges.Limits
	lock      time.Duration
	isolation kafka.Isolation
	renew     bool
	reset     string
}

func settingsOf(v config.Values) settings {
	s := settings{
		limits: ranges.Limits{Deliveries: int16(v.Int("share.delivery.count.limit")), Records: v.Int("share.partition.max.record.locks")},
		lock:   v.Millis("share.record.lock.duration.ms"), isolation: kafka.ReadUncommitted,
		renew: v.Bool("share.renew.acknowledge.enable"), reset: v.Text("share.auto.offset.reset"),
	}
	if v.Text("share.isolation.level") == "read_committed" {
		s.isolation = kafka.ReadCommitted
	}
	return s
}

// lane returns the lane of a group on an open partition. It creates one if create is set, and otherwise returns nil.
func (l *Leader) lane(group string, p *partition.Partition, create bool) *lane {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := l.lanes[group][p.ID()]
	if n != nil && n.p != p { // the partition was closed, and another leader may have had it
		l.drop(n)
		n = nil
	}
	if n == nil && create && l.life.Err() == nil {
		n = &lane{l: l, p: p, key: ranges.Key{Group: group, Topic: p.ID().Topic, Partition: p.ID().Partition}}
		if l.lanes[group] == nil {
			l.lanes[group] = map[kafka.PartitionID]*lane{}
		}
		l.lanes[group][p.ID()] = n
	}
	if n != nil {
		n.used = time.Now()
	}
	return n
}

// drop forgets a lane. It needs mu.
func (l *Leader) drop(n *lane) {
	n.close()
	delete(l.lanes[n.key.Group], n.p.ID())
	if len(l.lanes[n.key.Group]) == 0 {
		delete(l.lanes, n.key.Group)
	}
}

func (l *Leader) allLanes() (list []*lane) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, some := range l.lanes {
		list = slices.AppendSeq(list, maps.Values(some))
	}
	return list
}

func (l *Leader) tidyRegularly() {
	for range backoff.Ticks(l.life, tidyEvery) {
		l.tidy()
	}
}

func (l *Leader) tidy() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, some := range l.lanes {
		for _, n := range some {
			if n.p.Err() != nil || n.rest() && time.Since(n.used) > idleTime {
				l.drop(n)
			}
		}
	}
}

func (l *Leader) count(c ranges.Counts) {
	l.counting.Lock()
	defer l.counting.Unlock()
	l.counts.Delivered += c.Delivered
	l.counts.Accepted += c.Accepted
	l.counts.Released += c.Released
	l.counts.Rejected += c.Rejected
	l.counts.Expired += c.Expired
	l.counts.Exhausted += c.Exhausted
}

// Stats are the numbers of one broker, for all groups. The counts begin at its start.
type Stats struct {
	ranges.Counts
	Sessions int
	Locked   int64 // offsets
}

// Stats returns the present numbers.
func (l *Leader) Stats() (s Stats) {
	for _, n := range l.allLanes() {
		s.Locked += n.locked()
	}
	l.mu.Lock()
	s.Sessions = len(l.sessions)
	l.mu.Unlock()
	l.counting.Lock()
	defer l.counting.Unlock()
	s.Counts = l.counts
	return s
}

package clients

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/meta"
)

const (
	// expectTime is for how long after a failover members of the source are expected. Clients leave a silent cluster after 5 minutes.
	expectTime = 10 * time.Minute
	// holdMax limits the wait of a connection, because its consumer may have no group. Members send a heartbeat every 3 to 5 s, and must
	// find their coordinator first.
	holdMax = 10 * time.Second
	// holdAgainTime is for how long further connections of the same consumer wait too. A tool that connects for each read then works.
	holdAgainTime = 30 * time.Second
	// joinsEvery is how often other brokers are asked for their joins, while a consumer waits.
	joinsEvery = 200 * time.Millisecond
)

// Arrivals keeps records from the members of the source until they have joined their groups on this cluster (rule G5). It stores nothing.
type Arrivals struct {
	Broker *local.Broker

	mu     sync.Mutex
	joined consumerTimes // the last join
	held   consumerTimes // the first hold after a failover
	asked  time.Time     // other brokers
	blind  map[*Blind]bool
}

// Consumer is all that a fetch and a join have in common.
type Consumer struct{ Principal, ClientID, Host string }

func (c Consumer) key() uint64 { return guestKey(c.Principal, c.Host+"\x00"+c.ClientID) }

// consumerTimes has Unix times in ms, by the key of a consumer.
type consumerTimes map[uint64]int64

// note forgets all others if there are too many, which costs each at most a wait.
func (t *consumerTimes) note(key uint64, ms int64) {
	if *t == nil || len(*t) >= guestsMax {
		*t = consumerTimes{}
	}
	(*t)[key] = max((*t)[key], ms)
}

// Position is where a consumer fetches.
type Position struct {
	Partition        kafka.PartitionID
	Offset, LogStart kafka.Offset
}

// Hold is the wait of one connection. The zero value means none.
type Hold struct {
	consumer   uint64
	failoverMs int64
	until      time.Time
}

// Join notes that a consumer joins a group without partitions.
func (a *Arrivals) Join(c Consumer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.joined.note(c.key(), a.Broker.Now().UnixMilli())
}

// Begin returns the hold for a connection whose first fetch has these positions.
func (a *Arrivals) Begin(c Consumer, positions []Position) Hold {
	now := a.Broker.Now()
	failoverMs := broughtThrough(a.Broker.Metadata.Image(), positions)
	if now.Sub(time.UnixMilli(failoverMs)) > expectTime {
		return Hold{}
	}
	key := c.key()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.held[key] < failoverMs {
		a.held.note(key, now.UnixMilli())
	}
	if now.Sub(time.UnixMilli(a.held[key])) > holdAgainTime {
		return Hold{}
	}
	return Hold{key, failoverMs, now.Add(holdMax)}
}

// broughtThrough returns the time of the failover through which a consumer may have brought its positions, or 0.
func broughtThrough(img *meta.Image, positions []Position) (failoverMs int64) {
	for _, at := range positions {
		sinceMs := EpochsHiddenSince(img, at.Partition.Topic)
		entries := img.Partitions[at.Partition.Topic]
		if sinceMs == 0 || entries == nil || int(at.Partition.Partition) >= len(entries.List) {
			continue
		}
		switch entry := &entries.List[at.Partition.Partition]; {
		case entry.Stop == nil:
		case at.Offset > max(entry.Stop.Offset, entry.GapEnd()):
			return 0 // it has got that position on this cluster
		case at.Offset > at.LogStart:
			failoverMs = max(failoverMs, sinceMs)
		}
	}
	return failoverMs
}

// Lasts reports whether a connection must still wait.
func (a *Arrivals) Lasts(ctx context.Context, h Hold) bool {
	if !a.Broker.Now().Before(h.until) || a.hasJoined(h) {
		return false
	}
	if a.Broker.Cluster != nil && a.takeTurn() {
		a.collect(ctx)
	}
	return !a.hasJoined(h)
}

func (a *Arrivals) hasJoined(h Hold) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.joined[h.consumer] >= h.failoverMs
}

// takeTurn lets one of the waiting connections ask for all.
func (a *Arrivals) takeTurn() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.Broker.Now()
	if now.Sub(a.asked) < joinsEvery {
		return false
	}
	a.asked = now
	return true
}

func (a *Arrivals) collect(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	lists, _ := JoinsCall.Others(ctx, a, leaders.None{}) // the members of a broker that fails wait for holdMax
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, list := range lists {
		for key, ms := range list {
			a.joined.note(key, ms)
		}
	}
}

// Site implements leaders.Site.
func (a *Arrivals) Site() (*local.Broker, kafka.TopicID) { return a.Broker.Site() }

// JoinsCall asks a broker for the recent joins that it knows.
var JoinsCall = leaders.Call[*Arrivals, leaders.None, consumerTimes]{Name: "clients.joins",
	Here: func(_ context.Context, a *Arrivals, _ leaders.None) (consumerTimes, error) {
		oldestMs := a.Broker.Now().Add(-expectTime).UnixMilli()
		a.mu.Lock()
		defer a.mu.Unlock()
		maps.DeleteFunc(a.joined, func(_ uint64, ms int64) bool { return ms < oldestMs })
		return maps.Clone(a.joined), nil
	}}

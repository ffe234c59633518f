package source

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
)

const (
	// gatherTime is how long a metadata request waits for more topics. So a thousand moved partitions need only one request.
	gatherTime = 3 * time.Millisecond
	// topicsAsked is the maximum number of topics in one request.
	topicsAsked = 1000
	// partitionsMax is the largest accepted number of partitions.
	partitionsMax = 200_000
)

type cachedTopic struct {
	leaders   fetcher.Leaders
	err       error // an error of the protocol
	at        time.Time
	renewedAt time.Time // when a lookup was begun that nobody waits for
}

// lookup is a metadata request that several callers share.
type lookup struct {
	topics map[string]bool
	done   chan struct{}
	found  map[string]cachedTopic
	err    error
}

// Leaders returns the leaders of the topic's partitions. It uses a cached response that is younger than metadata.max.age.ms, unless
// refresh is set. If the source has responded with an error, this is a kafka.Error.
func (c *Cluster) Leaders(ctx context.Context, topic string, refresh bool) (fetcher.Leaders, error) {
	c.mu.Lock()
	known, pending := c.lookUpLocked(topic, refresh)
	c.mu.Unlock()
	if pending != nil {
		known = pending.await(ctx, topic)
	}
	return known.leaders, known.err
}

// AllLeaders implements fetcher.Source.
func (c *Cluster) AllLeaders(ctx context.Context, topics []string, refresh bool) (map[string]fetcher.Leaders, map[string]error) {
	known := make([]cachedTopic, len(topics))
	pending := make([]*lookup, len(topics))
	c.mu.Lock()
	for i, topic := range topics {
		known[i], pending[i] = c.lookUpLocked(topic, refresh)
	}
	c.mu.Unlock()
	leaders := make(map[string]fetcher.Leaders, len(topics))
	failures := map[string]error{}
	for i, topic := range topics {
		if pending[i] != nil {
			known[i] = pending[i].await(ctx, topic)
		}
		if known[i].err != nil {
			failures[topic] = known[i].err
		} else {
			leaders[topic] = known[i].leaders
		}
	}
	return leaders, failures
}

// lookUpLocked returns what is known of a topic, or the request that it has joined.
func (c *Cluster) lookUpLocked(topic string, refresh bool) (cachedTopic, *lookup) {
	known, isCached := c.topics[topic]
	overdue := time.Since(known.at) - c.cfg.MetadataAge
	switch mayUse := isCached && !refresh; {
	case mayUse && overdue < 0:
		return known, nil
	case c.closed:
		return cachedTopic{err: errClosed}, nil
	case !mayUse || overdue >= c.cfg.MetadataGrace:
		return cachedTopic{}, c.joinLookupLocked(topic)
	}
	if time.Since(known.renewedAt) >= c.cfg.MetadataAge {
		known.renewedAt = time.Now()
		c.topics[topic] = known
		c.joinLookupLocked(topic)
	}
	return known, nil
}

func (c *Cluster) joinLookupLocked(topic string) *lookup {
	l := c.lookup
	if l == nil || len(l.topics) >= topicsAsked {
		l = &lookup{topics: make(map[string]bool), done: make(chan struct{})}
		c.lookup = l
		c.wg.Go(func() { c.resolve(l) })
	}
	l.topics[topic] = true
	return l
}

func (l *lookup) await(ctx context.Context, topic string) cachedTopic {
	select {
	case <-l.done:
	case <-ctx.Done():
		return cachedTopic{err: ctx.Err()}
	}
	if l.err != nil {
		return cachedTopic{err: l.err}
	}
	return l.found[topic]
}

// resolve sends a shared lookup.
func (c *Cluster) resolve(l *lookup) {
	defer close(l.done)
	backoff.Sleep(c.ctx, gatherTime)
	c.mu.Lock()
	if c.lookup == l {
		c.lookup = nil
	}
	names := slices.Sorted(maps.Keys(l.topics))
	c.mu.Unlock()

	answer, err := c.metadata(c.ctx, names)
	if err != nil {
		l.err = err
		return
	}
	l.found = make(map[string]cachedTopic, len(names))
	at := time.Now()
	for i := range answer.Topics {
		if topic := &answer.Topics[i]; topic.Topic != nil {
			l.found[*topic.Topic] = readLeaders(topic, at)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range names {
		if _, ok := l.found[name]; !ok {
			l.found[name] = cachedTopic{err: kafka.UnknownTopicError(name), at: at}
		}
		if l.found[name].err == nil {
			c.topics[name] = l.found[name]
		} else {
			delete(c.topics, name)
		}
	}
}

// refreshLeaders renews a cached topic from the response to another request. A push describes its topics every few seconds, so its writes then
// never wait for a lookup.
func (c *Cluster) refreshLeaders(topic *kmsg.MetadataResponseTopic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, isCached := c.topics[kafka.OrEmpty(topic.Topic)]; !isCached {
		return
	}
	if known := readLeaders(topic, time.Now()); known.err == nil {
		c.topics[*topic.Topic] = known
	}
}

func readLeaders(topic *kmsg.MetadataResponseTopic, at time.Time) cachedTopic {
	name := *topic.Topic
	known := cachedTopic{at: at}
	known.err = answered(topic.ErrorCode, "topic '%s'", name)
	if known.err != nil {
		return known
	}
	known.leaders.TopicID = kafka.TopicID(topic.TopicID)
	if len(topic.Partitions) > partitionsMax {
		known.err = kafka.Errorf(kafka.InvalidPartitions, "the source returned an invalid number of partitions for topic '%s', %d", name, len(topic.Partitions))
		return known
	}
	known.leaders.List = make([]fetcher.Leader, len(topic.Partitions))
	for i := range known.leaders.List {
		known.leaders.List[i] = fetcher.Leader{Broker: -1, Epoch: kafka.NoEpoch}
	}
	for _, p := range topic.Partitions {
		if p.Partition < 0 || int(p.Partition) >= len(known.leaders.List) {
			known.err = kafka.Errorf(kafka.InvalidPartitions, "the source returned partition %d of topic '%s', which has only %d", p.Partition, name,
				len(topic.Partitions))
			return known
		}
		leader := fetcher.Leader{Broker: p.Leader, Epoch: kafka.LeaderEpoch(p.LeaderEpoch)}
		if p.ErrorCode == int16(kafka.LeaderNotAvailable) {
			leader.Broker = -1
		}
		known.leaders.List[p.Partition] = leader
	}
	return known
}

package source

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/link/remote/fetcher"
)

// listing is the last response with all topics. A link that creates mirror topics asks for it every few seconds anyway, so its other periodic
// looks for changes can share it. Whoever acts on a change asks again.
type listing struct {
	at      time.Time // of the request
	topics  map[string]Topic
	leaders map[string]cachedTopic
	sound   map[string]Condition
}

func (c *Cluster) listTopics(ctx context.Context) ([]Topic, error) {
	at := time.Now()
	answer, err := c.metadata(ctx, nil)
	if err != nil {
		return nil, err
	}
	list := readTopics(answer)
	next := listing{at, make(map[string]Topic, len(list)), make(map[string]cachedTopic, len(list)), make(map[string]Condition, len(list))}
	for _, t := range list {
		next.topics[t.Name] = t
	}
	for i := range answer.Topics {
		if t := &answer.Topics[i]; t.Topic != nil {
			next.leaders[*t.Topic] = readLeaders(t, at)
			if t.ErrorCode == 0 && !slices.ContainsFunc(t.Partitions, isWeak) {
				next.sound[*t.Topic] = Condition{ID: t.TopicID}
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listing = next
	return list, nil
}

func isWeak(p kmsg.MetadataResponseTopicPartition) bool {
	return p.Leader < 0 || len(p.ISR) < len(p.Replicas)
}

func (c *Cluster) recentListing(within time.Duration) listing {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.listing.at) > within {
		return listing{}
	}
	return c.listing
}

// RecentTopics returns all topics by name, if they were listed within this time, and otherwise nil. Do not change the result.
func (c *Cluster) RecentTopics(within time.Duration) map[string]Topic {
	return c.recentListing(within).topics
}

// RecentlySound is the same for the topics whose partitions all had a leader, and all replicas in sync.
func (c *Cluster) RecentlySound(within time.Duration) map[string]Condition {
	return c.recentListing(within).sound
}

// RecentLeaders implements fetcher.Source.
func (c *Cluster) RecentLeaders(topic string, within time.Duration) (fetcher.Leaders, bool) {
	known, is := c.recentListing(within).leaders[topic]
	return known.leaders, is && known.err == nil
}

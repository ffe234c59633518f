package group

import (
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// dismissalTime is how long a dismissal lasts unless it is renewed. So a link that has stopped leaves no group closed.
const dismissalTime = 2 * time.Second

// IsStreamsThread reports whether a client ID belongs to a thread of Kafka Streams.
func IsStreamsThread(clientID string) bool { return strings.Contains(clientID, "-StreamThread-") }

// Dismiss marks the streams groups that read mirror topics of a link, because their threads are about to be sent to its other cluster. It
// returns how many threads are still members.
func (c *Coordinator) Dismiss(link kafka.TopicID) (threads int) {
	img, now := c.env.Image(), time.Now()
	for _, g := range c.table.All() {
		g.Lock()
		if !g.Gone && g.kind() == KindStreams && g.link == link && readsFrom(img, g.consumer.Topology(), link) {
			g.dismissed = now
			for _, m := range g.consumer.Members() {
				if IsStreamsThread(m.Client.ID) {
					threads++
				}
			}
		}
		c.leave(g)
	}
	return threads
}

func readsFrom(img *meta.Image, t *rebalance.Topology, link kafka.TopicID) bool {
	return t != nil && slices.ContainsFunc(t.Subtopologies, func(s rebalance.Subtopology) bool {
		return anyMirrored(img, s.Sources, link)
	})
}

// Departure is what decides how the threads of a streams group leave for another cluster.
type Departure struct {
	Dismissed   bool // Dismiss has just marked the group
	ExactlyOnce bool // it commits its offsets in transactions
}

// DepartureOf is zero unless this broker coordinates such a streams group.
func (c *Coordinator) DepartureOf(id string) Departure {
	g, err := c.findOfKind(id, KindStreams)
	if err != nil {
		return Departure{}
	}
	defer c.leave(g)
	return Departure{time.Since(g.dismissed) < dismissalTime, g.transactional}
}

package clients

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
)

// releaseMax limits the wait for members. By default, they send a heartbeat every 3 to 5 s, and some need two.
const releaseMax = 20 * time.Second

// ReleaseCall tells the members that follow a link to leave, and returns the groups of this broker that still have some.
var ReleaseCall = leaders.Call[*Courses, kafka.TopicID, []string]{Name: "clients.release",
	Here: func(_ context.Context, c *Courses, link kafka.TopicID) (staying []string, _ error) {
		c.mu.Lock()
		if r := c.routes[link]; r != nil {
			r.leaveUntil = c.Broker.Now().Add(leaveTime)
		}
		c.mu.Unlock()
		for _, g := range c.Broker.Streams.Readers(link) {
			if g.Follows && g.Kind != group.KindShare { // share groups acknowledge with each fetch
				staying = append(staying, g.Name)
			}
		}
		return staying, nil
	}}

// Release lets the members of groups commit and give up their partitions, while the topics of a link still accept their last writes. The caller
// must then store the step SWITCHING, or else they join again. Members that are too slow repeat their uncommitted records on the source.
func (c *Courses) Release(ctx context.Context, id kafka.TopicID) {
	img := c.Broker.Metadata.Image()
	link := img.Links[id]
	if link == nil || c.Broker.Streams == nil || !ReturnWith(img, link, leftTopics(img, id)) {
		return
	}
	c.share(ctx, id)
	for begun := c.Broker.Now(); ; {
		asking, cancel := context.WithTimeout(ctx, askMax)
		shares, _ := ReleaseCall.All(asking, c, id) // the members of a broker that fails leave during the switch
		cancel()
		staying := slices.Concat(shares...)
		if len(staying) > 0 && c.Broker.Now().Sub(begun) > releaseMax {
			c.Broker.Logger.Warn("groups have not given up their partitions before the failback. They read the records since their last commit again",
				"link", link.Name, "groups", brief.Quoted(staying))
			return
		}
		if len(staying) == 0 || !await(ctx, nil, dismissEvery) {
			return
		}
	}
}

package clients

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

const (
	// countEvery is how often the brokers of this cluster are asked during an outage, and listEvery how often the source is.
	countEvery = 2 * time.Second
	listEvery  = 5 * time.Second
	// listEveryStandby is how often a standby asks its source, to know whom to expect after a disaster.
	listEveryStandby = time.Minute
	listMax          = 30 * time.Second
	// listRest is how many times as long as a listing has taken the next one waits. A source can have many thousands of groups.
	listRest = 10
)

// GroupSource is what a census uses of source.Cluster. It only reads.
type GroupSource interface {
	Groups(ctx context.Context) ([]string, error)
	DescribeGroups(ctx context.Context, groups []string) (map[string]offsetplan.TargetGroup, error)
	OtherGroups(ctx context.Context) (map[string]offsetplan.TargetGroup, error)
}

// Census collects the facts about the applications of one link, on the broker that coordinates it. It stores nothing.
type Census struct {
	Broker    *local.Broker
	Link      kafka.TopicID
	Courses   *Courses
	Sightings *Sightings
	// Source returns nil while the source cannot be asked.
	Source func() GroupSource
	// GroupPrefix returns what the link puts before the names of groups.
	GroupPrefix func() string

	mu    sync.Mutex // guards the fields below
	facts apps.Facts
	// The groups that each cluster had when it was last live.
	wereOnSource, wereHere []string
}

// Run asks the brokers of this cluster until ctx ends.
func (c *Census) Run(ctx context.Context) {
	for await(ctx, nil, countEvery) {
		img := c.Broker.Metadata.Image()
		if link := img.Links[c.Link]; link != nil && apps.Side(link.Clients) == apps.SideHere {
			c.Courses.share(ctx, c.Link)
		}
		if isWatched(img, c.Link, c.Broker.Now()) {
			c.Count(ctx)
		}
	}
}

// Count asks the brokers of this cluster now.
func (c *Census) Count(ctx context.Context) apps.Facts {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	img := c.Broker.Metadata.Image()
	f := apps.Facts{NowMs: c.Broker.Now().UnixMilli()}
	shares, err := SeenCall.All(ctx, c.Sightings, c.Link)
	f.Incomplete = err != nil
	for _, share := range shares {
		f.Groups = append(f.Groups, share.Groups...)
		f.Sightings = append(f.Sightings, share.Sightings...)
		f.Incomplete = f.Incomplete || share.Full
	}
	if o := img.Outages[c.Link]; o != nil && err == nil {
		f.Unwritten = unwritten(shares, outage.Began(img, c.Link, o.SinceMs)-activeTime.Milliseconds())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	f.OnSource = c.facts.OnSource
	f.SourceSinceMs = c.facts.SourceSinceMs
	f.Arrived = c.arrived(img, f.Groups)
	c.facts = f
	return f
}

// arrivedMax bounds the groups that a census remembers.
const arrivedMax = 10_000

// arrived adds some groups to those that have had members here in the present outage. The caller holds mu.
func (c *Census) arrived(img *meta.Image, groups []apps.Group) (names []string) {
	s := img.Switchovers[c.Link]
	if s == nil || !pushplan.Step(s.Step).LeftSource() {
		return nil
	}
	if c.facts.NowMs > s.FailoverMs {
		names = slices.Clone(c.facts.Arrived)
	}
	for _, g := range groups {
		if len(names) < arrivedMax {
			names = append(names, g.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func unwritten(shares []seen, sinceMs int64) []string {
	topics := map[string]bool{}
	for _, share := range shares {
		for name, lastMs := range share.LastMs {
			if lastMs >= sinceMs && !slices.ContainsFunc(shares, func(other seen) bool { return other.Written[name] }) {
				topics[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(topics))
}

// Release notes which groups are expected on the source, and then calls Courses.Release.
func (c *Census) Release(ctx context.Context) {
	var names []string
	for _, g := range c.Count(ctx).Groups {
		names = append(names, g.Name)
	}
	c.mu.Lock()
	c.wereHere = names
	c.mu.Unlock()
	c.Courses.Release(ctx, c.Link)
}

// WatchSource asks the source for its groups until ctx ends.
func (c *Census) WatchSource(ctx context.Context) {
	var listed time.Time
	var rest time.Duration
	var wasOpen bool
	for await(ctx, nil, listEvery) {
		img := c.Broker.Metadata.Image()
		link := img.Links[c.Link]
		begun := c.Broker.Now()
		due := link != nil && settings.Protecting(link) && begun.Sub(listed) > listEveryStandby
		if begun.Sub(listed) < rest || !due && !isWatched(img, c.Link, begun) {
			continue
		}
		groups, known := c.list(ctx, img)
		listed = c.Broker.Now()
		rest = 0
		if known {
			rest = listRest * listed.Sub(begun)
		}
		open := stored.StepOf(c.Broker.Metadata.Image(), c.Link).Open()
		c.mu.Lock()
		c.facts.OnSource = groups
		switch {
		case !known:
			c.facts.SourceSinceMs = 0
		case c.facts.SourceSinceMs == 0 || open != wasOpen:
			c.facts.SourceSinceMs = listed.UnixMilli()
		}
		if known && !open {
			c.wereOnSource = groups
		}
		c.mu.Unlock()
		wasOpen = open
	}
}

// list returns the groups whose members read topics of the link on the source, under their names on this cluster.
func (c *Census) list(ctx context.Context, img *meta.Image) (active []string, known bool) {
	src := c.Source()
	if src == nil {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(ctx, listMax)
	defer cancel()
	groups, err := describeAll(ctx, src)
	if err != nil {
		c.Broker.Logger.Debug("cannot list the groups of the source", "link_id", c.Link.String(), "error", err)
		return nil, false
	}
	mirrored := map[string]bool{}
	for _, m := range stored.Mirrors(img, c.Link) {
		mirrored[m.Rec.SourceTopic] = !stored.LeftOut(img, m.Rec)
	}
	for name, g := range groups {
		if g.Active && !topicplan.ServiceGroup(name) && slices.ContainsFunc(g.Topics, func(topic string) bool { return mirrored[topic] }) {
			active = append(active, printable(c.GroupPrefix()+name))
		}
	}
	slices.Sort(active)
	return active, true
}

func describeAll(ctx context.Context, src GroupSource) (map[string]offsetplan.TargetGroup, error) {
	names, err := src.Groups(ctx)
	if err != nil {
		return nil, err
	}
	groups, err := src.DescribeGroups(ctx, names)
	if err != nil {
		return nil, err
	}
	others, err := src.OtherGroups(ctx)
	maps.Copy(groups, others)
	return groups, err
}

// LastOnSource returns the groups that had members on the source when that was last live, sorted.
func (c *Census) LastOnSource() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.wereOnSource
}

// Facts returns the last facts without waiting. They are not known outside of an outage, or while applications are on their way.
func (c *Census) Facts() (f apps.Facts, known bool) {
	img := c.Broker.Metadata.Image()
	if !isWatched(img, c.Link, c.Broker.Now()) {
		return f, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	f = c.facts
	s := img.Switchovers[c.Link]
	switchedMs := s.FailoverMs
	switch step := pushplan.Step(s.Step); {
	case step == pushplan.StepHere || step == pushplan.StepCopying:
		f.Before = c.wereOnSource
	case step == pushplan.StepEnded && isStandby(img, c.Link):
		switchedMs = s.StepMs
		f.Returned = true
		f.ReturnedMs = s.StepMs
		f.Before = c.wereHere
	default:
		return f, false
	}
	if f.SourceSinceMs < switchedMs {
		f.OnSource = nil
		f.SourceSinceMs = 0
	}
	return f, f.NowMs > switchedMs
}

// isStandby is false for a bidirectional link, whose switchover also ends on the cluster that becomes the live one.
func isStandby(img *meta.Image, link kafka.TopicID) bool {
	return img.Links[link] != nil && !settings.Bidirectional(img.Links[link])
}

package clients

import (
	"context"
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// returnTime is for how long after a failback the guests of a link are redirected. Idle clients read the metadata every 5 to 10 minutes.
	// Later, a client with the same name means the mirror topics.
	returnTime = 15 * time.Minute
	// guestsMax limits the guests that a link remembers. With more, all clients of the listener count as guests.
	guestsMax = 1 << 16
	// leaveTime is how long members are told to leave unless that is renewed. So a coordinator that has failed leaves no group closed.
	leaveTime = 5 * time.Second
)

// Course is what a link does with one client. The zero value means that no link moves the client.
type Course struct {
	Link kafka.TopicID
	// OneWay says that a failback writes the records again, so that the source knows neither the epochs nor the sequence numbers of this cluster.
	OneWay bool
	// Guest says that the client has come through the bootstrap address, and that the link does not redirect its whole listener.
	Guest bool
	// The stages of a move to the source. Leaving is also set during Switching.
	Leaving   bool // members of groups commit, and give up their partitions
	Switching bool // all topics of the link are becoming read-only
	Away      bool // the client belongs to the source
}

// Courses knows, on one broker, which clients follow which link.
type Courses struct {
	Broker    *local.Broker
	Listeners func() []apps.Listener

	used   atomic.Bool // spares the lock on a broker whose links move no clients
	mu     sync.RWMutex
	routes map[kafka.TopicID]*route
}

// route is the part of Courses for one link.
type route struct {
	Course
	link       *meta.Link
	redirected []string
	entrance   atomic.Pointer[string] // the listener of the bootstrap address, once it is known
	here       bool                   // the link sends clients to this cluster
	left       time.Time              // when it stopped doing so
	leaveUntil time.Time
	// guests are the clients that have come through the bootstrap address. They then connect to the brokers like any other, so only their names
	// tell them apart. complete is false if all brokers have started after the failover.
	guests   map[uint64]bool
	complete bool
}

// guestKey leaves out the address, which a load balancer before the bootstrap address would replace.
func guestKey(principal, clientID string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(principal + "\x00" + clientID))
	return h.Sum64()
}

// Follow applies a metadata image.
func (c *Courses) Follow(img *meta.Image) {
	c.mu.Lock()
	defer c.mu.Unlock()
	routes := map[kafka.TopicID]*route{}
	for id, link := range img.Links {
		if !movesClients(link) {
			continue
		}
		r := c.routes[id]
		if r == nil {
			r = &route{guests: map[uint64]bool{}, complete: SideOf(link) != apps.SideHere}
		}
		r.follow(img, link, c.Broker.Now())
		routes[id] = r
	}
	c.routes = routes
	c.used.Store(len(routes) > 0)
}

func (r *route) follow(img *meta.Image, link *meta.Link, now time.Time) {
	if r.link != link {
		r.link = link
		r.redirected = settings.ClientsOf(link.Configs).Redirected()
		r.entrance.Store(nil)
	}
	side := SideOf(link)
	here := side == apps.SideHere
	switch {
	case r.here && !here:
		r.left = now
	case !r.here && !r.left.IsZero() && now.Sub(r.left) > returnTime:
		r.left = time.Time{}
		r.complete = true
		clear(r.guests)
	}
	r.here = here
	step := stored.StepOf(img, link.ID)
	if r.Switching && step == pushplan.StepEnded {
		r.leaveUntil = now.Add(dismissMax + leaveTime) // the side can be stored a moment later
	}
	if !here {
		r.leaveUntil = time.Time{}
	}
	r.Course = Course{
		Link:      link.ID,
		OneWay:    !settings.Bidirectional(link),
		Switching: (step == pushplan.StepSwitching || step == pushplan.StepOpening) && ReturnWith(img, link, leftTopics(img, link.ID)),
		Away:      side == apps.SideSource && !img.Restore.Waits(link.ID),
	}
}

func leftTopics(img *meta.Image, link kafka.TopicID) []string {
	if s := img.Switchovers[link]; s != nil && s.Return != nil {
		return s.Return.Leave
	}
	return nil
}

// ReturnWith reports whether clients move at the end of a failback of the whole link that leaves some topics on this cluster.
func ReturnWith(img *meta.Image, link *meta.Link, left []string) bool {
	keepsClients := func(name string) bool {
		rec := img.Mirrors[img.TopicIDs[name]]
		return rec != nil && rec.Link == link.ID
	}
	automatic := settings.ClientsOf(link.Configs).Target() == config.TargetAuto && !img.Restore.Waits(link.ID)
	return automatic && SideOf(link) == apps.SideHere && !slices.ContainsFunc(left, keepsClients)
}

// Of returns the course of a client. before is the last one on the same connection, where a guest stays one.
func (c *Courses) Of(listener, principal, clientID string, before Course) (found Course) {
	if !c.used.Load() {
		return Course{}
	}
	now := c.Broker.Now()
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, r := range c.routes {
		if slices.ContainsFunc(r.redirected, func(name string) bool { return strings.EqualFold(name, listener) }) {
			return r.course(false, now)
		}
	}
	if r := c.routes[before.Link]; r != nil && before.Guest && !r.here {
		return r.course(true, now)
	}
	for _, r := range c.routes {
		if !r.hasGuests(now) || !strings.EqualFold(c.entranceOf(r), listener) {
			continue
		}
		if r.guests[guestKey(principal, clientID)] {
			return r.course(true, now)
		}
		if !r.complete || len(r.guests) >= guestsMax {
			found = r.course(true, now)
		}
	}
	return found
}

func (r *route) hasGuests(now time.Time) bool { return r.here || now.Sub(r.left) <= returnTime }

func (r *route) course(guest bool, now time.Time) Course {
	course := r.Course
	course.Guest = guest
	course.Leaving = r.Switching || now.Before(r.leaveUntil)
	return course
}

func (c *Courses) entranceOf(r *route) string {
	if known := r.entrance.Load(); known != nil {
		return *known
	}
	listeners := c.Listeners()
	name, _ := ListenerFor(r.link, listeners) // without one, no client comes through the address
	if len(listeners) > 0 {
		r.entrance.Store(&name)
	}
	return name
}

// Enter notes a client that has come through the bootstrap address of a link.
func (c *Courses) Enter(link kafka.TopicID, principal, clientID string) {
	c.merge(guestList{Link: link, Guests: []uint64{guestKey(principal, clientID)}})
}

// guestList is what a broker knows of the guests of a link.
type guestList struct {
	Link     kafka.TopicID
	Guests   []uint64
	Complete bool
}

func (c *Courses) merge(list guestList) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.routes[list.Link]
	if r == nil {
		return
	}
	r.complete = r.complete || list.Complete
	for _, key := range list.Guests {
		if len(r.guests) < guestsMax {
			r.guests[key] = true
		}
	}
}

func (c *Courses) guestsOf(link kafka.TopicID) guestList {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if r := c.routes[link]; r != nil {
		return guestList{link, slices.Collect(maps.Keys(r.guests)), r.complete}
	}
	return guestList{Link: link}
}

// Site implements leaders.Site.
func (c *Courses) Site() (*local.Broker, kafka.TopicID) { return c.Broker.Site() }

// GuestsCall exchanges the guests that two brokers know.
var GuestsCall = leaders.Call[*Courses, guestList, guestList]{Name: "clients.guests",
	Here: func(_ context.Context, c *Courses, in guestList) (guestList, error) {
		c.merge(in)
		return c.guestsOf(in.Link), nil
	}}

// share lets all brokers know the guests that any of them has seen.
func (c *Courses) share(ctx context.Context, link kafka.TopicID) {
	if c.Broker.Cluster == nil {
		return
	}
	for range 2 { // the first round collects
		asking, cancel := context.WithTimeout(ctx, askMax)
		lists, _ := GuestsCall.Others(asking, c, c.guestsOf(link)) // a broker that fails gets them the next time
		cancel()
		for _, list := range lists {
			c.merge(list)
		}
	}
}

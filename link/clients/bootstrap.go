package clients

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/meta"
)

const (
	// ConnectionsMax limits the connections of one bootstrap address on one broker.
	ConnectionsMax = 4096
	// waitMax is how long a connection waits for a cluster. It is less than clients wait for their first response. A client that waits here
	// during a failover needs no new attempt after it.
	waitMax = 5 * time.Second
	// dialMax limits the time for connecting to one broker of the source. dialPause is the wait after none could be reached.
	dialMax   = 2 * time.Second
	dialPause = 250 * time.Millisecond
)

// Bootstrap is the bootstrap address of one link on one broker. It passes bytes and does not read them, so TLS and SASL are between the client
// and its cluster. Clients then connect to the brokers that the cluster advertises.
type Bootstrap struct {
	Broker *local.Broker
	Link   kafka.TopicID
	// Listeners returns those of this broker, or none while it starts. Serve has one of them serve a connection, and close it.
	Listeners func() []apps.Listener
	Serve     func(listener string, conn net.Conn) error

	port    Port
	refused atomic.Pointer[meta.Link] // the record for which the log says that no listener fits
}

// Run follows the link after each value of wake, until ctx ends.
func (b *Bootstrap) Run(ctx context.Context, wake <-chan struct{}) {
	for await(ctx, wake, b.apply(ctx)) {
	}
	b.port.Close()
}

// apply binds the address and changes the side. It returns when to try again, or 0.
func (b *Bootstrap) apply(ctx context.Context) time.Duration {
	link, address := b.Broker.Metadata.Image().Links[b.Link], ""
	if link != nil && !b.Broker.Metadata.Image().Restore.Waits(b.Link) { // a closed port makes clients try their next address
		address = settings.ClientsOf(link.Configs).Address()
	}
	before := b.Status().Problem
	err := b.port.Set(ctx, address, SideOf(link), b.pass)
	if err == nil {
		return 0
	}
	if before != err.Error() {
		b.Broker.Logger.Warn("cannot offer the bootstrap address. hawser tries again", "link", link.Name, "error", err)
	}
	return lookEvery
}

// pass connects a client to its cluster, until either closes the connection or the side changes.
func (b *Bootstrap) pass(ctx context.Context, conn net.Conn) {
	for deadline := time.Now().Add(waitMax); ctx.Err() == nil && time.Now().Before(deadline); {
		side, period := b.port.Side()
		link := b.Broker.Metadata.Image().Links[b.Link]
		if link == nil {
			return
		}
		set := settings.ClientsOf(link.Configs)
		if side == apps.SideHere && b.toListener(period, conn, link) || side == apps.SideSource && b.port.Connect(period, conn, set.Servers()) {
			return
		}
		await(period, nil, dialPause)
	}
}

// ListenerFor returns the listener that serves the bootstrap address of a link. It is "" if there is no address, or no listener is open yet.
func ListenerFor(link *meta.Link, listeners []apps.Listener) (string, error) {
	if len(listeners) == 0 || settings.ClientsOf(link.Configs).Address() == "" {
		return "", nil
	}
	return settings.Entrance(link).Choose(listeners)
}

// toListener lets this broker serve the connection itself, so that ACLs and quotas see the address of the client.
func (b *Bootstrap) toListener(period context.Context, conn net.Conn, link *meta.Link) (served bool) {
	listener, err := ListenerFor(link, b.Listeners())
	if err != nil {
		if before := b.refused.Load(); before != link {
			b.refused.Store(link)
			b.Broker.Logger.Error("the bootstrap address cannot lead clients to this cluster", "link", link.Name, "error", err)
		}
		return true
	}
	ctx, closed := context.WithCancel(period)
	defer closed()
	if listener == "" || b.Serve(listener, Entrant{conn, b.Link, closed}) != nil {
		return false // the broker is starting
	}
	<-ctx.Done()
	return true
}

// Entrant is a connection that has come through the bootstrap address of a link.
type Entrant struct {
	net.Conn
	Link   kafka.TopicID
	closed func()
}

// Close implements net.Conn.
func (c Entrant) Close() error {
	defer c.closed()
	return c.Conn.Close()
}

// Status returns the state on this broker.
func (b *Bootstrap) Status() Status { return b.port.Status() }

// Site implements leaders.Site.
func (b *Bootstrap) Site() (*local.Broker, kafka.TopicID) { return b.Broker, b.Link }

// StatusCall asks a broker for the state of the bootstrap address.
var StatusCall = leaders.Call[*Bootstrap, leaders.None, Status]{Name: "clients.bootstrap",
	Here: func(_ context.Context, b *Bootstrap, _ leaders.None) (Status, error) {
		status := b.Status()
		if node := b.Broker.Cluster; node != nil && status.Problem != "" {
			status.Problem = fmt.Sprintf("broker %d: %s", node.Self(), status.Problem)
		}
		return status, nil
	}}

// Problems lists why brokers do not offer the bootstrap address, and counts those that do.
func (b *Bootstrap) Problems(ctx context.Context) (problems []string, listening int) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	all, _ := StatusCall.All(ctx, b, leaders.None{}) // a broker that does not answer offers nothing
	for _, one := range all {
		if one.Listening {
			listening++
		} else if one.Problem != "" {
			problems = append(problems, one.Problem)
		}
	}
	return problems, listening
}

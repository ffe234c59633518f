package clients

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/clients/forward"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/txn"
)

const (
	// arrivalTime is for how long after a stop running clients of the other cluster are expected.
	arrivalTime = time.Hour
	// remoteMetadataMax limits how long a redirected client waits for the other cluster.
	remoteMetadataMax = 5 * time.Second
)

// Env is what the front needs of its broker and of the running links.
type Env struct {
	// Listeners returns this broker's listeners once they are open. Serve has one of them serve a connection to a bootstrap address.
	Listeners func() []apps.Listener
	Serve     func(listener string, conn net.Conn) error
	// HasAuthorizer says that this cluster checks the ACLs of its clients.
	HasAuthorizer bool
	// LinkOf returns nil for a link that does not run.
	LinkOf func(id kafka.TopicID) *Link
}

// Front tells the Kafka handlers and the transaction coordinator of a broker what its links do with a client.
type Front struct {
	broker    *local.Broker
	env       Env
	courses   Courses
	arrivals  Arrivals
	sightings Sightings
}

// NewFront returns the front of a broker.
func NewFront(b *local.Broker, env Env) *Front {
	return &Front{broker: b, env: env, courses: Courses{Broker: b, Listeners: env.Listeners}, arrivals: Arrivals{Broker: b}, sightings: Sightings{Broker: b}}
}

// Courses returns what the links do with each client.
func (f *Front) Courses() *Courses { return &f.courses }

// Sightings returns what this broker has seen its clients do.
func (f *Front) Sightings() *Sightings { return &f.sightings }

// CheckClients returns an error if this cluster cannot apply what a link's configs say about clients. before is nil for a new link.
func (f *Front) CheckClients(before, next *meta.Link) error {
	img, set := f.broker.Metadata.Image(), settings.ClientsOf(next.Configs)
	changed := func(key string) bool { return before == nil || before.Configs[key] != next.Configs[key] }
	if changed(settings.KeyRedirect) || changed(settings.KeyClientLocal) {
		if err := f.checkListeners(img, next); err != nil {
			return err
		}
	}
	if address := set.Address(); address != "" && changed(settings.KeyClientListener) {
		l, err := net.Listen("tcp", address)
		if err != nil {
			return failure.OfRequest("%s cannot be %s: %v. Choose a port that is free on every broker.", settings.KeyClientListener, address, err)
		}
		_ = l.Close() // nobody has connected
	}
	if changed(settings.KeyClientListener) || changed(settings.KeyClientLocal) || changed(settings.KeyClientServers) {
		if _, err := ListenerFor(next, f.env.Listeners()); err != nil {
			return failure.OfRequest("The bootstrap address could not lead to this cluster: %v.", err)
		}
	}
	if settings.Forwards(next) && (changed(settings.KeyForward) || changed(settings.KeyForwardOpen)) {
		if err := f.checkForwarding(img, before, next); err != nil {
			return err
		}
	}
	return nil
}

func (f *Front) checkListeners(img *meta.Image, link *meta.Link) error {
	set := settings.ClientsOf(link.Configs)
	for _, name := range set.Redirected() {
		for _, other := range img.Links {
			if other.ID != link.ID && slices.Contains(settings.ClientsOf(other.Configs).Redirected(), name) {
				return failure.OfRequest("Cluster link '%s' already redirects the clients of listener %s. Give each link its own listener.", other.Name, name)
			}
		}
	}
	var known []string
	for _, l := range f.env.Listeners() {
		known = append(known, l.Name)
	}
	for _, name := range append(set.Redirected(), set.Listener()) {
		if name != "" && known != nil && !slices.ContainsFunc(known, func(one string) bool { return strings.EqualFold(one, name) }) {
			return failure.OfRequest("This cluster has no listener %s. Its listeners are %s.", name, strings.Join(known, ", "))
		}
	}
	return nil
}

// Course returns what a link does with a client; see Courses.
func (f *Front) Course(listener, principal, clientID string, before Course) Course {
	return f.courses.Of(listener, principal, clientID, before)
}

// Enter notes a client that has come through the bootstrap address of a link.
func (f *Front) Enter(link kafka.TopicID, principal, clientID string) {
	f.courses.Enter(link, principal, clientID)
}

// Watches reports whether a link wants to know what clients do.
func (f *Front) Watches() bool { return f.sightings.Wanted() }

// Sight notes what a client does.
func (f *Front) Sight(act apps.Act, resource string) { f.sightings.Note(act, resource) }

// Delays reports whether a topic belongs to a link, and does not accept writes on this cluster.
func (f *Front) Delays(link, topic kafka.TopicID) bool {
	img := f.broker.Metadata.Image()
	rec := img.Mirrors[topic]
	return rec != nil && rec.Link == link && stored.SideOf(img, rec) != apps.SideHere
}

// HidesEpochs reports whether consumers get a topic without leader epochs.
func (f *Front) HidesEpochs(topic kafka.TopicID) bool {
	return EpochsHiddenSince(f.broker.Metadata.Image(), topic) != 0
}

// Returns reports whether a topic is failing back.
func (f *Front) Returns(topic kafka.TopicID) bool {
	return stored.Running(f.broker.Metadata.Image().FailbackOf(topic))
}

// redirectSource is what redirections use of source.Cluster.
type redirectSource interface {
	ClientMetadata(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error)
	Coordinator(ctx context.Context, kind int8, key string) (kmsg.MetadataResponseBroker, error)
}

// redirectedTo returns the cluster that a client is sent to, and a function that gives a broker its address for clients.
func (f *Front) redirectedTo(course Course) (redirectSource, func(*kmsg.MetadataResponseBroker), error) {
	l, link := f.env.LinkOf(course.Link), f.broker.Metadata.Image().Links[course.Link]
	if l == nil || link == nil {
		return nil, nil, errors.New("the link does not run")
	}
	src, err := l.remote.KnownSource()
	if err != nil {
		return nil, nil, err
	}
	var asked redirectSource = src
	mapped := settings.ClientsOf(link.Configs).RedirectMap()
	if course.Guest && len(mapped) == 0 && !settings.Entrance(link).Shared {
		asked = Signpost{Servers: settings.ClientsOf(link.Configs).ClientServers(), Read: asked.ClientMetadata}
	}
	return asked, func(b *kmsg.MetadataResponseBroker) {
		if host, port, err := net.SplitHostPort(mapped[net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))]); err == nil {
			number, _ := strconv.ParseUint(port, 10, 16) // the table has checked it
			b.Host, b.Port = host, int32(number)
		}
	}, nil
}

// Metadata asks the cluster that a client is sent to. nil means all topics.
func (f *Front) Metadata(ctx context.Context, course Course, topics []string) (*kmsg.MetadataResponse, error) {
	src, address, err := f.redirectedTo(course)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, remoteMetadataMax)
	defer cancel()
	resp, err := src.ClientMetadata(ctx, topics)
	for i := 0; err == nil && i < len(resp.Brokers); i++ {
		address(&resp.Brokers[i])
	}
	return resp, err
}

// Coordinator is Metadata for the coordinator of a group or a transactional ID.
func (f *Front) Coordinator(ctx context.Context, course Course, kind int8, key string) (b kmsg.MetadataResponseBroker, _ error) {
	src, address, err := f.redirectedTo(course)
	if err != nil {
		return b, err
	}
	ctx, cancel := context.WithTimeout(ctx, remoteMetadataMax)
	defer cancel()
	b, err = src.Coordinator(ctx, kind, key)
	address(&b)
	return b, err
}

// Arrived reports whether a mirror topic has become writable lately.
func (f *Front) Arrived() bool {
	since := f.broker.Now().Add(-arrivalTime).UnixMilli()
	for _, rec := range f.broker.Metadata.Image().Mirrors {
		if state := stored.NewMirror(rec, nil).State; (state == mirror.Stopped || state == mirror.Stopping) && rec.StateMs > since {
			return true
		}
	}
	return false
}

// Arrivals returns what this broker knows of the consumers that follow a failover.
func (f *Front) Arrivals() *Arrivals { return &f.arrivals }

// Trace implements txn.Mirrored.
func (f *Front) Trace(ctx context.Context, id kafka.ProducerID, epoch int16) (txn.Trace, error) {
	return Trace(ctx, f.broker, id, epoch)
}

// Drained implements txn.Mirrored.
func (f *Front) Drained(ctx context.Context, link kafka.TopicID) bool {
	l := f.env.LinkOf(link)
	return l != nil && Drained(ctx, f.broker.Metadata.Image(), link, l.remote.KnownSource)
}

// NameLostCommit stores a commit that this cluster refuses, and reports whether the status of a link shows it.
func (f *Front) NameLostCommit(ctx context.Context, lost meta.LostCommit) (bool, error) {
	return NameLostCommit(ctx, f.broker, lost)
}

// Confirms implements txn.Mirrored.
func (f *Front) Confirms(transactionalID string) bool {
	for _, link := range f.broker.Metadata.Image().Links {
		if settings.ClientsOf(link.Configs).Confirms(transactionalID) {
			return true
		}
	}
	return false
}

// ClientStatus is what one link does for clients on this broker.
type ClientStatus struct {
	Link      string
	Side      apps.Side
	Bootstrap *Status // nil if the link has no bootstrap address
	// Forwards says that the link forwards. Forwarded then counts batches.
	Forwards  bool
	Forwarded forward.Counts
}

// ClientsOf describes those of some links that move clients or forward.
func (f *Front) ClientsOf(links []*meta.Link) (list []ClientStatus) {
	for _, link := range links {
		l, set := f.env.LinkOf(link.ID), settings.ClientsOf(link.Configs)
		if l == nil || !set.Moves() && !settings.Forwards(link) {
			continue
		}
		one := ClientStatus{Link: link.Name, Side: SideOf(link), Forwards: settings.Forwards(link)}
		if set.Address() != "" {
			status := l.Bootstrap.Status()
			one.Bootstrap = &status
		}
		one.Forwarded = l.Forwarder.Counts()
		list = append(list, one)
	}
	return list
}

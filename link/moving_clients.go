package link

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/clients/forward"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/txn"
)

// This file connects package clients to links, to the Kafka handlers and to the transaction coordinator.

const (
	// arrivalTime is for how long after a stop running clients of the other cluster are expected.
	arrivalTime = time.Hour
	// remoteMetadataMax limits how long a redirected client waits for the other cluster.
	remoteMetadataMax = 5 * time.Second
)

// moving has the parts of a link that move clients.
type moving struct {
	bootstrap *clients.Bootstrap
	decider   *clients.Decider
	ids       *clients.IDs
	census    *clients.Census
	// Room for one each: the bootstrap address and the decider look at what is stored.
	bootstrapWakes, deciderWakes chan struct{}
}

func (r *runner) newMoving() moving {
	b := r.ls.broker
	return moving{
		bootstrap: &clients.Bootstrap{Broker: b, Link: r.id, Listeners: r.ls.env.Listeners, Serve: r.ls.env.Serve},
		decider:   &clients.Decider{Broker: b, Link: r.id, Courses: &r.ls.courses, Call: r.remote.Call, FindTransaction: r.findTransaction},
		ids:       &clients.IDs{Broker: b, Link: r.id, Source: r.remote.Source},
		census: &clients.Census{Broker: b, Link: r.id, Courses: &r.ls.courses, Sightings: &r.ls.sightings, Source: r.groupSource,
			GroupPrefix: func() string { return r.remote.Settings().Offsets.GroupPrefix }},
		bootstrapWakes: make(chan struct{}, 1), deciderWakes: make(chan struct{}, 1),
	}
}

func (m moving) wake() {
	wakeup.Send(m.bootstrapWakes)
	wakeup.Send(m.deciderWakes)
}

func (m moving) offerBootstrap(ctx context.Context) { m.bootstrap.Run(ctx, m.bootstrapWakes) }
func (m moving) decide(ctx context.Context)         { m.decider.Run(ctx, m.deciderWakes) }

// checkClients returns an error if this cluster cannot apply what a link's configs say about clients. before is nil for a new link.
func (ls *Links) checkClients(before, next *meta.Link) error {
	img, set := ls.env.Metadata.Image(), settings.ClientsOf(next.Configs)
	changed := func(key string) bool { return before == nil || before.Configs[key] != next.Configs[key] }
	if changed(settings.KeyRedirect) || changed(settings.KeyClientLocal) {
		if err := ls.checkListeners(img, next); err != nil {
			return err
		}
	}
	if address := set.Address(); address != "" && changed(settings.KeyClientListener) {
		l, err := net.Listen("tcp", address)
		if err != nil {
			return badRequest("%s cannot be %s: %v. Choose a port that is free on every broker.", settings.KeyClientListener, address, err)
		}
		_ = l.Close() // nobody has connected
	}
	if changed(settings.KeyClientListener) || changed(settings.KeyClientLocal) || changed(settings.KeyClientServers) {
		if _, err := clients.ListenerFor(next, ls.env.Listeners()); err != nil {
			return badRequest("The bootstrap address could not lead to this cluster: %v.", err)
		}
	}
	if settings.Forwards(next) && (changed(settings.KeyForward) || changed(settings.KeyForwardOpen)) {
		if err := ls.checkForwarding(img, before, next); err != nil {
			return err
		}
	}
	return nil
}

func (ls *Links) checkListeners(img *meta.Image, link *meta.Link) error {
	set := settings.ClientsOf(link.Configs)
	for _, name := range set.Redirected() {
		for _, other := range img.Links {
			if other.ID != link.ID && slices.Contains(settings.ClientsOf(other.Configs).Redirected(), name) {
				return badRequest("Cluster link '%s' already redirects the clients of listener %s. Give each link its own listener.", other.Name, name)
			}
		}
	}
	var known []string
	for _, l := range ls.env.Listeners() {
		known = append(known, l.Name)
	}
	for _, name := range append(set.Redirected(), set.Listener()) {
		if name != "" && known != nil && !slices.ContainsFunc(known, func(one string) bool { return strings.EqualFold(one, name) }) {
			return badRequest("This cluster has no listener %s. Its listeners are %s.", name, strings.Join(known, ", "))
		}
	}
	return nil
}

// Course returns what a link does with a client; see clients.Courses.
func (ls *Links) Course(listener, principal, clientID string, before clients.Course) clients.Course {
	return ls.courses.Of(listener, principal, clientID, before)
}

// Enter notes a client that has come through the bootstrap address of a link.
func (ls *Links) Enter(link kafka.TopicID, principal, clientID string) {
	ls.courses.Enter(link, principal, clientID)
}

// Watches reports whether a link wants to know what clients do.
func (ls *Links) Watches() bool { return ls.sightings.Wanted() }

// Sight notes what a client does.
func (ls *Links) Sight(act apps.Act, resource string) { ls.sightings.Note(act, resource) }

// Delays reports whether a topic belongs to a link, and does not accept writes on this cluster.
func (ls *Links) Delays(link, topic kafka.TopicID) bool {
	img := ls.env.Metadata.Image()
	rec := img.Mirrors[topic]
	return rec != nil && rec.Link == link && stored.SideOf(img, rec) != apps.SideHere
}

// HidesEpochs reports whether consumers get a topic without leader epochs.
func (ls *Links) HidesEpochs(topic kafka.TopicID) bool {
	return clients.EpochsHiddenSince(ls.env.Metadata.Image(), topic) != 0
}

// Returns reports whether a topic is failing back.
func (ls *Links) Returns(topic kafka.TopicID) bool {
	return stored.Running(ls.env.Metadata.Image().FailbackOf(topic))
}

// groupSource implements clients.Census.Source.
func (r *runner) groupSource() clients.GroupSource {
	src, err := r.remote.KnownSource()
	if err != nil || r.remote.Health().Problem.Code != "" {
		return nil
	}
	return src
}

// redirectSource is what redirections use of source.Cluster.
type redirectSource interface {
	ClientMetadata(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error)
	Coordinator(ctx context.Context, kind int8, key string) (kmsg.MetadataResponseBroker, error)
}

// findTransaction implements clients.Decider.FindTransaction.
func (r *runner) findTransaction(ctx context.Context, id string) error {
	src, err := r.remote.KnownSource()
	if err != nil {
		return err
	}
	const transaction = 1
	if _, err = src.Coordinator(ctx, transaction, id); kafka.CodeOf(err) == kafka.CoordinatorNotAvailable {
		return nil
	}
	return err
}

// redirectedTo returns the cluster that a client is sent to, and a function that gives a broker its address for clients.
func (ls *Links) redirectedTo(course clients.Course) (redirectSource, func(*kmsg.MetadataResponseBroker), error) {
	r, link := ls.runner(course.Link), ls.env.Metadata.Image().Links[course.Link]
	if r == nil || link == nil {
		return nil, nil, errors.New("the link does not run")
	}
	src, err := r.remote.KnownSource()
	if err != nil {
		return nil, nil, err
	}
	var asked redirectSource = src
	mapped := settings.ClientsOf(link.Configs).RedirectMap()
	if course.Guest && len(mapped) == 0 && !settings.Entrance(link).Shared {
		asked = clients.Signpost{Servers: settings.ClientsOf(link.Configs).ClientServers(), Read: asked.ClientMetadata}
	}
	return asked, func(b *kmsg.MetadataResponseBroker) {
		if host, port, err := net.SplitHostPort(mapped[net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))]); err == nil {
			number, _ := strconv.ParseUint(port, 10, 16) // the table has checked it
			b.Host, b.Port = host, int32(number)
		}
	}, nil
}

// Metadata asks the cluster that a client is sent to. nil means all topics.
func (ls *Links) Metadata(ctx context.Context, course clients.Course, topics []string) (*kmsg.MetadataResponse, error) {
	src, address, err := ls.redirectedTo(course)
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
func (ls *Links) Coordinator(ctx context.Context, course clients.Course, kind int8, key string) (b kmsg.MetadataResponseBroker, _ error) {
	src, address, err := ls.redirectedTo(course)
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
func (ls *Links) Arrived() bool {
	since := ls.env.Now().Add(-arrivalTime).UnixMilli()
	for _, rec := range ls.env.Metadata.Image().Mirrors {
		if state := stored.NewMirror(rec, nil).State; (state == mirror.Stopped || state == mirror.Stopping) && rec.StateMs > since {
			return true
		}
	}
	return false
}

// Arrivals returns what this broker knows of the consumers that follow a failover.
func (ls *Links) Arrivals() *clients.Arrivals { return &ls.arrivals }

// Trace implements txn.Mirrored.
func (ls *Links) Trace(ctx context.Context, id kafka.ProducerID, epoch int16) (txn.Trace, error) {
	return clients.Trace(ctx, ls.broker, id, epoch)
}

// Drained implements txn.Mirrored.
func (ls *Links) Drained(ctx context.Context, link kafka.TopicID) bool {
	r := ls.runner(link)
	return r != nil && clients.Drained(ctx, ls.env.Metadata.Image(), link, r.remote.KnownSource)
}

// NameLostCommit stores a commit that this cluster refuses, and reports whether the status of a link shows it.
func (ls *Links) NameLostCommit(ctx context.Context, lost meta.LostCommit) (bool, error) {
	return clients.NameLostCommit(ctx, ls.broker, lost)
}

// Confirms implements txn.Mirrored.
func (ls *Links) Confirms(transactionalID string) bool {
	for _, link := range ls.env.Metadata.Image().Links {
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
	Bootstrap *clients.Status // nil if the link has no bootstrap address
	// Forwards says that the link forwards. Forwarded then counts batches.
	Forwards  bool
	Forwarded forward.Counts
}

// OwnClients describes the links that move clients or forward.
func (ls *Links) OwnClients() (list []ClientStatus) {
	for _, link := range sortedLinks(ls.env.Metadata.Image(), nil) {
		r, set := ls.runner(link.ID), settings.ClientsOf(link.Configs)
		if r == nil || !set.Moves() && !settings.Forwards(link) {
			continue
		}
		one := ClientStatus{Link: link.Name, Side: clients.SideOf(link), Forwards: settings.Forwards(link)}
		if set.Address() != "" {
			status := r.moving.bootstrap.Status()
			one.Bootstrap = &status
		}
		one.Forwarded = r.forwarder.Counts()
		list = append(list, one)
	}
	return list
}

// staying warns that a command moves only some topics of a link whose clients move with all of them, or that clients cannot follow.
func (e *execution) staying(img *meta.Image, names []string) []Coded {
	set := settings.ClientsOf(e.link.Configs)
	if e.stops() && set.Moves() && img.Restore.Waits(e.link.ID) {
		return []Coded{{string(mirror.ClientsStay), "Clients are not sent to this cluster: " + meta.RestoreWaits + "."}}
	}
	if !e.stops() || !set.Moves() || clients.SideOf(e.link) != apps.SideSource {
		return nil
	}
	if _, err := clients.ListenerFor(e.link, e.ls.env.Listeners()); err != nil {
		return []Coded{{string(mirror.NoBootstrapListener), fmt.Sprintf("The bootstrap address cannot lead clients to this cluster: %v.", err)}}
	}
	if set.Target() != config.TargetAuto {
		return []Coded{{string(mirror.ClientsStay), fmt.Sprintf("Clients are sent to the source until you run 'hawser link switch %s --to auto'.",
			e.link.Name)}}
	}
	left := slices.DeleteFunc(stored.Mirrors(img, e.link.ID), func(m stored.Mirror) bool {
		_, named := slices.BinarySearch(names, m.Topic.Name)
		return named || stored.SideOf(img, m.Rec) != apps.SideSource
	})
	if len(left) == 0 {
		return nil
	}
	return []Coded{{string(mirror.ClientsStay), fmt.Sprintf("Clients are sent to the source until the other %d mirror topics have moved too, such "+
		"as '%s'. To send them to this cluster before that, run 'hawser link switch %s --to here'.", len(left), left[0].Topic.Name, e.link.Name)}}
}

// checkedClients returns what a check of readiness needs to know about clients.
func (r *runner) checkedClients(img *meta.Image, link *meta.Link) readiness.Clients {
	set := settings.ClientsOf(link.Configs)
	c := readiness.Clients{Bootstrap: set.Address() != "", Pinned: set.Moves() && set.Target() == config.TargetSource}
	c.Restored = img.Restore.Waits(link.ID)
	if set.SourceIDs() == config.SourceIDsNew {
		c.OwnIDs = clients.WithOwnIDs(img, link.ID)
	}
	if c.Bootstrap {
		c.Problems, c.Listening = r.moving.bootstrap.Problems(context.Background())
		name, err := clients.ListenerFor(link, r.ls.env.Listeners())
		if err != nil {
			c.NoListener = err.Error()
		} else if e := settings.Entrance(link); !e.Shared && e.Named == "" {
			c.Guessed = name
		}
	}
	c.Forwards, c.Unguarded = settings.Forwards(link), r.ls.forwardsUnguarded(link)
	c.ReadingAgent = r.remote.Accepted().HasReadingAgent()
	return c
}

// warnOfRedirection says what a failback does for running clients, and which of them cannot follow it.
func warnOfRedirection(img *meta.Image, link *meta.Link, cmd push.Command, outcomes []push.Outcome) {
	if cmd.Verb != push.Failback || len(outcomes) == 0 || !settings.ClientsOf(link.Configs).Moves() {
		return
	}
	if first := slices.IndexFunc(outcomes, func(out push.Outcome) bool { return out.Code == 0 }); first >= 0 && clients.NeedsTransactionLog(img, link) {
		outcomes[first].Changes = append(outcomes[first].Changes, "Create "+clients.TransactionLogText+".")
	}
	outcomes[0].Warnings = append(outcomes[0].Warnings, "Running clients are sent to the source when all topics of the link have returned. Groups "+
		"then read the records since their last commit again, which 'hawser link failback' avoids. Restart transactional producers afterwards.")
}

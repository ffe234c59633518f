package clients

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/clients/forward"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/mirroring/connection"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Link has the parts of one link that lead its clients, and that forward their writes.
type Link struct {
	Bootstrap *Bootstrap
	IDs       *IDs
	Census    *Census
	Forwarder *forward.Forwarder

	front   *Front
	id      kafka.TopicID
	remote  *connection.Cluster
	decider *Decider
	// Room for one each: the bootstrap address and the decider look at what is stored.
	bootstrapWakes, deciderWakes chan struct{}
}

// NewLink returns the parts of a link. They do nothing until they are run.
func NewLink(f *Front, id kafka.TopicID, remote *connection.Cluster, forwarder *forward.Forwarder) *Link {
	l := &Link{Forwarder: forwarder, front: f, id: id, remote: remote, bootstrapWakes: make(chan struct{}, 1), deciderWakes: make(chan struct{}, 1)}
	l.Bootstrap = &Bootstrap{Broker: f.broker, Link: id, Listeners: f.env.Listeners, Serve: f.env.Serve}
	l.IDs = &IDs{Broker: f.broker, Link: id, Source: remote.Source}
	l.Census = &Census{Broker: f.broker, Link: id, Courses: &f.courses, Sightings: &f.sightings, Source: l.groupSource,
		GroupPrefix: func() string { return remote.Settings().Offsets.GroupPrefix }}
	l.decider = &Decider{Broker: f.broker, Link: id, Courses: &f.courses, Call: remote.Call, FindTransaction: l.findTransaction}
	return l
}

// Wake makes the parts look at what is stored.
func (l *Link) Wake() {
	wakeup.Send(l.bootstrapWakes)
	wakeup.Send(l.deciderWakes)
}

// OfferBootstrap runs on each broker until ctx ends.
func (l *Link) OfferBootstrap(ctx context.Context) { l.Bootstrap.Run(ctx, l.bootstrapWakes) }

// Decide runs on the broker that coordinates the link until ctx ends.
func (l *Link) Decide(ctx context.Context) { l.decider.Run(ctx, l.deciderWakes) }

// groupSource implements Census.Source.
func (l *Link) groupSource() GroupSource {
	src, err := l.remote.KnownSource()
	if err != nil || l.remote.Health().Problem.Code != "" {
		return nil
	}
	return src
}

// findTransaction implements Decider.FindTransaction.
func (l *Link) findTransaction(ctx context.Context, id string) error {
	src, err := l.remote.KnownSource()
	if err != nil {
		return err
	}
	const transaction = 1
	if _, err = src.Coordinator(ctx, transaction, id); kafka.CodeOf(err) == kafka.CoordinatorNotAvailable {
		return nil
	}
	return err
}

// Checked returns what a check of readiness needs to know about clients.
func (l *Link) Checked(img *meta.Image, link *meta.Link) readiness.Clients {
	set := settings.ClientsOf(link.Configs)
	c := readiness.Clients{Bootstrap: set.Address() != "", Pinned: set.Moves() && set.Target() == config.TargetSource}
	c.Restored = img.Restore.Waits(link.ID)
	if set.SourceIDs() == config.SourceIDsNew {
		c.OwnIDs = WithOwnIDs(img, link.ID)
	}
	if c.Bootstrap {
		c.Problems, c.Listening = l.Bootstrap.Problems(context.Background())
		name, err := ListenerFor(link, l.front.env.Listeners())
		if err != nil {
			c.NoListener = err.Error()
		} else if e := settings.Entrance(link); !e.Shared && e.Named == "" {
			c.Guessed = name
		}
	}
	c.Forwards, c.Unguarded = settings.Forwards(link), l.front.forwardsUnguarded(link)
	c.ReadingAgent = l.remote.Accepted().HasReadingAgent()
	return c
}

// Staying warns that a command which stops mirroring moves only some topics of a link whose clients move with all of them, or that clients cannot follow.
func (f *Front) Staying(img *meta.Image, link *meta.Link, names []string) []mirror.Problem {
	set := settings.ClientsOf(link.Configs)
	if set.Moves() && img.Restore.Waits(link.ID) {
		return []mirror.Problem{{Code: string(mirror.ClientsStay), Text: "Clients are not sent to this cluster: " + meta.RestoreWaits + "."}}
	}
	if !set.Moves() || SideOf(link) != apps.SideSource {
		return nil
	}
	if _, err := ListenerFor(link, f.env.Listeners()); err != nil {
		return []mirror.Problem{{Code: string(mirror.NoBootstrapListener), Text: fmt.Sprintf("The bootstrap address cannot lead clients to this cluster: %v.", err)}}
	}
	if set.Target() != config.TargetAuto {
		return []mirror.Problem{{Code: string(mirror.ClientsStay), Text: fmt.Sprintf("Clients are sent to the source until you run 'hawser link switch %s --to auto'.",
			link.Name)}}
	}
	left := slices.DeleteFunc(stored.Mirrors(img, link.ID), func(m stored.Mirror) bool {
		_, named := slices.BinarySearch(names, m.Topic.Name)
		return named || stored.SideOf(img, m.Rec) != apps.SideSource
	})
	if len(left) == 0 {
		return nil
	}
	return []mirror.Problem{{Code: string(mirror.ClientsStay), Text: fmt.Sprintf("Clients are sent to the source until the other %d mirror topics have moved too, such "+
		"as '%s'. To send them to this cluster before that, run 'hawser link switch %s --to here'.", len(left), left[0].Topic.Name, link.Name)}}
}

// Forwards reports whether the link forwards writes to its source.
func (l *Link) Forwards() bool { return settings.Forwards(l.front.broker.Metadata.Image().Links[l.id]) }

// CheckForwarded corrects what a promotion has found out about the records of a topic that forwards. Its own writes do not count as those of
// other producers, and it has caught up only while no more can begin (rule W1).
func (l *Link) CheckForwarded(ctx context.Context, p *local.Promotion) {
	if len(p.Facts.Written) > 0 {
		p.Facts.Written = l.Forwarder.Written(ctx, p.Mirror)[p.Mirror.Topic.ID]
	}
	if p.Facts.CaughtUp && p.Mirror.Rec.HeldMs == 0 {
		p.Facts.CaughtUp, p.Facts.DataText = false, "writes are still forwarded"
	}
}

// Package connection keeps a link connected to its other cluster. It connects, checks regularly that the right cluster answers, and compares the link
// with the link on the other cluster.
package connection

import (
	"context"
	"errors"
	"reflect"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/reverseconn"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Cluster is the other cluster of one link.
type Cluster struct {
	local    *Local
	id       kafka.TopicID // the link's
	name     string        // the link's
	owner    Owner
	book     *AddressBook
	accepted *reverseconn.Acceptor
	checks   chan struct{} // room for one: check now

	mu        sync.Mutex // guards the fields below
	rec       *meta.Link // the record that set was parsed from
	set       settings.Settings
	err       error         // why the configs cannot be used
	retry     time.Time     // when they are tried again
	src       source.Client // nil while err is set
	contact   fetchplan.Contact
	recovered time.Time // when the link last became healthy again; zero for not since the start
	link      remoteLink
	greeted   source.Client // the connection over which link was read
	foreign   source.Client // the connection over which the other cluster showed that it is not a hawser cluster
	opener    *reverseconn.Opener
	openerErr error // why there is none, although the other cluster needs it
}

// Owner is notified of changes. Its methods must not block.
type Owner interface {
	// Wake is called when the other cluster has described its link.
	Wake()
	// HealthChanged is called when the health of the link has changed.
	HealthChanged()
}

// New makes the other cluster of a link. Configure and Connect connect to it, and Run checks the connection.
func New(local *Local, rec *meta.Link, owner Owner) *Cluster {
	return &Cluster{local: local, id: rec.ID, name: rec.Name, owner: owner, accepted: reverseconn.NewAcceptor(), checks: make(chan struct{}, 1),
		book: &AddressBook{Broker: local.Broker, Link: rec.ID}}
}

// Change is a change of a link's configs.
type Change struct {
	First       bool // there were none before
	Reconnect   bool // Connect must be called
	Before, Now settings.Settings
}

// Configure applies the stored configs and the link's share of the memory. It reports whether they are new. Configs that cannot be used count as
// new after each availability.check.ms, because a file that they name may have arrived.
func (c *Cluster) Configure(rec *meta.Link, memory int64) (Change, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	again := c.err != nil && !c.local.Now().Before(c.retry)
	if rec == nil || rec == c.rec && memory == c.set.Fetch.MemoryMax && !again {
		return Change{}, false
	}
	set, err := settings.Read(rec.Name, settings.All(rec))
	set.Source.Logger, set.Fetch.MemoryMax = c.local.Logger, memory
	// Once the link knows its source cluster, every connection checks that it leads there. So the link connects again when it learns the ID.
	set.Source.ClusterID = rec.RemoteClusterID
	set.AutoCreate.Filters = set.AutoCreate.Filters.Without(stored.Unselected(rec, set.Acknowledged))
	before := c.set
	change := Change{First: c.rec == nil, Before: before, Now: set}
	change.Reconnect = change.First || c.src == nil || err != nil || !reflect.DeepEqual(before.Source, set.Source) ||
		!reflect.DeepEqual(before.Local.Source, set.Local.Source) || before.Local.Listener != set.Local.Listener
	c.rec, c.set, c.err = rec, set, err
	if before.Paused && !set.Paused {
		c.recovered = c.local.Now()
	}
	return change, true
}

// Connect replaces the connection. It returns nil if the configs cannot be used.
func (c *Cluster) Connect() source.Client {
	c.Close()
	c.mu.Lock()
	set, err := c.set, c.err
	c.mu.Unlock()
	var src source.Client
	if err == nil {
		cfg := set.Source
		if set.Connection == protocol.Inbound {
			cfg.Dial = c.accepted.Dial
		} else {
			cfg.Book = c.book
		}
		src, err = c.local.Dial(cfg)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		if c.contact.Problem.Text != err.Error() {
			c.local.Logger.Error("cannot use the link's configs", "link", c.name, "error", err)
		}
		c.err, c.retry = err, c.local.Now().Add(set.Health.Period)
		c.contact = fetchplan.Contact{Reach: fetchplan.Misconfigured, Problem: mirror.Problem{Code: string(mirror.Misconfiguration), Text: err.Error()}}
		return nil
	}
	c.src = src
	if c.contact.Reach == fetchplan.Misconfigured {
		// The configs may be correct now. That is unknown until a check has succeeded.
		c.contact = fetchplan.Contact{LastOK: c.contact.LastOK}
	}
	return src
}

// DialTarget returns another connection, over which the other cluster can be changed. The caller closes it.
func (c *Cluster) DialTarget(set settings.Settings) (source.Target, error) {
	if set.Connection == protocol.Inbound {
		set.Source.Dial = c.accepted.DialWriter
	} else {
		set.Source.Agents = c.accepted
		set.Source.Book = c.book
	}
	return c.local.Dial(set.Source)
}

// Close ends the connection.
func (c *Cluster) Close() {
	c.mu.Lock()
	src, opener := c.src, c.opener
	c.src, c.opener = nil, nil
	c.mu.Unlock()
	opener.Close()
	if src != nil {
		src.Close()
	}
}

// Settings returns the link's configs.
func (c *Cluster) Settings() settings.Settings {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.set
}

// Source returns the present connection, or why there is none.
func (c *Cluster) Source() (source.Client, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.src == nil {
		if c.err != nil {
			return nil, c.err
		}
		return nil, errConnecting
	}
	return c.src, nil
}

var errConnecting = kafka.Errorf(kafka.NetworkException, "the link is connecting")

// AwaitSource is Source for a command that can follow a change of the configs, which replaces the connection. It waits for at most 5 s.
func (c *Cluster) AwaitSource(ctx context.Context) (source.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for {
		src, err := c.Source()
		if !errors.Is(err, errConnecting) || !backoff.Sleep(ctx, 20*time.Millisecond) {
			return src, err
		}
	}
}

// KnownSource is Source once the link knows which cluster it must lead to.
func (c *Cluster) KnownSource() (source.Client, error) {
	src, err := c.Source()
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rec.RemoteClusterID == "" && c.contact.LastOK.IsZero() {
		return nil, kafka.Errorf(kafka.NetworkException, "the link does not know its source cluster yet")
	}
	return src, nil
}

// Connection identifies the present connection. It is nil if there is none.
func (c *Cluster) Connection() any {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.src == nil {
		return nil
	}
	return c.src
}

// Call sends a request with one of the private API keys.
func (c *Cluster) Call(ctx context.Context, ask protocol.Ask) ([]byte, error) {
	src, err := c.Source()
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	remote := c.rec.RemoteClusterID
	c.mu.Unlock()
	return src.Call(ctx, &protocol.Request{Ask: ask, Link: c.id, Caller: c.local.Metadata.Image().Cluster.ID, Callee: remote})
}

// IsForeign reports whether the present source has shown that it is not a hawser cluster. Then it is not asked what only hawser answers.
func (c *Cluster) IsForeign() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.src != nil && c.foreign == c.src
}

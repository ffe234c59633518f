package logins

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/meta"
)

// unusedMax is how long a connection stays open after it was last asked for. It is longer than any step of a push.
const unusedMax = 11 * time.Minute

// metadataGrace keeps a write from waiting for a Metadata request, which can go to a slow broker. It covers the 30 s between the rounds of a partition
// without new records.
const metadataGrace = 30 * time.Second

// Connections has a link's connections for pushes, one for each set of credentials. They are not those that fetch, so a change of credentials or
// a slow target does not disturb mirroring.
type Connections struct {
	Broker *local.Broker
	Link   kafka.TopicID
	Dial   func(settings.Settings) (source.Target, error)

	mu   sync.Mutex // guards the fields below
	list []*connection
	done bool
}

type connection struct {
	source.Target
	configs map[string]string
	cluster string
	used    time.Time
}

// Connect implements Connect.
func (c *Connections) Connect(login Login) (source.Target, error) {
	link := c.Broker.Metadata.Image().Links[c.Link]
	if link == nil || link.RemoteClusterID == "" {
		return nil, kafka.Errorf(kafka.NetworkException, "the link has not reached its other cluster yet")
	}
	configs, err := settings.ForLogin(link, login.Name, login.Configs)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, one := range c.list {
		if one.cluster == link.RemoteClusterID && maps.Equal(one.configs, configs) {
			one.used = c.Broker.Now()
			return one.Target, nil
		}
	}
	return c.dial(link, configs)
}

// dial needs mu. It is a function of its own, because each round of a partition calls Connect on a new stack, which the settings would outgrow.
func (c *Connections) dial(link *meta.Link, configs map[string]string) (source.Target, error) {
	if c.done {
		return nil, kafka.Errorf(kafka.NetworkException, "the link is closing")
	}
	set, err := settings.Read(link.Name, configs)
	if err != nil {
		return nil, fmt.Errorf("use the credentials: %w", err)
	}
	set.Source.Logger, set.Source.ClusterID = c.Broker.Logger, link.RemoteClusterID
	set.Source.SkipsHung = true
	set.Source.MetadataGrace = metadataGrace
	cluster, err := c.Dial(set)
	if err != nil {
		return nil, err
	}
	made := &connection{Target: cluster, configs: configs, cluster: link.RemoteClusterID, used: c.Broker.Now()}
	c.list = append(c.list, made)
	return cluster, nil
}

// CloseUnused closes the connections that nobody has asked for in a long time.
func (c *Connections) CloseUnused() { c.close(false) }

// Close closes all connections for good.
func (c *Connections) Close() { c.close(true) }

func (c *Connections) close(all bool) {
	var closing []*connection
	c.mu.Lock()
	c.done = c.done || all
	c.list = slices.DeleteFunc(c.list, func(one *connection) bool {
		unused := all || c.Broker.Now().Sub(one.used) > unusedMax
		if unused {
			closing = append(closing, one)
		}
		return unused
	})
	c.mu.Unlock()
	for _, one := range closing {
		one.Close()
	}
}

// Package backend answers the requests of the REST API for the whole cluster, by the same rules as the Kafka listener. It
// implements the interfaces of package rest, and asks other brokers about the partitions, groups and links that they have.
package backend

import (
	"context"
	"time"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/broker/damage"
	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/broker/topics"
	"github.com/hawserio/hawser/cluster/moves"
	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/schema"
	"github.com/hawserio/hawser/share"
	"github.com/hawserio/hawser/trend"
)

// Env has the parts of the broker that the back end uses.
type Env struct {
	Version    string
	Values     config.Values // the broker configs at the start
	Router     *routing.Router
	Metadata   *meta.Meta
	Topics     topics.Visible
	Partitions *partition.Owner
	Groups     *group.Coordinator
	Shares     *share.States
	Links      *link.Links
	Mirrors    handler.Mirrors
	Events     *event.Ring
	Damage     *damage.Watcher // nil without a bucket
	Security   *auth.Keeper
	HasACLs    bool
	Configs    Configs
	Schemas    *schema.Decoder // nil without a schema registry
	// ReservedUsers returns the names of the super users, and of the users in sasl.jaas.config.
	ReservedUsers func() map[string]bool
	// HasOtherPassword reports whether sasl.jaas.config has another password for a user.
	HasOtherPassword func(user, password string) bool
	// Samples returns those of this broker's graphs for the day before now, oldest first.
	Samples func(now time.Time) ([]trend.Sample, error)
	// AlterBroker checks and changes the configs of a broker, as a Kafka request does.
	AlterBroker func(ctx context.Context, entity string, validateOnly bool, change func(map[string]string) (map[string]string, error)) error
	// AlterGroup is the same for a group.
	AlterGroup func(ctx context.Context, group string, validateOnly bool, change handler.ConfigChange) error
	// Listener returns the first Kafka listener of this broker, with the address that clients get.
	Listener func() (name, host string, port int32)
	// Mover is nil with embedded storage. HasOther reports whether a broker other than the given one can lead partitions.
	Mover    *moves.Mover
	HasOther func(than int32) bool
}

// Configs stores the configs of topics and brokers.
type Configs interface {
	handler.Configs
	// Update stores the configs of a broker without checking or applying them.
	Update(ctx context.Context, entity string, change func(map[string]string) (map[string]string, error)) error
}

// Backend is the back end of one broker.
type Backend struct {
	Env
	// AllLinks also serves the Kafka listener.
	AllLinks *Links

	// searching and unpacking limit the memory and CPU time that reads of records take from the broker.
	searching, unpacking gate
}

// New starts no goroutines.
func New(env Env) *Backend {
	b := &Backend{Env: env, searching: make(gate, searchesAtOnce), unpacking: make(gate, 1)}
	b.AllLinks = newAllLinks(b)
	return b
}

// The methods that brokers of a cluster call on each other. A name always keeps its meaning.
const (
	callBounds        = "partitions.marks"
	callReadRecords   = "records.read"
	callGroups        = "groups.describe"
	callBrokerConfigs = "broker.configs"
	callAlterBroker   = "broker.alter-configs"
	callEvents        = "events.list"
	callScrub         = "bucket.scrub"
	callSkipLost      = "partition.skip-lost"
	callGraphs        = "trends.draw"
)

// AddTo lets other brokers ask this one about the partitions, groups, links and configs that it has.
func (b *Backend) AddTo(methods peers.Methods) {
	methods[callBounds] = peers.On(b.boundsHere)
	methods[callReadRecords] = peers.On(newRestRecords(b).readHere)
	methods[callGroups] = peers.On(b.groupsHere)
	methods[callBrokerConfigs] = peers.On((&restConfigs{b}).ownConfigs)
	methods[callAlterBroker] = peers.On((&restConfigs{b}).alterOwn)
	methods[callEvents] = peers.On(b.eventsHere)
	methods[callScrub] = peers.On(restScrubs{b}.scrubHere)
	methods[callSkipLost] = peers.On(restScrubs{b}.skipHere)
	methods[callGraphs] = peers.On(b.graphsHere)
	b.AllLinks.addTo(methods)
	for second, name := range secondNames {
		methods[second] = methods[name]
	}
}

// secondNames are the other names by which a broker of the previous release calls some methods during a rolling upgrade.
var secondNames = map[string]string{"records.search": callReadRecords, "links.switch-with-terms": "links.switch",
	"links.switch-false-alarm": "links.switch", "links.repair-with-choices": "links.repair"}

// Serve returns deps with the resources of the cluster.
func (b *Backend) Serve(deps rest.Deps) rest.Deps {
	deps.Cluster = &restCluster{b}
	deps.Links = b.AllLinks
	deps.Topics = &restTopics{b}
	deps.DeletedTopics = restDeleted{b.Topics.Topics}
	deps.Records = newRestRecords(b)
	deps.Groups = &restGroups{b}
	deps.Configs = &restConfigs{b}
	deps.Users = &restUsers{b}
	deps.Quotas = &restQuotas{b}
	deps.ACLs = b.restACLs()
	deps.Timeline = restTimeline{b}
	if b.Damage != nil {
		deps.Scrubs = restScrubs{b}
	}
	deps.Trends = restTrends{b}
	return deps
}

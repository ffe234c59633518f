package source

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// GroupSupport implements Target.
func (c *Cluster) GroupSupport(ctx context.Context) (offsetplan.GroupSupport, error) {
	s, writes, err := c.groupSupport(ctx)
	if err != nil || !writes {
		return s, err
	}
	denied, err := c.Denied(ctx)
	s.Exact = !slices.Contains(denied, kmsg.ACLOperationClusterAction.String())
	return s, err
}

// groupSupport leaves out Exact. writes says that the cluster has the request for it.
func (c *Cluster) groupSupport(ctx context.Context) (s offsetplan.GroupSupport, writes bool, _ error) {
	resp, err := c.askAny(ctx, versionsRequest)
	keys, err := offeredIn(resp, err)
	if err != nil {
		return s, false, err
	}
	offers := func(key kmsg.Key, version int16) bool {
		return slices.ContainsFunc(keys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key.Int16() && k.MaxVersion >= version })
	}
	// Kafka 4.1 lists the requests of both kinds also if it has not enabled them.
	enabled := func(kind string) bool {
		return len(c.Listed(kind)) > 0 || slices.ContainsFunc(resp.(*kmsg.ApiVersionsResponse).FinalizedFeatures,
			func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
				return f.Name == kind+".version" && f.MaxVersionLevel > 0
			})
	}
	s.ListsConfigs = offers(kmsg.ListConfigResources, 1)
	s.Configs = s.ListsConfigs || offers(kmsg.ConsumerGroupHeartbeat, 1) // Kafka 4.0
	s.Shares = offers(kmsg.AlterShareGroupOffsets, 0) && enabled(ShareKind)
	s.Streams = offers(kmsg.StreamsGroupHeartbeat, 0) && enabled(StreamsKind)
	return s, s.Shares && offers(kmsg.WriteShareGroupState, 0), nil
}

// configResources lists the names that have configs of a type. It needs Kafka 4.1, and DESCRIBE_CONFIGS on the cluster.
func (c *Cluster) configResources(ctx context.Context, kind kmsg.ConfigResourceType) (names []string, _ error) {
	resp, err := c.askAny(ctx, func() kmsg.Request { return &kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{int8(kind)}} })
	if err != nil {
		return nil, err
	}
	answer := resp.(*kmsg.ListConfigResourcesResponse)
	for _, r := range answer.ConfigResources {
		names = append(names, r.Name)
	}
	return names, answered(answer.ErrorCode, "the list of its configs")
}

// AllGroupConfigs returns the configs of the groups that match: of these, and of all that have some. If the cluster does not list those, it
// asks for the groups that Groups has found. The result is empty before Kafka 4.0.
func (c *Cluster) AllGroupConfigs(ctx context.Context, groups []string, matches func(string) bool) (map[string]TopicConfigs, error) {
	support, _, err := c.groupSupport(ctx)
	if err != nil || !support.Configs {
		return nil, err
	}
	more := append(c.Listed(offsetKinds...), c.Listed(ShareKind)...)
	if support.ListsConfigs {
		if configured, err := c.configResources(ctx, kmsg.ConfigResourceTypeGroupConfig); err == nil {
			more = configured
		}
	}
	all := slices.DeleteFunc(slices.Concat(groups, more), func(name string) bool { return name == "" || !matches(name) })
	return c.GroupConfigs(ctx, slices.Compact(slices.Sorted(slices.Values(all))))
}

// GroupConfigs implements Target.
func (c *Cluster) GroupConfigs(ctx context.Context, groups []string) (map[string]TopicConfigs, error) {
	return c.configsOf(ctx, kmsg.ConfigResourceTypeGroupConfig, groups, nil)
}

// ConfigureGroups implements Target.
func (c *Cluster) ConfigureGroups(ctx context.Context, configs map[string]map[string]*string, validateOnly bool) (map[string]error, error) {
	return c.configureAll(ctx, kmsg.ConfigResourceTypeGroupConfig, configs, validateOnly)
}

// resourceNoun names a topic or a group in an error.
func resourceNoun(kind kmsg.ConfigResourceType) string {
	if kind == kmsg.ConfigResourceTypeGroupConfig {
		return "group"
	}
	return "topic"
}

// Unsupported is what a cluster has enabled that hawser does not have.
type Unsupported struct {
	TwoPhaseCommit, DelegationTokens bool
	Subscriptions                    []string // for the metrics of clients
}

// Unsupported gets the result of BrokerConfigs. It does not list delegation tokens, because that response has their secrets.
func (c *Cluster) Unsupported(ctx context.Context, configs config.Described) (u Unsupported, _ error) {
	u.TwoPhaseCommit = configs["transaction.two.phase.commit.enable"].Value == "true"
	u.DelegationTokens = configs["delegation.token.secret.key"].Set || configs["delegation.token.master.key"].Set
	support, _, err := c.groupSupport(ctx)
	if err == nil && support.ListsConfigs {
		u.Subscriptions, err = c.configResources(ctx, kmsg.ConfigResourceTypeClientMetrics)
	}
	return u, err
}

// noteListed remembers the groups of a listing. One that is incomplete removes none.
func (c *Cluster) noteListed(byKind map[string][]string, complete bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.kinds
	c.listed = complete
	if complete || c.kinds == nil {
		c.kinds = map[string]string{}
	}
	for kind, groups := range byKind {
		for _, name := range groups {
			c.kinds[name] = kind
		}
	}
	for name := range before {
		if _, is := c.kinds[name]; !is && c.router != nil {
			c.router.gone++
		}
	}
}

// Unlisted reports whether the last listing was complete, and lacked a group. It sends no request.
func (c *Cluster) Unlisted(group string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, is := c.kinds[group]
	return c.listed && !is
}

// Listed returns the groups with these protocol types that Groups has last found, sorted. It sends no request.
func (c *Cluster) Listed(kinds ...string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.kinds)), func(name string) bool { return !slices.Contains(kinds, c.kinds[name]) })
}

// KindOf returns the protocol type that a group had in that listing.
func (c *Cluster) KindOf(group string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.kinds[group]
}

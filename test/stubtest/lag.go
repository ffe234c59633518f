package stubtest

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
)

// snapshot is the metadata of a broker that is behind.
type snapshot struct {
	configs map[string]map[string]string // those that are set, by topic
	acls    []aclplan.ACL
	quotas  aclplan.Quotas
}

// Lag lets the broker describe topic configs, ACLs and quotas as they are now, until CatchUp. It stays in the cluster.
func (b *Broker) Lag() {
	c := b.cluster
	defer c.lock()()
	b.behind = &snapshot{configs: map[string]map[string]string{}, acls: slices.Clone(c.acls), quotas: maps.Clone(c.quotas)}
	for name, t := range c.topics {
		b.behind.configs[name] = merged(t.set)
	}
}

// CatchUp ends Lag.
func (b *Broker) CatchUp() { b.cluster.change(func() { b.behind = nil }) }

// known returns the ACLs and quotas that the broker of a connection knows.
func (c *connection) known() snapshot {
	if c.broker.behind != nil {
		return *c.broker.behind
	}
	return snapshot{acls: c.acls, quotas: c.quotas}
}

package source

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
)

// AddressBook remembers the brokers of a cluster for later clients, whose bootstrap servers may be retired by then. Its methods must not block.
type AddressBook interface {
	Addresses(route string) []string
	// Retired reports whether a bootstrap server was a broker of the cluster, and has left it.
	Retired(route, address string) bool
	Note(route string, brokers Advertised)
}

// Advertised has sorted addresses from the metadata of the expected cluster.
type Advertised struct {
	Some      []string
	Bootstrap []string // all that are bootstrap servers
}

// route identifies the configs that decide which servers get the credentials. Kafka tells its cluster ID only after the login. So a server that
// was reached with other configs must not choose the addresses.
func (cfg Config) route() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", cfg.Bootstrap, cfg.Map, cfg.Security.Protocol))
	return fmt.Sprintf("%x", sum[:16])
}

func (c *Cluster) remembered() []string {
	if c.cfg.Book == nil {
		return nil
	}
	return c.cfg.Book.Addresses(c.bookKey)
}

func (c *Cluster) remember(brokers map[int32]string) {
	const addressesMax, addressBytes = 8, 300
	if c.cfg.Book == nil || c.cfg.ClusterID == "" {
		return
	}
	list := slices.DeleteFunc(slices.Sorted(maps.Values(brokers)), func(address string) bool { return len(address) > addressBytes })
	bootstrap := slices.DeleteFunc(slices.Clone(list), func(address string) bool { return !slices.Contains(c.cfg.Bootstrap, address) })
	c.cfg.Book.Note(c.bookKey, Advertised{Some: list[:min(len(list), addressesMax)], Bootstrap: bootstrap})
}

// retired reports whether an address must get no login, because another cluster may have it now.
func (c *Cluster) retired(address string) bool {
	if c.cfg.Book == nil || !c.cfg.Book.Retired(c.bookKey, address) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return !slices.Contains(slices.Collect(maps.Values(c.brokers)), address)
}

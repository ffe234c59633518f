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
	// Note gets some of the brokers that the expected cluster has advertised, sorted.
	Note(route string, addresses []string)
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
	if slices.ContainsFunc(list, func(address string) bool { return !slices.Contains(c.cfg.Bootstrap, address) }) {
		c.cfg.Book.Note(c.bookKey, list[:min(len(list), addressesMax)])
	} else {
		c.cfg.Book.Note(c.bookKey, nil)
	}
}

package stubtest

import (
	"net/netip"
	"strings"

	"github.com/hawserio/hawser/kafka"
)

// Before44 makes the cluster one that stores a network as the host of an ACL, but matches no client with it.
func (c *Cluster) Before44() { c.SetBrokerConfig("metadata.version", "27") }

func (c *Cluster) matchesNetworks() bool { return c.number("metadata.version") >= 32 }

// isClientHost reports whether the host of an ACL applies to the clients, which all connect from loopback.
func (c *Cluster) isClientHost(host string) bool {
	const client = "127.0.0.1"
	if host == "*" || host == client {
		return true
	}
	network, err := netip.ParsePrefix(host)
	return err == nil && c.matchesNetworks() && network.Contains(netip.MustParseAddr(client))
}

func (c *Cluster) checkHost(host string) kafka.ErrorCode {
	_, err := netip.ParsePrefix(host)
	return when(c.matchesNetworks() && strings.Contains(host, "/") && err != nil, kafka.InvalidRequest)
}

package settings

import (
	"strings"

	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// KeyRemoteName is the config with the name of the other cluster.
const KeyRemoteName = "remote.cluster.name"

// SourceOf returns the other cluster of a link as people know it.
func SourceOf(link *meta.Link) api.LinkCluster {
	c := ClientsOf(link.Configs)
	servers := c.ClientServers()
	if len(servers) == 0 && ConnectionOf(link.Configs) == protocol.Outbound {
		servers = c.r.list(KeyBootstrap)
	}
	for i, address := range servers {
		if _, bare, is := strings.Cut(address, "://"); is {
			servers[i] = bare
		}
	}
	return api.LinkCluster{Name: strings.TrimSpace(link.Configs[KeyRemoteName]), Address: strings.Join(servers, ","), ID: link.RemoteClusterID}
}

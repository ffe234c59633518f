package api

import (
	"cmp"
	"strings"
)

// LinkClusters names both clusters of a link. Source is the other cluster, whichever role it has now.
type LinkClusters struct {
	Here   LinkCluster `json:"here"`
	Source LinkCluster `json:"source"`
	// Target is where a migration moves its topics, and TargetLink the link that leads there. Both are empty if that is this cluster.
	Target     LinkCluster `json:"target,omitzero"`
	TargetLink string      `json:"target_link,omitempty"`
	// TargetIsStandby says that the link keeps its target as the standby of its source.
	TargetIsStandby bool `json:"target_is_standby,omitempty"`
	// Reversed says that the link mirrors the Kafka that the user has typed as its standby. Source is then that Kafka, and Target the typed source.
	Reversed bool `json:"reversed,omitempty"`
}

// LinkCluster is a cluster as people know it. A field is empty if it is not set, or unknown.
type LinkCluster struct {
	Name string `json:"name,omitempty"`
	// Address is bootstrap.servers for the applications of that cluster.
	Address string `json:"address,omitempty"`
	ID      string `json:"cluster_id,omitempty"`
}

// Label returns the name, or else the first address. A source that opens the connections can have only its ID.
func (c LinkCluster) Label() string {
	first, _, _ := strings.Cut(c.Address, ",")
	return cmp.Or(c.Name, first, c.ID)
}

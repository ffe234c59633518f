package rest

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/rest/api"
)

// The values of Group.Type besides those of consumer groups. All paths below that of a consumer group work for these too.
const (
	ShareGroup   = "share"
	StreamsGroup = "streams"
)

// visibleGroups returns the groups that the caller may DESCRIBE, by ID, and which ones are unknown.
func (c *call) visibleGroups(wanted func(Group) bool) (groups []Group, missing string, _ error) {
	groups, err := c.Groups.Groups(c.r.Context())
	missing, err = incomplete(err)
	groups = slices.SortedFunc(slices.Values(groups), func(a, b Group) int { return cmp.Compare(a.ID, b.ID) })
	return slices.DeleteFunc(groups, func(g Group) bool { return !wanted(g) || !c.allowed(Describe, groupResource(g.ID)) }), missing, err
}

// shareGroupJSON is an entry in the list of share groups.
type shareGroupJSON struct {
	Kind           string       `json:"kind"`
	Metadata       api.Metadata `json:"metadata"`
	ClusterID      string       `json:"cluster_id"`
	ID             string       `json:"share_group_id"`
	State          string       `json:"state"`
	Coordinator    api.Related  `json:"coordinator"`
	Consumers      api.Related  `json:"consumers"`
	ConsumerCount  int          `json:"consumer_count"`
	PartitionCount int          `json:"partition_count"` // that are assigned
}

func listShareGroups(c *call) error {
	groups, missing, err := c.visibleGroups(func(g Group) bool { return g.Type == ShareGroup })
	if err != nil {
		return err
	}
	var out []shareGroupJSON
	for _, g := range groups {
		assigned := map[Owned]bool{}
		for _, m := range g.Members {
			for _, o := range c.assigned(m) {
				assigned[o] = true
			}
		}
		as := c.groupJSON(g)
		out = append(out, shareGroupJSON{"KafkaShareGroup", as.Metadata, as.ClusterID, g.ID, as.State, as.Coordinator, as.Consumers, len(g.Members),
			len(assigned)})
	}
	return listPart(c, api.KindShareGroupList, c.self("share-groups"), out, missing)
}

// streamsGroupJSON is an entry in the list of streams groups.
type streamsGroupJSON struct {
	Kind        string       `json:"kind"`
	Metadata    api.Metadata `json:"metadata"`
	ClusterID   string       `json:"cluster_id"`
	ID          string       `json:"group_id"`
	State       string       `json:"state"`
	Members     api.Related  `json:"members"`
	MemberCount int          `json:"member_count"`
}

func listStreamsGroups(c *call) error {
	groups, missing, err := c.visibleGroups(func(g Group) bool { return g.Type == StreamsGroup })
	if err != nil {
		return err
	}
	var out []streamsGroupJSON
	for _, g := range groups {
		as := c.groupJSON(g)
		out = append(out, streamsGroupJSON{"KafkaStreamsGroup", as.Metadata, as.ClusterID, g.ID, as.State, as.Consumers, len(g.Members)})
	}
	return listPart(c, api.KindStreamsGroupList, c.self("streams-groups"), out, missing)
}

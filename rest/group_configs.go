package rest

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/rest/api"
)

func listGroupConfigs(c *call) error {
	group := c.groupID()
	configs := c.Configs.GroupConfigs(group)
	slices.SortFunc(configs, func(a, b TopicConfig) int { return cmp.Compare(a.Name, b.Name) })
	var out []api.GroupConfig
	for _, cfg := range configs {
		one := api.GroupConfig{
			Kind: api.KindGroupConfig, Metadata: c.metadata(c.groupSelf(group, "configs"), "/consumer-group="+group+"/config="+cfg.Name),
			ClusterID: c.Cluster.ID(), ConsumerGroupID: group, Name: cfg.Name, Value: cfg.Value, IsDefault: cfg.Default, Source: "DYNAMIC_GROUP_CONFIG",
		}
		if cfg.Default {
			one.Source = api.SourceDefault
		}
		out = append(out, one)
	}
	return list(c, api.KindGroupConfigList, c.groupSelf(group, "configs"), out)
}

func alterGroupConfigs(c *call) error {
	changes, validateOnly, err := c.alterRequest()
	if err != nil {
		return err
	}
	c.audited.noteValues(config.Group, changes)
	if err := c.Configs.AlterGroupConfigs(c.r.Context(), c.groupID(), changes, validateOnly); err != nil {
		return err
	}
	return c.noContent()
}

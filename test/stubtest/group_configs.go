package stubtest

import "maps"

// GroupConfigs returns the configs that are set for a group.
func (c *Cluster) GroupConfigs(group string) (set map[string]string) {
	c.change(func() { set = maps.Clone(c.groupConfigs[group]) })
	return set
}

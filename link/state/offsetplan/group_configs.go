package offsetplan

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/config"
)

// GroupConfigs has the configs that are set for a group. An empty value counts as not set.
type GroupConfigs struct {
	Here, There map[string]string
	// Common has the values that both clusters last had. It tells which of them has changed a config since.
	Common map[string]string
}

func (g GroupConfigs) names() []string {
	all := slices.Concat(slices.Collect(maps.Keys(g.Here)), slices.Collect(maps.Keys(g.There)), slices.Collect(maps.Keys(g.Common)))
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

func setConfig(configs map[string]string, name, value string) {
	if value == "" {
		delete(configs, name)
	} else {
		configs[name] = value
	}
}

func cloneConfigs(configs map[string]string) map[string]string {
	clone := make(map[string]string, len(configs))
	maps.Copy(clone, configs)
	return clone
}

// acceptsGroupConfig reports whether hawser knows a config and its value. The source has checked that its values fit together.
func acceptsGroupConfig(name, value string) bool {
	one := map[string]string{name: value}
	return value == "" || config.Group.CheckChange(one, config.Group.Values(one), config.Group.Values(one)) == nil
}

// SyncGroupConfigs returns the configs of a group after a sync. A value that was set on this cluster stays. One that was removed here is copied
// again, except in an outage, when applications work here.
func SyncGroupConfigs(g GroupConfigs, outage bool) GroupConfigs {
	next := GroupConfigs{Here: cloneConfigs(g.Here), There: g.There, Common: cloneConfigs(g.Common)}
	for _, name := range g.names() {
		here, there := g.Here[name], g.There[name]
		if here == there || (here == g.Common[name] || here == "" && !outage) && acceptsGroupConfig(name, there) {
			setConfig(next.Here, name, there)
			setConfig(next.Common, name, there)
		}
	}
	return next
}

// Differing names the configs whose values differ between the clusters.
func (g GroupConfigs) Differing() []string {
	return slices.DeleteFunc(g.names(), func(name string) bool { return g.Here[name] == g.There[name] })
}

// CarryGroupConfigs returns what a failback or push changes on the target. A nil value removes the config. conflicts have changed on both
// clusters, and the target keeps them. A target without any config for the group may have been built again, so it gets all.
func CarryGroupConfigs(g GroupConfigs) (changes map[string]*string, conflicts []string) {
	changes = map[string]*string{}
	for _, name := range g.Differing() {
		switch here, common := g.Here[name], g.Common[name]; {
		case g.There[name] != common && len(g.There) > 0:
			if here != common {
				conflicts = append(conflicts, name)
			}
		case here == "":
			changes[name] = nil
		default:
			changes[name] = &here
		}
	}
	return changes, conflicts
}

// Carried returns Common after the target has got these changes.
func (g GroupConfigs) Carried(changes map[string]*string) map[string]string {
	common := cloneConfigs(g.Common)
	for _, name := range g.names() {
		if _, changed := changes[name]; changed || g.Here[name] == g.There[name] {
			setConfig(common, name, g.Here[name])
		}
	}
	return common
}

// GroupSupport is what a cluster offers of the groups of Kafka 4.
type GroupSupport struct {
	Configs, ListsConfigs bool // group configs, and the list of the groups that have some
	Shares, Streams       bool
	// Exact says that the principal may write the state of a share group as a broker does, which ShareWindow does not limit.
	Exact bool
}

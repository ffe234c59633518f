package stored

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/meta"
)

// groupEntity begins the keys of groups in meta.Image.Configs.
const groupEntity = "group:"

// commonEntity begins the keys of what groups had in common with another cluster. They outlive a link, as the record of an outage does.
func commonEntity(cluster string) string { return "group-common:" + url.PathEscape(cluster) + ":" }

// GroupConfigs returns the configs of a group of this cluster, to be compared with those that it has on another one.
func GroupConfigs(img *meta.Image, cluster, group string, there map[string]string) offsetplan.GroupConfigs {
	name := url.PathEscape(group)
	return offsetplan.GroupConfigs{Here: img.Configs[groupEntity+name], There: there, Common: img.Configs[commonEntity(cluster)+name]}
}

// PutGroupConfigs returns the changes, at most two, that store Here and Common.
func PutGroupConfigs(img *meta.Image, cluster, group string, g offsetplan.GroupConfigs) (changes []meta.Change) {
	name := url.PathEscape(group)
	if !maps.Equal(img.Configs[groupEntity+name], g.Here) {
		changes = append(changes, meta.PutConfigs(groupEntity+name, g.Here))
	}
	if !maps.Equal(img.Configs[commonEntity(cluster)+name], g.Common) {
		changes = append(changes, meta.PutConfigs(commonEntity(cluster)+name, g.Common))
	}
	return changes
}

// ConfiguredGroups lists the groups that have configs here, or had some in common with another cluster.
func ConfiguredGroups(img *meta.Image, cluster string) (groups []string) {
	for entity := range img.Configs {
		for _, prefix := range []string{groupEntity, commonEntity(cluster)} {
			if escaped, is := strings.CutPrefix(entity, prefix); is {
				if name, err := url.PathUnescape(escaped); err == nil {
					groups = append(groups, name)
				}
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(groups)))
}

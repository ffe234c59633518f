package outage

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// DeletedGroups returns the synced groups that had offsets on a topic at its failover, and have none on this cluster now. They have their names
// on the source, and their offsets of that time by partition. uses has all groups of this cluster.
func DeletedGroups(img *meta.Image, m stored.Mirror, uses map[string]offsetplan.GroupUse) map[string]map[int32]kafka.Offset {
	stop := stored.AtStop(img, m.Rec)
	if stop == nil || m.Rec.Rewind != nil && m.Rec.Rewind.AsOfMs != 0 { // a failover to an earlier time removes the newer groups itself
		return nil
	}
	set, deleted := settings.OffsetsOf(img.Links[m.Rec.Link]), map[string]map[int32]kafka.Offset{}
	for group, offsets := range stop.Groups {
		name, hasPrefix := strings.CutPrefix(group, set.GroupPrefix)
		isSynced := hasPrefix && set.Wanted() && set.Filters.MatchLocal(name)
		if isSynced && !slices.Contains(uses[group].Topics, m.Topic.Name) && !slices.Contains(stop.Forgotten, group) {
			deleted[name] = offsets
		}
	}
	return deleted
}

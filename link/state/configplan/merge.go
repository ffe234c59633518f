package configplan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/internal/plant"
)

// A failback compares three states: then, when mirroring stopped; here; and there, on the source. It carries what has changed here.

// ConfigStates has the configs of a topic.
type ConfigStates struct {
	Then, Here map[string]string // those that are set on this cluster. Then is nil if it is unknown
	There      map[string]string // effective values, without the temporary ones of the failback
	Include    []string          // topic.config.sync.include
	// Own says that the source's values are what a recovery undoes, or belong to another topic.
	Own bool
}

// keepMore are the configs whose higher values keep or accept more records. -1 is the highest.
var keepMore = []string{RetentionMs, RetentionBytes, "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms", MaxMessageBytes}

// MergeConfigs returns the configs to set on the source, and says which others differ. If both sides have changed a config, or may have, the
// value wins that loses no record.
func MergeConfigs(s ConfigStates) (carry map[string]string, notes []string) {
	carry = CarriedConfigs(s.There, s.Here, s.Include)
	added := Added(s.Include)
	for _, name := range slices.Sorted(maps.Keys(carry)) {
		here, known := s.Here[name], s.Then != nil && !s.Own
		there, _ := EffectiveValue(s.There, name)
		switch {
		case slices.Contains(added, name): // a mirror topic can override it, so only a change since the stop returns
			if s.Then == nil || here == s.Then[name] {
				delete(carry, name)
			}
		case known && there == s.Then[name]:
		case known && here == s.Then[name] && !plant.On("source-config-reverted"):
			delete(carry, name)
			notes = append(notes, fmt.Sprintf("The source has changed %s from %s to %s, and keeps that.", name, here, there))
		default:
			if !winsConflict(name, here, there, s.Own) {
				delete(carry, name)
			}
			notes = append(notes, fmt.Sprintf("Conflict: %s is %s on this cluster, and %s on the source. It will be %s. For another value, set it on both "+
				"clusters.", name, here, there, cmp.Or(carry[name], there)))
		}
	}
	if left := s.leftBehind(); len(left) > 0 {
		notes = append(notes, "These configs were removed on this cluster, or changed but are not synced, so the source keeps its values: "+
			strings.Join(left, ", ")+".")
	}
	return carry, notes
}

func winsConflict(name, here, there string, own bool) bool {
	if !slices.Contains(keepMore, name) {
		return own || name == CleanupPolicy && here == "compact" // retention would remove live keys
	}
	ours, _ := strconv.ParseInt(here, 10, 64) // both clusters have checked their values
	theirs, _ := strconv.ParseInt(there, 10, 64)
	return theirs >= 0 && (ours < 0 || ours > theirs)
}

func (s ConfigStates) leftBehind() (names []string) {
	synced := Synced(s.Include)
	for _, name := range slices.Sorted(maps.Keys(s.There)) {
		here, set := s.Here[name]
		if s.Then != nil && here != s.Then[name] && here != s.There[name] && (!set || !slices.Contains(synced, name)) {
			names = append(names, name)
		}
	}
	return names
}

// CarriedConfigs returns the configs that are set on this cluster's topic and that the link syncs, where the target has other values. effective
// is nil for a topic that does not exist yet.
func CarriedConfigs(effective, own map[string]string, include []string) map[string]string {
	carried := map[string]string{}
	for _, name := range slices.Concat(Synced(include), Added(include)) {
		value, set := own[name]
		theirs, _ := EffectiveValue(effective, name)
		if _, known := effective[name]; set && (effective == nil || known && theirs != value) {
			carried[name] = value
		}
	}
	return carried
}

package promoteplan

import (
	"maps"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
)

// LaterStart is a mirror partition that lacks the source's offsets from There to Here, exclusive.
type LaterStart struct {
	Partition   int32        `json:",omitempty"`
	There, Here kafka.Offset `json:",omitempty"`
	// OnTarget says that Here is the log start of the link's target, and AtSeam that this cluster has begun to mirror there.
	OnTarget, AtSeam bool `json:",omitempty"`
	// Before says that the target is a standby, and had deleted those records before the link continued its topic.
	Before bool `json:",omitempty"`
}

// Inherited returns the synced configs that are not set on a source topic, with their values here.
func Inherited(include []string, setThere, here map[string]string) map[string]string {
	inherited := map[string]string{}
	_, hasOlder := setThere[configplan.TimestampDifference]
	for _, name := range configplan.Synced(include) {
		_, isSet := setThere[name]
		byOlder := hasOlder && (name == configplan.TimestampBefore || name == configplan.TimestampAfter)
		if value, has := here[name]; has && !isSet && !byOlder {
			inherited[name] = value
		}
	}
	return inherited
}

// Inherit returns the configs of a topic without those that it has inherited on the source, and would inherit with the same value here. As
// overrides, they would keep the topic from following a later change of the default. A policy that compacts stays, because repairs and pushes
// recognize a table by it.
func Inherit(set, inherited map[string]string, defaultOf func(name string) string) map[string]string {
	set = maps.Clone(set)
	maps.DeleteFunc(set, func(name, value string) bool {
		there, is := inherited[name]
		isTable := name == configplan.CleanupPolicy && configplan.Compacts(value)
		bothInherit := is && value == there && value == defaultOf(name)
		return bothInherit && !isTable
	})
	return set
}

// Arrived reports whether a group would continue in a mirror partition where it is on the source. start is the log start here.
func Arrived(there, here, start kafka.Offset) bool {
	raisedToStart := there < here && here <= start
	return there < 0 || here == there || raisedToStart
}

package configplan

import (
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
)

// Portable returns the topic configs that mean the same on every cluster, sorted. The caller must not change the list.
func Portable() []string { return portable }

var portable = func() (names []string) {
	// Kafka 4 refuses the first three. The last one reserves disk space for each partition.
	left := []string{TimestampDifference, "message.downconversion.enable", "message.format.version", "preallocate"}
	for _, key := range config.Topic.Keys() {
		if !key.Internal && !never(key.Name) && !slices.Contains(left, key.Name) {
			names = append(names, key.Name)
		}
	}
	slices.Sort(names)
	return names
}()

// Added returns the configs that * adds to topic.config.sync.include. Unlike the others, they are synced only where they are set on the source
// topic, and a mirror topic can override them. Retention is never among them, so that a list without it still gives a topic its own.
func Added(include []string) []string {
	if !slices.ContainsFunc(include, func(name string) bool { return strings.TrimSpace(name) == config.AllTopicConfigs }) {
		return nil
	}
	others := slices.Concat(Synced(include), config.DefaultSynced())
	return slices.DeleteFunc(slices.Clone(Portable()), func(name string) bool { return slices.Contains(others, name) })
}

// AddedConfigs is the configs that are set on a mirror topic. Of the added ones, Copied has the values that the link has written, and Overrides
// those of users.
type AddedConfigs struct{ Set, Copied, Overrides map[string]string }

// FollowAdded returns the configs of a mirror topic after a sync of the added ones. there has those that are set on the source topic. A value
// that both topics have counts as copied, as after a failback, unless it was an override before. So an override outlasts each change of the source.
func FollowAdded(names []string, there map[string]string, now AddedConfigs, check func(name, value string) error) AddedConfigs {
	next := AddedConfigs{Set: maps.Collect(maps.All(now.Set))}
	for name, value := range now.Overrides {
		if !slices.Contains(names, name) {
			next.Overrides = WithValue(next.Overrides, name, value)
		}
	}
	for _, name := range names {
		have, has := now.Set[name]
		_, isSet := there[name]
		value, _ := EffectiveValue(there, name)
		switch {
		case has && (now.Overrides[name] == have || now.Copied[name] != have && value != have):
			next.Overrides = WithValue(next.Overrides, name, have)
		case isSet && check(name, value) == nil:
			next.Set[name] = value
			next.Copied = WithValue(next.Copied, name, value)
		default:
			delete(next.Set, name)
		}
	}
	return next
}

// WithValue sets one config in values, which can be nil, and returns the map.
func WithValue(values map[string]string, name, value string) map[string]string {
	if values == nil {
		values = map[string]string{}
	}
	values[name] = value
	return values
}

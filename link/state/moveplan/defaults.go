package moveplan

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// The defaults of a move's target are the choice of its owner (rule F24).

// TopicDefaults returns the values that topics inherit from brokers with these configs.
func TopicDefaults(brokers config.Described) map[string]string {
	shown := map[string]string{}
	for name, one := range brokers {
		if one.Value != "" {
			shown[name] = one.Value
		}
	}
	return config.TopicDefaults(shown)
}

// isWeaker reports whether a config is about replication, and loses records more easily with one value than with another.
func isWeaker(name, value, than string) bool {
	if name == configplan.UncleanElection {
		return configplan.SameValue(value, "true") && configplan.SameValue(than, "false")
	}
	return name == configplan.MinInSync && configplan.Exceeds(map[string]string{name: than}, map[string]string{name: value}, name)
}

// safeValue returns what a topic gets for a value that it has only inherited. It stays below the target's default only as far as it must, to accept
// writes while one of its replicas restarts.
func safeValue(name, inherited, fallback string, replicas int16) string {
	if !isWeaker(name, inherited, fallback) {
		return inherited
	}
	switch most := strconv.Itoa(max(int(replicas)-1, 1)); {
	case !isWeaker(name, most, fallback):
		return fallback
	case isWeaker(name, most, inherited):
		return inherited
	default:
		return most
	}
}

// Weakened lists the inherited values about replication that are set on a moved topic, although it could have the target's safer default.
func (o OriginalConfigs) Weakened(there pushplan.Target, defaults map[string]string) (names []string) {
	for _, name := range []string{configplan.MinInSync, configplan.UncleanElection} {
		now := there.Set[name]
		isInherited := o.Set[name] == "" && configplan.SameValue(now, o.Values[name])
		if isInherited && isWeaker(name, now, defaults[name]) && safeValue(name, now, defaults[name], there.Replicas) == defaults[name] {
			names = append(names, name)
		}
	}
	return names
}

// Differences has a sentence for each way in which a topic ends unlike its original.
func (o OriginalConfigs) Differences(ends pushplan.Target) (texts []string) {
	var others []string
	for _, name := range slices.Sorted(maps.Keys(o.Values)) {
		if value, known := configplan.EffectiveValue(ends.Configs, name); known && !configplan.SameValue(value, o.Values[name]) {
			others = append(others, fmt.Sprintf("%s=%s (source: %s)", name, value, o.Values[name]))
		}
	}
	if len(others) > 0 {
		texts = append(texts, "It ends with "+strings.Join(others, ", ")+".")
	}
	if unknown := append(o.Unknown(ends), o.Left...); len(unknown) > 0 {
		texts = append(texts, "It does not get "+strings.Join(unknown, ", ")+".")
	}
	return texts
}

// Weakens says why a topic ends less safe than it has begun on the target, if it does.
func (o OriginalConfigs) Weakens(begins, ends pushplan.Target) string {
	value, fallback := ends.Configs[configplan.MinInSync], begins.Configs[configplan.MinInSync]
	if o.Set[configplan.MinInSync] != "" || !isWeaker(configplan.MinInSync, value, fallback) {
		return ""
	}
	return fmt.Sprintf("It gets %s=%s. With the target's default of %s and a replication factor of %d, each restart would stop its producers.",
		configplan.MinInSync, value, fallback, ends.Replicas)
}

// Deleting lists the configs by which a topic with these values removes records that the original keeps.
func (o OriginalConfigs) Deleting(values map[string]string) (names []string) {
	here, knowsHere := o.Values[configplan.CleanupPolicy]
	there, knowsThere := values[configplan.CleanupPolicy]
	if !knowsHere || !knowsThere {
		return nil
	}
	if Expires(values) && !deletes(here) || configplan.Compacts(there) && !configplan.Compacts(here) {
		names, there = append(names, configplan.CleanupPolicy), here // the limits count as they will after its correction
	}
	var limits []string
	if configplan.Compacts(here) && configplan.Compacts(there) {
		limits = append(limits, "delete.retention.ms", "min.compaction.lag.ms")
	}
	if deletes(here) && deletes(there) {
		limits = append(limits, configplan.RetentionBytes, configplan.RetentionMs)
	}
	return append(names, slices.DeleteFunc(limits, func(name string) bool { return !configplan.Exceeds(o.Values, values, name) })...)
}

func deletes(policy string) bool { return strings.Contains(policy, "delete") }

// DeletingDefaults is Deleting for a topic to which a tool has applied the definition of its original.
func (o OriginalConfigs) DeletingDefaults(defaults map[string]string) []string {
	values := maps.Clone(o.Values)
	maps.Copy(values, defaults)
	maps.Copy(values, o.Set)
	return o.Deleting(values)
}

package moveplan

import (
	"maps"

	"github.com/hawserio/hawser/link/state/configplan"
)

// A declared topic is one that the owner of a move's target has created. It ends with the configs that were set on it (rule F28).

// DefinitionLosesRecords accepts one config of such a topic in check.acknowledged. Its subject is TOPIC/CONFIG.
const DefinitionLosesRecords = "DEFINITION_LOSES_RECORDS"

// Losing lists the configs by which a topic with these values deletes records of the original, or cannot hold them.
func (o OriginalConfigs) Losing(values map[string]string) []string {
	names := o.Deleting(values)
	if configplan.Exceeds(o.Values, values, configplan.MaxMessageBytes) {
		names = append(names, configplan.MaxMessageBytes)
	}
	return names
}

// LosesWith reports whether the original would lose records with another value of one config.
func (o OriginalConfigs) LosesWith(name, value string) bool {
	return len(o.Losing(configplan.WithValue(maps.Clone(o.Values), name, value))) > 0
}

// Needs returns the values that the definition of a topic lacks to keep and accept all records of the original.
func (o OriginalConfigs) Needs(values map[string]string) (needs map[string]string) {
	for _, name := range o.Losing(values) {
		needs = configplan.WithValue(needs, name, o.Values[name])
	}
	for _, name := range []string{configplan.TimestampBefore, configplan.TimestampAfter} {
		limit, _ := configplan.EffectiveValue(values, name)
		// Kafka 4 has lowered its default for timestamps in the future. Nobody has chosen either value, so that is only a difference.
		isUpgrade := name == configplan.TimestampAfter && o.Set[name] == "" && o.Values[name] == configplan.Unlimited && limit == "3600000"
		if configplan.Exceeds(o.Values, map[string]string{name: limit}, name) && !isUpgrade && values[configplan.TimestampType] != "LogAppendTime" {
			needs = configplan.WithValue(needs, name, o.Values[name])
		}
	}
	return needs
}

// KeepingMore returns the configs by which a declared topic removes records until its promotion. A limit of its own that is lower than that of the
// original waits until then, and so does another cleanup.policy.
func KeepingMore(original, declared map[string]string) map[string]string {
	values := maps.Clone(original)
	for _, name := range removing {
		if configplan.Exceeds(declared, original, name) {
			values[name] = declared[name]
		}
	}
	return values
}

package moveplan

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// After a failover, the first Kafka of a pair follows the configs of the second one. But hawser itself has made some of the differences between the
// two: the second Kafka lacks what it could not take, and has an override for each default that differs. A drill must not carry those back.

// Taken says whether the live Kafka would take a value of the first Kafka. It lacks the values that nobody has asked for.
type Taken map[ConfigValue]bool

// ConfigValue is one value of a topic config.
type ConfigValue struct{ Name, Value string }

// FirstTopic is a topic of the first Kafka while that stands by.
type FirstTopic struct {
	Lasting pushplan.Target   // as it is without the temporary configs of the copy
	Now     map[string]string // with them
	Taken   Taken
	// IsCompared says that the live Kafka has answered for all differences once. It has taken all values but those of the configs in Refused.
	IsCompared bool
	Refused    []string
}

// answer says whether the live Kafka would take a value.
func (f FirstTopic) answer(v ConfigValue) (isTaken, isKnown bool) {
	if f.IsCompared {
		return !slices.Contains(f.Refused, v.Name), true
	}
	isTaken, isKnown = f.Taken[v]
	return isTaken, isKnown
}

// Refused lists the configs with a value that the live Kafka would not take.
func (t Taken) Refused() (names []string) {
	for v, isTaken := range t {
		if !isTaken {
			names = append(names, v.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Keeps lists the configs in which the first Kafka does not follow the live topic o, because nobody is known to have changed them there. unasked has
// those of its values about which the live Kafka must still be asked: if that would take one, it once had it, so somebody has changed it since.
func (o OriginalConfigs) Keeps(first FirstTopic) (kept []string, unasked map[string]*string) {
	unasked = map[string]*string{}
	for _, name := range slices.Sorted(maps.Keys(o.Values)) {
		value, known := first.Lasting.Configs[name]
		_, setOnFirst := first.Lasting.Set[name]
		_, setOnLive := o.Set[name]
		isEqual := configplan.SameValue(value, o.Values[name])
		isTaken, wasAsked := first.answer(ConfigValue{name, value})
		switch {
		case !known, isEqual && setOnLive == setOnFirst:
		case isEqual && setOnLive: // the override stands for the default of the first Kafka
			kept = append(kept, name)
		default:
			// The live Kafka may have too few replicas, or a safer default. Both can change, so its answer would prove nothing.
			inheritsReplication := !setOnLive && (name == configplan.MinInSync || name == configplan.UncleanElection)
			// The first Kafka has followed before a restart. Its old retention could delete records that the live one keeps.
			hasFollowed := FollowsOriginal(name) && !configplan.SameValue(first.Now[name], value)
			if !wasAsked && !inheritsReplication {
				unasked[name] = &value
			}
			if inheritsReplication || wasAsked && !isTaken || !wasAsked && !hasFollowed {
				kept = append(kept, name)
			}
		}
	}
	return kept, unasked
}

// ChangedOnOther lists the configs that somebody has changed on the other Kafka's topic while that was live, and nobody on the topic o since.
// setBefore is o.Set from before that time. Each Kafka has its own configs for replication, so those never count.
func (o OriginalConfigs) ChangedOnOther(setBefore map[string]string, other pushplan.Target) (changed []string) {
	for _, name := range slices.Sorted(maps.Keys(o.Values)) {
		value, isKnown := other.Configs[name]
		_, isSetHere := o.Set[name]
		_, isSetThere := other.Set[name]
		differs := isKnown && (isSetHere || isSetThere) && !configplan.SameValue(value, o.Values[name])
		isOfReplication := name == configplan.MinInSync || name == configplan.UncleanElection
		if differs && !isOfReplication && o.Set[name] == setBefore[name] {
			changed = append(changed, name)
		}
	}
	return changed
}

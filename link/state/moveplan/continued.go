package moveplan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// Leftovers lists the configs of a target's topic that have the value of a copy, and not that of the original. Kafka accepts the original's
// values in this order, and no retention applies to a table in between.
func (o OriginalConfigs) Leftovers(there pushplan.Target) (names []string) {
	ofCopies := []map[string]string{pushplan.CopyConfigs(o.Values, o.Values, true), pushplan.CopyConfigs(o.Values, o.Values, false), pushplan.FillConfigs(pushplan.Cleaning, nil),
		pushplan.HoldingConfigs(o.Values)}
	for _, temporary := range ofCopies {
		for name, value := range temporary {
			now, isSet := there.Set[name]
			hasSubstitute := isRetention(name) || pushplan.IsHolding(name, &value)
			isSubstitute := hasSubstitute && (now == configplan.NearlyEndlessMs || now == configplan.NearlyEndlessBytes)
			isTemporary := configplan.SameValue(now, value) || isSubstitute
			copyChangesIt := name != configplan.CleanupPolicy || configplan.Compacts(o.Values[name])
			isSetByCopy := isSet && isTemporary && copyChangesIt
			if original, known := o.Values[name]; isSetByCopy && known && !configplan.SameValue(now, original) {
				names = append(names, name)
			}
		}
	}
	rank := map[string]int{configplan.CleanupPolicy: -2, "min.compaction.lag.ms": -1}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(rank[a]-rank[b], cmp.Compare(a, b)) })
	return slices.Compact(names)
}

// AwaitsCleaner reports whether a copy has ended while the cleaner removed its fillers. Followers can still have them when the leader has none.
func (o OriginalConfigs) AwaitsCleaner(there pushplan.Target) bool {
	return configplan.Compacts(o.Values[configplan.CleanupPolicy]) && there.Set[pushplan.SegmentMs] == "1" && slices.Contains(o.Leftovers(there), pushplan.SegmentMs)
}

// Unequal lists the other configs that differ.
func (o OriginalConfigs) Unequal(there pushplan.Target) []string {
	left := o.Leftovers(there)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o.Values)), func(name string) bool {
		now, known := there.Configs[name]
		return !known || configplan.SameValue(now, o.Values[name]) || slices.Contains(left, name)
	})
}

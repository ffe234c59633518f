package pushplan

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/configplan"
)

// Nobody restores the configs of a copy whose hawser is lost. Without its records and its source, only their values hint at what was temporary.

// MayBeTemporary lists the configs that are set on a topic, and have a value that a copy gives them.
func MayBeTemporary(t Target) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(t.Set)) {
		switch value := t.Set[name]; name {
		case "message.timestamp.type", "compression.type":
			if value == "CreateTime" || value == "producer" {
				names = append(names, name)
			}
		case "retention.ms", "retention.bytes", "min.compaction.lag.ms", "max.compaction.lag.ms", SegmentMs,
			"message.timestamp.before.max.ms", "message.timestamp.after.max.ms", "message.timestamp.difference.max.ms":
			if isEndless(value) {
				names = append(names, name)
			}
		}
	}
	return names
}

func isEndless(value string) bool {
	return value == "-1" || value == configplan.Unlimited || value == configplan.NearlyEndlessMs || value == configplan.NearlyEndlessBytes
}

// MayBeFilling reports whether the configs of a locked topic are those of a copy with fillers. If hasReaders, the lock would show most of those.
func MayBeFilling(t Target, hasReaders bool) bool {
	awaitsCleaner := t.Set["segment.ms"] == "1"
	isInFirstCopy := isEndless(t.Set["retention.ms"])
	return t.Configs == nil || awaitsCleaner || isInFirstCopy && !hasReaders
}

package purpose

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/config"
)

func standbyDefaults(given map[string]string, can config.Protectable) map[string]string {
	can.TopicConfigs = true
	set := config.Protection(given, slices.Collect(maps.Keys(given)), can)
	if config.LacksRateLimit(given) {
		set[config.BacklogLimit] = config.ConsiderateBacklog
	}
	return set
}

// forMigrations has the configs of a standby that applications need in order to continue here. The user chooses the topics.
var forMigrations = []string{"consumer.offset.sync.enable", "consumer.offset.group.filters", "consumer.offset.sync.ms", "acl.sync.enable", "acl.filters",
	"quota.sync.enable", "auto.create.mirror.topics.interval.ms", "check.interval.ms", "topic.config.sync.include", config.BacklogLimit}

func migrationDefaults(given map[string]string, can config.Protectable) map[string]string {
	set := standbyDefaults(given, can)
	maps.DeleteFunc(set, func(name, _ string) bool { return !slices.Contains(forMigrations, name) })
	return set
}

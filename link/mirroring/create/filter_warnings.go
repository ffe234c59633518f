package create

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// FilterWarnings compares the filters in the configs of a link with the names on its source. A list that cannot be read gives no warning,
// because the tasks of the link report that.
func FilterWarnings(ctx context.Context, src source.Client, configs map[string]string) (warnings []string) {
	topics, _ := config.ParseTopicFilters(configs["auto.create.mirror.topics.filters"]) // checkSpec has accepted both
	groups, _ := config.ParseGroupFilters(configs["consumer.offset.group.filters"])
	if stored.IsPair(&meta.Link{Configs: configs}) {
		topics, groups = topics.OfLiveKafka(), groups.OfLiveKafka()
	}
	if topics.Selects() {
		if listed, err := src.Topics(ctx, nil); err == nil {
			warnings = topics.TopicWarnings(ownTopics(listed))
		}
	}
	if groups.Selects() {
		if listed, err := src.Groups(ctx); err == nil {
			warnings = append(warnings, groups.GroupWarnings(slices.Sorted(slices.Values(listed)))...)
		}
	}
	return warnings
}

// ownTopics returns the sorted names of the topics that are not Kafka's.
func ownTopics(listed []source.Topic) (names []string) {
	for _, t := range listed {
		if !t.Internal && !kafka.IsInternal(t.Name) {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names
}

package protect

import (
	"context"
	"fmt"
	"maps"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// spareSource says how large the first copy is, and adds a limit for its rate to the preset. A link that protects already stays as it is.
func (r *Runner) spareSource(ctx context.Context, src readiness.Source, link *meta.Link, preset map[string]string, done *api.Protection) {
	if settings.Protecting(link) && len(stored.Mirrors(r.image(), r.ID)) > 0 {
		return
	}
	all := settings.All(link)
	maps.Copy(all, preset)
	filters, _ := config.ParseTopicFilters(all[settings.KeyTopicFilters]) // the table has checked them
	done.Set = append(done.Set, firstCopy(ctx, src, filters))
	if config.LacksRateLimit(all) {
		all[config.BacklogLimit], preset[config.BacklogLimit] = config.ConsiderateBacklog, config.ConsiderateBacklog
	}
	if rate := config.Link.Values(all).Int(config.BacklogLimit); rate > 0 {
		done.Set[len(done.Set)-1] += fmt.Sprintf(" Each broker copies old records at up to %g MB/s (%s).", float64(rate)/1e6, config.BacklogLimit)
	}
}

func firstCopy(ctx context.Context, src readiness.Source, filters config.Filters) string {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	sizes, err := src.TopicBytes(ctx)
	if err != nil {
		return "The size of the first copy is unknown: " + explain.Sentence(err.Error())
	}
	var sum int64
	for topic, bytes := range sizes {
		if !kafka.IsInternal(topic) && !topicplan.ServiceTopic(topic) && filters.Match(topic) {
			sum += bytes
		}
	}
	return fmt.Sprintf("The first copy has up to %s, not counting tiered storage.", explain.Size(max(sum, 1<<20)))
}

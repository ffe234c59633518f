package link

import (
	"context"
	"time"

	"github.com/hawserio/hawser/link/mirroring/create"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// filtersMax limits the wait for the names on the source, which only serve warnings.
const filtersMax = 10 * time.Second

// TryFilters compares changed filters with the names on the clusters, as the creation of a link does, and changes nothing. It refuses filters that
// would select topics which a standby has of its own, and warns of those that match nothing. A cluster that is down does not keep the filters from
// being changed, because the check of the link names such topics later.
func (ls *Links) TryFilters(ctx context.Context, name string, changes []AlterConfig) (warnings []string, _ error) {
	img, typed, err := ls.namedAsTyped(name)
	if err != nil {
		return nil, err
	}
	next, err := ls.altered(typed, changes)
	if err != nil {
		return nil, err
	}
	differs := func(key string) bool { return typed.Configs[key] != next.Configs[key] }
	changesTopics := differs(settings.KeyTopicFilters) || differs(settings.KeyAutoCreate)
	if !canMirror(next) || !changesTopics && !differs(settings.KeyGroupFilters) {
		return nil, nil
	}
	before, err := settings.Read(name, settings.All(typed))
	if err != nil { // the change may be meant to correct that
		before = settings.Settings{}
	}
	if img, err = img.With(settings.PutTyped(img, next)); err != nil {
		return nil, failure.OfBroker("check the filters", err)
	}
	link := img.Links[typed.ID] // it connects to the live Kafka, also after a reversal
	// While the second Kafka is live, the topics of the first one join the link at the failback, as they should.
	secondStandsBy := stored.IsPair(link) && stored.TargetOf(img, link.ID) != nil && !link.Swapped && !stored.StepOf(img, link.ID).Open()
	if changesTopics && secondStandsBy {
		own, err := ls.ownTopics(ctx, img, link, &before)
		if err != nil {
			warnings = append(warnings, "Hawser cannot tell now whether the filters select topics that the standby has of its own: "+err.Error())
		} else if err := refuseOwnTopics("changed", own, false); err != nil {
			return nil, err
		}
	}
	configs := settings.All(link)
	for _, key := range []string{settings.KeyTopicFilters, settings.KeyGroupFilters} {
		if !differs(key) {
			delete(configs, key)
		}
	}
	return append(warnings, ls.unmatchedFilters(ctx, link, configs)...), nil
}

// unmatchedFilters returns the warnings about the filters among some configs.
func (ls *Links) unmatchedFilters(ctx context.Context, link *meta.Link, configs map[string]string) []string {
	src, _, err := ls.dial(link)
	if err != nil {
		return nil
	}
	defer src.Close()
	ctx, cancel := context.WithTimeout(ctx, filtersMax)
	defer cancel()
	return create.FilterWarnings(ctx, src, configs)
}

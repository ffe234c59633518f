package preview

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/rest/api"
)

// deniedGroups names the groups of moving topics whose offsets the target would refuse. Kafka cannot validate a commit, but lists permissions.
func deniedGroups(ctx context.Context, from, to source.Client, set settings.Settings, topics []string) ([]api.PlanLine, error) {
	if !set.Offsets.Wanted() || len(topics) == 0 {
		return nil, nil
	}
	groups, err := from.Groups(ctx)
	if err != nil {
		return nil, err
	}
	groups = slices.DeleteFunc(groups, func(name string) bool { return topicplan.ServiceGroup(name) || !set.Offsets.Filters.MatchLocal(name) })
	// A request for a group's coordinator would make a new Kafka create __consumer_offsets, and a plan writes nothing.
	if known, err := to.Groups(ctx); err != nil || len(known) == 0 {
		return nil, err
	}
	there, err := to.DescribeGroups(ctx, groups)
	groups = slices.DeleteFunc(groups, func(name string) bool { return !there[name].Denied })
	if err != nil || len(groups) == 0 {
		return nil, err
	}
	offsets, err := from.GroupOffsets(ctx, groups, topics)
	groups = slices.DeleteFunc(groups, func(name string) bool { return len(offsets[name].List) == 0 })
	if err != nil || len(groups) == 0 {
		return nil, err
	}
	slices.Sort(groups)
	return []api.PlanLine{line("Groups", "%s: Their offsets cannot be copied. Grant READ on these groups on the target.", explain.List(groups))}, nil
}

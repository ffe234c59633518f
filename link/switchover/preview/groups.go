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
	groups, err := syncedGroups(ctx, from, set)
	if err != nil || len(groups) == 0 || len(topics) == 0 || !hasOffsetsTopic(ctx, to) {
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
	return []api.PlanLine{line("Groups", "%s: Their offsets cannot be copied. Grant READ on these groups on the target.", explain.List(groups))}, nil
}

// syncedGroups returns the groups of the source whose offsets the link copies, sorted.
func syncedGroups(ctx context.Context, from source.Client, set settings.Settings) ([]string, error) {
	if !set.Offsets.Wanted() {
		return nil, nil
	}
	groups, err := from.Groups(ctx)
	slices.Sort(groups)
	return slices.DeleteFunc(groups, func(name string) bool { return topicplan.ServiceGroup(name) || !set.Offsets.Filters.MatchLocal(name) }), err
}

// hasOffsetsTopic reports whether a Kafka is known to have __consumer_offsets. Otherwise, a request for a group's coordinator could make it create
// that topic, and a plan writes nothing.
func hasOffsetsTopic(ctx context.Context, c source.Client) bool {
	groups, _ := c.Groups(ctx)
	return len(groups) > 0
}

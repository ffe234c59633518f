package source

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// Members describes groups of any kind, as the last listing has found them. Unlike DescribeGroups, it does not wait for coordinators.
func (c *Cluster) Members(ctx context.Context, groups []string) (map[string]offsetplan.TargetGroup, error) {
	describe := map[string]func(context.Context, string) (offsetplan.TargetGroup, error){ShareKind: c.shareGroup, StreamsKind: c.streamsGroup}
	all, err := c.describeGroups(ctx, slices.DeleteFunc(slices.Clone(groups), func(name string) bool { return describe[c.KindOf(name)] != nil }))
	if err != nil {
		return nil, err
	}
	for _, name := range groups {
		if ask := describe[c.KindOf(name)]; ask != nil {
			all[name], err = ask(ctx, name)
			if code := cmp.Or(codeOf(err), kafka.CodeOf(err)); err != nil && code != kafka.GroupIDNotFound && code != kafka.GroupAuthorizationFailed {
				return nil, err
			}
		}
	}
	return all, nil
}

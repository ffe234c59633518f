package carry

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// OwnPositions lists the groups of all kinds that have a position on the target's topic which the push has not given them.
func OwnPositions(ctx context.Context, target source.Target, p *meta.Push) (groups []string, _ error) {
	all, err := target.Groups(ctx)
	if err != nil {
		return nil, err
	}
	names := []string{p.Target.Name}
	present, err := target.GroupOffsets(ctx, slices.DeleteFunc(all, topicplan.ServiceGroup), names)
	if err != nil {
		return nil, err
	}
	others, err := target.OtherGroups(ctx)
	if err != nil {
		return nil, err
	}
	shares, err := readShares(ctx, target, others, names)
	commits, moved := byTopic(present, func(g source.GroupOffsets) []offsetplan.Commit { return g.List }), stored.MovedGroups(p)
	for _, there := range slices.Concat(commits[p.Target.Name], byTopic(shares, startsOf)[p.Target.Name]) {
		isCopy := func(c meta.CopiedOffset) bool {
			return c.Partition == there.Partition && (c.Offset == there.Offset || c.Replaces == there.Offset)
		}
		if slices.Contains(moved, there.Group) || !slices.ContainsFunc(p.Merged().Copied[there.Group], isCopy) {
			groups = append(groups, there.Group)
		}
	}
	return distinct(groups), err
}

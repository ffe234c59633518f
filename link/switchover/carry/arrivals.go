package carry

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/meta"
)

// OwnPositions lists the groups that have a position on the target's topic which the push has not given them.
func OwnPositions(ctx context.Context, target source.Target, p *meta.Push) (groups []string, _ error) {
	all, err := target.Groups(ctx)
	if err != nil {
		return nil, err
	}
	present, err := target.GroupOffsets(ctx, slices.DeleteFunc(all, plan.ServiceGroup), []string{p.Target.Name})
	for _, there := range byTopic(present, func(g source.GroupOffsets) []plan.Commit { return g.List })[p.Target.Name] {
		isCopy := func(c meta.CopiedOffset) bool {
			return c.Partition == there.Partition && (c.Offset == there.Offset || c.Replaces == there.Offset)
		}
		if !slices.ContainsFunc(p.Merged().Copied[there.Group], isCopy) {
			groups = append(groups, there.Group)
		}
	}
	return distinct(groups), err
}

// Behind lists, by topic, the groups that would not continue on the target of a push where they are on this cluster. It changes nothing.
func (r Groups) Behind(ctx context.Context, target source.Target, topics []*Topic) (map[kafka.TopicID][]string, error) {
	v, err := r.viewGroups(ctx, r.Broker.Metadata.Image(), target, topics, false)
	if err != nil {
		return nil, err
	}
	behind := map[kafka.TopicID][]string{}
	for _, t := range topics {
		p := v.plan(t)
		groups := p.shareNames
		if t.method() == plan.TranslateOffsets {
			for _, c := range p.carried {
				if int(c.Partition) >= len(t.Compared) || c.Offset > t.Compared[c.Partition].Local { // it has no translation yet
					groups = append(groups, c.Group)
				}
			}
			if p.carried, err = t.onTarget(ctx, p.carried); err != nil {
				return nil, err
			}
		}
		v.spareMoved(t, p)
		for _, c := range p.carried {
			hasIt := func(there meta.PushCommit) bool {
				return there.Group == c.Group && there.Partition == c.Partition && there.Offset == c.Offset
			}
			if !slices.ContainsFunc(v.there[t.Target.Name], hasIt) {
				groups = append(groups, c.Group)
			}
		}
		for group, list := range p.copied {
			if v.since(list[0].UnansweredMs) < commitQuiet {
				groups = append(groups, group)
			}
		}
		behind[t.Topic] = distinct(groups)
	}
	return behind, nil
}

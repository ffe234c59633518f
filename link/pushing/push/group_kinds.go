package push

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/meta"
)

// groupKind chooses the requests with which hawser repeats the deletion of a group (rule G8).
type groupKind int

const (
	consumerGroups groupKind = iota // also streams groups
	shareGroups
)

// onlyThere returns the positions that the target has, and this cluster lacks.
func (k groupKind) onlyThere(p *carry.GroupPlan) []meta.PushCommit {
	switch {
	case p == nil:
		return nil
	case k == shareGroups:
		return p.SharesOnlyThere
	}
	return p.OnlyThere
}

// read returns the positions of some groups. Those of a share group are its start offsets.
func (k groupKind) read(ctx context.Context, cluster source.Target, groups, topics []string) (map[string]source.GroupOffsets, error) {
	if k == consumerGroups {
		return cluster.GroupOffsets(ctx, groups, topics)
	}
	found, err := cluster.Shares(ctx, groups, topics)
	all := map[string]source.GroupOffsets{}
	for _, group := range groups {
		answer := source.GroupOffsets{Err: found[group].Err}
		for _, s := range found[group].List {
			answer.List = append(answer.List, offsetplan.Commit{TopicPartition: s.TopicPartition, Offset: s.Start})
		}
		all[group] = answer
	}
	return all, err
}

func (r *tracker) deletePositions(ctx context.Context, target source.Target, k groupKind, group string, partitions []kafka.TopicPartition) error {
	return leaders.Change(ctx, r.broker, func() error {
		if k == shareGroups {
			return target.DeleteShares(ctx, group, partitions)
		}
		return target.DeleteOffsets(ctx, group, partitions)
	})
}

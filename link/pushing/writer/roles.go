package writer

import (
	"context"
	"errors"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

type RoleAsked struct {
	Steps map[kafka.TopicID]Step // by topic
	// In the stage REPLACING, the partitions become mirrors of the cluster Source, and Replaced says that they have got the staged bytes.
	// In other stages, they are frozen or made writable.
	Source   string `json:",omitempty"`
	Replaced bool   `json:",omitempty"`
}

// RolesAtOnce is how many topics a broker changes at the same time. They share syncs and metadata transactions.
const RolesAtOnce = 512

// RoleQuery freezes, thaws or replaces partitions. It returns their errors.
var RoleQuery = leaders.Query[*Leader, RoleAsked, string]{Name: "push.roles",
	Here: func(ctx context.Context, l *Leader, led []leaders.Led, in RoleAsked) ([]string, error) {
		var topics []kafka.TopicID
		index := map[kafka.TopicID]int{}
		for _, part := range led {
			if _, is := index[part.ID.Topic]; !is {
				index[part.ID.Topic], topics = len(topics), append(topics, part.ID.Topic)
			}
		}
		if l.Broker.Cluster != nil { // a call for a later stage waits, so this one cannot undo it
			defer l.Broker.Cluster.Lock(topics)()
		}
		failed := make([]string, len(topics))
		leaders.AtOnce(l.Broker, len(topics), RolesAtOnce, func(i int) {
			if err := l.changeRoles(ctx, topics[i], in); err != nil {
				failed[i] = err.Error()
			}
		})
		return leaders.Each(led, func(part leaders.Led) string { return failed[index[part.ID.Topic]] }), nil
	}}

// owner is what failbacks use of partition.Owner.
type owner interface {
	local.Partitions
	BeginReplace(ctx context.Context, topic kafka.TopicID, failback, source string, list []partition.Replacement) error
	EndReplace(ctx context.Context, topic kafka.TopicID) error
	ReserveGaps(ctx context.Context, topic kafka.TopicID, failback string, returned []kafka.Offset, n int64) error
}

var _ owner = local.Owned{}

func (l *Leader) changeRoles(ctx context.Context, topic kafka.TopicID, in RoleAsked) error {
	rec, err := l.current(topic, in.Steps[topic])
	switch parts, is := l.Broker.Partitions.(owner); {
	case err != nil:
		return err
	case !is:
		return errors.New("BUG: the partitions cannot be failed back")
	case in.Replaced:
		return parts.EndReplace(ctx, topic)
	case stored.StageOf(rec) == pushplan.Replacing:
		return parts.BeginReplace(ctx, topic, rec.Run.String(), in.Source, replacements(rec))
	case stored.StageOf(rec).ReadOnly():
		_, err = parts.Freeze(ctx, topic, rec.Run.String())
		return err
	default:
		return unfreeze(ctx, parts, rec)
	}
}

// unfreeze makes the topic of a failback writable again, after a gap if a failover has asked for one.
func unfreeze(ctx context.Context, parts owner, rec *meta.Push) error {
	if rec.Gap > 0 {
		returned := make([]kafka.Offset, len(rec.Parts))
		for p, part := range rec.Parts {
			if stored.MethodOf(rec) == pushplan.SameOffsets {
				returned[p] = part.Target
			}
		}
		if err := parts.ReserveGaps(ctx, rec.Topic, rec.Run.String(), returned, rec.Gap); err != nil {
			return err
		}
	}
	return parts.Unfreeze(ctx, rec.Topic, rec.Run.String())
}

// replacements returns what a failback in the stage REPLACING does to each partition.
func replacements(rec *meta.Push) []partition.Replacement {
	list := make([]partition.Replacement, len(rec.Parts))
	for p, part := range rec.Parts {
		list[p] = partition.Replacement{From: max(part.Cut, 0), Same: pushplan.PushPart(part).Same(stored.MethodOf(rec))}
		if p < len(rec.Ranges) {
			list[p].To = rec.Ranges[p].To
		}
	}
	return list
}

package task

import (
	"context"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// What the sync of committed offsets reads and writes on this cluster.

func (l thisCluster) Bounds(ctx context.Context, mirrors []Mirror) (Bounds, error) {
	return l.bounds(ctx, mirrors, meta.RoleMirror)
}

// bounds returns the offsets of the partitions that have a role.
func (l thisCluster) bounds(ctx context.Context, mirrors []Mirror, role meta.Role) (Bounds, error) {
	img := l.broker.Metadata.Image()
	var ranges []leaders.Range
	for _, m := range mirrors {
		if topic := img.Topics[img.TopicIDs[m.Topic]]; topic != nil {
			ranges = append(ranges, leaders.Whole(topic)...)
		}
	}
	states, err := leaders.AwaitStates(ctx, l.broker, ranges)
	if l.broker.Cluster == nil {
		err = nil // the missing partitions are being created or deleted
	}
	bounds := make(Bounds, leaders.Count(ranges))
	losses := stored.LossesOf(l.broker.Metadata.Image(), l.id) // a truncation is stored before it is carried out
	for topic, parts := range states {
		for p, s := range parts {
			if stored.Halted(img.Mirrors[topic], p, s.Generation) {
				continue
			}
			if s.Offline == "" && s.Role == role { // an offline partition would say that it is empty
				tp := kafka.TopicPartition{Topic: img.Topics[topic].Name, Partition: p}
				id := kafka.PartitionID{Topic: topic, Partition: p}
				bounds[tp] = offsetplan.Bound{Mirror: tp, Start: stored.StartForGroups(img, id, s.Start), End: s.Synced, Generation: s.Generation,
					LastEpoch: s.LastEpoch, Losses: losses.Of(id)}
			}
		}
	}
	return bounds, err
}

func (l thisCluster) Committed(ctx context.Context, groups []string) map[string]map[kafka.TopicPartition]offsetplan.Commit {
	found, _ := leaders.CommittedBy(ctx, l.broker, groups) // an offset that is missing here is sent to its coordinator, which compares it
	out := make(map[string]map[kafka.TopicPartition]offsetplan.Commit, len(found))
	for name, list := range found {
		out[name] = make(map[kafka.TopicPartition]offsetplan.Commit, len(list))
		for _, c := range list {
			out[name][c.TopicPartition] = offsetplan.Commit{TopicPartition: c.TopicPartition, Offset: c.Offset, Metadata: c.Metadata}
		}
	}
	return out
}

func (l thisCluster) Commit(ctx context.Context, name string, p offsetplan.OffsetPlan, bounds Bounds) (int, error) {
	return l.commit(ctx, name, p, bounds, meta.RoleMirror)
}

func (l thisCluster) commit(ctx context.Context, name string, p offsetplan.OffsetPlan, bounds Bounds, role meta.Role) (int, error) {
	s := leaders.Sync{Link: l.id, Group: name, Role: role, Copies: synced(p.Copies), Kept: synced(p.Kept), Streams: p.Streams}
	for _, c := range p.Copies {
		s.Bounds = append(s.Bounds, bounds[c.TopicPartition])
	}
	return leaders.Commit(ctx, l.broker, s)
}

func synced(commits []offsetplan.Commit) []group.Synced {
	list := make([]group.Synced, len(commits))
	for i, c := range commits {
		list[i] = group.Synced{TopicPartition: c.TopicPartition, Offset: c.Offset, Metadata: c.Metadata}
	}
	return list
}

// writable is this cluster as the source of the other cluster's mirror topics. Offsets come back to topics that accept writes.
type writable struct{ thisCluster }

func (w writable) Bounds(ctx context.Context, mirrors []Mirror) (Bounds, error) {
	return w.bounds(ctx, mirrors, meta.RoleOpen)
}

func (w writable) Commit(ctx context.Context, name string, p offsetplan.OffsetPlan, bounds Bounds) (int, error) {
	return w.commit(ctx, name, p, bounds, meta.RoleOpen)
}

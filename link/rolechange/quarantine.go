package rolechange

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/leaders"
	"github.com/hawserio/hawser/link/stored"
	"github.com/hawserio/hawser/meta"
)

// quarantine copies the records that a restore will remove into a topic of their own, which stays until an operator deletes it. What is
// copied is stored, so that nothing is copied twice, nor anything that came later (rule T7).
func (r *Runner) quarantine(ctx context.Context, img *meta.Image, m stored.Mirror) error {
	id, err := r.quarantineTopic(ctx, img, m)
	if err != nil {
		return err
	}
	if err := leaders.CopyTails(ctx, r.broker.Broker, m.Topic, id, m.Rec.RoleChange.Cuts); err != nil {
		return err
	}
	err = r.change(ctx, m, func(change *meta.RoleChange) {
		change.Cuts = slices.Clone(change.Cuts)
		for p := range change.Cuts {
			change.Cuts[p].Kept = true
		}
	})
	if err == nil {
		r.broker.Logger.Warn("the records that a restore removes were copied", "link", r.name, "topic", m.Topic.Name, "id", m.Rec.RoleChange.ID,
			"quarantine", m.Rec.RoleChange.Quarantine)
	}
	return err
}

// quarantineTopic creates the topic, or finds it after a crash. Only super users may read it, because it has no ACLs. It is read-only,
// because its partitions are mirrors without a source.
func (r *Runner) quarantineTopic(ctx context.Context, img *meta.Image, m stored.Mirror) (kafka.TopicID, error) {
	name := m.Rec.RoleChange.Quarantine
	id, is := img.TopicIDs[name]
	if !is {
		id = r.broker.NewID()
		topic := &meta.Topic{
			ID: id, Name: name, Partitions: m.Topic.Partitions, ReplicationFactor: m.Topic.ReplicationFactor,
			CreatedMs: r.broker.Now().UnixMilli(),
			Configs:   map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"},
		}
		states := &meta.Partitions{Topic: id, List: make([]meta.Partition, topic.Partitions)}
		for p := range states.List {
			states.List[p] = meta.Partition{Role: meta.RoleFrozen}
		}
		err := r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			if other := stored.Taken(img, name); other != "" {
				return nil, kafka.Errorf(kafka.TopicAlreadyExists, "Topic '%s' already exists.", other)
			}
			return []meta.Change{meta.PutTopic(topic), meta.PutPartitions(states), meta.KeepMirror(m.Topic.ID)}, nil
		})
		if err != nil {
			return id, fmt.Errorf("store the quarantine topic: %w", err)
		}
	}
	starts := make([]kafka.Offset, len(m.Rec.RoleChange.Cuts))
	for p, c := range m.Rec.RoleChange.Cuts {
		starts[p] = c.Tail
	}
	if err := leaders.Begin(ctx, r.broker.Broker, id, starts); err != nil {
		return id, fmt.Errorf("open the quarantine topic: %w", err)
	}
	return id, nil
}

// quarantinePrefix begins the names of quarantine topics.
const quarantinePrefix = "hawser.cut."

// IsQuarantine reports whether a topic keeps the records that a restore removed.
func IsQuarantine(topic string) bool { return strings.HasPrefix(topic, quarantinePrefix) }

// quarantineName is hawser.cut.<topic>.<time>. If that is too long, the topic's id stands for its name. A clock can show a time twice,
// so the name of an existing topic is skipped: the records in it would count as already copied.
func quarantineName(img *meta.Image, topic *meta.Topic, atMs int64) string {
	for ; ; atMs++ {
		at := time.UnixMilli(atMs).UTC().Format(".20060102T150405.000Z")
		name := quarantinePrefix + topic.Name + at
		if kafka.CheckTopicName(name) != nil {
			name = quarantinePrefix + topic.ID.String() + at
		}
		if stored.Taken(img, name) == "" {
			return name
		}
	}
}

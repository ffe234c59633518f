// Package quarantine creates the topics that keep records which a restore or a failback removes. Package auth also applies the ACLs of
// the original to such a topic. It is read-only, because its partitions are mirrors without a source.
package quarantine

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// prefix begins the names of quarantine topics.
const prefix = stored.QuarantinePrefix

// Is reports whether a topic is a quarantine topic.
func Is(topic string) bool { return strings.HasPrefix(topic, prefix) }

// NameAt is hawser.cut.<topic>.<time>. If that is too long, the topic's id stands for its name.
func NameAt(topic *meta.Topic, atMs int64) string {
	at := time.UnixMilli(atMs).UTC().Format(meta.QuarantineTime)
	if name := prefix + topic.Name + at; kafka.CheckTopicName(name) == nil {
		return name
	}
	return prefix + topic.ID.String() + at
}

// Name is NameAt for a new topic. A clock can show a time twice, so the name of an existing topic is skipped: the records in it would count as
// already copied.
func Name(img *meta.Image, topic *meta.Topic, atMs int64) string {
	for ; ; atMs++ {
		if name := NameAt(topic, atMs); stored.Taken(img, name) == "" {
			return name
		}
	}
}

// New returns the records of an empty quarantine topic.
func New(b *local.Broker, name string, of *meta.Topic, partitions int32) (*meta.Topic, *meta.Partitions) {
	topic := &meta.Topic{
		ID: b.NewID(), Name: name, Partitions: partitions, ReplicationFactor: of.ReplicationFactor, CreatedMs: b.Now().UnixMilli(),
		Configs: map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"},
	}
	return topic, &meta.Partitions{Topic: topic.ID, List: slices.Repeat([]meta.Partition{{Role: meta.RoleFrozen}}, int(partitions))}
}

// Open creates the quarantine topic of a topic with a mirror record, or finds it after a crash. starts has the first offset of each partition.
func Open(ctx context.Context, b *local.Broker, name string, of *meta.Topic, starts []kafka.Offset) (*meta.Topic, error) {
	topic := b.Metadata.Image().TopicByName(name)
	if topic == nil {
		var states *meta.Partitions
		topic, states = New(b, name, of, int32(len(starts)))
		err := b.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			if other := stored.Taken(img, name); other != "" {
				return nil, kafka.Errorf(kafka.TopicAlreadyExists, "Topic '%s' already exists.", other)
			}
			return []meta.Change{meta.PutTopic(topic), meta.PutPartitions(states), meta.KeepMirror(of.ID)}, nil
		})
		if err != nil {
			return nil, fmt.Errorf("store the quarantine topic: %w", err)
		}
	}
	if err := leaders.Begin(ctx, b, topic.ID, starts); err != nil {
		return nil, fmt.Errorf("open the quarantine topic: %w", err)
	}
	return topic, nil
}

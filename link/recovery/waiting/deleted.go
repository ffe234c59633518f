package waiting

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The guard notices a deletion by the mirror topic. A topic that was deleted during an outage, or while no hawser ran, has none. The new link only
// knows that the standby has a copy of it. This file finds such copies, and gives each a record and an empty quarantine topic.

// offsetsMax limits the group offsets in the record of such a quarantine topic. The Kafka keeps them all.
const offsetsMax = 2000

// findDeleted stores a record for each copy on the standby whose original the live Kafka has deleted or replaced.
func (k *Keeper) findDeleted(ctx context.Context, img *meta.Image, pair *meta.Link) error {
	names := stored.UnmirroredCopies(img, pair)
	maps.DeleteFunc(k.missing, func(key string, _ time.Time) bool {
		name, is := strings.CutPrefix(key, "live/")
		return is && !slices.Contains(names, name)
	})
	if len(names) == 0 || stored.StepOf(img, pair.ID).Open() {
		return nil
	}
	topics, err := k.Live(ctx, pair.ID, names)
	if err != nil {
		return fmt.Errorf("list the topics of the live Kafka: %w", err)
	}
	var deleted []string
	for _, t := range topics {
		if k.hasLacked("live/"+t.Name, stored.HasLostOriginal(pair.Pair.Copies[t.Name], t.ID, t.Err)) {
			deleted = append(deleted, t.Name)
		}
	}
	if len(deleted) == 0 {
		return nil
	}
	return k.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		return stored.AwaitDeletions(img, pair.ID, deleted, k.Broker.Now().UnixMilli()), nil
	})
}

// setAside creates the quarantine topic of a record. It begins where the topic on the Kafka ends, because only that Kafka has the records.
func (v visit) setAside(ctx context.Context, w meta.WaitingTopic, there pushplan.Target) error {
	nowMs := v.Broker.Now().UnixMilli()
	whole, err := v.describe(ctx, w, there)
	if err != nil {
		return err
	}
	original := &meta.Topic{ID: there.ID, Name: w.Name, ReplicationFactor: max(there.Replicas, 1)}
	topic, states := quarantine.New(v.Broker, quarantine.Name(v.Broker.Metadata.Image(), original, nowMs), original, there.Partitions)
	for _, name := range configplan.Synced(nil) {
		if value, is := there.Configs[name]; is {
			topic.Configs[name] = cmp.Or(footprint.Configs{Changed: w.Changed, Temporary: w.Temporary}.Lasting(there, name).Value, value)
		}
	}
	whole.Mirror.Topic = topic.ID
	topic.Aside = &meta.Aside{Link: v.pair.ID, Name: w.Name, Original: topic.ID, Cause: meta.CauseDeleted, AtMs: nowMs, SinceMs: nowMs, Loss: w.Loss,
		Whole: whole}
	err = v.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		topic.Aside.ACLs = stored.ACLsOn(img, w.Name, nowMs)
		changes := stored.ChangeWaiting(img, v.pair.ID, func(one *meta.WaitingTopic) {
			if isSame(*one, w) && one.Quarantine.IsZero() {
				one.Quarantine, one.ID = topic.ID, there.ID
			}
		})
		if len(changes) == 0 || stored.Taken(img, topic.Name) != "" {
			return nil, aside.ErrChanged
		}
		return append(changes, meta.PutTopic(topic), meta.PutPartitions(states)), nil
	})
	if err != nil {
		return fmt.Errorf("store its quarantine topic: %w", err)
	}
	v.Broker.Events.Emit(event.TopicSetAside{Link: v.pair.Name, Topic: w.Name, Quarantine: topic.Name, Cause: string(meta.CauseDeleted)})
	v.audit("sync-set-aside", w.Name)
	return v.begin(ctx, topic.ID)
}

// begin gives the partitions of such a quarantine topic their first offsets, unless they have them. A crash can have come first.
func (v visit) begin(ctx context.Context, id kafka.TopicID) error {
	img := v.Broker.Metadata.Image()
	a, exists := stored.AsideOf(img, v.pair.ID, id)
	if !exists || a.Whole == nil || a.Whole.Mirror.Seam == nil || img.Partitions[id] == nil ||
		!slices.ContainsFunc(img.Partitions[id].List, func(p meta.Partition) bool { return p.Role == meta.RoleFrozen }) {
		return nil
	}
	starts := make([]kafka.Offset, a.Topic.Partitions)
	for p := range a.Topic.Partitions {
		starts[p] = stored.SeamStart(a.Whole.Mirror.Seam, p)
	}
	return leaders.Begin(ctx, v.Broker, id, starts)
}

// describe reads what a repair needs in order to create the topic again.
func (v visit) describe(ctx context.Context, w meta.WaitingTopic, there pushplan.Target) (*meta.WholeTopic, error) {
	nowMs := v.Broker.Now().UnixMilli()
	seam, shape := &meta.Seam{TargetID: there.ID, AtMs: nowMs}, &meta.Shape{Replicas: there.Replicas, Set: map[string]string{}}
	for name := range there.Set {
		if was := (footprint.Configs{Changed: w.Changed, Temporary: w.Temporary}).Lasting(there, name); was.Set {
			shape.Set[name] = was.Value
		}
	}
	whole := &meta.WholeTopic{Mirror: meta.Mirror{Link: v.pair.ID, SourceTopic: w.Name, State: mirror.Failed.String(), StateMs: nowMs,
		StartSpec: "earliest", Seam: seam, Shape: shape}}
	for p := range there.Partitions {
		part, err := v.target.Partition(ctx, kafka.TopicPartition{Topic: w.Name, Partition: p}, there.ID, false)
		if err != nil {
			return nil, err
		}
		bounds, err := part.Bounds()
		part.Close()
		if err != nil {
			return nil, err
		}
		seam.Ends = append(seam.Ends, bounds.End+1) // a copy begins one offset below its seam, and this one lacks even the last record
	}
	groups, err := v.target.Groups(ctx)
	if err != nil {
		return nil, err
	}
	commits, err := v.target.GroupOffsets(ctx, groups, []string{w.Name})
	for _, group := range slices.Sorted(maps.Keys(commits)) {
		for _, c := range commits[group].List {
			if c.Offset != kafka.NoOffset && len(whole.Offsets) < offsetsMax {
				one := meta.GroupOffset{Group: group, Partition: c.TopicPartition.Partition, Offset: c.Offset, Metadata: c.Metadata}
				whole.Offsets = append(whole.Offsets, one)
			}
		}
	}
	return whole, err
}

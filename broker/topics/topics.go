// Package topics creates, opens, extends, cleans and deletes the topics of a broker. It changes the metadata first and then the
// partitions. Package broker hands it to the Kafka listener, the coordinators, the links and the REST API.
package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"log/slog"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/store"
)

// ErrNoTopic is the error for the ID of a topic that does not exist.
var ErrNoTopic = kafka.Errorf(kafka.UnknownTopicID, "This server does not host this topic ID.")

// Env has the parts of the broker that Topics uses.
type Env struct {
	NodeID int32
	// Values are the broker configs at the start. Configs returns them with the dynamic ones, which are the defaults of topics.
	Values  config.Values
	Configs func() (node, cluster, static map[string]string)
	// OwnConfigs is Configs without those that were taken over from a source. It can be nil.
	OwnConfigs func() (node, cluster, static map[string]string)
	// Shared is true if other brokers can lead partitions.
	Shared   bool
	Metadata *meta.Meta
	// Update changes the metadata for a command, and returns when the other brokers know the change.
	Update func(ctx context.Context, decide func(*meta.Image) ([]meta.Change, error)) error
	Store  store.Store
	// DataDir has the directories of the partitions. It is empty if they are in a bucket.
	DataDir    string
	Partitions *partition.Owner
	// CheckDeletion can refuse to delete a topic. Deleted is called before the partitions of a deleted topic are removed.
	CheckDeletion func(ctx context.Context, id kafka.TopicID) error
	Deleted       func(ctx context.Context, name string)
	// Undeleted is called when a topic is back.
	Undeleted func()
	// Leads is called with the partitions of a coordinator's new topic that this broker leads.
	Leads  func(ids []kafka.PartitionID)
	Events event.Sink
	Logger *slog.Logger
}

// Topics are the topics of a cluster, as one broker sees and changes them. It implements handler.Topics.
type Topics struct {
	env Env
	// Opening prevents two commands from opening the logs of a topic at the same time. Other topics do not wait, because each change
	// takes as long as an upload if the data is in a bucket.
	Opening  Locks
	released released
}

// New opens no partitions. OpenAll does, or the mover in a cluster of several brokers.
func New(env Env) *Topics { return &Topics{env: env} }

// OpenAll opens the partitions of all topics. It sets the directories of unknown topics aside (rule D7), and deletes a directory
// only if the deletion of its topic is recorded.
func (t *Topics) OpenAll(ctx context.Context) error {
	img := t.env.Metadata.Image()
	if err := t.Sweep(ctx, img); err != nil {
		return err
	}
	open := func(_ int, id kafka.TopicID) error { return t.openFrom(img, id) }
	return errors.Join(parallel.Errors(store.AtOnce(t.env.Store, 8), slices.Collect(maps.Keys(img.Topics)), open)...)
}

// Sweep removes the directories of deleted topics, and sets those of unknown topics aside.
func (t *Topics) Sweep(ctx context.Context, img *meta.Image) error {
	found, err := t.env.Store.Partitions()
	if err != nil {
		return fmt.Errorf("list partitions: %w", err)
	}
	kept := homes(img)
	dropped := droppedCopies(img)
	stale := slices.DeleteFunc(slices.Clone(found), func(id kafka.PartitionID) bool { return kept[id] })
	err = parallel.All(store.AtOnce(t.env.Store, directoriesAtOnce), stale, func(_ int, id kafka.PartitionID) error {
		return t.clearAway(id, img.Deletions[id.Topic] != nil || dropped[id.Topic])
	})
	if err != nil {
		return err
	}
	if err := t.forgetCopies(ctx, dropped); err != nil {
		return err
	}
	if err := t.forgetFinished(ctx, slices.Collect(maps.Values(img.Deletions))); err != nil {
		return err
	}
	if t.env.DataDir != "" {
		t.withholdMissing(img, found)
	}
	return nil
}

// clearAway deletes a directory without a topic if that is known to be right, and otherwise sets it aside (rule D7).
func (t *Topics) clearAway(id kafka.PartitionID, deleted bool) error {
	if deleted || IsEmpty(t.env.Store, id) {
		if err := t.env.Store.Remove(id); err != nil {
			return fmt.Errorf("remove files of a deleted topic: %w", err)
		}
		return nil
	}
	where, err := t.env.Store.SetAside(id)
	if err != nil {
		return fmt.Errorf("move an unknown partition aside: %w", err)
	}
	t.env.Events.Emit(event.DirectorySetAside{From: id.String(), To: where})
	return nil
}

func (t *Topics) forgetDeletion(ctx context.Context, id kafka.TopicID) error {
	return t.env.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Deletions[id] == nil {
			return nil, nil
		}
		return []meta.Change{meta.DeleteDeletion(id)}, nil
	})
}

// Open opens the partitions of a topic in the metadata. Those that are open under an earlier name are closed first, so that their consumers
// notice it.
func (t *Topics) Open(ctx context.Context, id kafka.TopicID) (err error) {
	unlock := t.Opening.Lock(id)
	former := t.formerName(id)
	if former != "" {
		err = t.env.Partitions.Shelve(id)
	}
	err = cmp.Or(t.openFrom(t.env.Metadata.Image(), id), err)
	unlock()
	if former != "" {
		t.env.Deleted(ctx, former)
	}
	return err
}

func (t *Topics) formerName(id kafka.TopicID) string {
	topic := t.ByID(id)
	for n := int32(0); topic != nil && n < topic.Partitions; n++ {
		if p := t.env.Partitions.Get(kafka.PartitionID{Topic: id, Partition: n}); p != nil && p.Name().Topic != topic.Name {
			return p.Name().Topic
		}
	}
	return ""
}

func (t *Topics) openFrom(img *meta.Image, id kafka.TopicID) error {
	topic, states := img.Topics[id], img.Partitions[id]
	if topic == nil || states == nil {
		return ErrNoTopic
	}
	if err := t.env.Partitions.Open(topic, t.released.hide(states), t.topicConfig(topic)); err != nil {
		return fmt.Errorf("open topic %s: %w", topic.Name, err)
	}
	return nil
}

// Values returns the configs of a topic. What is set on it comes first, then the dynamic and static values of the broker, and then the default.
func (t *Topics) Values(set map[string]string) config.Values {
	return config.Topic.Values(set, config.TopicDefaults(t.env.Configs()))
}

// topicConfig returns the topic configs that partitions need.
func (t *Topics) topicConfig(topic *meta.Topic) partition.TopicConfig {
	v := t.Values(topic.Configs)
	if t.env.OwnConfigs != nil && meta.IsOwnTopic(topic.Name) { // the limits of a source are for its applications
		v = config.Topic.Values(topic.Configs, config.TopicDefaults(t.env.OwnConfigs()))
	}
	segment := max(v.Int("segment.bytes"), config.SegmentBytesMin)
	if v.Set("internal.segment.bytes") {
		segment = v.Int("internal.segment.bytes")
	}
	return partition.TopicConfig{
		Log: commitlog.Config{
			SegmentBytes:  segment,
			SegmentAge:    segmentAge(v),
			IndexInterval: v.Int("index.interval.bytes"),
		},
		MaxMessageBytes:      int(v.Int("max.message.bytes")),
		LogAppendTime:        v.Text("message.timestamp.type") == "LogAppendTime",
		TimestampBeforeMaxMs: v.TimestampLimit(topic.Configs, "message.timestamp.before.max.ms"),
		TimestampAfterMaxMs:  v.TimestampLimit(topic.Configs, "message.timestamp.after.max.ms"),
		Compression:          v.Text("compression.type"),
		Compacted:            slices.Contains(v.List("cleanup.policy"), "compact"),
		Retain:               retainPolicy(v),
	}
}

// Configure applies the configs of a topic to its open partitions.
func (t *Topics) Configure(topic *meta.Topic) {
	t.env.Partitions.Configure(topic.ID, t.topicConfig(topic))
}

// ByName implements handler.Topics.
func (t *Topics) ByName(name string) *meta.Topic {
	img := t.env.Metadata.Image()
	return img.Topics[img.TopicIDs[name]]
}

// ByID implements handler.Topics.
func (t *Topics) ByID(id kafka.TopicID) *meta.Topic { return t.env.Metadata.Image().TopicByAnyID(id) }

// All implements handler.Topics.
func (t *Topics) All() []*meta.Topic {
	return slices.SortedFunc(maps.Values(t.env.Metadata.Image().Topics), func(a, b *meta.Topic) int { return strings.Compare(a.Name, b.Name) })
}

// IDOf returns the ID of a topic, if it exists.
func (t *Topics) IDOf(name string) (kafka.TopicID, bool) {
	id, ok := t.env.Metadata.Image().TopicIDs[name]
	return id, ok
}

// Bounds returns the offsets between which a synced group can be: the log start that counts for groups, and the high watermark. The end is
// NoOffset if the partition is not open on this broker. ok is false if it does not exist.
func (t *Topics) Bounds(tp kafka.TopicPartition) (start, end kafka.Offset, ok bool) {
	p, err := t.Partition(tp)
	switch {
	case errors.Is(err, kafka.UnknownTopicOrPartition):
		return 0, 0, false
	case err != nil, p.Err() != nil: // an unopened partition reports that it is empty
		return 0, kafka.NoOffset, true
	}
	now, _ := p.Shown()
	img := t.env.Metadata.Image()
	id := kafka.PartitionID{Topic: img.TopicIDs[tp.Topic], Partition: tp.Partition}
	return stored.StartForGroups(img, id, now.LogStart), now.HighWatermark, true
}

// Mirrored reports whether the topic is an active mirror topic.
func (t *Topics) Mirrored(name string) bool {
	id, _ := t.IDOf(name)
	state, is := t.roleChangeState(id)
	return is && state.Live()
}

// Validate implements handler.Topics.
func (t *Topics) Validate(_ context.Context, spec handler.NewTopic) (*meta.Topic, error) {
	if err := checkFree(t.env.Metadata.Image(), spec.Name); err != nil {
		return nil, err
	}
	spec, err := t.internalSpec(spec)
	if err != nil {
		return nil, err
	}
	return newTopic(kafka.TopicID{}, spec, time.Now()), nil
}

// checkFree returns an error if a topic has this name, or a name that Kafka considers too similar.
func checkFree(img *meta.Image, name string) error {
	if _, taken := img.TopicIDs[name]; taken {
		return kafka.Errorf(kafka.TopicAlreadyExists, "Topic '%s' already exists.", name)
	}
	if !strings.ContainsAny(name, "._") {
		return nil
	}
	key := kafka.CollisionKey(name)
	for other := range img.TopicIDs {
		if len(other) == len(name) && kafka.CollisionKey(other) == key {
			return kafka.Errorf(kafka.InvalidTopicException, "Topic '%s' collides with existing topic: %s", name, other)
		}
	}
	return nil
}

func newTopic(id kafka.TopicID, spec handler.NewTopic, now time.Time) *meta.Topic {
	return &meta.Topic{
		ID: id, Name: spec.Name, Partitions: spec.Partitions, ReplicationFactor: spec.ReplicationFactor,
		Configs: spec.Configs, CreatedMs: now.UnixMilli(),
	}
}

// Create implements handler.Topics.
func (t *Topics) Create(ctx context.Context, spec handler.NewTopic) (*meta.Topic, error) {
	if err := checkFree(t.env.Metadata.Image(), spec.Name); err != nil {
		return nil, err
	}
	if err := stored.RefuseAutoCreate(t.env.Metadata.Image(), spec.Name); err != nil && spec.Implicit {
		return nil, err
	}
	spec, err := t.internalSpec(spec)
	if err != nil {
		return nil, err
	}
	topic := newTopic(kafka.NewTopicID(), spec, time.Now())
	if err := t.make(topic.ID, 0, spec.Partitions); err != nil {
		return nil, err
	}
	chosen := func(n int) *int32 {
		if t.env.Shared && n < len(spec.Leaders) {
			return &spec.Leaders[n]
		}
		return nil
	}
	err = t.env.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if err := checkFree(img, spec.Name); err != nil {
			return nil, err
		}
		states := &meta.Partitions{Topic: topic.ID, List: make([]meta.Partition, spec.Partitions)}
		for i := range states.List {
			states.List[i] = meta.Partition{Role: meta.RoleOpen, Target: chosen(i)}
		}
		return []meta.Change{meta.PutTopic(topic), meta.PutPartitions(states)}, nil
	})
	if err != nil {
		t.unmake(topic.ID, spec.Partitions, err)
		return nil, err
	}
	t.env.Events.Emit(event.TopicCreated{Topic: topic.Name, ID: topic.ID.String(), Partitions: topic.Partitions})
	if err := t.Open(ctx, topic.ID); err != nil {
		return nil, err
	}
	return topic, nil
}

// mostPartitions limits the partitions of a topic, because their states are one record in the metadata.
const mostPartitions = 10_000

func checkCount(count int32) error {
	if count > mostPartitions {
		return kafka.Errorf(kafka.InvalidPartitions, "A topic can have at most %d partitions, not %d. Use several "+
			"topics.", mostPartitions, count)
	}
	return nil
}

// Grow implements handler.Topics.
func (t *Topics) Grow(ctx context.Context, id kafka.TopicID, count int32, leaders []int32) error {
	if err := checkCount(count); err != nil {
		return err
	}
	if topic := t.ByID(id); topic != nil && count > topic.Partitions {
		if err := t.make(id, topic.Partitions, count); err != nil {
			return err
		}
	}
	err := t.env.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		topic, states := img.Topics[id], img.Partitions[id]
		if topic == nil || states == nil {
			return nil, ErrNoTopic
		}
		if err := stored.Activities(img, topic).Allow(mirror.Grow); err != nil {
			return nil, err
		}
		if count <= topic.Partitions {
			return nil, kafka.Errorf(kafka.InvalidPartitions, "Topic currently has %d partitions, and this number can only increase. Ask for more than %d.",
				topic.Partitions, topic.Partitions)
		}
		wider := *topic
		wider.Partitions = count
		grown := &meta.Partitions{Topic: id, List: slices.Clone(states.List)}
		for n := len(grown.List); n < int(count); n++ {
			added := meta.Partition{Role: meta.RoleOpen}
			if i := n - int(topic.Partitions); t.env.Shared && i < len(leaders) {
				added.Target = &leaders[i]
			}
			grown.List = append(grown.List, added)
		}
		return []meta.Change{meta.PutTopic(&wider), meta.PutPartitions(grown)}, nil
	})
	if err != nil {
		return err
	}
	return t.Open(ctx, id)
}

// Partition finds a partition by its topic's name. Only one that the cluster does not have is unknown.
func (t *Topics) Partition(tp kafka.TopicPartition) (*partition.Partition, error) {
	topic := t.ByName(tp.Topic)
	if topic == nil || tp.Partition < 0 || tp.Partition >= topic.Partitions {
		return nil, kafka.UnknownTopicOrPartition
	}
	p := t.env.Partitions.Get(kafka.PartitionID{Topic: topic.ID, Partition: tp.Partition})
	if p == nil {
		return nil, kafka.Errorf(kafka.NotLeaderForPartition, "Partition %s is not open on this broker.", tp)
	}
	return p, nil
}

// Reopen tries to open these topics' partitions again. It reports only why a partition cannot be opened, because an earlier event
// reported that it is offline.
func (t *Topics) Reopen(ids []kafka.TopicID) {
	for _, id := range ids {
		t.reopenOne(id)
	}
}

func (t *Topics) reopenOne(id kafka.TopicID) {
	defer t.Opening.Lock(id)()
	img := t.env.Metadata.Image()
	topic, states := img.Topics[id], img.Partitions[id]
	if topic == nil || states == nil {
		return
	}
	if err := t.env.Partitions.Reopen(topic, t.released.hide(states), t.topicConfig(topic)); err != nil {
		t.env.Logger.Warn("cannot open partitions again", "topic", topic.Name, "error", err)
	}
}

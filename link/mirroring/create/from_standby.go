package create

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A failover stops mirror topics, and a spare hawser has none if it has never reached the live Kafka. So it creates them from what the standby has:
// empty logs that begin where the copies end. The gap, the fence and the repair are then those of any failover (rule B15).

// standbyTopicsAtOnce are opened at the same time.
const standbyTopicsAtOnce = 16

// CreateFromStandby does that for some entries of meta.Pair.Copies. It leaves out those that the standby no longer has.
func (c *Mirrors) CreateFromStandby(ctx context.Context, standby source.Client, names []string) error {
	link := c.Broker.Metadata.Image().Links[c.ID]
	if link == nil || link.Pair == nil {
		return errors.New("the link has no standby any more")
	}
	noted, err := undo.Read(ctx, standby, link.Pair.Undo)
	if err != nil {
		return fmt.Errorf("read the undo of the standby: %w", err)
	}
	found, err := standby.Describe(ctx, names)
	if err != nil {
		return fmt.Errorf("describe the topics of the standby: %w", err)
	}
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		entry := stored.CopyOn(link, name)
		return entry == nil || !found[name].Exists || found[name].ID != entry.Seam.TargetID
	})
	ends, err := endsOf(ctx, standby, names, found)
	if err != nil {
		return err
	}
	errs := make([]error, len(names))
	leaders.AtOnce(c.Broker, len(names), standbyTopicsAtOnce, func(i int) {
		name := names[i]
		t, isListed := noted.Topics[name]
		made := c.draftOfCopy(link, name, found[name], t)
		var last map[int32]batch.Batch
		if noted.Vouched && isListed && t.IsEqual() && made.Mirror.Seam != nil {
			last = lastRecords(ctx, standby, made.Topic, found[name].ID, ends[name])
			made.beginAtEnds(ends[name], last)
		}
		errs[i] = c.Open(ctx, made)
		if errs[i] == nil {
			errs[i] = leaders.Seed(ctx, c.Broker, made.Topic.ID, made.Topic.Partitions, last)
		}
	})
	return errors.Join(errs...)
}

func endsOf(ctx context.Context, standby source.Client, names []string, found map[string]pushplan.Target) (map[string][]kafka.Offset, error) {
	var all []kafka.TopicPartition
	for _, name := range names {
		for p := range found[name].Partitions {
			all = append(all, kafka.TopicPartition{Topic: name, Partition: p})
		}
	}
	ends := map[string][]kafka.Offset{}
	for _, end := range standby.Ends(ctx, all) {
		if end.Err != nil {
			return nil, fmt.Errorf("read where %s ends on the standby: %w", end.TopicPartition, end.Err)
		}
		ends[end.TopicPartition.Topic] = append(ends[end.TopicPartition.Topic], end.Offset)
	}
	return ends, nil
}

// draftOfCopy returns a mirror topic with the configs that a release would give the copy. It begins where both logs were last known to be equal,
// so a repair offers the later records of the live Kafka.
func (c *Mirrors) draftOfCopy(link *meta.Link, name string, there pushplan.Target, noted undo.Topic) *Draft {
	values, set := maps.Collect(maps.All(there.Configs)), maps.Collect(maps.All(there.Set))
	for key, value := range noted.Final(there) {
		if value == nil {
			values[key] = noted.Changed[key].Value
			delete(set, key)
		} else {
			values[key], set[key] = *value, *value
		}
	}
	synced, _ := configplan.Reconfigure(configplan.ConfigFacts{Source: values, Include: settings.SyncedConfigs(link), Check: checkConfig})
	id, now, entry := kafka.NewTopicID(), c.Broker.Now().UnixMilli(), stored.CopyOn(link, name)
	made := &Draft{Starts: make([]kafka.Offset, there.Partitions)}
	made.Topic = &meta.Topic{ID: id, Name: name, Partitions: there.Partitions, ReplicationFactor: c.ReplicationFactor, Configs: synced, CreatedMs: now}
	made.Mirror = &meta.Mirror{Topic: id, Link: c.ID, SourceTopic: name, SourceTopicID: entry.Seam.SourceID, State: mirror.Active.String(), StateMs: now,
		StartSpec: "earliest", Shape: &meta.Shape{Replicas: there.Replicas, Set: set, Inherited: moveplan.InheritedConfigs(values, set)}}
	made.beginAt(stored.BeginningOf(c.Broker.Metadata.Image(), c.ID, name, entry.Seam.SourceID))
	return made
}

// lastRecords returns the record at the last offset of each partition of a table, with which its gap ends (rule F10). It lacks the partitions that
// end otherwise, or that cannot be read. Their gaps end with a marker, because an emergency must go on.
func lastRecords(ctx context.Context, standby source.Client, topic *meta.Topic, id kafka.TopicID, ends []kafka.Offset) map[int32]batch.Batch {
	if !configplan.Compacts(topic.Configs[configplan.CleanupPolicy]) {
		return nil
	}
	found := make([]batch.Batch, len(ends))
	source.Waves{}.Run(ctx, len(ends), func(p int, open source.Open) {
		if remote, err := open(standby, kafka.TopicPartition{Topic: topic.Name, Partition: int32(p)}, id, false); err == nil && ends[p] > 0 {
			found[p] = recordAt(remote, ends[p]-1)
		}
	})
	last := map[int32]batch.Batch{}
	for p, b := range found {
		if b != nil {
			last[int32(p)] = b
		}
	}
	return last
}

// recordAt returns nil unless a batch ends with a record at that offset. The copy has no leader epoch, because the live Kafka has other ones.
func recordAt(remote source.Partition, offset kafka.Offset) (copied batch.Batch) {
	log := source.CommittedRange(remote, offset, offset+1)
	_ = log.Batches(func(b batch.Batch) (bool, error) {
		isThere := false
		if err := log.Records(b, func(batch.Record) { isThere = true }); err == nil && isThere && b.LastOffset() == offset {
			copied, _ = b.RepeatLast(batch.Spec{BaseOffset: offset, LeaderEpoch: kafka.NoEpoch, ProducerID: kafka.NoProducerID, ProducerEpoch: -1})
		}
		return false, nil
	})
	return copied
}

// beginAtEnds moves the start of a draft to the ends of its copy, or to its last records. A mirror topic begins one offset below its seam.
func (made *Draft) beginAtEnds(ends []kafka.Offset, last map[int32]batch.Batch) {
	made.Starts, made.Mirror.Seam.Ends = nil, nil
	for p, start := range ends {
		if last[int32(p)] != nil {
			start--
		}
		made.Starts, made.Mirror.Seam.Ends = append(made.Starts, start), append(made.Mirror.Seam.Ends, start+1)
	}
}

// Package share delivers records to share groups (KIP-932). Leader has the sessions and locks on the broker that leads a partition. Store keeps
// the state in __share_group_state, on the broker that leads the group's partition of that topic. States reaches a Store from any broker.
//
// Package group has the members. This package does not depend on links or connections.
package share

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/share/ranges"
)

const (
	// rangesMost keeps a record below the default of max.message.bytes. The offsets of further ranges count as never delivered.
	rangesMost = 40_000
	// sweepEvery is how often the state of deleted topics is looked for.
	sweepEvery = 10 * time.Minute
)

// StoreEnv is what a Store uses of its broker.
type StoreEnv struct {
	Image func() *meta.Image
	// Partitions returns the current or future number of partitions of the state topic. Open returns one of them.
	Partitions func() int32
	Open       func(ctx context.Context, n int32) (coordinator.Log, error)
	// Refuse returns an error while the positions on a partition must not change, because they are handed to another cluster.
	Refuse func(kafka.TopicPartition) error
	Marks  func(topic string) bool // as in group.Env
	Alive  func() bool             // see coordinator.Config
	Logger *slog.Logger
}

// Store has the state of the share groups in the partitions of the state topic that this broker has taken.
type Store struct {
	env      StoreEnv
	table    *coordinator.Table[*groupState, struct{}]
	sweeping sync.WaitGroup
}

// Position is the state of a share group on one partition.
type Position struct {
	kafka.TopicPartition
	ranges.Snapshot
}

// groupState has the states of one group. If it has one for a topic, it has one for each partition that the topic had at first.
type groupState struct {
	coordinator.Entry
	shard   *coordinator.Shard[*groupState, struct{}]
	records map[kafka.PartitionID]ranges.Record
	// sequences has the number of the last call of each partition's leader, so that a delayed write does not replace a later one.
	sequences map[kafka.PartitionID]int64
}

// NewStore returns a store that serves no partitions yet.
func NewStore(env StoreEnv) *Store {
	s := &Store{env: env}
	s.table = coordinator.New(coordinator.Config[*groupState, struct{}]{
		Topic:      kafka.ShareStateTopic,
		Partitions: env.Partitions,
		Exists:     s.exists,
		Open:       env.Open,
		New: func(id string, shard *coordinator.Shard[*groupState, struct{}]) *groupState {
			return &groupState{Entry: coordinator.Entry{ID: id}, shard: shard, records: map[kafka.PartitionID]ranges.Record{},
				sequences: map[kafka.PartitionID]int64{}}
		},
		Replay: s.replay,
		Start:  (*groupState).forgetEmpty,
		Stop:   func(*groupState) {},
		Alive:  env.Alive,
		Logger: env.Logger,
	})
	s.sweeping.Go(s.sweepRegularly)
	return s
}

// Load takes all partitions of the state topic; see coordinator.Table.
func (s *Store) Load(ctx context.Context) error { return s.table.Load(ctx) }

// Retry reads the partitions again that could not be read.
func (s *Store) Retry(ctx context.Context) error { return s.table.Retry(ctx) }

// Take reads a partition of the state topic and serves its groups.
func (s *Store) Take(ctx context.Context, partition int32) error { return s.table.Take(ctx, partition) }

// Release stops serving the groups of a partition.
func (s *Store) Release(partition int32) { s.table.Release(partition) }

// Served lists the partitions of the state topic whose groups this broker has.
func (s *Store) Served() []int32 { return s.table.Served() }

// Close releases all partitions for good.
func (s *Store) Close() {
	s.table.Close()
	s.sweeping.Wait()
}

func (s *Store) exists() bool { return s.env.Image().TopicByName(kafka.ShareStateTopic) != nil }

func (s *Store) replay(in *coordinator.Reading[*groupState, struct{}], b batch.Batch) error {
	for stored, err := range b.Records(coordinator.RecordsMax) {
		if err != nil {
			return err
		}
		r, known, err := ranges.ParseRecord(stored.Key, stored.Value)
		if err != nil {
			return err
		}
		if !known || r.Delta {
			s.env.Logger.Warn("skip a record of an unknown type", "topic", kafka.ShareStateTopic, "partition", in.Shard.N, "offset", stored.Offset)
			continue
		}
		in.Entry(r.Key.Group).apply(r)
	}
	return nil
}

func partitionOf(key ranges.Key) kafka.PartitionID {
	return kafka.PartitionID{Topic: key.Topic, Partition: key.Partition}
}

func (g *groupState) key(id kafka.PartitionID) ranges.Key {
	return ranges.Key{Group: g.ID, Topic: id.Topic, Partition: id.Partition}
}

func (g *groupState) apply(r ranges.Record) {
	if id := partitionOf(r.Key); r.Deleted {
		delete(g.records, id)
		delete(g.sequences, id)
	} else {
		g.records[id] = r
	}
}

func (g *groupState) forgetEmpty() {
	if !g.Gone && len(g.records) == 0 {
		g.shard.Forget(g)
	}
}

func (g *groupState) hasTopic(topic kafka.TopicID) bool {
	_, has := g.records[kafka.PartitionID{Topic: topic}]
	return has
}

// write appends records of a locked group, and applies them.
func (g *groupState) write(ctx context.Context, list []ranges.Record) error {
	now, encoded := time.Now().UnixMilli(), make([]batch.Record, len(list))
	for i := range list {
		encoded[i].Key, encoded[i].Value = list[i].Encode(now)
	}
	return g.shard.Write(ctx, g, coordinator.Producer{}, encoded, nil, func(batch.Record) error {
		g.apply(list[0])
		list = list[1:]
		return nil
	})
}

// fence writes records with a new state epoch, so that their leaders drop what they have in memory. The epoch is a position in the log.
// A counter would begin again after a deletion.
func (g *groupState) fence(ctx context.Context, list []ranges.Record) error {
	if len(list) == 0 {
		return nil
	}
	log, err := g.shard.Log(ctx)
	if err != nil {
		return err
	}
	epoch := int32(log.End() & math.MaxInt32)
	for i := range list {
		list[i].StateEpoch = epoch
	}
	return g.write(ctx, list)
}

// undecided returns the first records of a group for a topic. Partition 0 is the last, because it shows that all are there.
func (g *groupState) undecided(topic *meta.Topic) (list []ranges.Record) {
	for p := topic.Partitions - 1; p >= 0; p-- {
		id := kafka.PartitionID{Topic: topic.ID, Partition: p}
		if _, has := g.records[id]; !has {
			list = append(list, ranges.Record{Key: g.key(id), Snapshot: ranges.Snapshot{Start: kafka.NoOffset}})
		}
	}
	return list
}

// pending is a change that may not be durable yet.
type pending struct {
	shard *coordinator.Shard[*groupState, struct{}]
	end   kafka.Offset
	err   error
}

func (p pending) wait(ctx context.Context) error {
	if p.err != nil || p.shard == nil {
		return p.err
	}
	return p.shard.Synced(ctx, p.end)
}

// change calls do with the locked group.
func (s *Store) change(group string, do func(*groupState) error) pending {
	g, code := s.table.Enter(group)
	if code != kafka.None {
		return pending{err: kafka.Errorf(code, "The state of share group '%s' is not available: %s.", group, code)}
	}
	defer g.Unlock()
	defer g.forgetEmpty()
	err := do(g)
	return pending{g.shard, g.End, err}
}

// changeAll calls do with each locked group, and waits until all changes are durable.
func (s *Store) changeAll(ctx context.Context, do func(*groupState) error) error {
	if code := s.table.Listable(); code != kafka.None {
		return code
	}
	var all []pending
	for _, g := range s.table.All() {
		g.Lock()
		if before := g.End; !g.Gone {
			if err := do(g); err != nil || g.End != before {
				all = append(all, pending{g.shard, g.End, err})
			}
			g.forgetEmpty()
		}
		g.Unlock()
	}
	for _, p := range all { // they share a sync or an upload
		if err := p.wait(ctx); err != nil {
			return err
		}
	}
	return nil
}

// entryOf returns the entry of a partition, or nil.
func entryOf(img *meta.Image, id kafka.PartitionID) *meta.Partition {
	if all := img.Partitions[id.Topic]; all != nil && img.Topics[id.Topic] != nil && id.Partition >= 0 && int(id.Partition) < len(all.List) {
		return &all.List[id.Partition]
	}
	return nil
}

// current returns the snapshot of a record without the offsets that the partition has lost since. Other records have them now.
func current(r ranges.Record, entry *meta.Partition) ranges.Snapshot {
	if to, is := entry.TruncatedTo(r.Truncations); is {
		return r.Snapshot.Cut(to)
	}
	return r.Snapshot
}

// bounded returns a snapshot that fits into a record.
func bounded(s ranges.Snapshot) ranges.Snapshot {
	if len(s.Ranges) > rangesMost {
		s.Ranges = s.Ranges[:rangesMost]
	}
	return s
}

// positions lists the states of a locked group on the topics that wanted accepts.
func (g *groupState) positions(img *meta.Image, wanted func(topic string) bool) (list []Position) {
	for id, r := range g.records {
		if entry := entryOf(img, id); entry != nil && wanted(img.Topics[id.Topic].Name) {
			list = append(list, Position{kafka.TopicPartition{Topic: img.Topics[id.Topic].Name, Partition: id.Partition}, current(r, entry)})
		}
	}
	slices.SortFunc(list, func(a, b Position) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return list
}

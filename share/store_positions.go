package share

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share/ranges"
)

// This file has what users and links do with a Store. Each change is durable when it returns, and can be repeated.

// Of returns the states of a group, in the order of topics and partitions.
func (s *Store) Of(group string) (list []Position, err error) {
	err = s.change(group, func(g *groupState) error {
		list = g.positions(s.env.Image(), func(string) bool { return true })
		return nil
	}).err
	return list, err
}

// OnTopics returns the states of this broker's groups on some topics, by group. nil means all topics.
func (s *Store) OnTopics(topics []string) map[string][]Position {
	wanted := map[string]bool{}
	for _, name := range topics {
		wanted[name] = true
	}
	all := map[string][]Position{}
	for _, g := range s.table.All() {
		g.Lock()
		if list := g.positions(s.env.Image(), func(name string) bool { return topics == nil || wanted[name] }); len(list) > 0 {
			all[g.ID] = list
		}
		g.Unlock()
	}
	return all
}

// Put replaces states of a group, and returns how many have changed. It does not look at members or logs, and skips partitions that do not
// exist. Only a sync sets live, which must accept each partition, under the lock that Clamp takes (rule G1).
func (s *Store) Put(ctx context.Context, group string, list []Position, live func(kafka.TopicPartition) bool) (written int, err error) {
	err = s.change(group, func(g *groupState) error {
		var records []ranges.Record
		img, begun := s.env.Image(), map[kafka.TopicID]bool{}
		for _, p := range list {
			id := kafka.PartitionID{Topic: img.TopicIDs[p.Topic], Partition: p.Partition}
			entry := entryOf(img, id)
			if entry == nil || live != nil && !live(p.TopicPartition) {
				continue
			}
			if !g.hasTopic(id.Topic) && !begun[id.Topic] {
				records, begun[id.Topic] = append(records, g.undecided(img.Topics[id.Topic])...), true
			}
			want := bounded(p.Merge(ranges.Snapshot{Start: kafka.NoOffset}))
			if had, is := g.records[id]; !is || !current(had, entry).Equal(want) || had.Own && live != nil {
				next := ranges.Record{Key: g.key(id), LeaderEpoch: had.LeaderEpoch, Snapshot: want, Truncations: entry.Truncations, Assigned: true}
				if live == nil {
					next = s.marked(g, p.Topic, next)
				}
				records = append(records, next)
				written++
			}
		}
		return g.fence(ctx, records)
	}).wait(ctx)
	if err != nil {
		return 0, fmt.Errorf("store the state of share group '%s': %w", group, err)
	}
	return written, nil
}

// Clamp cuts the states of all groups on a topic at these exclusive ends, by partition, and returns how many were above. It also fences the
// leaders of the others, whose memory can be ahead.
func (s *Store) Clamp(ctx context.Context, topic string, ends []kafka.Offset) (lowered int, err error) {
	topicID := s.env.Image().TopicIDs[topic]
	err = s.changeAll(ctx, func(g *groupState) error {
		if !g.hasTopic(topicID) {
			return nil
		}
		var records []ranges.Record
		for p, end := range ends {
			r, is := g.records[kafka.PartitionID{Topic: topicID, Partition: int32(p)}]
			if !is || end < 0 || end == math.MaxInt64 {
				continue
			}
			if r.Snapshot.End() > end {
				lowered++
			}
			r.Snapshot = r.Snapshot.Cut(end)
			records = append(records, r)
		}
		return g.fence(ctx, records)
	})
	if err != nil {
		return lowered, fmt.Errorf("clamp the state of share groups on topic '%s': %w", topic, err)
	}
	return lowered, nil
}

// Delete removes the states of a group on some topics. nil means all topics.
func (s *Store) Delete(ctx context.Context, group string, topics []string) error {
	return s.change(group, func(g *groupState) error {
		img := s.env.Image()
		if len(g.records) == 0 && g.shard.Opened() { // an earlier attempt may not be durable yet
			log, err := g.shard.Log(ctx)
			if err == nil {
				g.End = log.End()
			}
			return err
		}
		return g.remove(ctx, func(id kafka.TopicID) bool {
			return topics == nil || img.Topics[id] != nil && slices.Contains(topics, img.Topics[id].Name)
		})
	}).wait(ctx)
}

// remove deletes the states of a locked group on the topics that gone accepts. Partition 0 is the first, see undecided.
func (g *groupState) remove(ctx context.Context, gone func(kafka.TopicID) bool) error {
	var records []ranges.Record
	for id := range g.records {
		if gone(id.Topic) {
			records = append(records, ranges.Record{Key: g.key(id), Deleted: true})
		}
	}
	slices.SortFunc(records, func(a, b ranges.Record) int { return int(a.Key.Partition - b.Key.Partition) })
	return g.write(ctx, records)
}

func (s *Store) sweepRegularly() {
	var missing map[kafka.TopicID]bool
	for range backoff.Ticks(s.table.Life, sweepEvery) {
		missing = s.sweep(s.table.Life, missing)
	}
}

// sweep removes the states on topics that were missing the last time too, and returns those that are missing now. A topic that can be undeleted
// keeps its states. The delay is for a new topic that this broker does not know yet.
func (s *Store) sweep(ctx context.Context, before map[kafka.TopicID]bool) map[kafka.TopicID]bool {
	img, missing := s.env.Image(), map[kafka.TopicID]bool{}
	err := s.changeAll(ctx, func(g *groupState) error {
		return g.remove(ctx, func(id kafka.TopicID) bool {
			if img.Topics[id] == nil && !img.IsKept(id) {
				missing[id] = true
			}
			return missing[id] && before[id]
		})
	})
	if err != nil && ctx.Err() == nil {
		s.env.Logger.Warn("cannot delete the state of share groups on deleted topics. This is tried again", "error", err)
	}
	return missing
}

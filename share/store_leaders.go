package share

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/share/ranges"
)

// This file has what the leaders of partitions do with a Store. The types are sent between brokers as JSON.

// update is a call of a leader about one partition.
type update struct {
	ranges.Record       // to open a state, only Key and LeaderEpoch
	Sequence      int64 // rises with each call of a leader
	Create        bool  `json:",omitempty"` // create the group's states on the topic, if it has none
	// Epochs says where the leader epochs of the log begin, and where it ends in the present one. Only a leader that opens a state sets it.
	Epochs []kafka.EpochStart `json:",omitempty"`
}

// result is the response to an update.
type result struct {
	Record  *ranges.Record  `json:",omitempty"` // that was opened; nil if the group has no state on the topic
	Code    kafka.ErrorCode `json:",omitempty"`
	Message string          `json:",omitempty"`
}

// open returns a state to its leader, and fences earlier leaders.
func (s *Store) open(ctx context.Context, u update) (found result, _ error) {
	id := partitionOf(u.Key)
	err := s.change(u.Key.Group, func(g *groupState) error {
		img := s.env.Image()
		entry := entryOf(img, id)
		if entry == nil {
			return errNoPartition
		}
		if !g.hasTopic(id.Topic) {
			if !u.Create {
				return nil
			}
			if err := g.fence(ctx, g.undecided(img.Topics[id.Topic])); err != nil {
				return err
			}
		}
		if err := g.admit(u, entry); err != nil {
			return err
		}
		var err error
		if r, is := g.records[id]; !is {
			// The partition was added while the group read the topic. With the reset strategy "latest", its first records would be skipped.
			err = g.fence(ctx, []ranges.Record{{Key: u.Key, LeaderEpoch: u.LeaderEpoch}})
		} else if r.LeaderEpoch != u.LeaderEpoch {
			r.Snapshot, r.LeaderEpoch = surviving(r, u.Epochs), u.LeaderEpoch
			err = g.write(ctx, []ranges.Record{r})
		}
		r := g.records[id]
		found.Record = &r
		return err
	}).wait(ctx)
	return found, err
}

// surviving returns the snapshot of a leader without the offsets that got their records in a later epoch. The snapshot has such offsets only if
// the log has lost its end, as in a recovery.
func surviving(r ranges.Record, epochs []kafka.EpochStart) ranges.Snapshot {
	for _, e := range epochs {
		if e.Epoch > r.LeaderEpoch && !r.Assigned {
			r.Snapshot = r.Snapshot.Cut(e.Start)
		}
	}
	return r.Snapshot
}

var errNoPartition = kafka.Errorf(kafka.UnknownTopicOrPartition, "The broker with the state of the share group does not know the partition.")

// admit refuses a call of a leader that was replaced, and one that a later call has overtaken. The entry limits the stored epoch, because
// the metadata of a restored cluster can be older than the state.
func (g *groupState) admit(u update, entry *meta.Partition) error {
	id := partitionOf(u.Key)
	had := g.records[id].LeaderEpoch
	if u.LeaderEpoch < min(had, entry.Epoch) || u.LeaderEpoch == had && u.Sequence < g.sequences[id] {
		return kafka.Errorf(kafka.FencedLeaderEpoch, "The partition has a newer leader than that of epoch %d.", u.LeaderEpoch)
	}
	g.sequences[id] = u.Sequence
	return nil
}

// save stores snapshots of leaders. They share their syncs.
func (s *Store) save(ctx context.Context, list []update) ([]result, error) {
	all := make([]pending, len(list))
	for i, u := range list {
		all[i] = s.change(u.Key.Group, func(g *groupState) error { return s.saveOne(ctx, g, u) })
	}
	results := make([]result, len(list))
	for i, p := range all {
		if err := p.wait(ctx); err != nil {
			results[i] = result{Code: kafka.CodeOf(err), Message: *kafka.MessageOf(err)}
		}
	}
	return results, nil
}

func (s *Store) saveOne(ctx context.Context, g *groupState, u update) error {
	img, id := s.env.Image(), partitionOf(u.Key)
	entry := entryOf(img, id)
	if entry == nil {
		return errNoPartition
	}
	if had, is := g.records[id]; !is || had.StateEpoch != u.StateEpoch {
		return kafka.Errorf(kafka.FencedStateEpoch, "The state of share group '%s' was reset or deleted.", g.ID)
	}
	// Under the lock, so that a link which has read the state knows that it stays.
	if err := s.env.Refuse(kafka.TopicPartition{Topic: img.Topics[id.Topic].Name, Partition: id.Partition}); err != nil {
		return kafka.Errorf(kafka.CoordinatorNotAvailable, "%s", *kafka.MessageOf(err))
	}
	if err := g.admit(u, entry); err != nil {
		return err
	}
	u.Snapshot = bounded(u.Snapshot)
	return g.write(ctx, []ranges.Record{s.marked(g, img.Topics[id.Topic].Name, u.Record)})
}

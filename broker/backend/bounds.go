package backend

import (
	"cmp"
	"context"
	"time"

	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
)

// settleTime is how long a request waits until the acknowledged records of its partitions are visible.
const settleTime = 5 * time.Second

// boundsAsked asks for the offsets and sizes of partitions.
type boundsAsked struct {
	Partitions []kafka.PartitionID
	// Settled waits until everything that producers have an answer for is visible.
	Settled bool `json:",omitempty"`
	// Since is a time in Unix ms: the first offset that is not older is wanted, too.
	Since *int64 `json:",omitempty"`
}

// bounds are the offsets of a partition and its size on disk. With a Problem, they are unknown.
type bounds struct {
	Start, End kafka.Offset
	Size       int64
	Since      kafka.Offset `json:",omitempty"` // the answer to boundsAsked.Since, NoOffset if all records are older
	Problem    string       `json:",omitempty"`
	Moving     bool         `json:",omitempty"` // the problem is that another broker leads the partition, or none
	// Code is the error code of the problem; none: the partition is offline.
	Code kafka.ErrorCode `json:",omitempty"`
}

// code is the error code for a Problem. All of them can pass.
func (m bounds) code() kafka.ErrorCode {
	if m.Moving {
		return kafka.LeaderNotAvailable
	}
	return cmp.Or(m.Code, kafka.KafkaStorageError)
}

// served returns a partition that this broker leads, or nil.
func (b *Backend) served(id kafka.PartitionID) *partition.Partition {
	if b.Router.View != nil && (b.Router.IsElsewhere(id) || !b.Metadata.Registration().Alive()) {
		return nil
	}
	return b.Partitions.Get(id)
}

// boundsHere answers for partitions of this broker, in the order of the question.
func (b *Backend) boundsHere(ctx context.Context, asked boundsAsked) ([]bounds, error) {
	if asked.Settled {
		wait, cancel := context.WithTimeout(ctx, settleTime)
		defer cancel()
		parts := make([]*partition.Partition, len(asked.Partitions))
		for i, id := range asked.Partitions {
			parts[i] = b.served(id)
		}
		partition.AwaitProduced(wait, parts...)
	}
	list := make([]bounds, len(asked.Partitions))
	for i, id := range asked.Partitions {
		list[i] = b.boundsOfOne(id, asked)
	}
	return list, nil
}

func (b *Backend) boundsOfOne(id kafka.PartitionID, asked boundsAsked) bounds {
	p := b.served(id)
	var err error = kafka.NotLeaderForPartition
	if p != nil {
		err = p.Err() // the same code while it is being closed for a move
	}
	switch {
	case b.Router.View != nil && kafka.CodeOf(err) == kafka.NotLeaderForPartition:
		return bounds{Problem: "It is moving to another broker", Moving: true}
	case err != nil:
		return bounds{Problem: "It is offline"}
	}
	now := p.Offsets()
	m := bounds{Start: p.ConsumerOffsets().LogStart, End: now.HighWatermark, Size: now.Size}
	if asked.Since != nil {
		found, err := p.OffsetForTime(*asked.Since, kafka.ReadUncommitted)
		if err != nil {
			return bounds{Problem: *kafka.MessageOf(err), Code: kafka.CodeOf(err)}
		}
		m.Since = found.Offset
	}
	return m
}

// boundsOf asks the leaders of partitions, each once. It has an entry for every partition.
func (b *Backend) boundsOf(ctx context.Context, asked boundsAsked) map[kafka.PartitionID]bounds {
	found := make(map[kafka.PartitionID]bounds, len(asked.Partitions))
	left := asked.Partitions
	_ = b.Router.WhileMoving(ctx, func() error {
		left = b.askLeaders(ctx, asked, left, found)
		if len(left) > 0 {
			return kafka.LeaderNotAvailable
		}
		return nil
	})
	return found
}

// askLeaders asks the present leaders of partitions, and returns those that are moving.
func (b *Backend) askLeaders(ctx context.Context, asked boundsAsked, partitions []kafka.PartitionID, found map[kafka.PartitionID]bounds) (
	moving []kafka.PartitionID) {
	by := map[int32]boundsAsked{}
	for _, id := range partitions {
		node := b.Router.Self
		if b.Router.View != nil {
			var led bool
			node, _, led = b.Router.View.Leader(id)
			if !led {
				found[id] = bounds{Problem: "It has no leader at the moment", Moving: true}
				moving = append(moving, id)
				continue
			}
		}
		one := by[node]
		one.Settled, one.Since = asked.Settled, asked.Since
		one.Partitions = append(one.Partitions, id)
		by[node] = one
	}
	answers, failed := routing.OnEach(ctx, b.Router, by, callBounds, b.boundsHere)
	for node, one := range by {
		for i, id := range one.Partitions {
			switch list := answers[node]; {
			case failed[node] != nil:
				found[id] = bounds{Problem: *kafka.MessageOf(failed[node]), Code: kafka.CodeOf(failed[node])}
				if b.hasLeft(id, node) {
					moving = append(moving, id)
				}
			case i >= len(list):
				found[id] = bounds{Problem: "Its leader does not know it"}
			default:
				found[id] = list[i]
				if list[i].Moving {
					moving = append(moving, id)
				}
			}
		}
	}
	return moving
}

// hasLeft reports whether a partition has moved away from a broker, which may have shut down since.
func (b *Backend) hasLeft(id kafka.PartitionID, node int32) bool {
	if b.Router.View == nil {
		return false
	}
	now, _, led := b.Router.View.Leader(id)
	return !led || now != node
}

// endsOf returns the high watermarks of partitions, NoOffset where it is unknown, and which of them have no records. Partitions that
// do not exist are left out.
func (b *Backend) endsOf(ctx context.Context, partitions []kafka.TopicPartition) (ends map[kafka.TopicPartition]kafka.Offset,
	empty map[kafka.TopicPartition]bool) {
	ends, empty = make(map[kafka.TopicPartition]kafka.Offset, len(partitions)), map[kafka.TopicPartition]bool{}
	names := make(map[kafka.PartitionID]kafka.TopicPartition, len(partitions))
	var asked boundsAsked
	for _, tp := range partitions {
		topic := b.Topics.ByName(tp.Topic)
		if topic == nil || tp.Partition < 0 || tp.Partition >= topic.Partitions {
			continue
		}
		id := kafka.PartitionID{Topic: topic.ID, Partition: tp.Partition}
		if _, twice := names[id]; !twice {
			names[id] = tp
			asked.Partitions = append(asked.Partitions, id)
		}
	}
	for id, m := range b.boundsOf(ctx, asked) {
		ends[names[id]] = m.End
		if m.Problem != "" {
			ends[names[id]] = kafka.NoOffset
		} else if m.Start == m.End {
			empty[names[id]] = true
		}
	}
	return ends, empty
}

package broker

import (
	"cmp"
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
)

// marksAsked asks for the offsets and sizes of partitions.
type marksAsked struct {
	Partitions []kafka.PartitionID
	// Settled waits until everything that producers have an answer for is visible.
	Settled bool `json:",omitempty"`
	// Since is a time in Unix ms: the first offset that is not older is wanted, too.
	Since *int64 `json:",omitempty"`
}

// marks are the offsets of a partition and its size on disk. With a Problem, they are unknown.
type marks struct {
	Start, End kafka.Offset
	Size       int64
	Since      kafka.Offset `json:",omitempty"` // the answer to marksAsked.Since, NoOffset if all records are older
	Problem    string       `json:",omitempty"`
	Moving     bool         `json:",omitempty"` // the problem is that another broker leads the partition, or none
	// Code is the error code of the problem; none: the partition is offline.
	Code kafka.ErrorCode `json:",omitempty"`
}

// code is the error code for a Problem. All of them can pass.
func (m marks) code() kafka.ErrorCode {
	if m.Moving {
		return kafka.LeaderNotAvailable
	}
	return cmp.Or(m.Code, kafka.KafkaStorageError)
}

// served returns a partition that this broker leads, or nil.
func (b *Broker) served(id kafka.PartitionID) *partition.Partition {
	if b.view == nil {
		return b.owner.Get(id)
	}
	if b.isElsewhere(id) {
		return nil
	}
	return b.servedPartition(id)
}

// marksHere answers for partitions of this broker, in the order of the question.
func (b *Broker) marksHere(ctx context.Context, asked marksAsked) ([]marks, error) {
	if asked.Settled {
		wait, cancel := context.WithTimeout(ctx, drainTime)
		defer cancel()
		parts := make([]*partition.Partition, len(asked.Partitions))
		for i, id := range asked.Partitions {
			parts[i] = b.served(id)
		}
		partition.AwaitProduced(wait, parts...)
	}
	list := make([]marks, len(asked.Partitions))
	for i, id := range asked.Partitions {
		list[i] = b.markHere(id, asked)
	}
	return list, nil
}

func (b *Broker) markHere(id kafka.PartitionID, asked marksAsked) marks {
	p := b.served(id)
	var err error = kafka.NotLeaderForPartition
	if p != nil {
		err = p.Err() // the same code while it is being closed for a move
	}
	switch {
	case b.view != nil && kafka.CodeOf(err) == kafka.NotLeaderForPartition:
		return marks{Problem: "It is moving to another broker", Moving: true}
	case err != nil:
		return marks{Problem: "It is offline"}
	}
	now := p.Offsets()
	m := marks{Start: now.LogStart, End: now.HighWatermark, Size: now.Size}
	if asked.Since != nil {
		found, err := p.OffsetForTime(*asked.Since, kafka.ReadUncommitted)
		if err != nil {
			return marks{Problem: *kafka.MessageOf(err), Code: kafka.CodeOf(err)}
		}
		m.Since = found.Offset
	}
	return m
}

// marksOf asks the leaders of partitions, each once. It has an entry for every partition.
func (b *Broker) marksOf(ctx context.Context, asked marksAsked) map[kafka.PartitionID]marks {
	found := make(map[kafka.PartitionID]marks, len(asked.Partitions))
	left := asked.Partitions
	_ = b.whileMoving(ctx, func() error {
		left = b.markLeaders(ctx, asked, left, found)
		if len(left) > 0 {
			return kafka.LeaderNotAvailable
		}
		return nil
	})
	return found
}

// markLeaders asks the present leaders of partitions, and returns those that are moving.
func (b *Broker) markLeaders(ctx context.Context, asked marksAsked, partitions []kafka.PartitionID, found map[kafka.PartitionID]marks) (
	moving []kafka.PartitionID) {
	by := map[int32]marksAsked{}
	for _, id := range partitions {
		node := b.cfg.NodeID
		if b.view != nil {
			var led bool
			if node, _, led = b.view.Leader(id); !led {
				found[id] = marks{Problem: "It has no leader at the moment", Moving: true}
				moving = append(moving, id)
				continue
			}
		}
		one := by[node]
		one.Settled, one.Since = asked.Settled, asked.Since
		one.Partitions = append(one.Partitions, id)
		by[node] = one
	}
	answers, failed := onEach(ctx, b, by, callMarks, b.marksHere)
	for node, one := range by {
		for i, id := range one.Partitions {
			switch list := answers[node]; {
			case failed[node] != nil:
				found[id] = marks{Problem: *kafka.MessageOf(failed[node]), Code: kafka.CodeOf(failed[node])}
			case i >= len(list):
				found[id] = marks{Problem: "Its leader does not know it"}
			default:
				if found[id] = list[i]; list[i].Moving {
					moving = append(moving, id)
				}
			}
		}
	}
	return moving
}

// endsOf returns the high watermarks of partitions, NoOffset where it is unknown. Partitions that do not exist are left out.
func (b *Broker) endsOf(ctx context.Context, partitions []kafka.TopicPartition) map[kafka.TopicPartition]kafka.Offset {
	ends := make(map[kafka.TopicPartition]kafka.Offset, len(partitions))
	names := make(map[kafka.PartitionID]kafka.TopicPartition, len(partitions))
	var asked marksAsked
	for _, tp := range partitions {
		topic := b.topics.ByName(tp.Topic)
		if topic == nil || tp.Partition < 0 || tp.Partition >= topic.Partitions {
			continue
		}
		id := kafka.PartitionID{Topic: topic.ID, Partition: tp.Partition}
		if _, twice := names[id]; !twice {
			names[id] = tp
			asked.Partitions = append(asked.Partitions, id)
		}
	}
	for id, m := range b.marksOf(ctx, asked) {
		if ends[names[id]] = m.End; m.Problem != "" {
			ends[names[id]] = kafka.NoOffset
		}
	}
	return ends
}

package position

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// Commit is the position of a group on the source, and how it has got there.
type Commit struct {
	Offset kafka.Offset
	Epoch  kafka.LeaderEpoch // or kafka.NoEpoch
	Dates
	// Synced is what an earlier judgement has given the group on this cluster, or 0. See Log.Settled.
	Synced kafka.Offset
}

// Dates has Unix times in ms, by the clocks of this cluster or of the source. 0 means unknown. Consumers repeat a commit without reading, so only
// a change of the offset counts.
type Dates struct {
	// The group has reached its offset between AfterMs and ByMs, and the one before that after PriorMs.
	AfterMs int64 `json:",omitempty"`
	ByMs    int64 `json:",omitempty"`
	PriorMs int64 `json:",omitempty"`
	// It has last gone back after BackMs, to BackTo.
	BackMs int64        `json:",omitempty"`
	BackTo kafka.Offset `json:",omitempty"`
}

// Then returns the next commit of a group, which it has made between two times. Call it on the zero value for the first known one.
func (c Commit) Then(offset kafka.Offset, epoch kafka.LeaderEpoch, afterMs, byMs int64) Commit {
	switch {
	case c.ByMs == 0: // it may repeat an older one
		c.Dates = Dates{ByMs: byMs}
	case offset < c.Offset:
		c.Dates = Dates{afterMs, byMs, c.AfterMs, afterMs, offset}
	case offset > c.Offset:
		c.Dates = Dates{afterMs, byMs, c.AfterMs, c.BackMs, c.BackTo}
	}
	c.Offset, c.Epoch = offset, epoch
	return c
}

// With adds what another witness knows of the same commit.
func (d Dates) With(other Dates) Dates {
	d.AfterMs, d.PriorMs = max(d.AfterMs, other.AfterMs), max(d.PriorMs, other.PriorMs)
	d.ByMs = min(cmp.Or(d.ByMs, other.ByMs), cmp.Or(other.ByMs, d.ByMs))
	if other.BackMs > d.BackMs {
		d.BackMs, d.BackTo = other.BackMs, other.BackTo
	}
	return d
}

// readsSinceMs returns a time after which the group has read the record below its commit. A consumer can commit lost records once more when
// its broker is back, and only then find the loss by its epoch. So with an epoch, it must have moved twice.
func (c Commit) readsSinceMs() int64 {
	if c.Epoch == kafka.NoEpoch {
		return c.AfterMs
	}
	return c.PriorMs
}

// Logged is a record of __consumer_offsets. Its offset is kafka.NoOffset if it deletes a commit.
type Logged struct {
	Group string
	kafka.TopicPartition
	Offset   kafka.Offset
	Epoch    kafka.LeaderEpoch
	Metadata string
	AtMs     int64
}

// Decode returns no topic for records of other kinds.
func Decode(r batch.Record) (Logged, error) {
	if len(r.Key) < 2 || r.Key[0] != 0 || r.Key[1] > 1 { // keys of version 0 and 1 are commits
		return Logged{}, nil
	}
	var key kmsg.OffsetCommitKey
	value := kmsg.OffsetCommitValue{Offset: int64(kafka.NoOffset)}
	err := key.ReadFrom(r.Key)
	if err == nil && r.Value != nil {
		err = value.ReadFrom(r.Value)
	}
	if value.Version < 3 {
		value.LeaderEpoch = int32(kafka.NoEpoch)
	}
	return Logged{key.Group, kafka.TopicPartition{Topic: key.Topic, Partition: key.Partition}, kafka.Offset(value.Offset),
		max(kafka.LeaderEpoch(value.LeaderEpoch), kafka.NoEpoch), value.Metadata, r.Timestamp}, err
}

// After returns a logged commit with its dates. earlier is the one of its group and partition before it, or the zero value.
func (l Logged) After(earlier Commit) Commit { return earlier.Then(l.Offset, l.Epoch, l.AtMs, l.AtMs) }

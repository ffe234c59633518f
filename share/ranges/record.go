package ranges

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/wire"
)

// The types of keys in __share_group_state. docs/format/coordinators.md describes the records.
const (
	keySnapshot = 0
	keyDelta    = 1
)

// Tagged fields of a value. Kafka skips those of hawser.
const (
	tagFinished    = 0
	tagTruncations = 10000
	tagAssigned    = 10001
	tagBase        = 10002
)

// Key names the state of a share group on one partition.
type Key struct {
	Group     string
	Topic     kafka.TopicID
	Partition int32
}

// Record is a record of __share_group_state. Hawser writes no deltas.
type Record struct {
	Key            Key
	Delta, Deleted bool
	StateEpoch     int32
	LeaderEpoch    kafka.LeaderEpoch
	Snapshot       Snapshot
	// Truncations is how often the partition had been truncated when the snapshot was taken. Only hawser stores it.
	Truncations int64
	// Assigned says that a user or a link has set the snapshot, so that it can be ahead of the log. Only hawser stores it.
	Assigned bool
	// Own says that clients have changed a state which a link copies. Base is the Progress of the copy. Only hawser stores them.
	Own  bool         `json:"-"`
	Base kafka.Offset `json:"-"`
}

// Progress counts the finished offsets from 0 on, so that states compare like committed offsets. It is NoOffset without a position.
func (s Snapshot) Progress() kafka.Offset { return s.Start + kafka.Offset(s.Finished()) }

// ParseRecord reads a record of Kafka or hawser. known is false for a type or version that is newer than this code.
func ParseRecord(key, value []byte) (r Record, known bool, err error) {
	in := wire.Reader{Rest: key}
	kind := in.Int16()
	if kind != keySnapshot && kind != keyDelta {
		return r, false, nil
	}
	r.Key = Key{in.String(math.MaxInt16), in.ID(), in.Int32()}
	r.Delta, r.Deleted = kind == keyDelta, value == nil
	if err = in.End(); err == nil && !r.Deleted {
		in = wire.Reader{Rest: value}
		if in.Int16() != 0 {
			return r, false, nil
		}
		r.readValue(&in)
		err = in.End()
	}
	if err != nil {
		return r, false, fmt.Errorf("read a record of %s: %w", kafka.ShareStateTopic, err)
	}
	return r, true, nil
}

func (r *Record) readValue(in *wire.Reader) {
	in.Int32() // the snapshot epoch
	if !r.Delta {
		r.StateEpoch = in.Int32()
	}
	r.LeaderEpoch, r.Snapshot.Start = kafka.LeaderEpoch(in.Int32()), kafka.Offset(in.Int64())
	if !r.Delta {
		in.Int64() // when it was created
		in.Int64() // and written
	}
	var list []Range
	for n := uvarint(in); n > 1 && len(in.Rest) > 0; n-- {
		list = append(list, Range{kafka.Offset(in.Int64()), kafka.Offset(in.Int64()), State(in.Byte()), in.Int16()})
		readTags(in, func(uint64, []byte) {})
	}
	r.Snapshot = r.Snapshot.Merge(Snapshot{kafka.NoOffset, list})
	readTags(in, func(tag uint64, field []byte) {
		switch {
		case tag == tagTruncations && len(field) == 8:
			r.Truncations = int64(binary.BigEndian.Uint64(field))
		case tag == tagAssigned:
			r.Assigned = true
		case tag == tagBase && len(field) == 8:
			r.Own = true
			r.Base = kafka.Offset(binary.BigEndian.Uint64(field))
		}
	})
}

func uvarint(in *wire.Reader) uint64 {
	v, n := binary.Uvarint(in.Rest)
	if n <= 0 {
		in.Fail("a number is incomplete")
		return 0
	}
	in.Rest = in.Rest[n:]
	return v
}

func readTags(in *wire.Reader, found func(tag uint64, field []byte)) {
	for n := uvarint(in); n > 0; n-- {
		tag, size := uvarint(in), uvarint(in)
		if size > uint64(len(in.Rest)) || len(in.Rest) == 0 && n > 1 {
			in.Fail("a tagged field is incomplete")
			return
		}
		found(tag, in.Rest[:size])
		in.Rest = in.Rest[size:]
	}
}

// Encode returns the key and the value of a snapshot, written at a time in Unix ms. The value is nil if it is deleted.
func (r *Record) Encode(nowMs int64) (key, value []byte) {
	key = wire.AppendString(wire.AppendInt16(nil, keySnapshot), r.Key.Group)
	key = wire.AppendInt32(append(key, r.Key.Topic[:]...), r.Key.Partition)
	if r.Deleted {
		return key, nil
	}
	value = make([]byte, 2+4, 64+20*len(r.Snapshot.Ranges)) // the version and the snapshot epoch are 0
	value = wire.AppendInt32(wire.AppendInt32(value, r.StateEpoch), int32(r.LeaderEpoch))
	value = wire.AppendInt64(value, int64(r.Snapshot.Start))
	value = wire.AppendInt64(wire.AppendInt64(value, nowMs), nowMs)
	value = binary.AppendUvarint(value, uint64(len(r.Snapshot.Ranges))+1)
	for _, one := range r.Snapshot.Ranges {
		value = wire.AppendInt64(wire.AppendInt64(value, int64(one.First)), int64(one.Last))
		value = append(wire.AppendInt16(append(value, byte(one.State)), one.Deliveries), 0)
	}
	tags := byte(2)
	if r.Assigned {
		tags++
	}
	if r.Own {
		tags++
	}
	value = wire.AppendInt32(append(value, tags, tagFinished, 4), int32(min(r.Snapshot.Finished(), math.MaxInt32)))
	value = wire.AppendInt64(append(binary.AppendUvarint(value, tagTruncations), 8), r.Truncations)
	if r.Assigned {
		value = append(binary.AppendUvarint(value, tagAssigned), 0)
	}
	if r.Own {
		value = wire.AppendInt64(append(binary.AppendUvarint(value, tagBase), 8), int64(r.Base))
	}
	return key, value
}

// Replay has the state that the records of __share_group_state add up to.
type Replay map[Key]Snapshot

// Apply adds the next record. A delta without a snapshot is skipped: compaction has removed that snapshot, because a newer one follows.
func (m Replay) Apply(r Record) {
	had, is := m[r.Key]
	switch {
	case r.Deleted:
		delete(m, r.Key)
	case !r.Delta:
		m[r.Key] = r.Snapshot
	case is:
		m[r.Key] = had.Merge(r.Snapshot)
	}
}

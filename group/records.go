package group

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// The records of the offsets topic have Kafka's formats, as Kafka 4.1 writes them: OffsetCommitKey 1 and OffsetCommitValue 1 or 4,
// GroupMetadataKey 2 and GroupMetadataValue 3. A record without a value is a tombstone.

// Versions of keys, which identify the kind of a record. recordTypes has the others.
const (
	keyOffset = 1 // 0 is its older version
	keyGroup  = 2
)

// commit is a committed offset.
type commit struct {
	offset   kafka.Offset
	epoch    kafka.LeaderEpoch
	own      bool // a client has committed it where a link copies offsets. See Own
	base     kafka.Offset
	metadata string
	at       int64         // Unix ms of the commit
	expires  int64         // Unix ms, from clients that set a retention time (v2-4); -1 if not set
	topic    kafka.TopicID // id of the topic; zero if unknown
	position kafka.Offset  // of the record in the offsets topic
	// seen is when a link last found the offset at its source, in Unix ms, 0 for never. It is only in memory. expire sometimes
	// stores it in at.
	seen int64
}

func offsetKey(group string, tp kafka.TopicPartition) []byte {
	key := kmsg.OffsetCommitKey{Version: keyOffset, Group: group, Topic: tp.Topic, Partition: tp.Partition}
	return key.AppendTo(make([]byte, 0, len(group)+len(tp.Topic)+10)) // version, two lengths and the number are 10
}

func offsetRecord(group string, tp kafka.TopicPartition, c commit) batch.Record {
	value := kmsg.OffsetCommitValue{Version: 4, Offset: int64(c.offset), LeaderEpoch: int32(c.epoch),
		Metadata: c.metadata, CommitTimestamp: c.at, TopicID: c.topic}
	if c.own {
		value.UnknownTags.Set(tagOwn, c.mark())
	} else if c.expires >= 0 {
		value.Version, value.ExpireTimestamp = 1, c.expires
	}
	return batch.Record{Key: offsetKey(group, tp), Value: value.AppendTo(make([]byte, 0, len(c.metadata)+48))} // all else takes at most 48
}

func offsetTombstone(group string, tp kafka.TopicPartition) batch.Record {
	return batch.Record{Key: offsetKey(group, tp)}
}

func groupKey(group string) []byte {
	key := kmsg.GroupMetadataKey{Version: keyGroup, Group: group}
	return key.AppendTo(nil)
}

func groupRecord(group string, s rebalance.Snapshot) batch.Record {
	value := kmsg.GroupMetadataValue{Version: 3, ProtocolType: s.ProtocolType, Generation: s.Generation,
		Protocol: kafka.OrNull(s.Protocol), Leader: kafka.OrNull(s.Leader), CurrentStateTimestamp: -1}
	if !s.Since.IsZero() {
		value.CurrentStateTimestamp = s.Since.UnixMilli()
	}
	for _, m := range s.Members {
		subscription := []byte{}
		for _, p := range m.Protocols {
			if p.Name == s.Protocol {
				subscription = p.Metadata
			}
		}
		value.Members = append(value.Members, kmsg.GroupMetadataValueMember{MemberID: m.ID, InstanceID: m.InstanceID,
			ClientID: m.Client.ID, ClientHost: m.Client.Host, RebalanceTimeoutMillis: int32(m.Rebalance.Milliseconds()),
			SessionTimeoutMillis: int32(m.Session.Milliseconds()), Subscription: subscription, Assignment: m.Assignment})
	}
	return batch.Record{Key: groupKey(group), Value: value.AppendTo(nil)}
}

// groupOf returns the group of a record, and false for unknown kinds of records.
func groupOf(key []byte) (string, bool) {
	if len(key) < 4 {
		return "", false
	}
	if version := binary.BigEndian.Uint16(key); version > keyGroup && recordTypes[int16(version)].kind == "" {
		return "", false
	}
	size := int(int16(binary.BigEndian.Uint16(key[2:])))
	if size < 0 || size > len(key)-4 {
		return "", false
	}
	return string(key[4 : 4+size]), true
}

// replay applies a record to its group. Only replay changes the stored state in memory. The group is locked, or no other goroutine
// knows it yet.
func (c *Coordinator) replay(g *group, r batch.Record, by coordinator.Producer) error {
	if len(r.Key) < 2 {
		return fmt.Errorf("read a record of %s: its key is %d bytes long", kafka.ConsumerOffsetsTopic, len(r.Key))
	}
	switch version := binary.BigEndian.Uint16(r.Key); {
	case version < keyGroup:
		return c.replayOffset(g, r, by)
	case version == keyGroup:
		return g.replayGroup(r)
	}
	return c.replayChange(g, r)
}

func (c *Coordinator) replayOffset(g *group, r batch.Record, by coordinator.Producer) error {
	var key kmsg.OffsetCommitKey
	if err := key.ReadFrom(r.Key); err != nil {
		return fmt.Errorf("read an offset's key: %w", err)
	}
	tp := kafka.TopicPartition{Topic: key.Topic, Partition: key.Partition}
	if r.Value == nil {
		g.drop(tp)
		if !g.reading {
			g.noteLowered(tp.Topic)
		}
		return nil
	}
	var value kmsg.OffsetCommitValue
	if err := value.ReadFrom(r.Value); err != nil {
		return fmt.Errorf("read the offset of group %q on %s: %w", key.Group, tp, err)
	}
	committed := commit{offset: kafka.Offset(value.Offset), epoch: kafka.NoEpoch, metadata: value.Metadata,
		at: value.CommitTimestamp, expires: -1, topic: value.TopicID, position: r.Offset}
	if value.Version >= 3 {
		committed.epoch = kafka.LeaderEpoch(value.LeaderEpoch)
	}
	if value.Version == 1 && value.ExpireTimestamp >= 0 {
		committed.expires = value.ExpireTimestamp
	}
	value.UnknownTags.Each(committed.readMark)
	if by.Transactional {
		g.putPending(by, tp, committed)
		g.shard.X.add(by, g.ID)
		return nil
	}
	if had, ok := g.offsets[tp.Topic][tp.Partition]; ok && committed.offset < had.offset && !g.reading {
		g.noteLowered(tp.Topic)
	}
	g.put(tp, committed)
	return nil
}

// replayGroup keeps the newest stored state, and load creates the group from it. While the group is in memory, its own state is
// newer, and Stored has applied the change.
func (g *group) replayGroup(r batch.Record) error {
	g.stored = r.Value != nil || g.consumer != nil
	if !g.reading {
		return nil
	}
	g.loaded = nil
	if r.Value == nil {
		return nil
	}
	var value kmsg.GroupMetadataValue
	if err := value.ReadFrom(bytes.Clone(r.Value)); err != nil { // members would keep the whole read buffer in memory
		return fmt.Errorf("read the metadata of group %q: %w", g.ID, err)
	}
	g.loaded = &value
	return nil
}

func snapshotOf(value *kmsg.GroupMetadataValue) rebalance.Snapshot {
	s := rebalance.Snapshot{ProtocolType: value.ProtocolType, Generation: value.Generation,
		Protocol: kafka.OrEmpty(value.Protocol), Leader: kafka.OrEmpty(value.Leader), Since: time.UnixMilli(value.CurrentStateTimestamp)}
	if value.CurrentStateTimestamp < 0 {
		s.Since = time.Time{} // version 1 and older do not have it; offsets then expire by their own times
	}
	for _, m := range value.Members {
		member := &rebalance.Member{ID: m.MemberID, InstanceID: m.InstanceID, Client: rebalance.Client{ID: m.ClientID, Host: m.ClientHost},
			Rebalance: time.Duration(m.RebalanceTimeoutMillis) * time.Millisecond,
			Session:   time.Duration(m.SessionTimeoutMillis) * time.Millisecond, Assignment: m.Assignment,
			Protocols: []rebalance.Protocol{{Name: s.Protocol, Metadata: m.Subscription}}}
		if m.RebalanceTimeoutMillis < 0 {
			member.Rebalance = member.Session // version 0 has only one timeout
		}
		s.Members = append(s.Members, member)
	}
	return s
}

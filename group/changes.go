package group

import (
	"encoding/binary"
	"fmt"

	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/twmb/franz-go/pkg/kbin"
)

// Consumer, share and streams groups store the same changes, each kind under its own keys. Keys have strings after the number. Values have version
// 0, in the flexible encoding.

// part is what a record stores about a group.
type part uint8

// Only the keys from partMember on have a name after that of the group.
const (
	partEpoch part = iota // its tombstone deletes the group
	partTarget
	partTopology
	partMember
	partTargetMember
	partCurrent
	partRegex
)

type recordType struct {
	kind Kind
	part part
}

// recordTypes has Kafka's numbers of the keys.
var recordTypes = map[int16]recordType{
	3: {KindConsumer, partEpoch}, 5: {KindConsumer, partMember}, 6: {KindConsumer, partTarget}, 7: {KindConsumer, partTargetMember},
	8: {KindConsumer, partCurrent}, 16: {KindConsumer, partRegex},
	10: {KindShare, partMember}, 11: {KindShare, partEpoch}, 12: {KindShare, partTarget}, 13: {KindShare, partTargetMember}, 14: {KindShare, partCurrent},
	17: {KindStreams, partEpoch}, 19: {KindStreams, partMember}, 20: {KindStreams, partTarget}, 21: {KindStreams, partTargetMember},
	22: {KindStreams, partCurrent}, 23: {KindStreams, partTopology},
}

var keyNumbers = func() map[recordType]int16 {
	numbers := map[recordType]int16{}
	for number, t := range recordTypes {
		numbers[t] = number
	}
	return numbers
}()

func (t recordType) key(group, name string) []byte {
	key := kbin.AppendString(kbin.AppendInt16(nil, keyNumbers[t]), group)
	if t.part >= partMember {
		key = kbin.AppendString(key, name)
	}
	return key
}

// partOf returns what a change is about, and whether it deletes that.
func partOf(c rebalance.Change) (_ part, deletes bool) {
	switch {
	case c.Epoch != nil:
		return partEpoch, false
	case c.Target != nil:
		return partTarget, false
	case c.Topology != nil:
		return partTopology, false
	case c.Put != nil, c.Gone:
		return partMember, c.Gone
	case c.Assign != nil, c.Unplan:
		return partTargetMember, c.Unplan
	case c.Now != nil, c.Drop:
		return partCurrent, c.Drop
	}
	return partRegex, c.Topics == nil
}

// recordOf returns the record that stores a change. after is the group with the change.
func recordOf(group string, after *rebalance.Consumer, c rebalance.Change) batch.Record {
	what, deletes := partOf(c)
	r := batch.Record{Key: recordType{after.Kind(), what}.key(group, c.Member+c.Regex)}
	version := []byte{0, 0}
	switch {
	case deletes:
	case what == partTarget:
		r.Value = noTags(kbin.AppendInt32(version, *c.Target))
	case after.Kind() == KindShare:
		r.Value = appendShareValue(version, c)
	case after.Kind() == KindStreams:
		r.Value = appendStreamsValue(version, after.Topology(), c)
	default:
		r.Value = appendConsumerValue(version, c)
	}
	return r
}

// replayChange applies a record of a consumer, share or streams group.
func (c *Coordinator) replayChange(g *group, r batch.Record) error {
	t, change, err := decodeChange(r)
	switch {
	case err != nil:
		return fmt.Errorf("read a record of group %q: %w", g.ID, err)
	case r.Value == nil && (g.kind() != t.kind || t.part == partTopology):
		return nil // of a group that was deleted, or is being deleted
	case r.Value == nil && t.part == partEpoch:
		g.consumer, g.stored = nil, g.loaded != nil
		return nil
	case g.kind() != t.kind:
		g.consumer = rebalance.NewOfKind(t.kind, c.limitsOf(t.kind, g.ID))
	}
	g.stored = true
	g.consumer.Apply(change)
	return nil
}

// decodeChange reads a record with a key in recordTypes. For tombstones of epochs and topologies, the change is empty.
func decodeChange(r batch.Record) (t recordType, c rebalance.Change, err error) {
	number := int16(binary.BigEndian.Uint16(r.Key))
	t = recordTypes[number]
	key := kbin.Reader{Src: r.Key[2:]}
	_ = key.String() // the group
	if t.part == partRegex {
		c.Regex = key.String()
	} else if t.part >= partMember {
		c.Member = key.String()
	}
	if err := key.Complete(); err != nil {
		return t, c, fmt.Errorf("key of kind %d: %w", number, err)
	}
	if r.Value == nil {
		c.Gone, c.Unplan, c.Drop = t.part == partMember, t.part == partTargetMember, t.part == partCurrent
		if t.part == partTarget {
			c.Target = new(int32)
		}
		return t, c, nil
	}
	value := kbin.Reader{Src: r.Value}
	if version := value.Int16(); version != 0 {
		return t, c, fmt.Errorf("value of kind %d: version %d is not known", number, version)
	}
	switch {
	case t.part == partTarget:
		epoch := value.Int32()
		c.Target = &epoch
		skipTags(&value)
	case t.kind == KindShare:
		readShareValue(&value, t.part, &c)
	case t.kind == KindStreams:
		readStreamsValue(&value, t.part, &c)
	default:
		readConsumerValue(&value, t.part, &c)
	}
	if err = value.Complete(); err == nil && c.Topology != nil {
		err = c.Topology.Check()
	}
	if err != nil {
		return t, c, fmt.Errorf("value of kind %d: %w", number, err)
	}
	return t, c, nil
}

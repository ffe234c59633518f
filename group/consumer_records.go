package group

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
)

// Values of the records of the consumer protocol, in Kafka's formats: ConsumerGroupMetadata (key 3), ConsumerGroupMemberMetadata (5),
// ConsumerGroupTargetAssignmentMember (7), ConsumerGroupCurrentMemberAssignment (8) and ConsumerGroupRegularExpression (16).

func appendConsumerValue(value []byte, c rebalance.Change) []byte {
	switch {
	case c.Epoch != nil:
		return oneTag(kbin.AppendInt32(value, c.Epoch.Epoch), kbin.AppendInt64(nil, c.Epoch.Hash))
	case c.Put != nil:
		return appendSubscription(value, *c.Put)
	case c.Assign != nil:
		value = appendAssignment(value, *c.Assign)
	case c.Now != nil:
		value = kbin.AppendInt32(value, c.Now.Epoch)
		value = kbin.AppendInt32(value, c.Now.Previous)
		value = kbin.AppendInt8(value, int8(c.Now.State))
		value = appendAssignment(value, c.Now.Assigned)
		value = appendAssignment(value, c.Now.Revoking)
	case c.Topics != nil:
		value = appendStrings(value, c.Topics.Topics)
		value = kbin.AppendInt64(value, c.Topics.Revision)
		value = kbin.AppendInt64(value, c.Topics.At.UnixMilli())
	}
	return noTags(value)
}

func noTags(value []byte) []byte { return append(value, 0) }

// oneTag ends a structure with the tag 0.
func oneTag(value, tag []byte) []byte {
	return append(kbin.AppendUvarint(append(value, 1, 0), uint32(len(tag))), tag...)
}

func appendStrings(out []byte, list []string) []byte {
	return appendList(out, list, kbin.AppendCompactString)
}

func appendSubscription(out []byte, s rebalance.Subscription) []byte {
	out = kbin.AppendCompactNullableString(out, s.InstanceID)
	out = kbin.AppendCompactNullableString(out, s.RackID)
	out = kbin.AppendCompactString(out, s.Client.ID)
	out = kbin.AppendCompactString(out, s.Client.Host)
	out = appendStrings(out, s.Topics)
	out = kbin.AppendCompactNullableString(out, kafka.OrNull(s.Regex))
	out = kbin.AppendInt32(out, int32(s.Rebalance.Milliseconds()))
	out = kbin.AppendCompactNullableString(out, kafka.OrNull(s.Assignor))
	if s.Classic == nil {
		return noTags(out)
	}
	classic := []byte{1} // not null
	classic = kbin.AppendInt32(classic, int32(s.Classic.Session.Milliseconds()))
	classic = kbin.AppendCompactArrayLen(classic, len(s.Classic.Protocols))
	for _, p := range s.Classic.Protocols {
		classic = kbin.AppendCompactString(classic, p.Name)
		classic = noTags(kbin.AppendCompactBytes(classic, p.Metadata))
	}
	return oneTag(out, noTags(classic))
}

func readClassic(r *kbin.Reader) *rebalance.ClassicMember {
	if r.Int8() < 0 {
		return nil
	}
	c := &rebalance.ClassicMember{Session: time.Duration(r.Int32()) * time.Millisecond}
	for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
		c.Protocols = append(c.Protocols, rebalance.Protocol{Name: r.CompactString(), Metadata: r.CompactBytes()})
		skipTags(r)
	}
	skipTags(r)
	return c
}

func appendAssignment(out []byte, a rebalance.Assignment) []byte {
	topics := a.Topics()
	out = kbin.AppendCompactArrayLen(out, len(topics))
	for _, topic := range topics {
		out = kbin.AppendUuid(out, topic)
		out = kbin.AppendCompactArrayLen(out, len(a[topic]))
		for _, p := range a[topic] {
			out = kbin.AppendInt32(out, p)
		}
		out = noTags(out)
	}
	return out
}

func readConsumerValue(r *kbin.Reader, what part, c *rebalance.Change) {
	switch what {
	case partEpoch:
		c.Epoch = &rebalance.EpochChange{Epoch: r.Int32(), Hash: readHash(r)}
	case partMember:
		c.Put = readSubscription(r)
	case partTargetMember:
		a := readAssignment(r)
		c.Assign = &a
		skipTags(r)
	case partCurrent:
		c.Now = &rebalance.Current{Epoch: r.Int32(), Previous: r.Int32(), State: rebalance.MemberState(r.Int8()),
			Assigned: readAssignment(r), Revoking: readAssignment(r)}
		skipTags(r)
	case partRegex:
		c.Topics = &rebalance.Resolved{Topics: readStrings(r), Revision: r.Int64(), At: time.UnixMilli(r.Int64())}
		skipTags(r)
	}
}

// tags calls take with each tag until the bytes end.
func tags(r *kbin.Reader, take func(number uint32, value []byte)) {
	for n := r.Uvarint(); n > 0 && r.Ok(); n-- {
		number, size := r.Uvarint(), r.Uvarint()
		take(number, r.Span(int(size)))
	}
}

func skipTags(r *kbin.Reader) { tags(r, func(uint32, []byte) {}) }

func readHash(r *kbin.Reader) (hash int64) {
	tags(r, func(number uint32, value []byte) {
		if number == 0 && len(value) == 8 {
			hash = int64(binary.BigEndian.Uint64(value))
		}
	})
	return hash
}

func readSubscription(r *kbin.Reader) *rebalance.Subscription {
	s := &rebalance.Subscription{InstanceID: r.CompactNullableString(), RackID: r.CompactNullableString(),
		Client: rebalance.Client{ID: r.CompactString(), Host: r.CompactString()}, Topics: readStrings(r),
		Regex: kafka.OrEmpty(r.CompactNullableString()), Rebalance: time.Duration(r.Int32()) * time.Millisecond}
	s.Assignor = kafka.OrEmpty(r.CompactNullableString())
	tags(r, func(number uint32, value []byte) {
		if number == 0 {
			inner := kbin.Reader{Src: bytes.Clone(value)} // the member would keep the whole batch or read buffer in memory
			s.Classic = readClassic(&inner)
			if inner.Complete() != nil || s.Classic != nil && len(s.Classic.Protocols) == 0 {
				s.Classic = nil // not a valid member, so it must join again
			}
		}
	})
	return s
}

func readStrings(r *kbin.Reader) []string {
	list := []string{}
	for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
		list = append(list, r.CompactString())
	}
	return list
}

func readAssignment(r *kbin.Reader) rebalance.Assignment {
	a := rebalance.Assignment{}
	for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
		topic := kafka.TopicID(r.Uuid())
		var list []int32
		for m := r.CompactArrayLen(); m > 0 && r.Ok(); m-- {
			list = append(list, r.Int32())
		}
		skipTags(r)
		a[topic] = sorted(list)
	}
	return a
}

// sortedNames returns the sorted names without duplicates.
func sortedNames(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// sorted returns the sorted numbers without duplicates.
func sorted(list []int32) []int32 { return slices.Compact(slices.Sorted(slices.Values(list))) }

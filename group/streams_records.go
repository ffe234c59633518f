package group

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kbin"
)

// Values of the records of streams groups, in Kafka's formats: StreamsGroupMetadata (key 17), StreamsGroupMemberMetadata (19),
// StreamsGroupTargetAssignmentMember (21), StreamsGroupCurrentMemberAssignment (22) and StreamsGroupTopology (23).

// appendStreamsValue needs the topology for the names of the tasks.
func appendStreamsValue(out []byte, t *rebalance.Topology, c rebalance.Change) []byte {
	switch {
	case c.Epoch != nil:
		out = kbin.AppendInt64(kbin.AppendInt32(out, c.Epoch.Epoch), c.Epoch.Hash)
		if c.Epoch.Ready && t != nil {
			return oneTag(out, kbin.AppendInt32(nil, max(t.Epoch, 0))) // ValidatedTopologyEpoch
		}
	case c.Put != nil:
		out = appendThread(out, c.Put)
	case c.Assign != nil:
		out = appendTasks(out, t, *c.Assign, nil)
	case c.Now != nil:
		out = kbin.AppendInt32(kbin.AppendInt32(out, c.Now.Epoch), c.Now.Previous)
		out = kbin.AppendInt8(out, int8(c.Now.State)+1) // these states begin at 1
		out = appendTasks(appendTasks(out, t, c.Now.Assigned, c.Now.Since), t, c.Now.Revoking, c.Now.Since)
	case c.Topology != nil:
		out = appendList(kbin.AppendInt32(out, c.Topology.Epoch), c.Topology.Subtopologies, appendSubtopology)
	}
	return noTags(out)
}

func readStreamsValue(r *kbin.Reader, what part, c *rebalance.Change) {
	switch what {
	case partEpoch:
		c.Epoch = &rebalance.EpochChange{Epoch: r.Int32(), Hash: r.Int64()}
		tags(r, func(number uint32, value []byte) {
			c.Epoch.Ready = c.Epoch.Ready || number == 0 && len(value) == 4 && int32(binary.BigEndian.Uint32(value)) >= 0
		})
		return
	case partMember:
		c.Put = readThread(r)
	case partTargetMember:
		a := readTasks(r, map[kafka.PartitionID]int32{})
		c.Assign = &a
	case partCurrent:
		since := map[kafka.PartitionID]int32{}
		c.Now = &rebalance.Current{Epoch: r.Int32(), Previous: r.Int32(), State: rebalance.MemberState(r.Int8() - 1), Assigned: readTasks(r, since),
			Revoking: readTasks(r, since), Since: since}
	case partTopology:
		c.Topology = &rebalance.Topology{Epoch: r.Int32(), Subtopologies: readList(r, readSubtopology)}
	}
	skipTags(r)
}

func appendList[T any](out []byte, list []T, one func([]byte, T) []byte) []byte {
	out = kbin.AppendCompactArrayLen(out, len(list))
	for _, item := range list {
		out = one(out, item)
	}
	return out
}

// readList returns nil for an empty list.
func readList[T any](r *kbin.Reader, one func(*kbin.Reader) T) (list []T) {
	for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
		list = append(list, one(r))
	}
	return list
}

func appendThread(out []byte, s *rebalance.Subscription) []byte {
	out = kbin.AppendCompactNullableString(out, s.InstanceID)
	out = kbin.AppendCompactNullableString(out, s.RackID)
	out = kbin.AppendCompactString(out, s.Client.ID)
	out = kbin.AppendCompactString(out, s.Client.Host)
	out = kbin.AppendInt32(out, int32(s.Rebalance.Milliseconds()))
	out = kbin.AppendInt32(out, s.Process.TopologyEpoch)
	out = kbin.AppendCompactString(out, s.Process.ID)
	if at := s.Process.Endpoint; at == (rebalance.Endpoint{}) {
		out = kbin.AppendInt8(out, -1)
	} else {
		out = noTags(kbin.AppendUint16(kbin.AppendCompactString(kbin.AppendInt8(out, 1), at.Host), at.Port))
	}
	return appendList(out, slices.Sorted(maps.Keys(s.Process.Tags)), func(out []byte, key string) []byte {
		return noTags(kbin.AppendCompactString(kbin.AppendCompactString(out, key), s.Process.Tags[key]))
	})
}

func readThread(r *kbin.Reader) *rebalance.Subscription {
	s := &rebalance.Subscription{InstanceID: r.CompactNullableString(), RackID: r.CompactNullableString(),
		Client: rebalance.Client{ID: r.CompactString(), Host: r.CompactString()}, Rebalance: time.Duration(r.Int32()) * time.Millisecond,
		Process: rebalance.Process{TopologyEpoch: r.Int32(), ID: r.CompactString(), Tags: map[string]string{}}}
	if r.Int8() >= 0 {
		s.Process.Endpoint = rebalance.Endpoint{Host: r.CompactString(), Port: r.Uint16()}
		skipTags(r)
	}
	for _, tag := range readList(r, readPair) {
		s.Process.Tags[tag.Name] = tag.Value
	}
	return s
}

func readPair(r *kbin.Reader) rebalance.TopicConfig {
	defer skipTags(r)
	return rebalance.TopicConfig{Name: r.CompactString(), Value: r.CompactString()}
}

// appendTasks writes the active, standby and warm-up tasks. With since, active tasks have the tag AssignmentEpochs.
func appendTasks(out []byte, t *rebalance.Topology, a rebalance.Assignment, since map[kafka.PartitionID]int32) []byte {
	for _, role := range []rebalance.Role{rebalance.Active, rebalance.Standby} {
		out = appendList(out, t.Tasks(a, role), func(out []byte, tasks rebalance.Tasks) []byte {
			out = appendList(kbin.AppendCompactString(out, tasks.Subtopology), tasks.Partitions, kbin.AppendInt32)
			if role != rebalance.Active || len(since) == 0 {
				return noTags(out)
			}
			key := rebalance.TaskKey(tasks.Subtopology, role)
			return oneTag(out, appendList(nil, tasks.Partitions, func(out []byte, p int32) []byte {
				return kbin.AppendInt32(out, since[kafka.PartitionID{Topic: key, Partition: p}])
			}))
		})
	}
	return kbin.AppendCompactArrayLen(out, 0)
}

func readTasks(r *kbin.Reader, since map[kafka.PartitionID]int32) rebalance.Assignment {
	a := rebalance.Assignment{}
	for _, role := range []rebalance.Role{rebalance.Active, rebalance.Standby, rebalance.Standby} { // a warm-up task is a kind of standby
		for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
			key, partitions := rebalance.TaskKey(r.CompactString(), role), readList(r, (*kbin.Reader).Int32)
			tags(r, func(number uint32, value []byte) {
				if epochs := readList(&kbin.Reader{Src: value}, (*kbin.Reader).Int32); number == 0 && len(epochs) == len(partitions) {
					for i, p := range partitions {
						since[kafka.PartitionID{Topic: key, Partition: p}] = epochs[i]
					}
				}
			})
			a[key] = sorted(append(a[key], partitions...))
		}
	}
	return a
}

func appendSubtopology(out []byte, s rebalance.Subtopology) []byte {
	out = appendStrings(kbin.AppendCompactString(out, s.ID), s.Sources)
	out = appendList(appendStrings(out, nil), s.Changelogs, appendInternalTopic) // after the patterns
	out = appendList(appendStrings(out, s.Sinks), s.Repartitions, appendInternalTopic)
	return noTags(appendList(out, s.Copartitions, func(out []byte, c rebalance.Copartition) []byte {
		for _, indexes := range [][]int16{c.Sources, nil, c.Repartitions} {
			out = appendList(out, indexes, kbin.AppendInt16)
		}
		return noTags(out)
	}))
}

func readSubtopology(r *kbin.Reader) rebalance.Subtopology {
	defer skipTags(r)
	s := rebalance.Subtopology{ID: r.CompactString(), Sources: readList(r, (*kbin.Reader).CompactString)}
	readStrings(r) // patterns
	s.Changelogs, s.Sinks, s.Repartitions = readList(r, readInternalTopic), readList(r, (*kbin.Reader).CompactString), readList(r, readInternalTopic)
	s.Copartitions = readList(r, func(r *kbin.Reader) rebalance.Copartition {
		defer skipTags(r)
		sources, _, repartitions := readList(r, (*kbin.Reader).Int16), readList(r, (*kbin.Reader).Int16), readList(r, (*kbin.Reader).Int16)
		return rebalance.Copartition{Sources: sources, Repartitions: repartitions}
	})
	return s
}

func appendInternalTopic(out []byte, t rebalance.InternalTopic) []byte {
	out = kbin.AppendInt16(kbin.AppendInt32(kbin.AppendCompactString(out, t.Name), t.Partitions), t.ReplicationFactor)
	return noTags(appendList(out, t.Configs, func(out []byte, c rebalance.TopicConfig) []byte {
		return noTags(kbin.AppendCompactString(kbin.AppendCompactString(out, c.Name), c.Value))
	}))
}

func readInternalTopic(r *kbin.Reader) rebalance.InternalTopic {
	defer skipTags(r)
	return rebalance.InternalTopic{Name: r.CompactString(), Partitions: r.Int32(), ReplicationFactor: r.Int16(), Configs: readList(r, readPair)}
}

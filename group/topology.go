package group

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/group/rebalance"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// topologyOf reads and checks the topology in a request.
func topologyOf(in *kmsg.StreamsGroupHeartbeatRequestTopology) (*rebalance.Topology, error) {
	t := &rebalance.Topology{Epoch: in.Epoch}
	for _, s := range in.Subtopologies {
		if len(s.SourceTopicRegex) > 0 {
			return nil, invalidRequest("Regular expressions for source topics are not supported yet.")
		}
		sub := rebalance.Subtopology{ID: s.SubtopologyID, Sources: orNil(s.SourceTopics), Changelogs: internalTopicsOf(s.StateChangelogTopics),
			Sinks: orNil(s.RepartitionSinkTopics), Repartitions: internalTopicsOf(s.RepartitionSourceTopics)}
		for _, c := range s.CopartitionGroups {
			sub.Copartitions = append(sub.Copartitions, rebalance.Copartition{Sources: orNil(c.SourceTopics), Repartitions: orNil(c.RepartitionSourceTopics)})
		}
		t.Subtopologies = append(t.Subtopologies, sub)
	}
	// Kafka Streams numbers them in the direction of the records. Their order in a request has no meaning.
	slices.SortFunc(t.Subtopologies, func(a, b rebalance.Subtopology) int {
		return cmp.Or(cmp.Compare(len(a.ID), len(b.ID)), cmp.Compare(a.ID, b.ID))
	})
	return t, t.Check()
}

func orNil[T any](list []T) []T { return append([]T(nil), list...) }

func internalTopicsOf(list []kmsg.TopicInfo) (out []rebalance.InternalTopic) {
	for _, in := range list {
		t := rebalance.InternalTopic{Name: in.Topic, Partitions: in.NumPartitions, ReplicationFactor: in.ReplicationFactor}
		for _, c := range in.Configs {
			t.Configs = append(t.Configs, rebalance.TopicConfig{Name: c.Key, Value: c.Value})
		}
		out = append(out, t)
	}
	return out
}

// shownTopics returns internal topics with their derived partition counts, where these are known.
func shownTopics(list []rebalance.InternalTopic, counts map[string]int32) (out []kmsg.TopicInfo) {
	for _, t := range list {
		info := kmsg.TopicInfo{Topic: t.Name, NumPartitions: cmp.Or(counts[t.Name], t.Partitions), ReplicationFactor: t.ReplicationFactor}
		for _, c := range t.Configs {
			info.Configs = append(info.Configs, kmsg.TopicInfoConfig{Key: c.Name, Value: c.Value})
		}
		out = append(out, info)
	}
	return out
}

// Topology returns the topology of a streams group as its members send it, also after they have left. It returns nil if this broker knows none.
func (c *Coordinator) Topology(id string) *kmsg.StreamsGroupHeartbeatRequestTopology {
	g, err := c.findOfKind(id, KindStreams)
	if err != nil {
		return nil
	}
	defer c.leave(g)
	t := g.consumer.Topology()
	if t == nil {
		return nil
	}
	out := &kmsg.StreamsGroupHeartbeatRequestTopology{Epoch: t.Epoch}
	for _, s := range t.Subtopologies {
		sub := kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{SubtopologyID: s.ID, SourceTopics: s.Sources,
			StateChangelogTopics: shownTopics(s.Changelogs, nil), RepartitionSinkTopics: s.Sinks, RepartitionSourceTopics: shownTopics(s.Repartitions, nil)}
		for _, c := range s.Copartitions {
			sub.CopartitionGroups = append(sub.CopartitionGroups,
				kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup{SourceTopics: c.Sources, RepartitionSourceTopics: c.Repartitions})
		}
		out.Subtopologies = append(out.Subtopologies, sub)
	}
	return out
}

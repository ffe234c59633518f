package backend

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// streamsGroup describes a streams group that this broker coordinates. A member owns the partitions that its active tasks read.
func (b *Backend) streamsGroup(ctx context.Context, id string) (rest.Group, error) {
	d := b.Groups.StreamsGroupDescribe(ctx, &kmsg.StreamsGroupDescribeRequest{Version: 1, Groups: []string{id}}).Groups[0]
	if code := kafka.ErrorCode(d.ErrorCode); code != kafka.None {
		return rest.Group{}, notDescribed(id, code)
	}
	group := rest.Group{ID: id, State: d.State, Type: rest.StreamsGroup, Coordinator: b.Router.Self}
	if d.AssignorName != nil {
		group.Assignor = *d.AssignorName
	}
	sources := sourceTopics(d.Topology)
	for _, m := range d.Members {
		member := rest.Member{ID: m.MemberID, ClientID: m.ClientID}
		if m.InstanceID != nil {
			member.InstanceID = *m.InstanceID
		}
		for _, tasks := range m.Assignment.ActiveTasks {
			for _, name := range sources[tasks.SubtopologyID] {
				topic := b.Topics.ByName(name) // it can have fewer partitions than there are tasks
				member.Owns = appendOwned(member.Owns, name, slices.DeleteFunc(slices.Clone(tasks.Partitions), func(p int32) bool {
					return topic == nil || p >= topic.Partitions
				}))
			}
		}
		group.Members = append(group.Members, member)
	}
	return group, nil
}

// sourceTopics returns the topics that each subtopology reads.
func sourceTopics(topology *kmsg.StreamsGroupDescribeResponseGroupTopology) map[string][]string {
	if topology == nil {
		return nil
	}
	sources := map[string][]string{}
	for _, s := range topology.Subtopologies {
		names := slices.Clone(s.SourceTopics)
		for _, t := range s.RepartitionSourceTopics {
			names = append(names, t.Topic)
		}
		sources[s.SubtopologyID] = names
	}
	return sources
}

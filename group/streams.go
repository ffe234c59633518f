package group

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
)

// StreamsGroupHeartbeat handles a thread of a Kafka Streams application (KIP-1071). The caller creates the missing internal topics, with the
// permissions of the client.
func (c *Coordinator) StreamsGroupHeartbeat(ctx context.Context, from Client,
	rq *kmsg.StreamsGroupHeartbeatRequest) (_ *kmsg.StreamsGroupHeartbeatResponse, missing []rebalance.InternalTopic) {
	resp := rq.ResponseKind().(*kmsg.StreamsGroupHeartbeatResponse)
	missing, err := c.streamsBeat(ctx, from, rq, resp)
	if err != nil {
		resp = rq.ResponseKind().(*kmsg.StreamsGroupHeartbeatResponse)
		resp.ErrorCode, resp.ErrorMessage, resp.Status = int16(kafka.CodeOf(err)), kafka.MessageOf(err), []kmsg.StreamsGroupHeartbeatResponseStatus{}
		return resp, nil
	}
	return resp, missing
}

func (c *Coordinator) streamsBeat(ctx context.Context, from Client, rq *kmsg.StreamsGroupHeartbeatRequest,
	resp *kmsg.StreamsGroupHeartbeatResponse) ([]rebalance.InternalTopic, error) {
	if err := c.checkStreamsBeat(rq); err != nil {
		return nil, err
	}
	b, err := streamsBeatOf(from, rq)
	if err != nil {
		return nil, err
	}
	g, err := c.enterAs(ctx, KindStreams, rq.Group, rq.MemberID, rq.MemberEpoch)
	if err != nil {
		return nil, err
	}
	g.noteFresh()
	g.link = from.Link
	v, topics := c.configs(g.ID), catalog{c.env.Image()}
	core, before := c.as(KindStreams, g)
	core.Limit(c.limitsOf(KindStreams, g.ID))
	changes, answer := core.BeatStreams(b, rebalance.StreamsConfig{Standbys: int(v.Int("streams.num.standby.replicas")),
		Tags: v.List("streams.rack.aware.assignment.tags"), Delay: v.Millis("streams.initial.rebalance.delay.ms")}, topics, time.Now())
	if answer.Code != kafka.None {
		c.leave(g)
		return nil, refusal(g.ID, b.Beat, answer.BeatAnswer)
	}
	if err = c.settle(ctx, g, before, core, changes, b.Beat); err == nil {
		g.consumer.HeardStreams(b, answer)
		showAnswer(resp, g.consumer, answer, v)
		resp.MemberID, resp.HeartbeatIntervalMillis = b.MemberID, c.intervalOf(KindStreams, g.ID, answer.Epoch)
		if answer.Epoch >= 0 {
			showEndpoints(resp, g.consumer, topics, rq.EndpointInformationEpoch)
		}
	}
	return answer.Missing, c.finish(ctx, g, err)
}

// checkStreamsBeat rejects requests that are not valid for any group.
func (c *Coordinator) checkStreamsBeat(rq *kmsg.StreamsGroupHeartbeatRequest) error {
	joins := rq.MemberEpoch == rebalance.EpochJoin
	switch err := checkNames(rq.Group, rq.MemberID, rq.InstanceID, rq.RackID); {
	case c.env.Image == nil || c.cfg.NoStreams:
		return kafka.Errorf(kafka.UnsupportedVersion, "The streams protocol is not enabled. Add it to group.coordinator.rebalance.protocols.")
	case err != nil:
		return err
	case rq.MemberEpoch < rebalance.EpochLeaveStatic:
		return invalidRequest(fmt.Sprintf("MemberEpoch is %d, but must be greater than or equal to -2.", rq.MemberEpoch))
	case rq.MemberEpoch == rebalance.EpochLeaveStatic && rq.InstanceID == nil:
		return invalidRequest("InstanceId can't be null.")
	case joins && rq.RebalanceTimeoutMillis < 0:
		return invalidRequest("RebalanceTimeoutMs must be provided in first request.")
	case joins && len(rq.ActiveTasks)+len(rq.StandbyTasks)+len(rq.WarmupTasks) > 0:
		return invalidRequest("ActiveTasks, StandbyTasks and WarmupTasks must be empty when (re-)joining.")
	case joins && rq.Topology == nil:
		return invalidRequest("Topology must be non-null when (re-)joining.")
	case !joins && rq.Topology != nil:
		return invalidRequest("Topology can only be provided when (re-)joining.")
	case (rq.ActiveTasks == nil) != (rq.StandbyTasks == nil) || (rq.ActiveTasks == nil) != (rq.WarmupTasks == nil):
		return invalidRequest("If one task-type is non-null, all must be non-null.")
	}
	return nil
}

func streamsBeatOf(from Client, rq *kmsg.StreamsGroupHeartbeatRequest) (b rebalance.StreamsBeat, err error) {
	b = rebalance.StreamsBeat{ProcessID: rq.ProcessID, Shutdown: rq.ShutdownApplication,
		Beat: rebalance.Beat{MemberID: rq.MemberID, InstanceID: rq.InstanceID, RackID: rq.RackID, Client: rebalance.Client{ID: from.ID, Host: from.Host},
			Epoch: rq.MemberEpoch, Rebalance: time.Duration(rq.RebalanceTimeoutMillis) * time.Millisecond},
		Progress: rebalance.Progress{Offsets: taskOffsetsOf(rq.TaskOffsets), Ends: taskOffsetsOf(rq.TaskEndOffsets)}}
	if rq.ActiveTasks != nil || rq.MemberEpoch == rebalance.EpochJoin {
		owned := rebalance.Assignment{}
		for role, list := range [][]kmsg.TaskIDs{rebalance.Active: rq.ActiveTasks, rebalance.Standby: rq.StandbyTasks} {
			for _, t := range list {
				key := rebalance.TaskKey(t.SubtopologyID, rebalance.Role(role))
				if len(t.Partitions) > 0 {
					owned[key] = append(owned[key], t.Partitions...)
				}
			}
		}
		for key, list := range owned {
			owned[key] = sorted(list)
		}
		b.Owned = &owned
	}
	if rq.UserEndpoint != nil {
		b.Endpoint = &rebalance.Endpoint{Host: rq.UserEndpoint.Host, Port: rq.UserEndpoint.Port}
	}
	if rq.ClientTags != nil {
		b.Tags = map[string]string{}
		for _, tag := range rq.ClientTags {
			b.Tags[tag.Key] = tag.Value
		}
	}
	if rq.Topology != nil {
		b.Topology, err = topologyOf(rq.Topology)
	}
	return b, err
}

func taskOffsetsOf(list []kmsg.TaskOffset) []rebalance.TaskOffset {
	if list == nil {
		return nil
	}
	out := make([]rebalance.TaskOffset, len(list))
	for i, o := range list {
		out[i] = rebalance.TaskOffset{Subtopology: o.SubtopologyID, Partition: o.Partition, Offset: o.Offset}
	}
	return out
}

func showAnswer(resp *kmsg.StreamsGroupHeartbeatResponse, core *rebalance.Consumer, answer rebalance.StreamsAnswer, v config.Values) {
	resp.MemberEpoch, resp.Status = answer.Epoch, []kmsg.StreamsGroupHeartbeatResponseStatus{}
	if answer.Epoch >= 0 {
		resp.TaskOffsetIntervalMillis = int32(v.Int("streams.task.offset.interval.ms"))
		resp.AcceptableRecoveryLag = v.Int("streams.acceptable.recovery.lag")
	}
	for _, s := range answer.Status {
		if s.Code != rebalance.MissingClientTags || resp.Version >= 1 { // older clients fail on an unknown code
			resp.Status = append(resp.Status, kmsg.StreamsGroupHeartbeatResponseStatus{StatusCode: int8(s.Code), StatusDetail: s.Detail})
		}
	}
	if answer.Assignment != nil {
		a := shownTasks(core.Topology(), *answer.Assignment)
		resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks = a.ActiveTasks, a.StandbyTasks, a.WarmupTasks
	}
}

func shownTasks(t *rebalance.Topology, a rebalance.Assignment) kmsg.StreamsAssignment {
	of := func(role rebalance.Role) []kmsg.TaskIDs {
		list := []kmsg.TaskIDs{}
		for _, tasks := range t.Tasks(a, role) {
			list = append(list, kmsg.TaskIDs{SubtopologyID: tasks.Subtopology, Partitions: tasks.Partitions})
		}
		return list
	}
	return kmsg.StreamsAssignment{ActiveTasks: of(rebalance.Active), StandbyTasks: of(rebalance.Standby), WarmupTasks: []kmsg.TaskIDs{}}
}

// showEndpoints adds the partitions of all endpoints, unless the member knows them.
func showEndpoints(resp *kmsg.StreamsGroupHeartbeatResponse, core *rebalance.Consumer, topics catalog, known int32) {
	resp.EndpointInformationEpoch = core.EndpointsEpoch()
	if resp.EndpointInformationEpoch == known {
		return
	}
	resp.PartitionsByUserEndpoint = []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{}
	for _, e := range core.Endpoints(topics) {
		out := kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{UserEndpoint: kmsg.Endpoint{Host: e.Host, Port: e.Port}}
		active, standby := e.Partitions[rebalance.Active], e.Partitions[rebalance.Standby]
		for _, topic := range slices.Sorted(maps.Keys(active)) {
			out.ActivePartitions = append(out.ActivePartitions,
				kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition{Topic: topic, Partitions: active[topic]})
		}
		for _, topic := range slices.Sorted(maps.Keys(standby)) {
			out.StandbyPartitions = append(out.StandbyPartitions,
				kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition{Topic: topic, Partitions: standby[topic]})
		}
		resp.PartitionsByUserEndpoint = append(resp.PartitionsByUserEndpoint, out)
	}
}

// StreamsGroupDescribe describes streams groups.
func (c *Coordinator) StreamsGroupDescribe(_ context.Context, rq *kmsg.StreamsGroupDescribeRequest) *kmsg.StreamsGroupDescribeResponse {
	resp := rq.ResponseKind().(*kmsg.StreamsGroupDescribeResponse)
	for _, id := range rq.Groups {
		d := c.describeStreams(id)
		if rq.IncludeTopologyDescription && d.ErrorCode == 0 {
			d.TopologyDescriptionStatus = descriptionNotStored
		}
		resp.Groups = append(resp.Groups, d)
	}
	return resp
}

// descriptionNotStored is what Kafka answers without a plug-in for the descriptions of topologies (KIP-1331).
const descriptionNotStored = 1

func (c *Coordinator) describeStreams(id string) kmsg.StreamsGroupDescribeResponseGroup {
	d := kmsg.NewStreamsGroupDescribeResponseGroup()
	d.Group = id
	if c.cfg.NoStreams {
		d.ErrorCode = int16(kafka.UnsupportedVersion)
		return d
	}
	g, err := c.findOfKind(id, KindStreams)
	if err != nil {
		d.ErrorCode, d.ErrorMessage = int16(kafka.CodeOf(err)), kafka.MessageOf(err)
		return d
	}
	defer c.leave(g)
	core := g.consumer
	d.State, d.Epoch, d.AssignmentEpoch, d.AssignorName = g.state(), core.Epoch(), core.TargetEpoch(), kafka.OrNull(core.Assignor())
	d.Topology = &kmsg.StreamsGroupDescribeResponseGroupTopology{Subtopologies: []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{}}
	if t := core.Topology(); t != nil { // Java's admin client fails on a group without one
		counts := core.Layout(catalog{c.env.Image()}).Internal
		d.Topology.Epoch = t.Epoch
		for _, s := range t.Subtopologies {
			d.Topology.Subtopologies = append(d.Topology.Subtopologies, kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{SubtopologyID: s.ID,
				SourceTopics: s.Sources, RepartitionSinkTopics: s.Sinks, StateChangelogTopics: shownTopics(s.Changelogs, counts),
				RepartitionSourceTopics: shownTopics(s.Repartitions, counts)})
		}
	}
	for _, m := range core.Members() {
		d.Members = append(d.Members, shownThread(core, m))
	}
	return d
}

func shownThread(core *rebalance.Consumer, m *rebalance.ConsumerMember) kmsg.StreamsGroupDescribeResponseGroupMember {
	offsets := func(list []rebalance.TaskOffset) (out []kmsg.TaskOffset) {
		for _, o := range list {
			out = append(out, kmsg.TaskOffset{SubtopologyID: o.Subtopology, Partition: o.Partition, Offset: o.Offset})
		}
		return out
	}
	out := kmsg.StreamsGroupDescribeResponseGroupMember{MemberID: m.ID, MemberEpoch: m.Epoch, InstanceID: m.InstanceID, RackID: m.RackID,
		ClientID: m.Client.ID, ClientHost: m.Client.Host, TopologyEpoch: m.Process.TopologyEpoch, ProcessID: m.Process.ID,
		TaskOffsets: offsets(core.ProgressOf(m.ID).Offsets), TaskEndOffsets: offsets(core.ProgressOf(m.ID).Ends),
		Assignment: shownTasks(core.Topology(), m.Assigned), TargetAssignment: shownTasks(core.Topology(), core.TargetOf(m.ID))}
	if at := m.Process.Endpoint; at != (rebalance.Endpoint{}) {
		out.UserEndpoint = &kmsg.StreamsGroupDescribeResponseGroupMemberUserEndpoint{Host: at.Host, Port: at.Port}
	}
	for _, key := range slices.Sorted(maps.Keys(m.Process.Tags)) {
		out.ClientTags = append(out.ClientTags, kmsg.StreamsGroupDescribeResponseGroupMemberClientTag{Key: key, Value: m.Process.Tags[key]})
	}
	return out
}

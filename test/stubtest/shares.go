package stubtest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/share/ranges"
)

// SetShare sets the state of a share group on a partition that exists, as its consumers would have left it. Join gives the group a member.
func (c *Cluster) SetShare(group string, tp kafka.TopicPartition, s ranges.Snapshot) error {
	defer c.lock()()
	c.logOf(kafka.ConsumerOffsetsTopic, group)
	return failure(c.storeShare(c.shareKey(group, tp), s))
}

// Share returns the state of a share group on a partition that exists.
func (c *Cluster) Share(group string, tp kafka.TopicPartition) (ranges.Snapshot, bool) {
	defer c.lock()()
	s, is := c.shares[c.shareKey(group, tp)]
	return s, is
}

func (c *Cluster) shareKey(group string, tp kafka.TopicPartition) ranges.Key {
	return ranges.Key{Group: group, Topic: c.topics[tp.Topic].id, Partition: tp.Partition}
}

func (c *Cluster) isShareGroup(group string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(c.shares)), func(key ranges.Key) bool { return key.Group == group })
}

func (c *Cluster) storeShare(k ranges.Key, s ranges.Snapshot) kafka.ErrorCode {
	return c.storeShareRecord(ranges.Record{Key: k, Snapshot: s})
}

// deleteShares is for some topics, or for all if none is named.
func (c *Cluster) deleteShares(group string, topics ...string) {
	for _, q := range c.parts() {
		key := c.shareKey(group, at(q.name, int32(slices.Index(q.parts, q))))
		if _, is := c.shares[key]; is && (len(topics) == 0 || slices.Contains(topics, q.name)) {
			_ = c.storeShareRecord(ranges.Record{Key: key, Deleted: true}) // without a coordinator, the state stays
		}
	}
}

func (c *Cluster) storeShareRecord(r ranges.Record) kafka.ErrorCode {
	k := r.Key
	key, value := r.Encode(nowMs())
	return c.store(kafka.ShareStateTopic, fmt.Sprintf("%s:%s:%d", k.Group, k.Topic, k.Partition), noProducer, batch.Record{Key: key, Value: value})
}

func (c *connection) describeShareGroups(req *kmsg.ShareGroupDescribeRequest, resp *kmsg.ShareGroupDescribeResponse) {
	for _, group := range req.GroupIDs {
		code := cmp.Or(c.enables("share.version"), c.onGroup("DESCRIBE", group), when(!c.isShareGroup(group), kafka.GroupIDNotFound), c.seesTopicsOf(group))
		row := kmsg.ShareGroupDescribeResponseGroup{GroupID: group, ErrorCode: int16(code), GroupState: c.listed(group).GroupState,
			AuthorizedOperations: c.operations(req.IncludeAuthorizedOperations, "GROUP", group)}
		if m := c.members[group]; code == kafka.None && m.active {
			row.Members = []kmsg.ShareGroupDescribeResponseGroupMember{{MemberID: "member", SubscribedTopicNames: m.topics}}
		}
		resp.Groups = append(resp.Groups, row)
	}
}

func (c *connection) describeShareOffsets(req *kmsg.DescribeShareGroupOffsetsRequest, resp *kmsg.DescribeShareGroupOffsetsResponse) {
	for _, g := range req.Groups {
		row := kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: g.GroupID, ErrorCode: int16(c.onGroup("DESCRIBE", g.GroupID))}
		for _, q := range c.parts() {
			n := int32(slices.Index(q.parts, q))
			if s, is := c.shares[c.shareKey(g.GroupID, at(q.name, n))]; is && row.ErrorCode == 0 && c.may("DESCRIBE", "TOPIC", q.name) == kafka.None {
				row.Topics = append(row.Topics, kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: q.name, TopicID: q.id,
					Partitions: []kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{{Partition: n, StartOffset: int64(s.Start)}}})
			}
		}
		resp.Groups = append(resp.Groups, row)
	}
}

func (c *connection) alterShareOffsets(req *kmsg.AlterShareGroupOffsetsRequest, resp *kmsg.AlterShareGroupOffsetsResponse) {
	group := req.GroupID
	refusal := cmp.Or(c.onGroup("READ", group), when(c.offsets[group] != nil, kafka.GroupIDNotFound), when(c.members[group].active, kafka.NonEmptyGroup))
	resp.ErrorCode = int16(refusal)
	for _, t := range req.Topics {
		row := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			tp := at(t.Topic, p.Partition)
			code := cmp.Or(refusal, c.may("READ", "TOPIC", t.Topic), when(c.part(tp) == nil, kafka.UnknownTopicOrPartition))
			if code == kafka.None {
				code = c.storeShare(c.shareKey(group, tp), ranges.Snapshot{Start: kafka.Offset(p.StartOffset)})
			}
			row.Partitions = append(row.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code)})
		}
		resp.Topics = append(resp.Topics, row)
	}
}

func (c *connection) deleteShareOffsets(req *kmsg.DeleteShareGroupOffsetsRequest, resp *kmsg.DeleteShareGroupOffsetsResponse) {
	group := req.GroupID
	resp.ErrorCode = int16(cmp.Or(c.onGroup("DELETE", group), when(!c.isShareGroup(group), kafka.GroupIDNotFound),
		when(c.members[group].active, kafka.NonEmptyGroup)))
	if resp.ErrorCode != 0 {
		return
	}
	for _, t := range req.Topics {
		code := c.may("READ", "TOPIC", t.Topic)
		if code == kafka.None {
			c.deleteShares(group, t.Topic)
		}
		resp.Topics = append(resp.Topics, kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: t.Topic, ErrorCode: int16(code)})
	}
}

// shareFetch serves the only consumer of a group that has just got its start offsets. It leaves out the records, which a link does not read.
func (c *connection) shareFetch(req *kmsg.ShareFetchRequest, resp *kmsg.ShareFetchResponse) {
	if req.ShareSessionEpoch == 0 {
		c.acquired = map[ranges.Key]kafka.Offset{}
	}
	for _, t := range req.Topics {
		row := kmsg.ShareFetchResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			key := ranges.Key{Group: *req.GroupID, Topic: t.TopicID, Partition: p.Partition}
			q, code := c.acknowledge(key, p.AcknowledgementBatches...)
			out := kmsg.ShareFetchResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code)}
			if start := c.shares[key].Start; code == kafka.None {
				first := max(start, q.start, c.acquired[key])
				if end := min(first+kafka.Offset(req.MaxRecords), start+offsetplan.ShareWindow, q.highWatermark()); first < end {
					out.AcquiredRecords = []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{{FirstOffset: int64(first), LastOffset: int64(end - 1), DeliveryCount: 1}}
					c.acquired[key] = end
				}
			}
			row.Partitions = append(row.Partitions, out)
		}
		resp.Topics = append(resp.Topics, row)
	}
}

func (c *connection) shareAcknowledge(req *kmsg.ShareAcknowledgeRequest, resp *kmsg.ShareAcknowledgeResponse) {
	for _, t := range req.Topics {
		row := kmsg.ShareAcknowledgeResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			var acks []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch
			for _, a := range p.AcknowledgementBatches {
				acks = append(acks, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch(a))
			}
			_, code := c.acknowledge(ranges.Key{Group: *req.GroupID, Topic: t.TopicID, Partition: p.Partition}, acks...)
			row.Partitions = append(row.Partitions, kmsg.ShareAcknowledgeResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code)})
		}
		resp.Topics = append(resp.Topics, row)
	}
}

func (c *connection) acknowledge(key ranges.Key, acks ...kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch) (*part, kafka.ErrorCode) {
	const accept = 1
	q, code := c.replica("READ", at(c.nameOf("", key.Topic), key.Partition), -1, false)
	code = cmp.Or(c.may("READ", "GROUP", key.Group), when(c.acquired == nil, kafka.ShareSessionNotFound), code)
	var delta ranges.Snapshot
	for _, a := range acks {
		r := ranges.Range{First: kafka.Offset(a.FirstOffset), Last: kafka.Offset(a.LastOffset), State: ranges.Available, Deliveries: 1}
		if a.AcknowledgeTypes[0] == accept {
			r.State = ranges.Acknowledged
		}
		code = cmp.Or(code, when(r.Last >= c.acquired[key], kafka.InvalidRecordState))
		delta.Ranges = append(delta.Ranges, r)
	}
	if code == kafka.None && len(acks) > 0 {
		code = c.storeShare(key, c.shares[key].Merge(delta))
	}
	return q, code
}

func (c *connection) readShareSummary(req *kmsg.ReadShareGroupStateSummaryRequest, resp *kmsg.ReadShareGroupStateSummaryResponse) {
	for _, t := range req.Topics {
		row := kmsg.ReadShareGroupStateSummaryResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			s := c.shares[ranges.Key{Group: req.GroupID, Topic: t.TopicID, Partition: p.Partition}]
			row.Partitions = append(row.Partitions, kmsg.ReadShareGroupStateSummaryResponseTopicPartition{Partition: p.Partition,
				ErrorCode: int16(c.onCluster("CLUSTER_ACTION")), StartOffset: int64(s.Start)})
		}
		resp.Topics = append(resp.Topics, row)
	}
}

func (c *connection) writeShareState(req *kmsg.WriteShareGroupStateRequest, resp *kmsg.WriteShareGroupStateResponse) {
	for _, t := range req.Topics {
		row := kmsg.WriteShareGroupStateResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			key, delta := ranges.Key{Group: req.GroupID, Topic: t.TopicID, Partition: p.Partition}, ranges.Snapshot{Start: kafka.Offset(p.StartOffset)}
			for _, b := range p.StateBatches {
				delta.Ranges = append(delta.Ranges, ranges.Range{First: kafka.Offset(b.FirstOffset), Last: kafka.Offset(b.LastOffset),
					State: ranges.State(b.DeliveryState), Deliveries: b.DeliveryCount})
			}
			code := c.onCluster("CLUSTER_ACTION")
			if code == kafka.None {
				code = c.storeShare(key, c.shares[key].Merge(delta))
			}
			row.Partitions = append(row.Partitions, kmsg.WriteShareGroupStateResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code)})
		}
		resp.Topics = append(resp.Topics, row)
	}
}

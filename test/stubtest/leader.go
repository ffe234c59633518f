package stubtest

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// replica returns a partition if the user may perform the operation on it, and this broker leads it in the epoch of the request. With follower,
// any replica suffices.
func (c *connection) replica(operation string, tp kafka.TopicPartition, epoch int32, follower bool) (*part, kafka.ErrorCode) {
	q := c.part(tp)
	if code := cmp.Or(c.may(operation, "TOPIC", tp.Topic), when(q == nil, kafka.UnknownTopicOrPartition)); code != kafka.None {
		return nil, code
	}
	return q, cmp.Or(when(q.leader < 0 || !slices.Contains(q.replicas, c.broker.id), kafka.NotLeaderForPartition),
		when(epoch >= 0 && epoch < int32(q.epoch), kafka.FencedLeaderEpoch), when(epoch > int32(q.epoch), kafka.UnknownLeaderEpoch),
		when(q.leader != c.broker.id && !follower, kafka.NotLeaderForPartition), q.deny)
}

func (c *connection) produce(req *kmsg.ProduceRequest, resp *kmsg.ProduceResponse) {
	for _, t := range req.Topics {
		row := kmsg.ProduceResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			q, code := c.replica("WRITE", at(t.Topic, p.Partition), -1, false)
			code = cmp.Or(code, when(isInternal(t.Topic), kafka.InvalidTopicException), c.fate.Refuse)
			var stored batch.Batch
			sent := slices.Clone(p.Records)
			if code == kafka.None {
				stored, code = q.produce(sent)
			}
			out := kmsg.NewProduceResponseTopicPartition()
			out.Partition = p.Partition
			out.ErrorCode = int16(code)
			out.BaseOffset = -1
			if code == kafka.None {
				out.BaseOffset = int64(stored.BaseOffset())
				out.LogStartOffset = int64(q.start)
				if duplicate := &stored[0] != &sent[0]; duplicate || stored.IsLogAppendTime() {
					out.LogAppendTime = stored.MaxTimestamp()
				}
			}
			row.Partitions = append(row.Partitions, out)
		}
		resp.Topics = append(resp.Topics, row)
	}
}

// writeMarkers reports only the result of the last marker for each producer and partition, as Kafka does.
func (c *connection) writeMarkers(req *kmsg.WriteTxnMarkersRequest, resp *kmsg.WriteTxnMarkersResponse) {
	denied := when(c.onCluster("ALTER") != kafka.None, c.onCluster("CLUSTER_ACTION"))
	for _, m := range req.Markers {
		for _, t := range m.Topics {
			for _, n := range t.Partitions {
				q := c.part(at(t.Topic, n))
				code := cmp.Or(denied, when(q != nil && q.leader != c.broker.id, kafka.NotLeaderForPartition))
				if code == kafka.None {
					code = q.mark(pushplan.Marker{Producer: kafka.ProducerID(m.ProducerID), Epoch: m.ProducerEpoch, CoordinatorEpoch: m.CoordinatorEpoch}, m.Committed)
				}
				resp.Markers = slices.DeleteFunc(resp.Markers, func(r kmsg.WriteTxnMarkersResponseMarker) bool {
					return r.ProducerID == m.ProducerID && r.Topics[0].Topic == t.Topic && r.Topics[0].Partitions[0].Partition == n
				})
				resp.Markers = append(resp.Markers, kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID, Topics: []kmsg.WriteTxnMarkersResponseMarkerTopic{
					{Topic: t.Topic, Partitions: []kmsg.WriteTxnMarkersResponseMarkerTopicPartition{{Partition: n, ErrorCode: int16(code)}}}}})
			}
		}
	}
}

func (c *connection) describeProducers(req *kmsg.DescribeProducersRequest, resp *kmsg.DescribeProducersResponse) {
	for _, t := range req.Topics {
		row := kmsg.DescribeProducersResponseTopic{Topic: t.Topic}
		for _, n := range t.Partitions {
			q, code := c.replica("READ", at(t.Topic, n), -1, true)
			out := kmsg.DescribeProducersResponseTopicPartition{Partition: n, ErrorCode: int16(code)}
			if code == kafka.None {
				for _, id := range slices.Sorted(maps.Keys(q.producers)) {
					p := q.producers[id]
					out.ActiveProducers = append(out.ActiveProducers, kmsg.DescribeProducersResponseTopicPartitionActiveProducer{ProducerID: int64(id),
						ProducerEpoch: int32(p.epoch), LastSequence: p.lastSequence(), LastTimestamp: p.lastMs, CoordinatorEpoch: p.coordinatorEpoch,
						CurrentTxnStartOffset: int64(p.open)})
				}
			}
			row.Partitions = append(row.Partitions, out)
		}
		resp.Topics = append(resp.Topics, row)
	}
}

func (c *connection) deleteRecords(req *kmsg.DeleteRecordsRequest, resp *kmsg.DeleteRecordsResponse) {
	for _, t := range req.Topics {
		row := kmsg.DeleteRecordsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			q, code := c.replica("DELETE", at(t.Topic, p.Partition), -1, false)
			if code == kafka.None {
				code = cmp.Or(when(!q.has("delete"), kafka.PolicyViolation), when(p.Offset < 0 || p.Offset > int64(q.highWatermark()), kafka.OffsetOutOfRange))
			}
			out := kmsg.DeleteRecordsResponseTopicPartition{Partition: p.Partition, LowWatermark: -1, ErrorCode: int16(code)}
			if code == kafka.None {
				q.trim(max(q.start, kafka.Offset(p.Offset)))
				out.LowWatermark = int64(q.start)
			}
			if code == kafka.None && c.hasDeadDisk {
				out.ErrorCode = int16(kafka.RequestTimedOut)
			}
			row.Partitions = append(row.Partitions, out)
		}
		resp.Topics = append(resp.Topics, row)
	}
	if c.hasDeadDisk {
		c.unlocked(func() { time.Sleep(time.Duration(req.TimeoutMillis) * time.Millisecond) })
	}
}

// FailDisk makes each deletion of records wait in vain for a follower, whose broker runs.
func (c *Cluster) FailDisk() {
	defer c.lock()()
	c.hasDeadDisk = true
}

func (c *connection) listOffsets(req *kmsg.ListOffsetsRequest, resp *kmsg.ListOffsetsResponse) {
	debugging := req.ReplicaID == -2
	for _, t := range req.Topics {
		row := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			q, code := c.replica("DESCRIBE", at(t.Topic, p.Partition), p.CurrentLeaderEpoch, debugging)
			out := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code), Timestamp: -1, Offset: -1, LeaderEpoch: -1}
			if code == kafka.None && debugging {
				q.locate(p.Timestamp, q.end(), &out)
			} else if code == kafka.None {
				q.locate(p.Timestamp, q.visibleEnd(kafka.Isolation(req.IsolationLevel)), &out)
			}
			row.Partitions = append(row.Partitions, out)
		}
		resp.Topics = append(resp.Topics, row)
	}
}

// locate finds the end for the time -1, the start for other negative ones, and otherwise the first record that is not older.
func (q *part) locate(ms int64, end kafka.Offset, out *kmsg.ListOffsetsResponseTopicPartition) {
	switch {
	case ms == -1:
		out.Offset = int64(end)
		out.LeaderEpoch = int32(q.epoch)
	case ms < 0:
		out.Offset = int64(q.start)
		if len(q.starts) > 0 {
			out.LeaderEpoch = int32(q.starts[0].Epoch)
		}
	default:
		for _, set := range q.between(q.start, end) {
			for _, r := range recordsOf(set) {
				if r.Timestamp >= ms && r.Offset >= q.start {
					out.Offset = int64(r.Offset)
					out.Timestamp = r.Timestamp
					out.LeaderEpoch = int32(batch.Batch(set).LeaderEpoch())
					return
				}
			}
		}
	}
}

func (c *connection) epochEnds(req *kmsg.OffsetForLeaderEpochRequest, resp *kmsg.OffsetForLeaderEpochResponse) {
	for _, t := range req.Topics {
		row := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			q, code := c.replica("DESCRIBE", at(t.Topic, p.Partition), p.CurrentLeaderEpoch, false)
			epoch, end := kafka.NoEpoch, kafka.NoOffset
			if code == kafka.None {
				epoch, end = q.epochEnd(kafka.LeaderEpoch(p.LeaderEpoch))
			}
			row.Partitions = append(row.Partitions, kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code),
				LeaderEpoch: int32(epoch), EndOffset: int64(end)})
		}
		resp.Topics = append(resp.Topics, row)
	}
}

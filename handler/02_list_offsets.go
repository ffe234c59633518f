package handler

import (
	"context"
	"time"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Special timestamps.
const (
	timeLatest        = -1
	timeEarliest      = -2
	timeMaxTimestamp  = -3 // v7, KIP-734
	timeEarliestLocal = -4 // v8, KIP-405: the whole log is local
	timeLatestTiered  = -5 // v9, KIP-1005: hawser has no tiered storage
	timeEarliestPend  = -6 // v11: hawser has no tiered storage
)

// ListOffsets, key 2, versions 0-11. Finds offsets by time.
//
//	-1 is the end (the last stable offset for read_committed), with all that was acknowledged before; -2 the start, -3 the
//	record with the largest timestamp. A time that nothing is at or after: -1/-1, no error.
//	The epoch in the response is that of the record found, not the leader's.
//	v2 isolation level. v4 leader epochs. v6 flexible encoding. v7 -3. v8 -4. v9 -5. v10 a time-out, not needed here.
func listOffsets(ctx context.Context, c *call, rq *kmsg.ListOffsetsRequest) (kmsg.Response, error) {
	c.awaitProduced(ctx, rq)
	resp := kmsg.NewPtrListOffsetsResponse()
	seen := map[kafka.TopicPartition]int{}
	for _, topic := range rq.Topics {
		for _, p := range topic.Partitions {
			seen[kafka.TopicPartition{Topic: topic.Topic, Partition: p.Partition}]++
		}
	}
	for i := range rq.Topics {
		in := &rq.Topics[i]
		out := kmsg.NewListOffsetsResponseTopic()
		out.Topic = in.Topic
		t, err := c.readable(in.Topic, kmsg.ACLOperationDescribe)
		for j := range in.Partitions {
			p := &in.Partitions[j]
			again := seen[kafka.TopicPartition{Topic: in.Topic, Partition: p.Partition}] > 1
			out.Partitions = append(out.Partitions, c.listOffset(rq, t, p, err, again))
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp, nil
}

// acknowledgedMax limits how long a request waits for a sync.
const acknowledgedMax = time.Second

// awaitProduced waits for the records of the partitions whose ends are requested.
func (c *call) awaitProduced(ctx context.Context, rq *kmsg.ListOffsetsRequest) {
	var list []*partition.Partition
	for _, topic := range rq.Topics {
		t, err := c.readable(topic.Topic, kmsg.ACLOperationDescribe)
		for _, in := range topic.Partitions {
			if err == nil && in.Timestamp == timeLatest {
				p, _ := c.open(t, in.Partition) // the response has the error
				list = append(list, p)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, acknowledgedMax)
	defer cancel()
	partition.AwaitProduced(ctx, list...)
}

// readable returns the topic with this name if the caller may do op on it.
func (c *call) readable(name string, op kmsg.ACLOperation) (*meta.Topic, error) {
	if !c.topicAllowed(op, name) {
		return nil, topicDenied(name)
	}
	return c.topicOf(name, kafka.TopicID{}, byName)
}

func (c *call) listOffset(rq *kmsg.ListOffsetsRequest, t *meta.Topic, in *kmsg.ListOffsetsRequestTopicPartition,
	err error, again bool) kmsg.ListOffsetsResponseTopicPartition {
	out := kmsg.NewListOffsetsResponseTopicPartition()
	out.Partition = in.Partition
	var found commitlog.TimedOffset
	var p *partition.Partition
	switch {
	case err != nil:
	case again:
		err = kafka.Errorf(kafka.InvalidRequest, "Partition %d is in the request more than once.", in.Partition)
	case !c.knowsTime(in.Timestamp):
		err = kafka.Errorf(kafka.UnsupportedVersion, "ListOffsets version %d does not support timestamp %d.", c.version, in.Timestamp)
	default:
		p, err = c.open(t, in.Partition)
	}
	if err == nil {
		err = checkEpoch(p, kafka.LeaderEpoch(in.CurrentLeaderEpoch))
	}
	if err == nil {
		found, err = c.offsetAt(p, in.Timestamp, isolationOf(rq.IsolationLevel))
	}
	if err == nil && in.Timestamp == timeLatest && rq.ReplicaID == debuggingReplica {
		found.Offset = p.ConsumerOffsets().LogEnd
	}
	if found.Offset == kafka.NoOffset {
		found.Timestamp, found.Epoch = -1, kafka.NoEpoch
	}
	if err != nil {
		out.ErrorCode = code(err)
		return out
	}
	if c.hidesEpochs(t.ID) {
		found.Epoch = kafka.NoEpoch
	}
	out.Offset, out.Timestamp, out.LeaderEpoch = int64(found.Offset), found.Timestamp, int32(found.Epoch)
	if c.version == 0 {
		out.OldStyleOffsets = offsetsDownFrom(p, found.Offset, in.MaxNumOffsets)
	}
	return out
}

// offsetsDownFrom returns the list of version 0, which falls to the log start offset. A time after all records finds the end.
func offsetsDownFrom(p *partition.Partition, found kafka.Offset, most int32) []int64 {
	o := p.ConsumerOffsets()
	if found == kafka.NoOffset {
		found = o.HighWatermark
	}
	list := []int64{int64(found)}
	if o.LogStart < found {
		list = append(list, int64(o.LogStart))
	}
	return list[:min(len(list), int(max(most, 0)))]
}

// debuggingReplica asks for the log end, as in Kafka. A push needs it to see that no append is still waiting for its sync (rule F1).
const debuggingReplica = -2

// isolationOf returns the isolation level of a request. Unknown levels count as read_uncommitted.
func isolationOf(level int8) kafka.Isolation {
	if kafka.Isolation(level) == kafka.ReadCommitted {
		return kafka.ReadCommitted
	}
	return kafka.ReadUncommitted
}

// checkEpoch compares the leader epoch that the client knows with the current one (KIP-320). NoEpoch skips the check.
func checkEpoch(p *partition.Partition, current kafka.LeaderEpoch) error {
	published := p.Offsets().Epoch
	switch {
	case current == kafka.NoEpoch:
		return nil
	case current < published:
		return kafka.Errorf(kafka.FencedLeaderEpoch, "Leader epoch %d is older than the current one, %d.", current, published)
	case current > published:
		return kafka.Errorf(kafka.UnknownLeaderEpoch, "Leader epoch %d is newer than the current one, %d.", current, published)
	}
	return nil
}

// firstVersion is the first version that supports a special timestamp.
var firstVersion = map[int64]int16{timeMaxTimestamp: 7, timeEarliestLocal: 8, timeLatestTiered: 9, timeEarliestPend: 11}

// knowsTime reports whether the version of the request supports the timestamp.
func (c *call) knowsTime(ms int64) bool {
	return ms >= timeEarliestPend && c.version >= firstVersion[ms]
}

func (c *call) offsetAt(p *partition.Partition, ms int64, isolation kafka.Isolation) (commitlog.TimedOffset, error) {
	o := p.ConsumerOffsets()
	switch ms {
	case timeLatest:
		end := o.HighWatermark
		if isolation == kafka.ReadCommitted {
			end = o.LastStable
		}
		// As in Kafka, this is the leader's epoch, because a client that starts at the end has read nothing older.
		return commitlog.TimedOffset{Offset: end, Timestamp: -1, Epoch: o.Epoch}, nil
	case timeEarliest, timeEarliestLocal:
		return commitlog.TimedOffset{Offset: o.LogStart, Timestamp: -1, Epoch: p.EpochAt(o.LogStart)}, nil
	case timeLatestTiered, timeEarliestPend:
		return commitlog.TimedOffset{Offset: kafka.NoOffset, Timestamp: -1, Epoch: kafka.NoEpoch}, nil
	case timeMaxTimestamp:
		return p.MaxTimestamp(isolation)
	}
	return p.OffsetForTime(ms, isolation)
}

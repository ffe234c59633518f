package source

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// askLeader sends a request about one partition to its leader. If the leader has moved, it sends the request to the new one too. build
// gets the known leader epoch, and check returns the error in the response.
func (c *Cluster) askLeader(ctx context.Context, tp kafka.TopicPartition, build func(kafka.LeaderEpoch) kmsg.Request,
	check func(kmsg.Response) error) error {
	var failure error
	for try := range 2 {
		leaders, err := c.Leaders(ctx, tp.Topic, try > 0)
		if err != nil {
			return err
		}
		leader, err := c.leaderOf(leaders, nil, tp)
		if err != nil {
			failure = err
			continue // the partition or its leader may be newer than the cached list
		}
		resp, err := c.askBroker(ctx, leader.Broker, build(leader.Epoch))
		if err == nil {
			err = check(resp)
		}
		if err == nil {
			return nil
		}
		failure = err
		if ctx.Err() != nil || !movedOrGone(err) {
			return err
		}
	}
	return failure
}

func movedOrGone(err error) bool {
	if known, ok := errors.AsType[*Error](err); ok {
		return known.Class != Auth && known.Class != TLS
	}
	return kafka.CodeOf(err).Retriable()
}

// EpochEnd sends OffsetForLeaderEpoch to the leader. It returns the largest epoch that is at most wanted, and its exclusive end, or
// NoEpoch and NoOffset if the source has none. current is the known leader epoch, or NoEpoch.
func (c *Cluster) EpochEnd(ctx context.Context, tp kafka.TopicPartition,
	current, wanted kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset, error) {
	epoch, end := kafka.NoEpoch, kafka.NoOffset
	build := func(kafka.LeaderEpoch) kmsg.Request {
		p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.LeaderEpoch = tp.Partition, int32(current), int32(wanted)
		t := kmsg.NewOffsetForLeaderEpochRequestTopic()
		t.Topic, t.Partitions = tp.Topic, append(t.Partitions, p)
		req := kmsg.NewPtrOffsetForLeaderEpochRequest()
		req.ReplicaID = -1
		req.Topics = append(req.Topics, t)
		return req
	}
	check := func(resp kmsg.Response) error {
		for _, t := range resp.(*kmsg.OffsetForLeaderEpochResponse).Topics {
			for _, p := range t.Partitions {
				if t.Topic == tp.Topic && p.Partition == tp.Partition {
					epoch, end = kafka.LeaderEpoch(p.LeaderEpoch), kafka.Offset(p.EndOffset)
					return answered(p.ErrorCode, "partition %s", tp)
				}
			}
		}
		return kafka.Errorf(kafka.UnknownServerError, "the response of the %s does not include partition %s", c.side(), tp)
	}
	err := c.askLeader(ctx, tp, build, check)
	if err != nil && c.withoutEpochs(ctx, err) {
		err = kafka.Errorf(kafka.UnsupportedVersion, "the %s does not support OffsetForLeaderEpoch", c.side())
	}
	return epoch, end, err
}

// withoutEpochs reports whether OffsetForLeaderEpoch failed because the source does not support it. The error of the client library has
// only a text.
func (c *Cluster) withoutEpochs(ctx context.Context, failure error) bool {
	var known *Error
	if !errors.As(failure, &known) || known.Class != Other {
		return false
	}
	_, offered, err := c.offer(ctx, known.Address, epochsKey)
	return err == nil && !offered
}

// epochsKey is the API key of OffsetForLeaderEpoch.
const epochsKey = 23

// ListOffset sends ListOffsets to the leader. spec is -2 for the earliest offset, -1 for the latest one (the high watermark), or a Unix
// time in ms. It then returns the first offset at or after this time.
func (c *Cluster) ListOffset(ctx context.Context, tp kafka.TopicPartition, spec int64) (kafka.Offset, error) {
	return c.listOffset(ctx, tp, spec, kafka.ReadUncommitted)
}

// LastStable returns the last stable offset, which is the exclusive end for read_committed consumers.
func (c *Cluster) LastStable(ctx context.Context, tp kafka.TopicPartition) (kafka.Offset, error) {
	return c.listOffset(ctx, tp, -1, kafka.ReadCommitted)
}

func (c *Cluster) listOffset(ctx context.Context, tp kafka.TopicPartition, spec int64, isolation kafka.Isolation) (kafka.Offset, error) {
	offset := kafka.NoOffset
	build := func(current kafka.LeaderEpoch) kmsg.Request {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.Timestamp = tp.Partition, int32(current), spec
		t := kmsg.NewListOffsetsRequestTopic()
		t.Topic, t.Partitions = tp.Topic, append(t.Partitions, p)
		req := kmsg.NewPtrListOffsetsRequest()
		req.ReplicaID, req.IsolationLevel = -1, int8(isolation)
		req.Topics = append(req.Topics, t)
		return req
	}
	check := func(resp kmsg.Response) error {
		for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if t.Topic == tp.Topic && p.Partition == tp.Partition {
					offset = kafka.Offset(p.Offset)
					return answered(p.ErrorCode, "partition %s", tp)
				}
			}
		}
		return kafka.Errorf(kafka.UnknownServerError, "the response of the %s does not include partition %s", c.side(), tp)
	}
	err := c.askLeader(ctx, tp, build, check)
	return offset, err
}

package source

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
)

const (
	// endsAsked is the maximum number of partitions in one ListOffsets request.
	endsAsked = 5000
	// endsAtOnce is the maximum number of concurrent requests for end offsets.
	endsAtOnce = 64
)

// offsetQuery is what a ListOffsets request asks for each of its partitions.
type offsetQuery struct {
	replica int32
	spec    int64 // as in ListOffset
}

// End is the current end of a source partition.
type End struct {
	TopicPartition kafka.TopicPartition
	TopicID        kafka.TopicID     // zero if the source has none
	Offset         kafka.Offset      // high watermark, exclusive; NoOffset with an error
	Epoch          kafka.LeaderEpoch // newest epoch in the log of the source; NoEpoch if unknown
	Err            error             // why the end is unknown
}

// Ends requests the end offsets of many partitions. It sends one request to each leader, and another one for partitions whose
// leader has moved. The result has the order of list. A partition without a response has an error, never an estimate.
func (c *Cluster) Ends(ctx context.Context, list []kafka.TopicPartition) []End {
	return c.ends(ctx, list, offsetQuery{consumer, latest})
}

// LogEnds is Ends for the ends of the leaders' logs. Under min.insync.replicas, they have acknowledged records above the high watermark.
func (c *Cluster) LogEnds(ctx context.Context, list []kafka.TopicPartition) []End {
	return c.ends(ctx, list, offsetQuery{debuggingReplica, latest})
}

// ListOffsets is Ends for any spec of ListOffset. A partition without a record at or after the requested time has NoOffset, and no error.
func (c *Cluster) ListOffsets(ctx context.Context, list []kafka.TopicPartition, spec int64) []End {
	return c.ends(ctx, list, offsetQuery{consumer, spec})
}

func (c *Cluster) ends(ctx context.Context, list []kafka.TopicPartition, what offsetQuery) []End {
	out := make([]End, len(list))
	todo := make([]*End, len(list))
	for i, tp := range list {
		out[i] = End{TopicPartition: tp, Offset: kafka.NoOffset, Epoch: kafka.NoEpoch}
		todo[i] = &out[i]
	}
	for try := range 2 {
		c.askEnds(ctx, todo, what, try > 0)
		todo = slices.DeleteFunc(todo, func(e *End) bool { return e.Err == nil || !movedOrGone(e.Err) })
		if len(todo) == 0 || ctx.Err() != nil {
			break
		}
	}
	return out
}

// askEnds sets the ends of todo.
func (c *Cluster) askEnds(ctx context.Context, todo []*End, what offsetQuery, refresh bool) {
	var g errgroup.Group
	g.SetLimit(endsAtOnce)
	for broker, ends := range c.byLeader(ctx, todo, refresh) {
		for some := range slices.Chunk(ends, endsAsked) {
			g.Go(func() error {
				c.endsOf(ctx, broker, what, some)
				return nil
			})
		}
	}
	// The functions return no error, because each End has its own.
	_ = g.Wait()
}

// led is a partition with its leader.
type led struct {
	end   *End
	epoch kafka.LeaderEpoch
}

// byLeader groups partitions by their leaders. It sets the error of partitions without a leader.
func (c *Cluster) byLeader(ctx context.Context, todo []*End, refresh bool) map[int32][]led {
	byTopic := make(map[string][]*End)
	for _, e := range todo {
		byTopic[e.TopicPartition.Topic] = append(byTopic[e.TopicPartition.Topic], e)
	}
	out := make(map[int32][]led)
	leaders, failures := c.AllLeaders(ctx, slices.Collect(maps.Keys(byTopic)), refresh)
	for topic, ends := range byTopic {
		for _, e := range ends {
			var leader fetcher.Leader
			leader, e.Err = c.leaderOf(leaders[topic], failures[topic], e.TopicPartition)
			if e.Err == nil {
				e.TopicID = leaders[topic].TopicID
				out[leader.Broker] = append(out[leader.Broker], led{e, leader.Epoch})
			}
		}
	}
	return out
}

func (c *Cluster) leaderOf(leaders fetcher.Leaders, err error, tp kafka.TopicPartition) (fetcher.Leader, error) {
	switch {
	case err != nil:
		return fetcher.Leader{}, err
	case tp.Partition < 0 || int(tp.Partition) >= len(leaders.List):
		return fetcher.Leader{}, kafka.Errorf(kafka.UnknownTopicOrPartition, "%s topic '%s' has %d partitions and no partition %d",
			c.side(), tp.Topic, len(leaders.List), tp.Partition)
	case leaders.List[tp.Partition].Broker < 0:
		return fetcher.Leader{}, kafka.Errorf(kafka.LeaderNotAvailable, "%s partition %s currently has no leader", c.side(), tp)
	}
	return leaders.List[tp.Partition], nil
}

// endsOf requests the end offsets of partitions from their leader.
func (c *Cluster) endsOf(ctx context.Context, broker int32, what offsetQuery, list []led) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.IsolationLevel = what.replica, int8(kafka.ReadUncommitted)
	waiting := make(map[kafka.TopicPartition]*End, len(list))
	topics := make(map[string]int)
	for _, one := range list {
		tp := one.end.TopicPartition
		waiting[tp] = one.end
		at, is := topics[tp.Topic]
		if !is {
			at = len(req.Topics)
			topics[tp.Topic] = at
			t := kmsg.NewListOffsetsRequestTopic()
			t.Topic = tp.Topic
			req.Topics = append(req.Topics, t)
		}
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.Timestamp = tp.Partition, int32(one.epoch), what.spec
		req.Topics[at].Partitions = append(req.Topics[at].Partitions, p)
	}
	resp, err := c.askBroker(ctx, broker, req)
	if err != nil {
		for _, e := range waiting {
			e.Err = err
		}
		return
	}
	for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			e := waiting[tp]
			if e == nil {
				continue
			}
			delete(waiting, tp)
			e.Err = answered(p.ErrorCode, "partition %s", tp)
			switch {
			case e.Err != nil:
			case p.Offset < 0 && what.spec >= 0: // all records are older
			case p.Offset < 0:
				e.Err = kafka.Errorf(kafka.UnknownServerError, "the %s returned an invalid offset for partition %s: %d", c.side(), tp, p.Offset)
			default:
				e.Offset, e.Epoch = kafka.Offset(p.Offset), kafka.LeaderEpoch(p.LeaderEpoch)
			}
		}
	}
	for tp, e := range waiting {
		e.Err = kafka.Errorf(kafka.UnknownServerError, "the response of the %s does not include partition %s", c.side(), tp)
	}
}

package handler

import (
	"context"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OffsetForLeaderEpoch, key 23, versions 0-4. Says where the largest epoch that is not above the one asked for ends.
//
//	Epoch and offset -1 for an epoch above the current one. The log's own epochs answer, and after a cut the cut; one that is older
//	than all of them ended where the first begins. A failback that keeps the offsets is a cut only for links.
//	v2 the epoch that the client believes current. v3 replica id. v4 flexible encoding.
func offsetForLeaderEpoch(_ context.Context, c *call, rq *kmsg.OffsetForLeaderEpochRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrOffsetForLeaderEpochResponse()
	broker := c.clusterAllowed(kmsg.ACLOperationClusterAction) // may read the epochs of every topic
	for i := range rq.Topics {
		in := &rq.Topics[i]
		out := kmsg.NewOffsetForLeaderEpochResponseTopic()
		out.Topic = in.Topic
		t, err := c.Topics.ByName(in.Topic), error(nil)
		if !broker {
			t, err = c.readable(in.Topic, kmsg.ACLOperationDescribe)
		} else if t == nil {
			err = kafka.UnknownTopicError(in.Topic)
		}
		for j := range in.Partitions {
			out.Partitions = append(out.Partitions, c.epochEnd(t, &in.Partitions[j], err))
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp, nil
}

func (c *call) epochEnd(t *meta.Topic, in *kmsg.OffsetForLeaderEpochRequestTopicPartition,
	err error) kmsg.OffsetForLeaderEpochResponseTopicPartition {
	out := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
	out.Partition, out.LeaderEpoch, out.EndOffset = in.Partition, -1, -1
	if err == nil {
		p, openErr := c.open(t, in.Partition)
		if err = openErr; err == nil && c.mustJoinFirst(p, in) {
			err = kafka.LeaderNotAvailable
		}
		if err == nil {
			var epoch kafka.LeaderEpoch
			var end kafka.Offset
			ask := p.ConsumerEpochEnd
			if c.isLink() {
				ask = p.OffsetForLeaderEpoch
			}
			epoch, end, err = ask(kafka.LeaderEpoch(in.CurrentLeaderEpoch), kafka.LeaderEpoch(in.LeaderEpoch))
			if err == nil {
				out.LeaderEpoch, out.EndOffset = int32(epoch), int64(end)
			}
		}
	}
	out.ErrorCode = code(err)
	return out
}

// joinWait is how long a member of the source may need to learn from a heartbeat that it must join here.
const joinWait = 20 * time.Second

// mustJoinFirst reports whether a Kafka Streams application has just come from the source with its old tasks. It would process records that it
// cannot commit, and then process them again. It does not fetch until its position is validated, and drops that position when it joins.
func (c *call) mustJoinFirst(p *partition.Partition, in *kmsg.OffsetForLeaderEpochRequestTopicPartition) bool {
	if !c.isMovableStreams() || !strings.HasSuffix(c.from.ID, "-consumer") || strings.HasSuffix(c.from.ID, "-restore-consumer") ||
		time.Since(c.conn.opened) > joinWait {
		return false
	}
	entry := p.Entry()
	return entry.Role == meta.RoleOpen && entry.Stop != nil && in.LeaderEpoch < in.CurrentLeaderEpoch && c.Clients.Arrived()
}

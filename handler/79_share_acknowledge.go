package handler

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ShareAcknowledge, key 79, versions 1-2. Acknowledges records of a share group, and responds when that is durable.
//
//	v2 renewals (KIP-1222).
func shareAcknowledge(ctx context.Context, c *call, rq *kmsg.ShareAcknowledgeRequest) (kmsg.Response, error) {
	r, err := c.newShareRequest(rq.GroupID, rq.MemberID, rq.ShareSessionEpoch, rq.IsRenewAck)
	var result share.Response
	if err == nil {
		for _, t := range rq.Topics {
			for _, p := range t.Partitions {
				part := r.part(t.TopicID, p.Partition)
				for _, b := range p.AcknowledgementBatches {
					r.acknowledge(part, b.FirstOffset, b.LastOffset, b.AcknowledgeTypes)
				}
			}
		}
		result, err = c.serveShare(ctx, r)
	}
	resp := kmsg.NewPtrShareAcknowledgeResponse()
	resp.ErrorCode, resp.ErrorMessage, resp.AcquisitionLockTimeoutMillis = code(err), kafka.MessageOf(err), millis(result.Lock)
	var leaders []node
	for i, part := range result.Parts {
		if i == 0 || part.ID.Topic != result.Parts[i-1].ID.Topic {
			resp.Topics = append(resp.Topics, kmsg.ShareAcknowledgeResponseTopic{TopicID: part.ID.Topic})
		}
		out := kmsg.NewShareAcknowledgeResponseTopicPartition()
		out.Partition, out.ErrorCode, out.ErrorMessage = part.ID.Partition, code(part.AckErr), kafka.MessageOf(part.AckErr)
		out.CurrentLeader.LeaderID, out.CurrentLeader.LeaderEpoch = c.shareLeader(part, &leaders)
		topic := &resp.Topics[len(resp.Topics)-1]
		topic.Partitions = append(topic.Partitions, out)
	}
	for _, n := range leaders {
		resp.NodeEndpoints = append(resp.NodeEndpoints, kmsg.ShareAcknowledgeResponseNodeEndpoint{NodeID: n.id, Host: n.host, Port: n.port, Rack: n.rack})
	}
	return resp, nil
}

package handler

import (
	"context"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// acquireExactly is the mode in which a member gets no more records than it has asked for.
const acquireExactly = 1

// ShareFetch, key 78, versions 1-2. Acknowledges records of a share group, and acquires others (KIP-932).
//
//	Responds when the acknowledgements are durable, and there are min bytes or max wait has passed.
//	A client that is over its quota gets its records, because they are locked for it, and waits afterwards.
//	v2 an exact limit of records (KIP-1206), and renewals (KIP-1222).
func shareFetch(ctx context.Context, c *call, rq *kmsg.ShareFetchRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrShareFetchResponse()
	r, err := c.shareFetchRequest(rq)
	var result share.Response
	if err == nil {
		c.conn.shares = true
		result, err = c.serveShare(ctx, r)
	}
	resp.ErrorCode, resp.ErrorMessage, resp.AcquisitionLockTimeoutMillis = code(err), kafka.MessageOf(err), millis(result.Lock)
	var leaders []node
	bytes := 0
	for i, part := range result.Parts {
		if i == 0 || part.ID.Topic != result.Parts[i-1].ID.Topic {
			resp.Topics = append(resp.Topics, kmsg.ShareFetchResponseTopic{TopicID: part.ID.Topic})
		}
		out := shareFetchPartition(part)
		out.CurrentLeader.LeaderID, out.CurrentLeader.LeaderEpoch = c.shareLeader(part, &leaders)
		topic := &resp.Topics[len(resp.Topics)-1]
		topic.Partitions, bytes = append(topic.Partitions, out), bytes+len(out.Records)
	}
	for _, n := range leaders {
		resp.NodeEndpoints = append(resp.NodeEndpoints, kmsg.ShareFetchResponseNodeEndpoint{NodeID: n.id, Host: n.host, Port: n.port, Rack: n.rack})
	}
	c.counters.fetched.Add(int64(bytes))
	if c.Quotas != nil {
		c.resting = c.Quotas.Fetched(c.from.Principal, c.from.ID, bytes+fetchPartHead*len(result.Parts))
	}
	return resp, nil
}

func (c *call) shareFetchRequest(rq *kmsg.ShareFetchRequest) (*shareRequest, error) {
	r, err := c.newShareRequest(rq.GroupID, rq.MemberID, rq.ShareSessionEpoch, rq.IsRenewAck)
	switch {
	case err != nil:
		return nil, err
	case rq.IsRenewAck && (rq.MaxBytes != 0 || rq.MinBytes != 0 || rq.MaxRecords != 0 || rq.MaxWaitMillis != 0):
		return nil, kafka.Errorf(kafka.InvalidRequest, "A request that renews locks must have 0 as MaxBytes, MinBytes, MaxRecords and MaxWaitMs.")
	case rq.ShareAcquireMode < 0 || rq.ShareAcquireMode > acquireExactly:
		return nil, kafka.Errorf(kafka.InvalidRequest, "The acquire mode %d does not exist.", rq.ShareAcquireMode)
	}
	r.Fetch = &share.Fetch{
		Records: int64(rq.MaxRecords), Portion: int64(rq.BatchSize), Exact: rq.ShareAcquireMode == acquireExactly,
		MinBytes: int(rq.MinBytes), MaxBytes: int(max(0, min(rq.MaxBytes, c.Settings.FetchMaxBytes, c.fetchMax()))),
		MaxWait: time.Duration(rq.MaxWaitMillis) * time.Millisecond, Waiting: c.shareWaiting,
	}
	for _, t := range rq.Topics {
		for _, p := range t.Partitions {
			part := r.part(t.TopicID, p.Partition)
			for _, b := range p.AcknowledgementBatches {
				r.acknowledge(part, b.FirstOffset, b.LastOffset, b.AcknowledgeTypes)
			}
		}
	}
	for _, t := range rq.ForgottenTopicsData {
		for _, p := range t.Partitions {
			r.Fetch.Forget = append(r.Fetch.Forget, kafka.PartitionID{Topic: t.TopicID, Partition: p})
		}
	}
	return r, nil
}

func shareFetchPartition(part *share.Part) kmsg.ShareFetchResponseTopicPartition {
	out := kmsg.NewShareFetchResponseTopicPartition()
	out.Partition, out.ErrorCode, out.ErrorMessage = part.ID.Partition, code(part.Err), kafka.MessageOf(part.Err)
	out.AcknowledgeErrorCode, out.AcknowledgeErrorMessage = code(part.AckErr), kafka.MessageOf(part.AckErr)
	out.Records = part.Records
	if out.Records == nil {
		out.Records = []byte{} // the field cannot be null
	}
	for _, r := range part.Acquired {
		out.AcquiredRecords = append(out.AcquiredRecords, kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{FirstOffset: int64(r.First),
			LastOffset: int64(r.Last), DeliveryCount: r.Deliveries})
	}
	return out
}

package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// WriteTxnMarkers, key 27, versions 0-2. Writes the markers that end transactions; for brokers and the tool that aborts hanging ones.
//
//	On a partition that is not open for producers it succeeds without writing.
//	v2 the transaction version, which only the coordinators of Apache Kafka set (KIP-1228). It has no effect.
func writeTxnMarkers(ctx context.Context, c *call, rq *kmsg.WriteTxnMarkersRequest) (kmsg.Response, error) {
	if c.clusterAllowed(kmsg.ACLOperationClusterAction) || c.clusterAllowed(kmsg.ACLOperationAlter) {
		return c.Transactions.WriteTxnMarkers(ctx, rq), nil
	}
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	for _, marker := range rq.Markers {
		out := kmsg.NewWriteTxnMarkersResponseMarker()
		out.ProducerID = marker.ProducerID
		for _, in := range marker.Topics {
			topic := kmsg.NewWriteTxnMarkersResponseMarkerTopic()
			topic.Topic = in.Topic
			for _, number := range in.Partitions {
				p := kmsg.NewWriteTxnMarkersResponseMarkerTopicPartition()
				p.Partition, p.ErrorCode = number, code(errClusterDenied)
				topic.Partitions = append(topic.Partitions, p)
			}
			out.Topics = append(out.Topics, topic)
		}
		resp.Markers = append(resp.Markers, out)
	}
	return resp, nil
}

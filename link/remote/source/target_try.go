package source

import (
	"cmp"
	"context"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// TryTopics implements Target.
func (c *Cluster) TryTopics(ctx context.Context, topics map[string]configplan.NewTopic) (map[string]error, error) {
	return c.createTopics(ctx, topics, true)
}

// TryConfigs implements Target.
func (c *Cluster) TryConfigs(ctx context.Context, configs map[string]map[string]*string) (map[string]error, error) {
	return c.configure(ctx, configs, true)
}

// TryWrites implements Target.
func (c *Cluster) TryWrites(ctx context.Context, markers bool) (whyNot string, _ error) {
	offered, err := c.apiVersions(ctx)
	if err != nil {
		return "", err
	}
	switch w := writesOf(offered); {
	case w.NoRecords != "" || !markers:
		return w.NoRecords, nil
	case w.NoMarkers != "":
		return w.NoMarkers, nil
	}
	return c.tryMarker(ctx)
}

// tryMarker sends a marker for a partition that cannot exist. Kafka checks the permission first.
func (c *Cluster) tryMarker(ctx context.Context) (whyNot string, _ error) {
	resp, err := c.askAny(ctx, func() kmsg.Request {
		return &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: int64(pushplan.PushProducer), Committed: true,
			Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "hawser.probe.none", Partitions: []int32{math.MaxInt32}}}}}}
	})
	if err != nil || markerRefusal(resp.(*kmsg.WriteTxnMarkersResponse)) != kafka.ClusterAuthorizationFailed {
		return "", err
	}
	return "it refuses transaction markers. Grant CLUSTER_ACTION on the cluster, because ALTER suffices only from Kafka 3.8 on", nil
}

func markerRefusal(resp *kmsg.WriteTxnMarkersResponse) (refusal kafka.ErrorCode) {
	for _, m := range resp.Markers {
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				refusal = cmp.Or(refusal, kafka.ErrorCode(p.ErrorCode))
			}
		}
	}
	return refusal
}

// apiVersions returns the requests that a broker serves.
func (c *Cluster) apiVersions(ctx context.Context) ([]kmsg.ApiVersionsResponseApiKey, error) {
	return offeredIn(c.askAny(ctx, versionsRequest))
}

// versionsRequest names the software, because Kafka lists nothing otherwise.
func versionsRequest() kmsg.Request {
	rq := kmsg.NewPtrApiVersionsRequest()
	rq.ClientSoftwareName, rq.ClientSoftwareVersion = protocol.SoftwareName, "1"
	return rq
}

func offeredIn(resp kmsg.Response, err error) ([]kmsg.ApiVersionsResponseApiKey, error) {
	if err != nil {
		return nil, err
	}
	answer := resp.(*kmsg.ApiVersionsResponse)
	return answer.ApiKeys, refusal(answer.ErrorCode, nil, "list its API versions")
}

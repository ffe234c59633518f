package handler

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Kinds of endpoints.
const endpointBrokers = 1

// DescribeCluster, key 60, versions 0-2. Lists the brokers, as clients of the listener that was asked see them.
//
//	v1 brokers or controllers (KIP-919): controllers are not separate here. v2 fenced brokers: those that are stopped.
func describeCluster(_ context.Context, c *call, rq *kmsg.DescribeClusterRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeClusterResponse()
	nodes := c.nodes()
	resp.ClusterID, resp.ControllerID, resp.EndpointType = c.ClusterID, c.controllerAmong(nodes), rq.EndpointType
	resp.ClusterAuthorizedOperations = noAuthorizedOps
	if c.version >= 1 && rq.EndpointType != endpointBrokers {
		err := kafka.Errorf(kafka.MismatchedEndpointType,
			"The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER.")
		resp.ErrorCode, resp.ErrorMessage = code(err), kafka.MessageOf(err)
		resp.ClusterID, resp.ControllerID, resp.EndpointType = "", -1, endpointBrokers
		return resp, nil
	}
	if rq.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = c.authorizedClusterOps()
	}
	running := len(nodes)
	for _, b := range c.stoppedBrokers() {
		if n, ok := c.nodeOf(b); ok && rq.IncludeFencedBrokers && !hasNode(nodes, b.ID) {
			nodes = append(nodes, n)
		}
	}
	for i, n := range nodes {
		broker := kmsg.NewDescribeClusterResponseBroker()
		broker.NodeID, broker.Host, broker.Port, broker.Rack, broker.IsFenced = n.id, n.host, n.port, n.rack, i >= running
		resp.Brokers = append(resp.Brokers, broker)
	}
	return resp, nil
}

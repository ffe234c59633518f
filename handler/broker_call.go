package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/kafka"
)

// brokerCallRow is the private API through which the brokers of a cluster ask each other.
var brokerCallRow = api{key: peers.CallKey, name: peers.CallName, min: 0, max: peers.CallVersion, handle: on(brokerCall)}

// brokerCall answers another broker of this cluster. The broker hangs up if nobody waits for the response any longer.
func brokerCall(ctx context.Context, c *call, rq *peers.Request) (kmsg.Response, error) {
	switch {
	case c.closedNow() != nil: // a call can do anything, also store a login
		return &peers.Response{Code: kafka.ClusterAuthorizationFailed, Text: "Only the brokers of this cluster may call each other."}, nil
	case !c.clusterAllowed(kmsg.ACLOperationClusterAction):
		return &peers.Response{Code: kafka.ClusterAuthorizationFailed, Text: "Broker calls need CLUSTER_ACTION on the cluster. Make the user of the " +
			"brokers, " + c.from.Principal + ", a super user (super.users)."}, nil
	case rq.Cluster != c.ClusterID:
		return &peers.Response{Code: kafka.InconsistentClusterID, Text: "This broker belongs to cluster " + c.ClusterID + "."}, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer c.conn.watchGone(cancel)()
	return c.Calls.Answer(ctx, c.NodeID, rq), nil
}

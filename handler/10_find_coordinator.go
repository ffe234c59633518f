package handler

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Kinds of coordinators.
const (
	coordinatorGroup       = 0
	coordinatorTransaction = 1
	coordinatorShare       = 2
)

// FindCoordinator, key 10, versions 0-6. Says who coordinates a group or a transactional id.
//
//	It is the broker that leads a partition of the coordinator's topic, at the listener that the request came in on.
//	v1 transactional ids. v3 flexible encoding. v4 several keys. v5 TRANSACTION_ABORTABLE (KIP-890).
//	v6 the share coordinator (KIP-932), which only the brokers of Apache Kafka call. It is not offered.
func findCoordinator(ctx context.Context, c *call, rq *kmsg.FindCoordinatorRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrFindCoordinatorResponse()
	if c.version >= 4 {
		for _, key := range rq.CoordinatorKeys {
			resp.Coordinators = append(resp.Coordinators, c.coordinator(ctx, rq.CoordinatorType, key))
		}
		return resp, nil
	}
	one := c.coordinator(ctx, rq.CoordinatorType, rq.CoordinatorKey)
	resp.ErrorCode, resp.ErrorMessage = one.ErrorCode, one.ErrorMessage
	resp.NodeID, resp.Host, resp.Port = one.NodeID, one.Host, one.Port
	return resp, nil
}

func (c *call) coordinator(ctx context.Context, kind int8, key string) kmsg.FindCoordinatorResponseCoordinator {
	out := kmsg.NewFindCoordinatorResponseCoordinator()
	out.Key = key
	err := c.coordinates(kind, key)
	stale := err == nil && c.mayKeepOldAddress(kind)
	if err == nil && kind == coordinatorGroup && (stale && c.software().IsLibrdkafka() || c.dropsCoordinator()) {
		err = errAskAgain
	}
	at := c.me()
	switch {
	case err == nil && c.away:
		at, err = c.remoteCoordinator(ctx, kind, key)
	case err == nil && c.Cluster != nil:
		at, err = c.coordinatorNode(ctx, kind, key)
	}
	if err != nil {
		out.NodeID, out.Port = -1, -1
		out.ErrorCode, out.ErrorMessage = code(err), kafka.MessageOf(err)
		return out
	}
	if stale {
		at.id = unknownBroker
	}
	out.NodeID, out.Host, out.Port = at.id, at.host, at.port
	return out
}

// coordinatorNode finds the broker that coordinates a group or a transactional ID.
func (c *call) coordinatorNode(ctx context.Context, kind int8, key string) (node, error) {
	find := c.Coordinators.Group
	if kind == coordinatorTransaction {
		find = c.Coordinators.Transaction
	}
	id, err := find(ctx, key)
	if err != nil {
		return node{}, err
	}
	if leader, _, ok := c.Cluster.Leader(id); ok {
		if at, ok := c.node(leader); ok {
			return at, nil
		}
	}
	return node{}, kafka.Errorf(kafka.CoordinatorNotAvailable, "The coordinator of '%s' is moving to another broker.", key)
}

// ensureTransactionLog creates the topic of the transaction coordinators, which a cluster does when a producer looks for one. A running producer
// that has followed a failover only writes, and would get a retriable error forever.
func (c *call) ensureTransactionLog(ctx context.Context, transactionalID string) {
	if c.Cluster != nil && c.Clients != nil && c.Topics.ByName(kafka.TransactionStateTopic) == nil && c.Clients.Linked() {
		_, _ = c.Coordinators.Transaction(ctx, transactionalID) // the producer tries again
	}
}

func (c *call) coordinates(kind int8, key string) error {
	switch kind {
	case coordinatorGroup:
		if !c.groupAllowed(kmsg.ACLOperationDescribe, key) {
			return errGroupDenied
		}
	case coordinatorTransaction:
		if !c.allowed(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTransactionalId, key) {
			return kafka.Errorf(kafka.TransactionalIDAuthorizationFailed, "Not authorized to use transactional id '%s'.", key)
		}
		if c.Transactions == nil {
			return errNoTransactions
		}
	case coordinatorShare:
		if !c.clusterAllowed(kmsg.ACLOperationClusterAction) {
			return errClusterDenied
		}
		return kafka.Errorf(kafka.InvalidRequest, "hawser has no share coordinator that clients can call. Look for the coordinator of the group instead.")
	default:
		return kafka.Errorf(kafka.InvalidRequest, "Coordinator type %d is not known.", kind)
	}
	return nil
}

var errNoTransactions = kafka.Errorf(kafka.InvalidRequest, "This broker does not support transactions.")

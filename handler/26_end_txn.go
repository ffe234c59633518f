package handler

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/meta"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// EndTxn, key 26, versions 0-5. Commits or aborts a producer's transaction.
//
//	v3 flexible encoding. v4 TRANSACTION_ABORTABLE. v5 the producer's next epoch in the response (KIP-890).
func endTxn(ctx context.Context, c *call, rq *kmsg.EndTxnRequest) (kmsg.Response, error) {
	if !c.txnAllowed(kmsg.ACLOperationWrite, rq.TransactionalID) {
		resp := kmsg.NewPtrEndTxnResponse()
		resp.ErrorCode, resp.ProducerID, resp.ProducerEpoch = code(errTxnDenied), -1, -1
		return resp, nil
	}
	resp := c.Transactions.EndTxn(ctx, c.from, rq)
	if resp.ErrorCode == int16(kafka.UnknownProducerID) {
		resp.ErrorCode = int16(c.notCommitted(ctx, rq))
	}
	return resp, nil
}

// notCommitted returns the error for the commit of a transaction that began on another cluster. The client can abort after each of them. Flink
// only logs UNKNOWN_PRODUCER_ID, and continues without the records. So a Java client gets that only once the loss is stored (rule P8). After the
// other errors, Flink restarts and asks again.
func (c *call) notCommitted(ctx context.Context, rq *kmsg.EndTxnRequest) kafka.ErrorCode {
	if c.isMovableStreams() {
		return kafka.ProducerFenced
	}
	java := c.software().Name == "apache-kafka-java"
	named, err := c.nameLostCommit(ctx, rq, java)
	switch {
	case err != nil:
		return kafka.CoordinatorLoadInProgress
	case java && named:
		return kafka.UnknownProducerID
	case c.version >= 4:
		return kafka.TransactionAbortable
	case java:
		return kafka.InvalidProducerIDMapping // it is fatal only for later clients
	}
	return kafka.UnknownProducerID
}

func (c *call) nameLostCommit(ctx context.Context, rq *kmsg.EndTxnRequest, java bool) (named bool, _ error) {
	if c.Clients == nil {
		return false, nil
	}
	_, numbered := apps.ParseSinkID(rq.TransactionalID)
	return c.Clients.NameLostCommit(ctx, meta.LostCommit{ID: rq.TransactionalID, Producer: kafka.ProducerID(rq.ProducerID), Epoch: rq.ProducerEpoch,
		Sink: java && numbered})
}

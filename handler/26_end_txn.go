package handler

import (
	"context"

	"github.com/hawserio/hawser/kafka"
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
		resp.ErrorCode = int16(c.notCommitted())
	}
	return resp, nil
}

// notCommitted returns the error for the commit of a transaction that began on another cluster. The client can abort after each of them. Flink
// only logs UNKNOWN_PRODUCER_ID, and continues without the records, so Java clients never get that.
func (c *call) notCommitted() kafka.ErrorCode {
	switch {
	case c.isMovableStreams():
		return kafka.ProducerFenced
	case c.version >= 4:
		return kafka.TransactionAbortable
	case c.software().Name == "apache-kafka-java":
		return kafka.InvalidProducerIDMapping // it is fatal only for later clients
	}
	return kafka.UnknownProducerID
}

package broker

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/txn"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (b *Broker) openTransactions(ctx context.Context) error {
	env := txn.Env{
		Stalled:          b.owner.Stalled,
		StatePartition:   b.topics.StatePartition,
		StatePartitions:  b.topics.StatePartitions,
		TopicID:          b.topics.IDOf,
		Partition:        b.topics.Partition,
		Offsets:          b.groups,
		OffsetsPartition: b.groupPartition,
		IDs:              b.ids,
		Alive:            b.alive(),
		RaiseIDs:         b.meta.RaiseProducerIDs,
		IDPrefix:         b.meta.Image().Cluster.ProducerPrefix,
		Refuse:           b.topics.RefuseTransaction,
		Mirrored:         mirrored{b},
	}
	env.InOrder = b.bucket != nil && !b.fastAcks() // one journal
	if b.view != nil {
		env.Peers = b.peers
		env.Elsewhere = b.router.Elsewhere
	}
	env.Limits = func() *txn.Config { return &b.static().txns }
	b.txns = txn.New(b.static().txns, env)
	b.onClose(func() error { b.txns.Close(); return nil })
	load := b.txns.Load
	if b.mover != nil {
		load = func(ctx context.Context) error { return b.coordinate(ctx, kafka.TransactionStateTopic, b.txns) }
	}
	if err := load(ctx); err != nil {
		return fmt.Errorf("load transactions: %w", err)
	}
	return nil
}

func (b *Broker) txnConfig(v config.Values) txn.Config {
	return txn.Config{MaxTimeout: v.Millis("transaction.max.timeout.ms"), IDExpiration: v.Millis("transactional.id.expiration.ms"), Logger: b.log}
}

// groupPartition returns the partition of the offsets topic for a group. A single broker creates the topic when it first writes to it.
func (b *Broker) groupPartition(ctx context.Context, id string) (int32, error) {
	if b.view == nil {
		return kafka.PartitionFor(id, b.topics.OffsetsPartitions()), nil
	}
	at, err := b.topics.Group(ctx, id)
	return at.Partition, err
}

// confirmTxn is called by the group coordinator, which starts before the transactions are loaded.
func (b *Broker) confirmTxn(ctx context.Context, transactionalID string, tp kafka.TopicPartition, id kafka.ProducerID, epoch int16) error {
	if b.txns == nil {
		return kafka.CoordinatorLoadInProgress
	}
	return b.txns.ConfirmOffsets(ctx, transactionalID, tp, id, epoch)
}

// transactions lets the Kafka listener reach the coordinator; it implements
// handler.Transactions. The coordinator asks nothing of who sent a request.
type transactions struct{ txns *txn.Coordinator }

func (t transactions) InitProducerID(ctx context.Context, _ group.Client, rq *kmsg.InitProducerIDRequest) *kmsg.InitProducerIDResponse {
	return t.txns.InitProducerID(ctx, rq)
}

func (t transactions) AddPartitionsToTxn(ctx context.Context, _ group.Client,
	rq *kmsg.AddPartitionsToTxnRequest) *kmsg.AddPartitionsToTxnResponse {
	return t.txns.AddPartitionsToTxn(ctx, rq)
}

func (t transactions) AddOffsetsToTxn(ctx context.Context, _ group.Client, rq *kmsg.AddOffsetsToTxnRequest) *kmsg.AddOffsetsToTxnResponse {
	return t.txns.AddOffsetsToTxn(ctx, rq)
}

func (t transactions) EndTxn(ctx context.Context, _ group.Client, rq *kmsg.EndTxnRequest) *kmsg.EndTxnResponse {
	return t.txns.EndTxn(ctx, rq)
}

func (t transactions) TxnOffsetCommit(ctx context.Context, _ group.Client, rq *kmsg.TxnOffsetCommitRequest) *kmsg.TxnOffsetCommitResponse {
	return t.txns.TxnOffsetCommit(ctx, rq)
}

func (t transactions) WriteTxnMarkers(ctx context.Context, rq *kmsg.WriteTxnMarkersRequest) *kmsg.WriteTxnMarkersResponse {
	return t.txns.WriteTxnMarkers(ctx, rq)
}

func (t transactions) DescribeTransactions(ctx context.Context, rq *kmsg.DescribeTransactionsRequest) *kmsg.DescribeTransactionsResponse {
	return t.txns.DescribeTransactions(ctx, rq)
}

func (t transactions) ListTransactions(ctx context.Context, rq *kmsg.ListTransactionsRequest) *kmsg.ListTransactionsResponse {
	return t.txns.ListTransactions(ctx, rq)
}

func (t transactions) Enlist(ctx context.Context, transactionalID string, partitions []kafka.TopicPartition, id kafka.ProducerID,
	epoch int16) error {
	return t.txns.Enlist(ctx, transactionalID, partitions, id, epoch)
}

func (t transactions) Confirm(ctx context.Context, transactionalID string, tp kafka.TopicPartition, id kafka.ProducerID,
	epoch int16, mode handler.Enlist) error {
	how := txn.EnlistBefore
	if mode == handler.EnlistImplicit {
		how = txn.EnlistImplicit
	}
	return t.txns.Confirm(ctx, transactionalID, tp, id, epoch, how)
}

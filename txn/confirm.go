package txn

import (
	"context"

	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/kafka"
)

// Enlist determines whether a write adds its partition to the transaction.
type Enlist int8

// The two modes.
const (
	EnlistBefore   Enlist = iota // AddPartitionsToTxn came before: Produce up to v11
	EnlistImplicit               // writing does it: Produce from v12 on (KIP-890)
)

// Confirm returns nil if the partition is part of the ongoing transaction of a producer, durably before its next batch. partition.Append
// asks it (rule P2). The transactional ID may belong to another broker.
func (c *Coordinator) Confirm(ctx context.Context, transactionalID string, tp kafka.TopicPartition, id kafka.ProducerID, epoch int16,
	mode Enlist) error {
	wanted := addition{id: transactionalID, who: identity{id, epoch}, partitions: []kafka.TopicPartition{tp}, version: 2}
	return produceError(c.include(ctx, wanted, mode)[tp], transactionalID, tp, mode)
}

// Enlist adds several partitions to the transaction in one step, like EnlistImplicit for one.
func (c *Coordinator) Enlist(ctx context.Context, transactionalID string, partitions []kafka.TopicPartition, id kafka.ProducerID,
	epoch int16) error {
	for tp, code := range c.include(ctx, addition{id: transactionalID, who: identity{id, epoch}, partitions: partitions, version: 2}, EnlistImplicit) {
		if code != kafka.None && code != kafka.OperationNotAttempted {
			return produceError(code, transactionalID, tp, EnlistImplicit)
		}
	}
	return nil
}

// include asks the coordinator of the transactional id whether partitions are part of the transaction, and adds them if mode requires it.
func (c *Coordinator) include(ctx context.Context, wanted addition, mode Enlist) map[kafka.TopicPartition]kafka.ErrorCode {
	node, elsewhere := c.elsewhere(kafka.TopicPartition{Topic: kafka.TransactionStateTopic, Partition: c.table.PartitionOf(wanted.id)})
	wanted.followed = c.env.InOrder
	switch {
	case !elsewhere && mode == EnlistImplicit:
		return c.addMissing(ctx, wanted)
	case !elsewhere:
		return c.verify(ctx, wanted)
	}
	answers, err := c.env.Peers.AddPartitions(ctx, node, peers.Addition{TransactionalID: wanted.id, Producer: wanted.who.producer,
		Epoch: wanted.who.epoch, Partitions: wanted.partitions, VerifyOnly: mode == EnlistBefore})
	if err != nil {
		c.log.Warn("cannot ask another broker about a transaction", "transactional_id", wanted.id, "broker", node, "error", err)
	}
	codes := map[kafka.TopicPartition]kafka.ErrorCode{}
	for i, tp := range wanted.partitions {
		switch {
		case err != nil:
			codes[tp] = kafka.CoordinatorNotAvailable
		case answers[i] == kafka.TransactionAbortable:
			codes[tp] = kafka.InvalidTxnState
		default:
			codes[tp] = answers[i]
		}
	}
	return codes
}

// elsewhere returns the broker that leads a partition, if it is not this one.
func (c *Coordinator) elsewhere(tp kafka.TopicPartition) (node int32, elsewhere bool) {
	if c.env.Elsewhere == nil {
		return 0, false
	}
	return c.env.Elsewhere(tp)
}

// produceError converts an error code of the coordinator to one that producers can handle, as Kafka's brokers do.
func produceError(code kafka.ErrorCode, transactionalID string, tp kafka.TopicPartition, mode Enlist) error {
	switch code {
	case kafka.None:
		return nil
	case kafka.ProducerFenced:
		return kafka.Errorf(kafka.InvalidProducerEpoch,
			"Transactional id '%s' has been taken over by a newer producer, or its transaction was ended.", transactionalID)
	case kafka.InvalidTxnState:
		return kafka.Errorf(code, "Partition %s is not part of the ongoing transaction of '%s'.", tp, transactionalID)
	case kafka.UnknownProducerID: // after this code, Java would send the batch again until it expires
		return kafka.Errorf(kafka.InvalidTxnState, "The transaction of '%s' began on another cluster. Abort it, and begin a new one.", transactionalID)
	case kafka.InvalidProducerIDMapping:
		return kafka.Errorf(code, "The producer id does not belong to transactional id '%s'.", transactionalID)
	case kafka.ConcurrentTransactions:
		if mode == EnlistImplicit {
			return code
		}
		fallthrough
	case kafka.CoordinatorLoadInProgress, kafka.CoordinatorNotAvailable, kafka.NotCoordinator:
		return kafka.Errorf(kafka.NotEnoughReplicas,
			"Unable to verify the partition has been added to the transaction. Underlying error: %s", code)
	}
	return code
}

// ConfirmOffsets is Confirm for the group coordinator. See group.Env.ConfirmTxn.
func (c *Coordinator) ConfirmOffsets(ctx context.Context, transactionalID string, tp kafka.TopicPartition, id kafka.ProducerID,
	epoch int16) error {
	code := c.include(ctx, addition{id: transactionalID, who: identity{id, epoch}, partitions: []kafka.TopicPartition{tp}, version: 2}, EnlistBefore)[tp]
	if code == kafka.ProducerFenced {
		code = kafka.InvalidProducerEpoch
	}
	if code == kafka.None {
		return nil
	}
	return code
}

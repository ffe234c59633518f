package txn

import (
	"context"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
)

// addition is a request to add partitions to a transaction.
type addition struct {
	id         string
	who        identity
	partitions []kafka.TopicPartition
	version    int16 // of the client's transaction protocol
	// followed says that the caller's write becomes durable after all that is written by now, so it need not wait for that.
	followed bool
}

// AddPartitionsToTxn adds partitions to a transaction before they are written to. From v4 on, other brokers send many transactions
// at once, or only verify them.
func (c *Coordinator) AddPartitionsToTxn(ctx context.Context, rq *kmsg.AddPartitionsToTxnRequest) *kmsg.AddPartitionsToTxnResponse {
	resp := rq.ResponseKind().(*kmsg.AddPartitionsToTxnResponse)
	if rq.Version < 4 {
		topics := make([]kmsg.AddPartitionsToTxnRequestTransactionTopic, len(rq.Topics))
		for i, t := range rq.Topics {
			topics[i] = kmsg.AddPartitionsToTxnRequestTransactionTopic{Topic: t.Topic, Partitions: t.Partitions}
		}
		wanted := addition{id: rq.TransactionalID, who: identity{kafka.ProducerID(rq.ProducerID), rq.ProducerEpoch},
			partitions: listed(topics), version: 1}
		codes := c.add(ctx, wanted)
		for _, t := range answered(topics, codes, func(code kafka.ErrorCode) kafka.ErrorCode {
			if code == kafka.ProducerFenced && rq.Version < 2 {
				return kafka.InvalidProducerEpoch
			}
			return code
		}) {
			topic := kmsg.NewAddPartitionsToTxnResponseTopic()
			topic.Topic = t.Topic
			for _, p := range t.Partitions {
				one := kmsg.NewAddPartitionsToTxnResponseTopicPartition()
				one.Partition, one.ErrorCode = p.Partition, p.ErrorCode
				topic.Partitions = append(topic.Partitions, one)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp
	}
	resp.Transactions = make([]kmsg.AddPartitionsToTxnResponseTransaction, len(rq.Transactions))
	parallel.Do(transactionsAtOnce, rq.Transactions, func(i int, txn kmsg.AddPartitionsToTxnRequestTransaction) {
		resp.Transactions[i] = c.addForBroker(ctx, txn, rq.Version)
	})
	return resp
}

// transactionsAtOnce is how many transactions of one request wait for the disk in parallel.
const transactionsAtOnce = 64

// addForBroker handles the request of a broker that leads partitions of the transaction.
func (c *Coordinator) addForBroker(ctx context.Context, txn kmsg.AddPartitionsToTxnRequestTransaction,
	version int16) kmsg.AddPartitionsToTxnResponseTransaction {
	wanted := addition{id: txn.TransactionalID, who: identity{kafka.ProducerID(txn.ProducerID), txn.ProducerEpoch},
		partitions: listed(txn.Topics), version: 2}
	ask := c.addMissing
	if txn.VerifyOnly {
		ask = c.verify
	}
	answer := kmsg.NewAddPartitionsToTxnResponseTransaction()
	answer.TransactionalID = txn.TransactionalID
	answer.Topics = answered(txn.Topics, ask(ctx, wanted), func(code kafka.ErrorCode) kafka.ErrorCode {
		if code == kafka.InvalidTxnState && version >= 5 {
			return kafka.TransactionAbortable
		}
		return code
	})
	return answer
}

func listed(topics []kmsg.AddPartitionsToTxnRequestTransactionTopic) []kafka.TopicPartition {
	var list []kafka.TopicPartition
	for _, t := range topics {
		for _, p := range t.Partitions {
			list = append(list, kafka.TopicPartition{Topic: t.Topic, Partition: p})
		}
	}
	return list
}

func answered(topics []kmsg.AddPartitionsToTxnRequestTransactionTopic, codes map[kafka.TopicPartition]kafka.ErrorCode,
	say func(kafka.ErrorCode) kafka.ErrorCode) []kmsg.AddPartitionsToTxnResponseTransactionTopic {
	var list []kmsg.AddPartitionsToTxnResponseTransactionTopic
	for _, t := range topics {
		topic := kmsg.NewAddPartitionsToTxnResponseTransactionTopic()
		topic.Topic = t.Topic
		for _, p := range t.Partitions {
			one := kmsg.NewAddPartitionsToTxnResponseTransactionTopicPartition()
			one.Partition, one.ErrorCode = p, int16(say(codes[kafka.TopicPartition{Topic: t.Topic, Partition: p}]))
			topic.Partitions = append(topic.Partitions, one)
		}
		list = append(list, topic)
	}
	return list
}

// add adds all partitions or none. If one cannot be added, the others get OPERATION_NOT_ATTEMPTED.
func (c *Coordinator) add(ctx context.Context, wanted addition) map[kafka.TopicPartition]kafka.ErrorCode {
	codes := map[kafka.TopicPartition]kafka.ErrorCode{}
	bad := false
	for _, tp := range wanted.partitions {
		codes[tp] = c.mayAdd(tp)
		bad = bad || codes[tp] != kafka.None
	}
	all := kafka.OperationNotAttempted
	if !bad {
		all = c.addAll(ctx, wanted)
	}
	for tp, code := range codes {
		if code == kafka.None {
			codes[tp] = all
		}
	}
	return codes
}

func (c *Coordinator) mayAdd(tp kafka.TopicPartition) kafka.ErrorCode {
	if tp.Topic == kafka.ConsumerOffsetsTopic {
		return kafka.None // the first commit creates the topic
	}
	if err := c.backend.admit(tp); err != nil {
		return kafka.CodeOf(err)
	}
	if c.env.Refuse != nil {
		return kafka.CodeOf(c.env.Refuse(tp))
	}
	return kafka.None
}

// addAll adds partitions, and returns when that is durable.
func (c *Coordinator) addAll(ctx context.Context, wanted addition) kafka.ErrorCode {
	e, bad := c.find(wanted.id)
	if bad != kafka.None {
		return c.abortable(bad, wanted.who)
	}
	began := e.t.state != Ongoing
	next, changed, decided := e.t.decideAdd(wanted.who, wanted.partitions, wanted.version, time.Now().UnixMilli())
	if decided == kafka.None && changed {
		if err := c.write(ctx, e, &next); err != nil {
			decided = code(err)
		} else if began {
			c.arm(e)
		}
	}
	switch {
	case e.t.state == Ongoing:
		e.turnedAway = nil
	case e.t.check(wanted.who) == kafka.None:
		e.turnedAway = &wanted.who
	}
	end := e.End
	c.leave(e)
	if wanted.followed {
		end = 0
	}
	if decided != kafka.None {
		return c.abortable(decided, wanted.who)
	}
	return c.whenSynced(ctx, e, end)
}

func (c *Coordinator) verify(ctx context.Context, wanted addition) map[kafka.TopicPartition]kafka.ErrorCode {
	codes := map[kafka.TopicPartition]kafka.ErrorCode{}
	for _, tp := range wanted.partitions {
		codes[tp] = c.confirm(ctx, wanted, tp)
	}
	return codes
}

// addMissing adds the partitions that are not part of the transaction yet.
func (c *Coordinator) addMissing(ctx context.Context, wanted addition) map[kafka.TopicPartition]kafka.ErrorCode {
	codes := c.verify(ctx, wanted)
	all := wanted.partitions
	wanted.partitions = nil
	for _, tp := range all {
		if codes[tp] == kafka.InvalidTxnState {
			wanted.partitions = append(wanted.partitions, tp)
		}
	}
	if len(wanted.partitions) > 0 {
		maps.Copy(codes, c.add(ctx, wanted))
	}
	return codes
}

func (c *Coordinator) confirm(ctx context.Context, wanted addition, tp kafka.TopicPartition) kafka.ErrorCode {
	id, who := wanted.id, wanted.who
	e, bad := c.find(id)
	if bad != kafka.None {
		return c.abortable(bad, who)
	}
	end, code := e.t.confirm(who, tp)
	c.leave(e)
	if wanted.followed {
		end = 0
	}
	if code != kafka.None {
		return c.abortable(code, who)
	}
	return c.whenSynced(ctx, e, end)
}

package stubtest

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
)

const transactionTimeoutMs = 60_000

var noProducer = batch.Spec{ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}

// pack builds a batch as a client does. Records without a timestamp get the present time.
func pack(spec batch.Spec, records ...batch.Record) batch.Batch {
	records = slices.Clone(records)
	for i := range records {
		records[i].Offset = kafka.Offset(i)
		records[i].Timestamp = cmp.Or(records[i].Timestamp, nowMs())
	}
	return must(batch.Build(spec, records))
}

// Write appends one batch as a producer without an ID, and returns its first offset. Records without a timestamp get the present time.
func (c *Cluster) Write(user string, tp kafka.TopicPartition, records ...batch.Record) (kafka.Offset, error) {
	defer c.lock()()
	if code := c.mayWrite(user, tp); code != kafka.None {
		return kafka.NoOffset, code
	}
	return c.write(tp, pack(noProducer, records...))
}

func (c *Cluster) mayWrite(user string, tp kafka.TopicPartition) kafka.ErrorCode {
	return cmp.Or(c.check(user, "WRITE", "TOPIC", tp.Topic), c.part(tp).writable())
}

func (c *Cluster) write(tp kafka.TopicPartition, b batch.Batch) (kafka.Offset, error) {
	stored, code := c.part(tp).produce(b)
	if code != kafka.None {
		return kafka.NoOffset, code
	}
	return stored.BaseOffset(), nil
}

// Producer is an idempotent or transactional producer of an application.
type Producer struct {
	c                     *Cluster
	user, transactionalID string
	id                    kafka.ProducerID
	epoch                 int16
	open                  bool // it believes that it has a transaction
}

// Producer returns a producer. With a transactional ID, its first write begins a transaction, and fences earlier producers of that ID.
func (c *Cluster) Producer(user, transactionalID string) *Producer {
	defer c.lock()()
	p := &Producer{c: c, user: user, transactionalID: transactionalID, id: kafka.NoProducerID}
	if transactionalID == "" {
		p.id = c.newProducerID()
	}
	return p
}

func (c *Cluster) newProducerID() kafka.ProducerID {
	c.nextProducer++
	return c.nextProducer - 1
}

// ID returns the producer ID. A transactional producer gets it with its first write.
func (p *Producer) ID() kafka.ProducerID { return p.id }

// Write is like that of Cluster.
func (p *Producer) Write(tp kafka.TopicPartition, records ...batch.Record) (kafka.Offset, error) {
	defer p.c.lock()()
	code := p.c.mayWrite(p.user, tp)
	if code == kafka.None && p.transactionalID != "" {
		code = p.enlist(tp)
	}
	if code != kafka.None {
		return kafka.NoOffset, code
	}
	spec := batch.Spec{ProducerID: p.id, ProducerEpoch: p.epoch, Transactional: p.open}
	if known := p.c.part(tp).producers[p.id]; known != nil && known.epoch == p.epoch {
		spec.BaseSequence = batch.AddSequence(known.lastSequence(), 1)
	}
	return p.c.write(tp, pack(spec, records...))
}

// Enlist adds a partition to the transaction, as a client does before it sends a batch. The partition gets a marker even if none follows.
func (p *Producer) Enlist(tp kafka.TopicPartition) error {
	defer p.c.lock()()
	if code := p.c.check(p.user, "WRITE", "TOPIC", tp.Topic); code != kafka.None {
		return code
	}
	return failure(p.enlist(tp))
}

// Commit adds the offset of a group to the transaction.
func (p *Producer) Commit(group string, tp kafka.TopicPartition, offset kafka.Offset) error {
	defer p.c.lock()()
	if code := p.c.mayCommit(p.user, group, tp); code != kafka.None {
		return code
	}
	if code := p.enlist(p.c.logOf(kafka.ConsumerOffsetsTopic, group)); code != kafka.None {
		return code
	}
	spec := batch.Spec{ProducerID: p.id, ProducerEpoch: p.epoch, Transactional: true}
	return failure(p.c.commit(spec, group, tp, p.c.valueOf(group, tp, offset)))
}

// End commits or aborts the transaction. After an error, that will be aborted, and the next write starts the producer again.
func (p *Producer) End(commit bool) error {
	defer p.c.lock()()
	if !p.open {
		return nil
	}
	p.open = false
	code := cmp.Or(p.c.check(p.user, "WRITE", "TRANSACTIONAL_ID", p.transactionalID), when(!p.owns(true), kafka.ProducerFenced))
	if code == kafka.None {
		code = p.c.decide(p.transactionalID, commit, p.c.number("transaction.version") >= 2)
		p.epoch = p.c.transactions[p.transactionalID].ProducerEpoch
	}
	return failure(code)
}

// Resume finds the coordinator of the producer's last transaction on a Kafka, as a job must that starts from a checkpoint and commits again.
func (p *Producer) Resume(on *Cluster) error {
	defer on.lock()()
	t, known := on.transactions[p.transactionalID]
	return failure(when(!known || t.ProducerID != int64(p.id), kafka.InvalidProducerIDMapping))
}

// owns reports whether the coordinator knows this instance of the producer, with or without an open transaction.
func (p *Producer) owns(open bool) bool {
	t, known := p.c.transactions[p.transactionalID]
	return known && t.ProducerID == int64(p.id) && t.ProducerEpoch == p.epoch && open == (t.State == kmsg.TransactionStateOngoing)
}

// enlist adds a partition to the transaction.
func (p *Producer) enlist(tp kafka.TopicPartition) kafka.ErrorCode {
	c, id := p.c, p.transactionalID
	code := cmp.Or(c.check(p.user, "WRITE", "TRANSACTIONAL_ID", id), when(p.open && !p.owns(true), kafka.ProducerFenced), c.complete(id))
	if code == kafka.None && !p.owns(p.open) {
		code = p.initialize()
	}
	t := c.transactions[id]
	if code != kafka.None || slices.ContainsFunc(t.Topics, func(t kmsg.TxnMetadataValueTopic) bool { return at(t.Topic, t.Partitions[0]) == tp }) {
		return code
	}
	if !p.open {
		t.StartTimestamp = nowMs()
	}
	t.Topics = append(t.Topics, kmsg.TxnMetadataValueTopic{Topic: tp.Topic, Partitions: []int32{tp.Partition}})
	code = c.storeTransaction(id, t, kmsg.TransactionStateOngoing)
	p.open = p.open || code == kafka.None
	return code
}

// Init gets a producer ID for the transactional ID, and begins no transaction.
func (p *Producer) Init() error {
	defer p.c.lock()()
	return failure(p.initialize())
}

// initialize is InitProducerId.
func (p *Producer) initialize() kafka.ErrorCode {
	c, id := p.c, p.transactionalID
	if c.transactions[id].State == kmsg.TransactionStateOngoing {
		if code := cmp.Or(c.decide(id, false, true), c.complete(id)); code != kafka.None {
			return code
		}
	}
	t, known := c.transactions[id]
	t.ProducerEpoch++
	if !known {
		t = kmsg.NewTxnMetadataValue()
		t.ProducerID = int64(c.newProducerID())
		t.TimeoutMillis = transactionTimeoutMs
	}
	p.id = kafka.ProducerID(t.ProducerID)
	p.epoch = t.ProducerEpoch
	return c.storeTransaction(id, t, kmsg.TransactionStateEmpty)
}

func (c *Cluster) storeTransaction(id string, t kmsg.TxnMetadataValue, state kmsg.TransactionState) kafka.ErrorCode {
	t.State = state
	t.LastUpdateTimestamp = nowMs()
	t.ClientTransactionVersion = int16(c.number("transaction.version"))
	t.Version = min(t.ClientTransactionVersion, 1)
	key := kmsg.TxnMetadataKey{TransactionalID: id}
	return c.store(kafka.TransactionStateTopic, id, noProducer, batch.Record{Key: key.AppendTo(nil), Value: t.AppendTo(nil)})
}

// decide ends an open transaction. With bump, its markers have the next epoch.
func (c *Cluster) decide(id string, commit, bump bool) kafka.ErrorCode {
	t, state := c.transactions[id], kmsg.TransactionStatePrepareAbort
	if commit {
		state = kmsg.TransactionStatePrepareCommit
	}
	if bump {
		t.ProducerEpoch++
	}
	code := c.storeTransaction(id, t, state)
	_ = c.complete(id) // Maintain tries again
	return code
}

// complete writes the markers of a transaction that is decided, as soon as all its partitions have leaders.
func (c *Cluster) complete(id string) kafka.ErrorCode {
	t, state := c.transactions[id], kmsg.TransactionStateCompleteAbort
	if t.State == kmsg.TransactionStatePrepareCommit {
		state = kmsg.TransactionStateCompleteCommit
	} else if t.State != kmsg.TransactionStatePrepareAbort {
		return kafka.None
	}
	logs := []*part{c.part(c.logOf(kafka.TransactionStateTopic, id))}
	for _, topic := range t.Topics {
		logs = append(logs, c.part(at(topic.Topic, topic.Partitions[0])))
	}
	if slices.ContainsFunc(logs, func(q *part) bool { return q != nil && q.writable() != kafka.None }) {
		return kafka.ConcurrentTransactions
	}
	marker := pushplan.Marker{Producer: kafka.ProducerID(t.ProducerID), Epoch: t.ProducerEpoch, CoordinatorEpoch: int32(logs[0].epoch)}
	for _, q := range logs[1:] {
		_ = q.mark(marker, state == kmsg.TransactionStateCompleteCommit) // Kafka gives up if it is deleted or fenced
	}
	t.Topics = nil
	return c.storeTransaction(id, t, state)
}

// expireTransactions leaves what fails to the next call.
func (c *Cluster) expireTransactions() {
	for _, id := range sorted(c.transactions) {
		if t := c.transactions[id]; t.State == kmsg.TransactionStateOngoing && nowMs()-t.StartTimestamp > transactionTimeoutMs {
			_ = c.decide(id, false, true)
		}
		_ = c.complete(id)
	}
}

func (c *connection) describeTransactions(req *kmsg.DescribeTransactionsRequest, resp *kmsg.DescribeTransactionsResponse) {
	for _, id := range req.TransactionalIDs {
		t, known := c.transactions[id]
		code := cmp.Or(c.may("DESCRIBE", "TRANSACTIONAL_ID", id), c.coordinates(kafka.TransactionStateTopic, id), when(!known, kafka.TransactionalIDNotFound))
		row := kmsg.DescribeTransactionsResponseTransactionState{TransactionalID: id, ErrorCode: int16(code)}
		if code == kafka.None {
			row.State, row.ProducerID, row.ProducerEpoch = t.State.String(), t.ProducerID, t.ProducerEpoch
			row.TimeoutMillis, row.StartTimestamp, row.Topics = t.TimeoutMillis, t.StartTimestamp, c.describableTopics(t)
		}
		resp.TransactionStates = append(resp.TransactionStates, row)
	}
}

// describableTopics returns the partitions of a transaction, without the topics that the user may not describe.
func (c *connection) describableTopics(t kmsg.TxnMetadataValue) (list []kmsg.DescribeTransactionsResponseTransactionStateTopic) {
	partitions := map[string][]int32{}
	for _, topic := range t.Topics {
		if c.may("DESCRIBE", "TOPIC", topic.Topic) == kafka.None {
			partitions[topic.Topic] = append(partitions[topic.Topic], topic.Partitions...)
		}
	}
	for _, name := range sorted(partitions) {
		list = append(list, kmsg.DescribeTransactionsResponseTransactionStateTopic{Topic: name, Partitions: partitions[name]})
	}
	return list
}

// Deliver appends a batch as if its request arrived now.
func (c *Cluster) Deliver(tp kafka.TopicPartition, b batch.Batch) error {
	defer c.lock()()
	_, err := c.write(tp, b)
	return err
}

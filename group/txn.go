package group

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TxnOffsetCommit stores offsets that apply when the transaction is committed. The transaction coordinator has added the group's
// partition of the offsets topic to the transaction before.
func (c *Coordinator) TxnOffsetCommit(ctx context.Context, rq *kmsg.TxnOffsetCommitRequest) *kmsg.TxnOffsetCommitResponse {
	var list []asked
	for _, t := range rq.Topics {
		for _, p := range t.Partitions {
			list = append(list, asked{tp: kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition},
				offset: p.Offset, epoch: p.LeaderEpoch, metadata: p.Metadata})
		}
	}
	if rq.Version < 2 {
		for i := range list {
			list[i].epoch = int32(kafka.NoEpoch)
		}
	}
	if code := c.commitPending(ctx, rq, list); code != kafka.None {
		for i := range list {
			list[i].code = code
		}
	}
	resp := rq.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
	next := 0
	for _, t := range rq.Topics {
		topic := kmsg.NewTxnOffsetCommitResponseTopic()
		topic.Topic, topic.TopicID = t.Topic, t.TopicID
		for _, p := range t.Partitions {
			partition := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			partition.Partition, partition.ErrorCode = p.Partition, int16(list[next].code)
			topic.Partitions = append(topic.Partitions, partition)
			next++
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func (c *Coordinator) commitPending(ctx context.Context, rq *kmsg.TxnOffsetCommitRequest, list []asked) kafka.ErrorCode {
	if len(rq.Group) > nameMax {
		return kafka.InvalidGroupID
	}
	s, code := c.table.Shard(c.table.PartitionOf(rq.Group))
	if code != kafka.None {
		return code
	}
	still, done, err := c.confirm(ctx, s, rq)
	defer done()
	if err != nil {
		return storeCode(err)
	}
	end, code := c.writePending(ctx, s, rq, list, still)
	if code != kafka.None {
		return code
	}
	if err := s.Synced(ctx, end); err != nil {
		return waitCode(err)
	}
	return kafka.None
}

func (c *Coordinator) writePending(ctx context.Context, s *shard, rq *kmsg.TxnOffsetCommitRequest,
	list []asked, still coordinator.Confirm) (kafka.Offset, kafka.ErrorCode) {
	memberID, generation := rq.MemberID, rq.Generation
	if rq.Version < 3 {
		memberID, generation = "", -1
	}
	s.X.deciding.RLock()
	defer s.X.deciding.RUnlock()
	g, code := c.forCommit(rq.Group, generation)
	switch {
	case code != kafka.None:
		return 0, code
	case g == nil && rq.Version >= 6:
		return 0, kafka.GroupIDNotFound
	case g == nil:
		return 0, kafka.IllegalGeneration
	}
	defer c.leave(g)
	if g.shard != s {
		return 0, kafka.CoordinatorLoadInProgress // the partition was released and taken again meanwhile
	}
	if code := g.mayCommitPending(membership{memberID, rq.InstanceID, generation}, list, rq.Version >= 6, time.Now()); code != kafka.None {
		return 0, code
	}
	by := coordinator.Producer{Transactional: true, ID: kafka.ProducerID(rq.ProducerID), Epoch: rq.ProducerEpoch}
	if err := c.writeConfirmed(ctx, g, by, c.records(g, list, -1, true), still); err != nil {
		return 0, storeCode(err)
	}
	return g.End, kafka.None
}

// confirm asks the transaction coordinator whether the group's partition of the offsets topic is in the ongoing transaction. The
// returned function reports whether that is still valid when the offsets are written. Call done afterwards.
func (c *Coordinator) confirm(ctx context.Context, s *shard, rq *kmsg.TxnOffsetCommitRequest) (still coordinator.Confirm, done func(), err error) {
	by := coordinator.Producer{Transactional: true, ID: kafka.ProducerID(rq.ProducerID), Epoch: rq.ProducerEpoch}
	checked := s.X.begin(by.ID)
	asked := !s.X.has(by) // otherwise, the partition knows the transaction
	switch {
	case c.env.ConfirmTxn == nil:
		err = kafka.InvalidTxnState
	case asked:
		tp := kafka.TopicPartition{Topic: kafka.ConsumerOffsetsTopic, Partition: s.N}
		err = c.env.ConfirmTxn(ctx, rq.TransactionalID, tp, by.ID, by.Epoch)
	}
	return func(kafka.ProducerID, int16) error {
		if !asked || !s.X.valid(checked) {
			return kafka.CoordinatorLoadInProgress // the transaction has ended meanwhile, so the client must try again
		}
		return nil
	}, func() { s.X.end(by.ID, checked) }, err
}

// WriteMarker ends the transaction of a producer in partition n of the offsets topic. The offsets of this transaction then take effect
// or are dropped. It returns when that is durable.
func (c *Coordinator) WriteMarker(ctx context.Context, n int32, id kafka.ProducerID, epoch int16, marker batch.Marker,
	coordinatorEpoch int32) error {
	s, code := c.table.Shard(n)
	if code == kafka.CoordinatorNotAvailable && s.Opened() {
		code = kafka.None // the marker ends the transaction for consumers of the topic, although its groups cannot be read
	}
	if code != kafka.None {
		return code
	}
	end, err := c.mark(s, id, marker, func() (kafka.Offset, error) {
		return s.Append(ctx, func(log coordinator.Log) (kafka.Offset, error) {
			return log.AppendMarker(ctx, id, epoch, marker, coordinatorEpoch)
		})
	})
	if err != nil {
		return fmt.Errorf("write a transaction marker: %w", err)
	}
	return s.Synced(ctx, end)
}

// mark appends a marker and decides the pending offsets. It locks all groups that have some, in order of their names.
func (c *Coordinator) mark(s *shard, id kafka.ProducerID, marker batch.Marker, write func() (kafka.Offset, error)) (kafka.Offset, error) {
	s.X.deciding.Lock()
	defer s.X.deciding.Unlock()
	s.X.invalidate(id)
	names := s.X.groupsOf(id)
	slices.Sort(names)
	held := map[string]*group{}
	for _, name := range names {
		g, code := c.table.Find(name)
		if code != kafka.None {
			return 0, code // its offsets would stay pending after the marker, and end with the producer's next transaction
		}
		if g != nil {
			defer c.leave(g)
			held[name] = g
		}
	}
	end, err := write()
	if err != nil {
		return 0, err
	}
	decide(s, id, marker, func(name string) *group { return held[name] })
	for _, g := range held {
		g.End = max(g.End, end)
	}
	return end, nil
}

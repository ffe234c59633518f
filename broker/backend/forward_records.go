package backend

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/rest"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// forwardTimeout is how long the leader of a partition can take to store records.
	forwardTimeout = 10 * time.Second
	// forwardBytes and forwardMost bound the records that are sent together.
	forwardBytes = 512 << 10
	forwardMost  = 1000
)

// forwards sends records from REST to the brokers that lead their partitions. While some are under way to a partition, the next ones wait, and
// are then sent together. So they keep their order, and do not take a request each.
type forwards struct {
	b      *Backend
	mu     sync.Mutex
	queues map[kafka.PartitionID][]forwarded // has an entry while something is sent to the partition
}

// forwarded is a record on its way to another broker.
type forwarded struct {
	batch.Record
	done chan<- storedOrNot
}

type storedOrNot struct {
	at  rest.Stored
	err error
}

// add queues a record, and returns what waits until it is stored.
func (f *forwards) add(tp kafka.TopicPartition, id kafka.PartitionID, r batch.Record) func(context.Context) (rest.Stored, error) {
	done := make(chan storedOrNot, 1)
	f.mu.Lock()
	if f.queues == nil {
		f.queues = map[kafka.PartitionID][]forwarded{}
	}
	waiting, sending := f.queues[id]
	f.queues[id] = append(waiting, forwarded{r, done})
	f.mu.Unlock()
	if !sending {
		go f.run(tp, id)
	}
	return func(ctx context.Context) (rest.Stored, error) {
		select {
		case result := <-done:
			return result.at, result.err
		case <-ctx.Done():
			return rest.Stored{}, ctx.Err()
		}
	}
}

// waits reports whether records are on their way to a partition, so that the next one must follow them.
func (f *forwards) waits(id kafka.PartitionID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, is := f.queues[id]
	return is
}

// run sends what waits for a partition until nothing is left.
func (f *forwards) run(tp kafka.TopicPartition, id kafka.PartitionID) {
	for {
		f.mu.Lock()
		waiting := f.queues[id]
		n, size := 0, 0
		for n < min(len(waiting), forwardMost) && (n == 0 || size < forwardBytes) {
			size += len(waiting[n].Key) + len(waiting[n].Value)
			n++
		}
		f.queues[id] = waiting[n:]
		if n == 0 {
			delete(f.queues, id)
		}
		f.mu.Unlock()
		if n == 0 {
			return
		}
		f.send(tp, id, waiting[:n])
	}
}

// invalidCodes are the errors of a batch that the leader has not appended because of its records. After others, such as a timeout, the
// batch can be in the log.
var invalidCodes = []kafka.ErrorCode{kafka.MessageTooLarge, kafka.RecordListTooLarge, kafka.InvalidRecord, kafka.InvalidTimestamp,
	kafka.CorruptMessage}

// send stores records as one batch. If the leader refuses it, a single record may be the reason, so each is sent alone.
func (f *forwards) send(tp kafka.TopicPartition, id kafka.PartitionID, list []forwarded) {
	ctx, cancel := context.WithTimeout(context.Background(), forwardTimeout+routing.MoveTime)
	defer cancel()
	first, refused, err := f.store(ctx, tp, id, list)
	if refused && len(list) > 1 {
		for i := range list {
			f.send(tp, id, list[i:i+1])
		}
		return
	}
	for i, one := range list {
		at := rest.Stored{Offset: first.Offset + int64(i), Timestamp: first.Timestamp}
		if at.Timestamp.IsZero() {
			at.Timestamp = time.UnixMilli(one.Timestamp)
		}
		one.done <- storedOrNot{at, err}
	}
}

// store returns where the first record is. refused means that the leader has stored none. The time is zero if the records keep their own.
func (f *forwards) store(ctx context.Context, tp kafka.TopicPartition, id kafka.PartitionID, list []forwarded) (first rest.Stored, refused bool,
	err error) {
	records := make([]batch.Record, len(list))
	for i := range list {
		records[i] = list[i].Record
		records[i].Offset = kafka.Offset(i)
	}
	built, err := batch.Build(batch.Spec{ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}, records)
	if err != nil {
		return first, true, err
	}
	err = f.b.Router.WhileMoving(ctx, func() error {
		node, err := f.b.Router.LeaderOf(tp)
		if err != nil {
			return err
		}
		if node == f.b.Router.Self { // it has moved here
			var at appended
			if at, err = f.b.appendHere(ctx, tp, id, built); err == nil {
				first.Offset, first.Timestamp = int64(at.Base), at.stamp()
				err = at.synced(ctx)
			}
			return err
		}
		first, err = f.produce(ctx, node, tp, id, built)
		return err
	})
	return first, slices.Contains(invalidCodes, kafka.CodeOf(err)), err
}

func (f *forwards) produce(ctx context.Context, node int32, tp kafka.TopicPartition, id kafka.PartitionID, records []byte) (first rest.Stored,
	err error) {
	rq := kmsg.NewPtrProduceRequest()
	rq.Acks, rq.TimeoutMillis = -1, int32(forwardTimeout.Milliseconds())
	part := kmsg.NewProduceRequestTopicPartition()
	part.Partition, part.Records = tp.Partition, records
	rq.Topics = []kmsg.ProduceRequestTopic{{Topic: tp.Topic, TopicID: id.Topic, Partitions: []kmsg.ProduceRequestTopicPartition{part}}}
	resp, err := routing.Ask[*kmsg.ProduceResponse](ctx, f.b.Router, node, rq)
	if err != nil {
		return first, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return first, kafka.Errorf(kafka.UnknownServerError, "Broker %d did not say what became of the record.", node)
	}
	done := resp.Topics[0].Partitions[0]
	if code := kafka.ErrorCode(done.ErrorCode); code != kafka.None {
		text := code.Error()
		if done.ErrorMessage != nil {
			text = *done.ErrorMessage
		}
		return first, kafka.Errorf(code, "%s", text)
	}
	first.Offset = done.BaseOffset
	if done.LogAppendTime >= 0 {
		first.Timestamp = time.UnixMilli(done.LogAppendTime)
	}
	return first, nil
}

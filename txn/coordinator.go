package txn

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

const (
	defaultMaxTimeout = 15 * time.Minute
	expireEvery       = time.Hour // Kafka's transaction.remove.expired.transaction.cleanup.interval.ms
	// idMax is the maximum length of a transactional id in bytes, because stored keys have 16 bits for its length.
	idMax = 1<<15 - 1
)

// Coordinator serves the transactional IDs of the partitions of the state topic that this broker has taken.
type Coordinator struct {
	cfg      Config
	env      Env
	backend  backend
	log      *slog.Logger
	table    *coordinator.Table[*entry, struct{}]
	work     sync.WaitGroup
	expiring sync.Once
}

// shard is a partition of the state topic with its transactional ids.
type shard = coordinator.Shard[*entry, struct{}]

// entry is a transactional id.
type entry struct {
	coordinator.Entry
	shard *shard
	t     transaction
	done  chan struct{} // closed when the markers of the decided transaction are written; nil if there are none to write
	timer *time.Timer   // aborts an ongoing transaction at its time-out
	// hindered says that the time-out came during an outage of this broker's storage.
	hindered bool
	// turnedAway is the producer whose next transaction could not begin, because the storage or the markers of the last one hang.
	turnedAway *identity
	// arrival is set until a new instance of the producer starts.
	arrival arrival
}

func newCoordinator(cfg Config, env Env, b backend) *Coordinator {
	if cfg.MaxTimeout <= 0 {
		cfg.MaxTimeout = defaultMaxTimeout
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	c := &Coordinator{cfg: cfg, env: env, backend: b, log: cfg.Logger}
	c.table = coordinator.New(coordinator.Config[*entry, struct{}]{
		Topic:      kafka.TransactionStateTopic,
		Partitions: env.StatePartitions,
		Exists:     func() bool { _, ok := env.TopicID(kafka.TransactionStateTopic); return ok },
		Open:       b.open,
		New: func(id string, s *shard) *entry {
			return &entry{Entry: coordinator.Entry{ID: id}, shard: s, t: transaction{id: id, producer: kafka.NoProducerID, state: Dead}}
		},
		Replay: replayBatch,
		Start:  c.start,
		Stop:   func(e *entry) { e.disarm() },
		Alive:  env.Alive,
		Logger: cfg.Logger,
	})
	return c
}

// Load takes all partitions of the state topic. It fails only if ctx ends. The IDs of a partition that cannot be read get
// COORDINATOR_NOT_AVAILABLE until Retry has read it.
func (c *Coordinator) Load(ctx context.Context) error {
	c.expireRegularly()
	if err := c.table.Load(ctx); err != nil {
		return err
	}
	return c.raiseIDs(ctx)
}

// Retry reads the partitions again that could not be read, if another log has replaced the old one. It fails only if ctx ends.
func (c *Coordinator) Retry(ctx context.Context) error {
	if err := c.table.Retry(ctx); err != nil {
		return err
	}
	return c.raiseIDs(ctx)
}

// Take reads a partition of the state topic, serves its transactional IDs, and finishes the transactions that were decided. Until it
// returns, its IDs get COORDINATOR_LOAD_IN_PROGRESS. It can be repeated, and must be after an error.
func (c *Coordinator) Take(ctx context.Context, partition int32) error {
	c.expireRegularly()
	if err := c.table.Take(ctx, partition); err != nil {
		return err
	}
	return c.raiseIDs(ctx)
}

// raiseIDs keeps the IDs that transactional producers have from being handed out again. A producer may have written nothing with its ID yet,
// so that no other log has it.
func (c *Coordinator) raiseIDs(ctx context.Context) error {
	if c.env.RaiseIDs == nil {
		return nil
	}
	return c.env.RaiseIDs(ctx, c.HighestProducer(c.env.IDPrefix))
}

// Release stops serving the transactional IDs of a partition. They get NOT_COORDINATOR. Nothing is written to the partition after Release
// returns. The broker that takes the partition next writes the markers that are missing.
func (c *Coordinator) Release(partition int32) { c.table.Release(partition) }

// Close releases all partitions for good.
func (c *Coordinator) Close() {
	c.table.Close()
	c.work.Wait()
}

// start continues after the state was read: it writes the markers of a decided transaction, or sets the timeout of an ongoing one.
func (c *Coordinator) start(e *entry) {
	switch {
	case e.t.state == Dead:
		e.shard.Forget(e)
	case e.t.state.preparing():
		c.finish(e)
	case e.t.state == Ongoing:
		c.arm(e)
	}
}

// leave unlocks the entry, and forgets it if nothing is stored about it or it has expired.
func (c *Coordinator) leave(e *entry) {
	if e.t.state == Dead && !e.Gone {
		e.disarm()
		e.shard.Forget(e)
	}
	e.Unlock()
}

// replayBatch applies a stored batch while its partition is read.
func replayBatch(in *coordinator.Reading[*entry, struct{}], b batch.Batch) error {
	for r, err := range b.Records(coordinator.RecordsMax) {
		if err != nil {
			return err
		}
		id, err := decodeKey(r.Key)
		if err == nil {
			err = in.Entry(id).replay(r)
		}
		if err != nil {
			return fmt.Errorf("offset %d: %w", r.Offset, err)
		}
	}
	return nil
}

// replay applies a stored state. Only replay changes an ID's state.
func (e *entry) replay(r batch.Record) error {
	end := r.Offset + 1
	next := transaction{id: e.ID, producer: kafka.NoProducerID, state: Dead}
	if r.Value != nil {
		var err error
		if next, err = decodeValue(e.ID, r.Value, end); err != nil {
			return err
		}
	}
	for tp := range next.partitions {
		if added, ok := e.t.partitions[tp]; ok && e.t.state == Ongoing {
			next.partitions[tp] = added // an earlier record has added it
		}
	}
	next.lastEpoch = noEpoch
	e.t, e.End = next, end
	return nil
}

// write appends the new state of the id and applies it. nil deletes the id. It needs the lock of the entry. Responses and markers can depend
// on the state only after it is durable.
func (c *Coordinator) write(ctx context.Context, e *entry, next *transaction) error {
	r := batch.Record{Key: encodeKey(e.ID)}
	if next != nil {
		r.Value = encodeValue(*next)
	}
	if err := e.shard.Write(ctx, e, coordinator.Producer{}, []batch.Record{r}, nil, e.replay); err != nil {
		return err
	}
	if next != nil {
		e.t.lastEpoch = next.lastEpoch
	}
	return nil
}

// code returns the error code for the client after an error on this broker.
func code(err error) kafka.ErrorCode {
	switch code := kafka.CodeOf(err); code {
	case kafka.UnknownServerError, kafka.UnknownTopicOrPartition, kafka.RequestTimedOut, kafka.NotEnoughReplicas:
		return kafka.CoordinatorNotAvailable
	case kafka.NotLeaderForPartition, kafka.KafkaStorageError:
		return kafka.NotCoordinator
	case kafka.MessageTooLarge, kafka.RecordListTooLarge:
		return kafka.UnknownServerError
	default:
		return code
	}
}

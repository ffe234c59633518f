package group

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Limits that are constants in Kafka.
const (
	newMemberTimeout = 5 * time.Minute
	maxPending       = 10_000 // unused member ids of one group
)

// Coordinator serves the consumer groups of the partitions of the offsets topic that this broker has taken.
type Coordinator struct {
	cfg        Config
	env        Env
	log        *slog.Logger
	table      *coordinator.Table[*group, shardState]
	nextTicket atomic.Uint64
	work       sync.WaitGroup
	expiring   sync.Once
}

// group is one group of any kind.
type group struct {
	coordinator.Entry
	shard *shard

	reading bool               // it is being read from the offsets topic, and core is not set up yet
	core    *rebalance.Classic // always idle while consumer is set
	// consumer is set for a group in which the broker assigns: a consumer, share or streams group.
	consumer *rebalance.Consumer
	stored   bool // there is metadata in the log
	loaded   *kmsg.GroupMetadataValue
	parked   map[rebalance.Ticket]chan parkedAnswer
	held     chan struct{} // set during hold, and closed at its end

	offsets map[string]map[int32]commit
	// pending holds the offsets that open transactions have committed.
	pending map[kafka.ProducerID]map[kafka.TopicPartition]commit
	epochs  map[kafka.ProducerID]int16 // of the producers in pending

	// freshMs is a time, in Unix ms, after which all members have fetched their offsets. It is 0 for a group that was loaded with members.
	freshMs int64
	// dismissed is the last time that a link wanted the threads of this streams group to leave.
	dismissed     time.Time
	transactional bool // offsets were committed in a transaction
	// link moves the member that was heard last. releasing has the members that have got an empty assignment for that.
	link      kafka.TopicID
	releasing map[string]bool

	timer *time.Timer
	armed time.Time // when the timer fires; zero if it does not
}

type parkedAnswer struct {
	rebalance.Answer
	end kafka.Offset // the answer may be sent once the log is durable up to here
}

func newCoordinator(cfg Config, env Env, open func(context.Context, int32) (coordinator.Log, error)) *Coordinator {
	for _, size := range []*int{&cfg.MaxSize, &cfg.ConsumerMaxSize, &cfg.ShareMaxSize, &cfg.StreamsMaxSize} {
		if *size <= 0 {
			*size = math.MaxInt32
		}
	}
	cfg.Migration = cmp.Or(cfg.Migration, MigrateBoth)
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	c := &Coordinator{cfg: cfg, env: env, log: cfg.Logger}
	c.table = coordinator.New(coordinator.Config[*group, shardState]{
		Topic:      kafka.ConsumerOffsetsTopic,
		Partitions: env.OffsetsPartitions,
		Exists:     func() bool { _, ok := env.TopicID(kafka.ConsumerOffsetsTopic); return ok },
		Open:       open,
		New:        c.newGroup,
		Replay:     c.replayBatch,
		Start:      c.start,
		Stop:       c.stop,
		Alive:      env.Alive,
		Logger:     cfg.Logger,
	})
	return c
}

func (c *Coordinator) newGroup(id string, s *shard) *group {
	return &group{Entry: coordinator.Entry{ID: id}, shard: s, core: rebalance.NewClassic(c.limits(), time.Now()),
		parked:  map[rebalance.Ticket]chan parkedAnswer{},
		offsets: map[string]map[int32]commit{}, pending: map[kafka.ProducerID]map[kafka.TopicPartition]commit{},
		epochs: map[kafka.ProducerID]int16{}}
}

// Load takes all partitions of the offsets topic. It fails only if ctx ends. The groups of a partition that cannot be read get
// COORDINATOR_NOT_AVAILABLE until Retry has read it.
func (c *Coordinator) Load(ctx context.Context) error {
	c.expireRegularly()
	return c.table.Load(ctx)
}

// Retry reads the partitions again that could not be read, if another log has replaced the old one. It fails only if ctx ends.
func (c *Coordinator) Retry(ctx context.Context) error { return c.table.Retry(ctx) }

// Take reads a partition of the offsets topic and serves its groups. Until it returns, they get COORDINATOR_LOAD_IN_PROGRESS. It can be
// repeated, and must be after an error.
func (c *Coordinator) Take(ctx context.Context, partition int32) error {
	c.expireRegularly()
	return c.table.Take(ctx, partition)
}

// Release stops serving the groups of a partition. They get NOT_COORDINATOR. Nothing is written to the partition after Release returns.
func (c *Coordinator) Release(partition int32) { c.table.Release(partition) }

// Close releases all partitions for good.
func (c *Coordinator) Close() {
	c.table.Close()
	c.work.Wait()
}

// start creates a group from its stored form, with new sessions for its members.
func (c *Coordinator) start(g *group) {
	now := time.Now()
	g.reading = false
	switch {
	case g.consumer != nil:
		g.consumer.Wake(now)
		g.arm(c, g.consumer.Next())
	case g.loaded != nil:
		g.core = rebalance.Restore(c.limits(), snapshotOf(g.loaded), now)
		var out rebalance.Out
		// Without a leader, a downgrade was stored, but not its rebalance.
		if g.loaded.Leader == nil || len(g.loaded.Members) > c.config().MaxSize {
			out = g.core.Rebalance(now)
		}
		c.carryOut(g, out)
	}
	g.loaded = nil
	c.forgetEmpty(g)
}

// stop ends the group's timer and answers the members that wait.
func (c *Coordinator) stop(g *group) {
	g.arm(nil, time.Time{})
	c.answer(g, g.core.Kill(kafka.NotCoordinator, time.Now()).Answers)
}

func (c *Coordinator) limits() rebalance.Limits {
	return rebalance.Limits{InitialDelay: c.config().InitialDelay, NewMemberTimeout: newMemberTimeout, MaxSize: c.config().MaxSize,
		MaxPending: maxPending}
}

// leave unlocks the group, and forgets it if it is empty.
func (c *Coordinator) leave(g *group) {
	c.forgetEmpty(g)
	g.Unlock()
}

// forgetEmpty forgets a group that has no members and about which nothing is stored.
func (c *Coordinator) forgetEmpty(g *group) {
	if !g.Gone && g.idle() && !g.stored && len(g.offsets) == 0 && len(g.pending) == 0 && len(g.parked) == 0 {
		c.forget(g)
	}
}

// forget stops serving the group, which is locked.
func (c *Coordinator) forget(g *group) {
	g.arm(nil, time.Time{})
	g.shard.Forget(g)
}

// carryOut does what the core requests after an event: store, respond, set the timer. The group is locked.
func (c *Coordinator) carryOut(g *group, out rebalance.Out) {
	for {
		var err error
		if out.Store {
			err = c.write(g.shard.Life, g, coordinator.Producer{}, []batch.Record{groupRecord(g.ID, g.core.Snapshot())})
		}
		if err != nil {
			c.log.Error("cannot store the metadata of a group", "group", g.ID, "error", err)
			out.Answers = failed(out.Answers)
		}
		c.answer(g, out.Answers)
		if !out.Store {
			break
		}
		if err != nil {
			out = g.core.StoreFailed(storeCode(err), time.Now())
		} else {
			out = g.core.Stored(time.Now())
		}
	}
	g.arm(c, g.core.Next())
}

// failed replaces responses about something that could not be stored by errors that clients retry.
func failed(answers []rebalance.Answer) []rebalance.Answer {
	for i, a := range answers {
		if a.Join != nil && a.Join.Code == kafka.None {
			answers[i].Join = &rebalance.JoinAnswer{Code: kafka.CoordinatorNotAvailable, MemberID: a.Join.MemberID, Generation: -1}
		}
	}
	return answers
}

// storeCode returns the error code for a client if the records of its group could not be written.
func storeCode(err error) kafka.ErrorCode {
	switch code := kafka.CodeOf(err); code {
	case kafka.UnknownTopicOrPartition, kafka.NotEnoughReplicas, kafka.RequestTimedOut, kafka.UnknownServerError:
		return kafka.CoordinatorNotAvailable
	case kafka.NotLeaderForPartition, kafka.KafkaStorageError:
		return kafka.NotCoordinator
	case kafka.MessageTooLarge, kafka.RecordListTooLarge, kafka.InvalidFetchSize:
		return kafka.UnknownServerError
	default:
		return code
	}
}

// answer sends responses to the waiting callers.
func (c *Coordinator) answer(g *group, answers []rebalance.Answer) {
	for _, a := range answers {
		if ch, ok := g.parked[a.Ticket]; ok {
			delete(g.parked, a.Ticket)
			ch <- parkedAnswer{a, g.End} // has room for its one answer
		}
	}
}

// park returns a ticket, and the channel for its response.
func (c *Coordinator) park(g *group) (rebalance.Ticket, chan parkedAnswer) {
	ticket := rebalance.Ticket(c.nextTicket.Add(1))
	ch := make(chan parkedAnswer, 1)
	g.parked[ticket] = ch
	return ticket, ch
}

// await waits for the response to the ticket, and until it is durable. It returns an error if the client has closed the connection,
// or if the disk failed.
func (c *Coordinator) await(ctx context.Context, g *group, ticket rebalance.Ticket, ch chan parkedAnswer) (rebalance.Answer, error) {
	select {
	case a := <-ch:
		return a.Answer, g.shard.Synced(ctx, a.end)
	case <-ctx.Done():
		g.Lock()
		defer g.Unlock()
		delete(g.parked, ticket)
		g.core.Abandon(ticket)
		return rebalance.Answer{}, ctx.Err()
	}
}

// arm sets the group's timer to this time, or stops it with zero.
func (g *group) arm(c *Coordinator, at time.Time) {
	if at.IsZero() {
		if g.timer != nil {
			g.timer.Stop()
		}
		g.armed = time.Time{}
		return
	}
	if !g.armed.IsZero() && !at.Before(g.armed) {
		return // it fires earlier and checks again
	}
	g.armed = at
	wait := max(time.Until(at), 0)
	if g.timer == nil {
		g.timer = time.AfterFunc(wait, func() { c.tick(g) })
		return
	}
	g.timer.Reset(wait)
}

func (c *Coordinator) tick(g *group) {
	g.Lock()
	defer c.leave(g)
	if g.Gone {
		return
	}
	g.armed = time.Time{}
	if g.consumer != nil {
		c.tickConsumer(g)
		return
	}
	c.carryOut(g, g.core.Tick(time.Now()))
}

// put, drop and putPending change the offsets in memory. Only replay calls them.
func (g *group) put(tp kafka.TopicPartition, to commit) {
	if g.offsets[tp.Topic] == nil {
		g.offsets[tp.Topic] = map[int32]commit{}
	}
	g.offsets[tp.Topic][tp.Partition] = to
}

func (g *group) drop(tp kafka.TopicPartition) {
	delete(g.offsets[tp.Topic], tp.Partition)
	if len(g.offsets[tp.Topic]) == 0 {
		delete(g.offsets, tp.Topic)
	}
	for id, held := range g.pending {
		delete(held, tp)
		if len(held) == 0 {
			delete(g.pending, id)
			delete(g.epochs, id)
			g.shard.X.remove(id, g.ID)
		}
	}
}

func (g *group) putPending(by coordinator.Producer, tp kafka.TopicPartition, to commit) {
	if g.pending[by.ID] == nil {
		g.pending[by.ID] = map[kafka.TopicPartition]commit{}
	}
	g.pending[by.ID][tp], g.epochs[by.ID], g.transactional = to, by.Epoch, true
}

// committed returns the committed offset on a partition of the current topic with this name. Commits on a deleted topic with the
// same name do not count.
func (c *Coordinator) committed(g *group, tp kafka.TopicPartition) (commit, bool) {
	found, ok := g.offsets[tp.Topic][tp.Partition]
	if !ok {
		return commit{}, false
	}
	return found, c.current(tp.Topic, found)
}

func (c *Coordinator) current(topic string, found commit) bool {
	id, ok := c.env.TopicID(topic)
	return ok && (found.topic.IsZero() || found.topic == id)
}

package failback

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/outage"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/link/switchover/writer"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/store/storetest"
)

var errDead = errors.New("the broker has crashed")

// durable is what survives a crash of hawser. The store loses what was not synced.
type durable struct {
	mu    sync.Mutex // guards img and process.crashIn: the goroutines of partitions come here too
	img   *meta.Image
	store storetest.Crashable
}

// process is hawser from a start to a crash.
type process struct {
	w       *world
	ctx     context.Context
	cancel  context.CancelFunc
	owner   *partition.Owner
	broker  *local.Broker
	runner  *push.Runner
	outages *outage.Keeper
	// crashIn counts down before and after each write of metadata. 0: no crash is planned.
	crashIn int
}

var partitionConfig = partition.TopicConfig{
	Log:             commitlog.Config{SegmentBytes: 1 << 20, IndexInterval: 4096, SegmentAge: time.Hour},
	MaxMessageBytes: 1 << 20, TimestampBeforeMaxMs: math.MaxInt64, TimestampAfterMaxMs: math.MaxInt64, Compression: "producer",
}

func (w *world) start() {
	p := &process{w: w}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.owner = partition.NewOwner(partition.Config{ClusterID: "hawser", ProducerPrefix: 1, Workers: 1, Random: func() uint32 { return 7 },
		Gap:    func(kafka.TopicID) int64 { return w.gap },
		Refuse: func(id kafka.TopicID) error { return stored.RefuseWrite(p.Image(), id, kafka.NotEnoughReplicas) },
	}, w.store, p)
	broker := &local.Broker{Metadata: p, Partitions: local.Owned{Owner: p.owner}, Groups: p, Transactions: p, OpenTopic: p.open,
		DeleteTopic: p.delete, Events: event.Discard, Logger: slog.New(slog.DiscardHandler), Now: time.Now, NewID: w.newID, InOrder: true}
	p.runner = push.NewRunner(&writer.Leader{Broker: broker, Link: linkID,
		Connect: func(logins.Login) (source.Target, error) { return target{w, p}, nil }}, p, "link")
	p.outages = &outage.Keeper{Broker: broker, Link: linkID, Require: func(context.Context) error { return nil },
		Answers: func(context.Context) bool { return false }, Resumed: func() {}}
	p.broker = broker
	w.process = p
	for _, name := range slices.Sorted(maps.Keys(p.Image().TopicIDs)) {
		w.must(p.open(p.ctx, p.Image().TopicIDs[name]))
	}
}

func (p *process) dead() bool { return p.ctx.Err() != nil }

// crash decides what is left of the store. The process still runs, but cannot change anything.
func (p *process) crash() {
	if !p.dead() {
		p.w.store = p.w.store.AfterCrash(p.w.seed)
		p.cancel()
	}
}

func (p *process) stop() {
	p.crash()
	_ = p.owner.Close() // its store is gone
}

func (p *process) open(_ context.Context, id kafka.TopicID) error {
	img := p.Image()
	return p.owner.Open(img.Topics[id], img.Partitions[id], partitionConfig)
}

func (p *process) delete(ctx context.Context, id kafka.TopicID) error {
	topic := p.Image().Topics[id]
	err := p.Update(ctx, func(*meta.Image) ([]meta.Change, error) {
		return []meta.Change{meta.DeleteTopic(id, topic.Name), meta.DeletePartitions(id)}, nil
	})
	if err != nil {
		return err
	}
	return p.owner.Delete(id, topic.Partitions)
}

func (p *process) Image() *meta.Image {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	return p.w.img
}

func (p *process) Watch(_ context.Context, fn func(old, new *meta.Image)) { fn(nil, p.Image()) }

func (p *process) Update(_ context.Context, decide func(*meta.Image) ([]meta.Change, error)) error {
	for {
		before := p.Image()
		changes, err := decide(before)
		if err != nil || len(changes) == 0 {
			return err
		}
		if stale, err := p.commit(before, changes); !stale {
			return err
		}
	}
}

func (p *process) commit(before *meta.Image, changes []meta.Change) (stale bool, _ error) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if p.w.img != before {
		return true, nil
	}
	next, err := before.With(changes)
	if err != nil {
		return false, err
	}
	if p.crashes() {
		return false, errDead
	}
	p.w.img = next
	if p.crashes() {
		return false, errDead
	}
	return false, nil
}

func (p *process) crashes() bool {
	p.crashIn--
	if p.crashIn == 0 {
		p.crash()
	}
	return p.dead()
}

// planCrash returns the plan before.
func (p *process) planCrash(in int) (before int) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	before, p.crashIn = p.crashIn, in
	return before
}

func (p *process) UpdatePartitions(ctx context.Context, topics []kafka.TopicID, decide func(*meta.Partitions) (*meta.Partitions, error)) error {
	return p.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
		for _, id := range topics {
			if img.Partitions[id] == nil {
				return nil, kafka.UnknownTopicID
			}
			next, err := decide(&meta.Partitions{Topic: id, List: slices.Clone(img.Partitions[id].List)})
			if err != nil {
				return nil, err
			}
			if next != nil {
				changes = append(changes, meta.PutPartitions(next))
			}
		}
		return changes, nil
	})
}

func (p *process) Settings() settings.Settings                   { return p.w.settings }
func (*process) Wake()                                           {}
func (*process) MirrorLag(context.Context, kafka.TopicID) string { return "" }

// Loop implements push.Link.
func (*process) Loop(context.Context, string, string, map[string]string) string { return "" }
func (*process) Renew(string, []group.Synced)                                   {}

func (*process) CommitSynced(context.Context, string, []group.Synced, func(kafka.TopicPartition) bool) (int, error) {
	return 0, errors.New("BUG: a push does not sync offsets to this cluster")
}

func (p *process) Clamp(_ context.Context, topic string, ends []kafka.Offset) (int, error) {
	if p.dead() {
		return 0, errDead
	}
	for _, offsets := range p.w.ledgerOf(topic).groups {
		for n := range offsets {
			offsets[n] = min(offsets[n], ends[n])
		}
	}
	return 0, nil
}

func (*process) Undecided(string) []string { return nil }

func (p *process) Committed(topic string) map[string][]group.Synced {
	all := map[string][]group.Synced{}
	for name, offsets := range p.w.ledgerOf(topic).groups {
		for n, offset := range offsets {
			all[name] = append(all[name], group.Synced{TopicPartition: kafka.TopicPartition{Topic: topic, Partition: int32(n)}, Offset: offset})
		}
	}
	return all
}

func (*process) HasAgent() bool { return false } // only messages depend on it

func (*process) Originals(context.Context, []*meta.Topic) map[kafka.TopicID]plan.Target { return nil }

func (p *process) Positions(topics []string) (list []group.Position) {
	for _, topic := range topics {
		for name, offsets := range p.Committed(topic) {
			for _, o := range offsets {
				list = append(list, group.Position{Group: name, Synced: o})
			}
		}
	}
	return list
}

func (p *process) SetPositions(_ context.Context, _ []string, positions []group.Position) error {
	if p.dead() {
		return errDead
	}
	for _, one := range positions {
		p.w.ledgerOf(one.TopicPartition.Topic).groups[one.Group][one.TopicPartition.Partition] = one.Offset
	}
	return nil
}

package damage

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/store/storetest"
)

var errCrashed = errors.New("the broker has crashed")

// process is hawser from a start to a crash.
type process struct {
	*meta.Memory
	w      *world
	owner  *partition.Owner
	groups *group.Coordinator
	links  *link.Links

	mu     sync.Mutex // guards the fields below
	writes int        // until the crash; negative for never
	left   storetest.Crashable
}

// disk is the partitions of a broker whose disk can be full.
type disk struct {
	local.Owned
	w *world
}

func (d disk) Room(int64) error {
	if d.w.full.Load() {
		return errors.New("the disk is full")
	}
	return nil
}

func (w *world) start() {
	p := &process{Memory: w.memory, w: w, writes: -1}
	w.store.Hook(func(storetest.Op) error { return p.write() })
	log := slog.New(slog.NewTextHandler(w.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	p.owner = partition.NewOwner(partition.Config{ClusterID: "hawser", ProducerPrefix: 1, Logger: log,
		Kept: func(id kafka.PartitionID) (partition.Kept, bool) { return window.Kept(p.Image(), id, time.Now) }}, w.store, p)
	for id := range p.Image().Topics {
		w.must(p.open(w.t.Context(), id))
	}
	p.groups = group.New(group.Config{Logger: log, MetadataMaxBytes: 4096, SessionMax: time.Minute}, group.Env{
		OffsetsPartitions: func() int32 { return 1 },
		OffsetsPartition: func(context.Context, int32) (*partition.Partition, error) {
			return p.part(at(kafka.ConsumerOffsetsTopic, 0)), nil
		},
		Bounds: func(tp kafka.TopicPartition) (start, end kafka.Offset, is bool) {
			if part := p.part(tp); part != nil {
				return part.Offsets().LogStart, part.Offsets().HighWatermark, true
			}
			return 0, 0, false
		},
		TopicID: func(name string) (kafka.TopicID, bool) {
			return p.Image().TopicIDs[name], p.Image().TopicByName(name) != nil
		}})
	w.must(p.groups.Load(w.t.Context()))
	p.links = link.New(link.Env{Metadata: p, Partitions: disk{local.Owned{Owner: p.owner}, w}, Groups: p.groups, OpenTopic: p.open, DeleteTopic: p.delete,
		Logger: log, Sign: func(text []byte) (string, error) { return string(text), nil },
		Dial: func(cfg source.Config) (link.Source, error) {
			cfg.Dial = w.dial
			c, err := source.Dial(cfg)
			return connection{c, c, w.kafka}, err
		}})
	w.must(p.links.Start(w.t.Context()))
	w.process = p
}

// write counts a write to the store or the metadata. It fails from the crash on.
func (p *process) write() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.writes != 0 {
		p.writes--
		return nil
	}
	if p.left == nil {
		p.left = p.w.store.AfterCrash(p.w.seed)
	}
	return errCrashed
}

func (p *process) crashAfter(writes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.writes = writes
}

// stop returns what a crash leaves of the store, and whether that crash had happened already.
func (p *process) stop() (left storetest.Crashable, early bool) {
	p.mu.Lock()
	early = p.left != nil
	p.writes = 0
	p.mu.Unlock()
	_ = p.write()
	p.links.Close()
	p.groups.Close()
	_ = p.owner.Close() // it cannot write any more
	return p.left, early
}

func (p *process) Update(ctx context.Context, decide func(*meta.Image) ([]meta.Change, error)) error {
	if err := p.write(); err != nil {
		return err
	}
	return p.Memory.Update(ctx, decide)
}

func (p *process) UpdatePartitions(ctx context.Context, ids []kafka.TopicID, decide func(*meta.Partitions) (*meta.Partitions, error)) error {
	if err := p.write(); err != nil {
		return err
	}
	return p.Memory.UpdatePartitions(ctx, ids, decide)
}

func (p *process) part(tp kafka.TopicPartition) *partition.Partition {
	return p.owner.Get(kafka.PartitionID{Topic: p.Image().TopicIDs[tp.Topic], Partition: tp.Partition})
}

func (p *process) open(_ context.Context, id kafka.TopicID) error {
	img := p.Image()
	if img.Topics[id] == nil {
		return kafka.UnknownTopicID
	}
	return p.owner.Open(img.Topics[id], img.Partitions[id], partition.TopicConfig{Log: commitlog.Config{SegmentBytes: 1000, IndexInterval: 4096,
		SegmentAge: time.Hour}, MaxMessageBytes: 1 << 20, TimestampBeforeMaxMs: math.MaxInt64, TimestampAfterMaxMs: math.MaxInt64, Compression: "producer"})
}

func (p *process) delete(ctx context.Context, id kafka.TopicID) error {
	topic := p.Image().Topics[id]
	err := p.Update(ctx, func(*meta.Image) ([]meta.Change, error) {
		return []meta.Change{meta.DeleteTopic(id, topic.Name), meta.DeletePartitions(id), meta.DeleteMirror(id)}, nil
	})
	if err != nil {
		return err
	}
	return p.owner.Delete(id, topic.Partitions)
}

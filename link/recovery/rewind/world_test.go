package rewind

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/failover"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/store/storetest"
)

var errCrashed = errors.New("the broker has crashed")

// world is one broker with real partitions and metadata, a simulated disk and a simulated clock. It can crash after any write.
type world struct {
	t      *testing.T
	link   kafka.TopicID
	memory *meta.Memory
	disk   storetest.Crashable
	nowMs  atomic.Int64

	groups  sync.Mutex // guards offsets while topics stop, which they do in parallel
	offsets []group.Position

	mu       sync.Mutex // guards the fields below
	steps    int        // until the crash; negative for never
	salvaged storetest.Crashable

	owner    *partition.Owner
	rewinder *Rewinder
	stops    failover.Stops
}

func newWorld(t *testing.T, topics int) *world {
	memory, err := meta.NewMemory()
	must(t, err)
	w := &world{t: t, link: kafka.NewTopicID(), memory: memory, disk: storetest.NewMemory(), steps: -1}
	w.nowMs.Store(1_800_000_000_000)
	w.put(meta.PutLink(&meta.Link{ID: w.link, Name: "dr", Configs: map[string]string{settings.KeyWindow: "60000"}}))
	for n := range topics {
		w.addMirror(kafka.TopicID{0: 1, 15: byte(n)}, fmt.Sprintf("t%02d", n))
	}
	w.start()
	t.Cleanup(func() { _ = w.owner.Close() })
	return w
}

func (w *world) addMirror(id kafka.TopicID, name string) {
	w.put(meta.PutTopic(&meta.Topic{ID: id, Name: name, Partitions: 1}),
		meta.PutPartitions(&meta.Partitions{Topic: id, List: []meta.Partition{{Role: meta.RoleMirror}}}),
		meta.PutMirror(&meta.Mirror{Topic: id, Link: w.link, SourceTopic: name, State: mirror.Active.String()}))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (w *world) put(changes ...meta.Change) {
	must(w.t, w.memory.Update(w.t.Context(), func(*meta.Image) ([]meta.Change, error) { return changes, nil }))
}

func (w *world) now() time.Time { return time.UnixMilli(w.nowMs.Load()) }

// step counts a write. It fails from the crash on.
func (w *world) step() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.steps != 0 {
		w.steps--
		return nil
	}
	if w.salvaged == nil {
		w.salvaged = w.disk.AfterCrash(uint64(w.nowMs.Load()))
	}
	return errCrashed
}

// crashAfter runs do, which gets so many writes. It reports whether the broker has crashed, and then starts it again.
func (w *world) crashAfter(steps int, do func()) bool {
	w.mu.Lock()
	w.steps = steps
	w.mu.Unlock()
	do()
	w.mu.Lock()
	crashed := w.salvaged != nil
	w.mu.Unlock()
	if crashed {
		_ = w.owner.Close() // it cannot write any more
	}
	w.mu.Lock()
	w.steps = -1
	if crashed {
		w.disk, w.salvaged = w.salvaged, nil
	}
	w.mu.Unlock()
	if crashed {
		w.start()
	}
	return crashed
}

func (w *world) start() {
	w.disk.Hook(func(storetest.Op) error { return w.step() })
	w.owner = partition.NewOwner(partition.Config{Workers: 1, Now: w.now, SyncDelay: time.Microsecond,
		SourceRetains: func(kafka.TopicID) bool { return true },
		Kept:          func(id kafka.PartitionID) (partition.Kept, bool) { return window.Kept(w.Image(), id, w.now) }}, w.disk, w)
	for id := range w.Image().Topics {
		must(w.t, w.open(w.t.Context(), id))
	}
	b := &local.Broker{Metadata: w, Partitions: local.Owned{Owner: w.owner}, Groups: w, OpenTopic: w.open, Now: w.now, NewID: kafka.NewTopicID,
		Logger: slog.New(slog.DiscardHandler), Events: event.Log(slog.New(slog.DiscardHandler)), InOrder: true}
	w.rewinder = &Rewinder{Note: w.Note, Wake: func() {}, Keeper: &window.Keeper{Broker: b, Link: w.link, Reachable: func() bool { return true },
		CaughtUp: func(*meta.Topic, int32) time.Time { return w.now() }}}
	w.stops = failover.Stops{Broker: b, Link: w, ID: w.link, Rewind: w.rewinder.Finish}
}

func (w *world) open(_ context.Context, id kafka.TopicID) error {
	img := w.Image()
	cfg := partition.TopicConfig{Log: commitlog.Config{SegmentBytes: 200, IndexInterval: 4096, SegmentAge: time.Hour}}
	cfg.Retain.Compact = img.Mirrors[id] != nil
	return w.owner.Open(img.Topics[id], img.Partitions[id], cfg)
}

func (w *world) Image() *meta.Image { return w.memory.Image() }

func (*world) RequireUpgraded(context.Context) error { return nil }

func (w *world) Watch(ctx context.Context, fn func(old, new *meta.Image)) { w.memory.Watch(ctx, fn) }

func (w *world) Update(ctx context.Context, decide func(*meta.Image) ([]meta.Change, error)) error {
	if err := w.step(); err != nil {
		return err
	}
	return w.memory.Update(ctx, decide)
}

func (w *world) UpdatePartitions(ctx context.Context, ids []kafka.TopicID, decide func(*meta.Partitions) (*meta.Partitions, error)) error {
	if err := w.step(); err != nil {
		return err
	}
	return w.memory.UpdatePartitions(ctx, ids, decide)
}

// The world is also the coordinator of groups, and the link.

func (w *world) Positions(topics []string) []group.Position {
	w.groups.Lock()
	defer w.groups.Unlock()
	return slices.DeleteFunc(slices.Clone(w.offsets), func(p group.Position) bool { return !slices.Contains(topics, p.TopicPartition.Topic) })
}

func (w *world) SetPositions(_ context.Context, topics []string, positions []group.Position) error {
	if err := w.step(); err != nil {
		return err
	}
	w.groups.Lock()
	defer w.groups.Unlock()
	w.offsets = append(slices.DeleteFunc(w.offsets, func(p group.Position) bool { return slices.Contains(topics, p.TopicPartition.Topic) }), positions...)
	return nil
}

func (w *world) Clamp(_ context.Context, topic string, ends []kafka.Offset) (int, error) {
	w.groups.Lock()
	defer w.groups.Unlock()
	for i, p := range w.offsets {
		if p.TopicPartition.Topic == topic {
			w.offsets[i].Offset = min(p.Offset, ends[0])
		}
	}
	return 0, nil
}

func (w *world) CommitSynced(context.Context, string, []group.Synced, func(kafka.TopicPartition) bool) (int, error) {
	return 0, errors.ErrUnsupported
}
func (w *world) Renew(string, []group.Synced)                             {}
func (w *world) Undecided(string) []string                                { return nil }
func (w *world) Committed(string) map[string][]group.Synced               { return nil }
func (w *world) Note(kafka.TopicID, []mirror.Problem)                     {}
func (w *world) WarnOfDeletions(context.Context, []stored.Mirror) error   { return nil }
func (w *world) Report([]stored.Mirror, map[kafka.TopicID]*meta.LastStop) {}
func (w *world) Halt(context.Context, []stored.Mirror) (map[kafka.TopicID]*meta.LastStop, error) {
	return nil, nil
}

func (w *world) mirrors() []stored.Mirror { return stored.Mirrors(w.Image(), w.link) }

func (w *world) part(topic string) *partition.Partition {
	return w.owner.Get(kafka.PartitionID{Topic: w.Image().TopicIDs[topic]})
}

// mirror appends one batch for each value, all with the same key.
func (w *world) mirror(topic string, values ...string) {
	for _, value := range values {
		w.write(topic, 0, []byte("key"), []byte(value))
	}
}

func (w *world) values(topic string) (list []string) {
	w.t.Helper()
	must(w.t, partition.Replay(w.t.Context(), w.part(topic), func(b batch.Batch) error {
		for r, err := range b.Records(1 << 20) {
			list = append(list, string(r.Value))
			if err != nil {
				return err
			}
		}
		return nil
	}))
	return list
}

// pass lets time go by, with a checkpoint, retention and compaction at its end.
func (w *world) pass(d time.Duration) {
	w.nowMs.Add(d.Milliseconds())
	must(w.t, w.rewinder.Round(w.t.Context()))
	w.owner.ApplyRetention(w.now(), nil)
	for _, m := range slices.DeleteFunc(w.mirrors(), func(m stored.Mirror) bool { return m.State == mirror.Stopped }) {
		_, err := w.part(m.Topic.Name).Compact(w.t.Context(), w.now(), partition.Compaction{KeyBytes: 1 << 12})
		must(w.t, err)
	}
}

// finish does what a link does for STOPPING topics.
func (w *world) finish() {
	for range 3 {
		if stopping := slices.DeleteFunc(w.mirrors(), func(m stored.Mirror) bool { return m.State != mirror.Stopping }); len(stopping) > 0 {
			w.stops.Finish(w.t.Context(), stopping)
		}
	}
}

// failOver gives the command for all topics.
func (w *world) failOver(rq Request) error {
	p, err := w.rewinder.Plan(w.t.Context(), w.mirrors(), rq)
	if err == nil {
		err = w.rewinder.Check(w.t.Context(), p)
	}
	if err == nil {
		err = w.rewinder.Store(w.t.Context(), p)
	}
	w.finish()
	return err
}

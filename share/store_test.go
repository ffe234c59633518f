package share

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/share/ranges"
)

// memoryLog loses in a crash what nobody has waited for.
type memoryLog struct {
	coordinator.Log
	batches []batch.Batch
	synced  kafka.Offset
}

func (l *memoryLog) Append(_ context.Context, b batch.Batch, _ coordinator.Confirm) (kafka.Offset, error) {
	b.SetBaseOffset(l.End())
	l.batches = append(l.batches, b)
	return l.End(), nil
}

func (l *memoryLog) WaitSynced(_ context.Context, next kafka.Offset) error {
	l.synced = max(l.synced, next)
	return nil
}

func (l *memoryLog) End() kafka.Offset {
	if len(l.batches) == 0 {
		return 0
	}
	return l.batches[len(l.batches)-1].NextOffset()
}

func (l *memoryLog) Err() error                        { return nil }
func (l *memoryLog) Bounds() (start, end kafka.Offset) { return 0, l.End() }

func (l *memoryLog) Batches(from kafka.Offset) (batch.Batches, error) {
	return batch.Batches(l.batches[slices.IndexFunc(l.batches, func(b batch.Batch) bool { return b.NextOffset() > from })]), nil
}

var jobsID = kafka.TopicID{1}

type world struct {
	*testing.T
	*Store
	log      memoryLog
	img      *meta.Image
	refusal  error
	sequence int64
}

func newWorld(t *testing.T) *world {
	state := kafka.TopicID{2}
	w := &world{T: t, img: &meta.Image{
		Topics:     map[kafka.TopicID]*meta.Topic{jobsID: {ID: jobsID, Name: "jobs", Partitions: 2}, state: {}},
		TopicIDs:   map[string]kafka.TopicID{"jobs": jobsID, kafka.ShareStateTopic: state},
		Partitions: map[kafka.TopicID]*meta.Partitions{jobsID: {List: make([]meta.Partition, 2)}},
	}}
	w.crash()
	return w
}

func (w *world) crash() {
	w.log.batches = slices.DeleteFunc(w.log.batches, func(b batch.Batch) bool { return b.NextOffset() > w.log.synced })
	w.Store = NewStore(StoreEnv{Image: func() *meta.Image { return w.img }, Partitions: func() int32 { return 1 },
		Open:   func(context.Context, int32) (coordinator.Log, error) { return &w.log, nil },
		Refuse: func(kafka.TopicPartition) error { return w.refusal }, Logger: slog.New(slog.DiscardHandler)})
	w.Cleanup(w.Store.Close)
	w.ok(w.Load(w.Context()))
}

func (w *world) ok(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) entry() *meta.Partition { return &w.img.Partitions[jobsID].List[0] }

// lead opens a partition as its leader.
func (w *world) lead(partition int32, epochs ...kafka.EpochStart) ranges.Record {
	w.Helper()
	w.sequence++
	found, err := w.open(w.Context(), update{ranges.Record{Key: ranges.Key{Group: "g", Topic: jobsID, Partition: partition}, LeaderEpoch: w.entry().Epoch},
		w.sequence, true, epochs})
	w.ok(err)
	return *found.Record
}

func (w *world) next(r ranges.Record, s ranges.Snapshot) update {
	w.sequence++
	r.Snapshot = s
	return update{Record: r, Sequence: w.sequence}
}

func (w *world) saves(u update, want kafka.ErrorCode) {
	w.Helper()
	if results, _ := w.save(w.Context(), []update{u}); results[0].Code != want {
		w.Fatalf("saving %+v: %+v, want %v", u, results[0], want)
	}
}

// has checks partition 0 after a crash.
func (w *world) has(want ranges.Snapshot) {
	w.Helper()
	w.crash()
	if list, err := w.Of("g"); err != nil || len(list) != 2 || !list[0].Equal(want) {
		w.Fatalf("the store has %+v, %v, want %+v", list, err, want)
	}
}

func done(start, first, last kafka.Offset) ranges.Snapshot {
	return ranges.Snapshot{Start: start, Ranges: []ranges.Range{{First: first, Last: last, State: ranges.Acknowledged, Deliveries: 1}}}
}

func TestOldLeadersAndLateWritesAreFenced(t *testing.T) {
	w := newWorld(t)
	old := w.lead(0)
	late := w.next(old, done(0, 1, 2))
	w.saves(w.next(old, done(0, 1, 9)), kafka.None)
	w.saves(late, kafka.FencedLeaderEpoch)
	w.entry().Epoch++
	w.lead(0)
	w.crash()
	w.saves(w.next(old, done(0, 1, 20)), kafka.FencedLeaderEpoch)
	w.has(done(0, 1, 9))

	w.entry().Epoch = 0 // the metadata is from an older backup
	w.saves(w.next(w.lead(0), done(0, 1, 30)), kafka.None)
	w.refusal = kafka.CoordinatorLoadInProgress
	w.saves(w.next(w.lead(0), done(0, 1, 40)), kafka.CoordinatorNotAvailable)
	w.has(done(0, 1, 30))
}

func TestEveryChangeFencesTheLeader(t *testing.T) {
	jobs := kafka.TopicPartition{Topic: "jobs"}
	for name, c := range map[string]struct {
		change func(w *world) error
		want   ranges.Snapshot
	}{
		"put": {func(w *world) error {
			_, err := w.Put(w.Context(), "g", []Position{{jobs, done(1, 3, 4)}}, nil)
			return err
		}, done(1, 3, 4)},
		"clamp":       {func(w *world) error { _, err := w.Clamp(w.Context(), "jobs", []kafka.Offset{8}); return err }, done(5, 7, 7)},
		"clamp above": {func(w *world) error { _, err := w.Clamp(w.Context(), "jobs", []kafka.Offset{50}); return err }, done(5, 7, 9)},
		"delete and create": {func(w *world) error {
			err := w.Delete(w.Context(), "g", nil)
			w.crash()
			w.lead(0)
			return err
		}, ranges.Snapshot{Start: kafka.NoOffset}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			leader := w.lead(0)
			w.saves(w.next(leader, done(5, 7, 9)), kafka.None)
			w.ok(c.change(w))
			w.has(c.want)
			w.saves(w.next(leader, done(90, 92, 99)), kafka.FencedStateEpoch)
		})
	}
}

func TestPutWritesOnlyWhatIsLiveAndNew(t *testing.T) {
	w := newWorld(t)
	list := []Position{{kafka.TopicPartition{Topic: "jobs"}, done(1, 3, 4)}, {kafka.TopicPartition{Topic: "jobs", Partition: 1}, done(1, 3, 4)},
		{kafka.TopicPartition{Topic: "gone"}, done(1, 3, 4)}}
	live := func(tp kafka.TopicPartition) bool { return tp.Partition == 0 }
	first, err1 := w.Put(t.Context(), "g", list, live)
	end := w.log.End()
	second, err2 := w.Put(t.Context(), "g", list, live)
	w.ok(errors.Join(err1, err2))
	if first != 1 || second != 0 || w.log.End() != end || w.lead(1).Snapshot.Start != kafka.NoOffset {
		t.Errorf("wrote %d and %d: %+v", first, second, w.OnTopics(nil))
	}
	w.has(done(1, 3, 4))
}

// The write of the leader can arrive after the truncation, and after the clamp that follows it.
func TestTruncationCutsTheStateWithoutAClamp(t *testing.T) {
	w := newWorld(t)
	leader := w.lead(0)
	w.entry().Truncations, w.entry().Cuts = 1, []meta.Cut{{Offset: 8}}
	w.saves(w.next(leader, done(5, 7, 99)), kafka.None)
	w.has(done(5, 7, 7))
	leader.Truncations = 1
	w.saves(w.next(leader, done(5, 7, 20)), kafka.None)
	w.has(done(5, 7, 20))
}

func TestStateOfADeletedTopicStaysWhileItCanBeUndeleted(t *testing.T) {
	w := newWorld(t)
	w.saves(w.next(w.lead(0), done(5, 7, 9)), kafka.None)
	topic := w.img.Topics[jobsID]
	delete(w.img.Topics, jobsID)
	w.img.Deletions = map[kafka.TopicID]*meta.Deletion{jobsID: {Kept: &meta.KeptTopic{}}}
	missing := w.sweep(t.Context(), w.sweep(t.Context(), nil))
	if all := w.OnTopics(nil); len(all) > 0 {
		t.Errorf("a deleted topic is listed: %+v", all)
	}
	w.img.Deletions = nil
	missing = w.sweep(t.Context(), missing)
	w.img.Topics[jobsID] = topic
	w.has(done(5, 7, 9))
	delete(w.img.Topics, jobsID)
	w.sweep(t.Context(), missing)
	w.crash()
	if left := w.table.All(); len(left) > 0 {
		t.Errorf("%+v is left", left[0].records)
	}
}

// After a recovery, producers can fill the lost offsets before a member fetches.
func TestRecordsOfALaterEpochAreNotFinished(t *testing.T) {
	w := newWorld(t)
	w.saves(w.next(w.lead(0), done(5, 7, 99)), kafka.None)
	w.entry().Epoch = 1
	w.lead(0, kafka.EpochStart{Epoch: 0, Start: 0}, kafka.EpochStart{Epoch: 1, Start: 100})
	w.has(done(5, 7, 99))
	w.entry().Epoch = 9
	w.lead(0, kafka.EpochStart{Epoch: 9, Start: 300}, kafka.EpochStart{Epoch: 0, Start: 0}, kafka.EpochStart{Epoch: 9, Start: 20})
	w.has(done(5, 7, 19))

	_, err := w.Put(t.Context(), "g", []Position{{kafka.TopicPartition{Topic: "jobs"}, done(400, 402, 403)}}, nil)
	w.ok(err)
	w.entry().Epoch = 10
	w.lead(0, kafka.EpochStart{Epoch: 10, Start: 300})
	w.has(done(400, 402, 403))
}

package progress

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/mirroring/rpo"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// In a cluster, partitions come and go while the link runs.

// followed records which revision of the metadata the last Assign has used.
type followed struct {
	away   map[kafka.TopicID][]bool // which mirror partitions were not open here at the last Assign, which alone uses it
	leaves chan struct{}            // room for one: left has entries

	mu       sync.Mutex // guards the fields below
	revision int64
	next     chan struct{} // closed at the next Assign; nil if nobody waits
	left     []rpo.Entry   // of partitions that have moved away
}

// noteMoves treats a partition that has come from another broker like one after a restart.
func (f *Partitions) noteMoves(img *meta.Image, mirrors []stored.Mirror) {
	if f.broker.Cluster == nil {
		return
	}
	away := make(map[kafka.TopicID][]bool, len(f.followed.away))
	for _, m := range mirrors {
		if !m.State.Live() {
			continue
		}
		was, is := f.followed.away[m.Topic.ID], make([]bool, m.Topic.Partitions)
		for p := range m.Topic.Partitions {
			is[p] = f.broker.Partitions.Mirror(kafka.PartitionID{Topic: m.Topic.ID, Partition: p}) == nil
			if !is[p] && int(p) < len(was) && was[p] {
				f.ends.remove(kafka.TopicPartition{Topic: m.Topic.Name, Partition: p}) // its log may have been truncated meanwhile
				f.recallPartition(img, m, p)
			}
		}
		away[m.Topic.ID] = is
	}
	f.followed.away = away
}

func (w *followed) isAway(id kafka.PartitionID) bool {
	away := w.away[id.Topic]
	return int(id.Partition) < len(away) && away[id.Partition]
}

func (w *followed) reach(revision int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.revision = revision
	if w.next != nil {
		close(w.next)
		w.next = nil
	}
}

// before returns a channel to wait on, or nil if the revision was reached.
func (w *followed) before(revision int64) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.revision >= revision {
		return nil
	}
	if w.next == nil {
		w.next = make(chan struct{})
	}
	return w.next
}

// awaitAssigned returns when Assign has run with the metadata of a revision.
func (f *Partitions) awaitAssigned(ctx context.Context, revision int64) error {
	if f.broker.Cluster == nil {
		return nil // the goroutine that calls Assign also stops mirror topics
	}
	for next := f.followed.before(revision); next != nil; next = f.followed.before(revision) {
		f.link.Wake()
		select {
		case <-next:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// sharedEntries are entries of one broker's RPO file.
type sharedEntries struct {
	NowMs   int64 // by the clock of that broker
	Entries []rpo.Entry
}

const (
	sharedAtOnce = 10_000 // entries in one call
	shareMax     = 2 * time.Second
)

var entriesCall = leaders.Call[*Partitions, sharedEntries, leaders.None]{Name: "fetching.journal",
	Here: func(_ context.Context, f *Partitions, in sharedEntries) (leaders.None, error) {
		if f.rpoFile == nil {
			return leaders.None{}, nil
		}
		return leaders.None{}, f.adopt(in.byClock(f.broker.Now()))
	}}

// byClock corrects the entries and returns them. A clock that is ahead of this one must not make a partition look newer than it is.
func (s sharedEntries) byClock(now time.Time) []rpo.Entry {
	ahead := max(s.NowMs-now.UnixMilli(), 0)
	for i := range s.Entries {
		for _, ms := range []*int64{&s.Entries[i].At, &s.Entries[i].CaughtUp, &s.Entries[i].Behind} {
			*ms = max(*ms-ahead, 0)
		}
	}
	return s.Entries
}

// adopt stores and applies the entries of other brokers.
func (f *Partitions) adopt(list []rpo.Entry) error {
	err := f.rpoFile.Append(list)
	f.recallLate(list)
	return err
}

// recallLate applies entries that arrive after their partition has moved here, unless this broker has newer values.
func (f *Partitions) recallLate(list []rpo.Entry) {
	img := f.broker.Metadata.Image()
	for _, e := range list {
		if topic, part := img.Topics[e.Partition.Topic], f.broker.Partitions.Mirror(e.Partition); topic != nil && part != nil {
			f.recallEnds(leaders.Led{ID: e.Partition, MirrorPartition: part}, topic.Name)
		}
	}
}

// passOn keeps what the fetchers knew of partitions that have left. saveLoop sends it to their new leaders.
func (f *Partitions) passOn(img *meta.Image, pool Pool, before map[kafka.TopicPartition]assignment) {
	if f.broker.Cluster == nil || f.rpoFile == nil {
		return
	}
	for tp, a := range before {
		id := kafka.PartitionID{Topic: img.TopicIDs[tp.Topic], Partition: tp.Partition}
		if !f.followed.isAway(id) {
			continue
		}
		if e, is := f.entryOf(pool, id, tp, a); is {
			f.followed.mu.Lock()
			f.followed.left = append(f.followed.left, e)
			f.followed.mu.Unlock()
			wakeup.Send(f.followed.leaves)
		}
	}
}

func (w *followed) takeLeft() (list []rpo.Entry) {
	w.mu.Lock()
	defer w.mu.Unlock()
	list, w.left = w.left, nil
	return list
}

// shareEntries sends entries to the other brokers. So the next leader of a partition knows its RPO, even if this broker and the source are gone.
func (f *Partitions) shareEntries(ctx context.Context, list []rpo.Entry) error {
	ctx, cancel := context.WithTimeout(ctx, shareMax)
	defer cancel()
	for some := range slices.Chunk(list, sharedAtOnce) {
		if _, err := entriesCall.Others(ctx, f, sharedEntries{f.broker.Now().UnixMilli(), some}); err != nil {
			return err
		}
	}
	return nil
}

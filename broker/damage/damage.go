// Package damage turns the damaged objects of a bucket into partitions and offsets, and repairs what the store cannot repair itself.
// Package broker starts it. It covers only the partitions of this broker.
package damage

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// lookEvery is how often the damages of the store are compared with the report.
	lookEvery = time.Second
	// sourceFresh is how recently a mirror partition must have been caught up to be copied again. Without its source, a partition with
	// a gap is better than one that is offline.
	sourceFresh = 30 * time.Second
	// troublesMost is how many objects Troubles names.
	troublesMost = 3
)

// Env has the parts of the broker that a Watcher uses.
type Env struct {
	Store      *object.Store
	Partitions *partition.Owner
	// CaughtUp returns when a mirror partition last had all records of its source, and zero for other partitions.
	CaughtUp func(kafka.PartitionID) time.Time
	// Reopen calls do, which replaces the partition, while no coordinator uses it.
	Reopen func(id kafka.PartitionID, do func())
	Logger *slog.Logger
}

// Watcher follows the damages of a store.
type Watcher struct {
	env    Env
	report atomic.Pointer[[]api.DamagedObject]

	mu   sync.Mutex // held while the report is made or a partition is changed
	gaps map[lostBytes][]commitlog.Gap
	said map[string]string // the last log line about each object
}

// lostBytes are bytes of a segment. Their offsets are looked up once.
type lostBytes struct {
	dir  kafka.PartitionID
	name string
	layout.Span
}

// New returns a Watcher that does nothing before Run.
func New(env Env) *Watcher { return &Watcher{env: env} }

// Run keeps the report current until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	for range backoff.Ticks(ctx, lookEvery) {
		w.look()
	}
}

// Report lists the objects that have lost records, by key. It does not wait. The caller must not change the result.
func (w *Watcher) Report() []api.DamagedObject {
	if list := w.report.Load(); list != nil {
		return *list
	}
	return nil
}

// Scrub returns the state of the scrub, and a report that has all its findings if it has ended.
func (w *Watcher) Scrub(start bool) (api.BrokerScrub, []api.DamagedObject) {
	if start {
		w.env.Store.StartScrub()
	}
	now := w.env.Store.Scrubbed()
	state := api.BrokerScrub{State: api.ScrubDone, Requested: now.Requested, Bytes: now.Bytes, CheckedBytes: now.Checked,
		WithoutChecksums: now.Unguarded, Repaired: w.env.Store.Stats().Repaired}
	switch {
	case now.Running:
		state.State = api.ScrubRunning
		return state, w.Report()
	case now.Begun.IsZero():
		state.State = api.ScrubNone
	case now.Err != nil:
		state.State, state.Error = api.ScrubFailed, now.Err.Error()
	}
	w.look()
	return state, w.Report()
}

// Troubles describes the first damaged objects.
func (w *Watcher) Troubles() (list []string) {
	report := w.Report()
	for _, o := range report[:min(len(report), troublesMost)] {
		list = append(list, fmt.Sprintf("object %s is %s, with %s", o.Key, o.Problem, describe(o.Lost, troublesMost)))
	}
	if len(list) > 0 {
		list = append(list, fmt.Sprintf("damaged objects: %d. Run 'hawser scrub show'", len(report)))
	}
	return list
}

func describe(lost []api.LostRecords, most int) string {
	var parts []string
	for _, l := range lost[:min(len(lost), most)] {
		last := "the end"
		if l.Last != nil {
			last = fmt.Sprint(*l.Last)
		}
		parts = append(parts, fmt.Sprintf("offsets %d to %s of %s-%d", l.First, last, l.TopicName, l.PartitionID))
	}
	if len(lost) > most {
		parts = append(parts, fmt.Sprintf("%d more ranges", len(lost)-most))
	}
	return strings.Join(parts, ", ")
}

// look makes a new report, logs what is new, and starts the repairs.
func (w *Watcher) look() {
	w.mu.Lock()
	defer w.mu.Unlock()
	damages := w.env.Store.Damages()
	byDir := map[kafka.PartitionID]*partition.Partition{}
	if len(damages) > 0 {
		for _, id := range w.env.Partitions.Opened() {
			// The finished copy of a mirror partition has its directory too.
			if p := w.env.Partitions.Get(id); p != nil {
				if entry := p.Entry(); byDir[entry.LogID(id)] == nil || !entry.Home.IsZero() {
					byDir[entry.LogID(id)] = p
				}
			}
		}
	}
	var report []api.DamagedObject
	gaps, said := map[lostBytes][]commitlog.Gap{}, map[string]string{}
	for _, d := range damages {
		found := api.DamagedObject{Key: d.Key, Problem: d.Problem}
		for _, f := range d.Files {
			if p := byDir[f.Dir]; p != nil {
				found.Lost = append(found.Lost, w.handle(p, d, f, gaps)...)
			}
		}
		if len(found.Lost) == 0 {
			continue
		}
		slices.SortFunc(found.Lost, func(a, b api.LostRecords) int {
			return cmp.Or(cmp.Compare(a.TopicName, b.TopicName), cmp.Compare(a.PartitionID, b.PartitionID), cmp.Compare(a.First, b.First))
		})
		found.Lost = slices.CompactFunc(found.Lost, sameStart)
		said[d.Key] = describe(found.Lost, 100)
		if said[d.Key] != w.said[d.Key] {
			w.env.Logger.Error("an object in the bucket is damaged, and consumers cannot read its records. Restore it, or run 'hawser scrub skip'",
				"object", d.Key, "it_is", d.Problem, "records", said[d.Key])
		}
		report = append(report, found)
	}
	w.gaps, w.said = gaps, said
	w.report.Store(&report)
}

// sameStart reports whether two ranges are the same one. Neighboring losses share a range.
func sameStart(a, b api.LostRecords) bool {
	return a.TopicName == b.TopicName && a.PartitionID == b.PartitionID && a.First == b.First
}

// handle repairs a damaged file if that loses nothing, and returns the lost records.
func (w *Watcher) handle(p *partition.Partition, d object.Damage, f layout.DamagedFile, seen map[lostBytes][]commitlog.Gap) []api.LostRecords {
	var known bool
	w.env.Store.View(func(t *layout.Tree) {
		n := t.Lookup(f.Dir, f.Name) // the file may have been replaced or removed since
		known = n != nil && slices.ContainsFunc(n.Extents, func(e layout.Extent) bool { return t.Object(e.Object).Key == d.Key })
	})
	if !known {
		return nil
	}
	dir := w.env.Store.Existing(f.Dir)
	if commitlog.IsIndex(f.Name) || partition.IsSnapshot(f.Name) {
		_ = dir.Remove(f.Name) // it is built again from the records. After an error, the next look tries again
	}
	if !commitlog.IsSegment(f.Name) {
		return nil
	}
	var gaps []commitlog.Gap
	for _, span := range f.Lost {
		at := lostBytes{f.Dir, f.Name, span}
		found, err := w.gaps[at], error(nil)
		if found == nil || found[len(found)-1].To == kafka.NoOffset { // the log may have grown
			found, err = commitlog.Gaps(dir, f.Name, store.Range(span))
		}
		if err != nil {
			w.env.Logger.Warn("cannot find out yet which records of a damaged object are lost", "object", d.Key, "error", err)
		}
		if len(found) > 0 {
			seen[at], gaps = found, append(gaps, found...)
		}
	}
	lost := recordsOf(p, gaps)
	if len(lost) > 0 && time.Since(w.env.CaughtUp(p.ID())) < sourceFresh {
		p.Condemn(fmt.Errorf("object %s is %s. The partition is copied from the source again", d.Key, d.Problem))
	}
	return lost
}

// recordsOf returns the parts of gaps that are not below the log start.
func recordsOf(p *partition.Partition, gaps []commitlog.Gap) (lost []api.LostRecords) {
	start, end := p.Held()
	for _, g := range gaps {
		one := api.LostRecords{TopicName: p.Name().Topic, PartitionID: p.Name().Partition, First: int64(max(g.From, start))}
		if g.To == kafka.NoOffset {
			g.To = end
		}
		if last := int64(g.To - 1); g.To != kafka.NoOffset {
			one.Last = &last
			if last < one.First {
				continue
			}
		}
		lost = append(lost, one)
	}
	return lost
}

// Skip gives up the lost records of a partition, and returns them. It first checks that they are still lost.
func (w *Watcher) Skip(ctx context.Context, id kafka.PartitionID, validateOnly bool) (lost []api.LostRecords, err error) {
	p := w.env.Partitions.Get(id)
	if p == nil {
		return nil, kafka.Errorf(kafka.NotLeaderForPartition, "Partition %d is moving to another broker.", id.Partition)
	}
	w.env.Store.Repair(ctx)
	w.look()
	for _, o := range w.Report() {
		for _, l := range o.Lost {
			if l.TopicName == p.Name().Topic && l.PartitionID == id.Partition && !slices.ContainsFunc(lost, func(k api.LostRecords) bool { return sameStart(k, l) }) {
				lost = append(lost, l)
			}
		}
	}
	slices.SortFunc(lost, func(a, b api.LostRecords) int { return cmp.Compare(a.First, b.First) })
	if validateOnly || len(lost) == 0 {
		return lost, nil
	}
	defer w.look()
	w.mu.Lock()
	defer w.mu.Unlock()
	var gaps []commitlog.Gap
	w.env.Reopen(id, func() { gaps, err = w.env.Partitions.SkipLost(ctx, id) })
	lost = nil
	for _, g := range gaps {
		last := int64(g.To - 1)
		lost = append(lost, api.LostRecords{TopicName: p.Name().Topic, PartitionID: id.Partition, First: int64(g.From), Last: &last})
	}
	return lost, err
}

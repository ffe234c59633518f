// Package stranded finds records that a source has beyond the offset where mirroring stopped. They were not mirrored in time, or a producer still
// writes there. No consumer of this cluster reads them, unless they are replayed.
package stranded

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

const (
	// lookEvery is the time between two looks at the source, and lookMax limits one.
	lookEvery = 5 * time.Second
	lookMax   = 30 * time.Second
	// pagesMax is how many responses of one partition a look reads. Only markers, aborted and pushed records make it read more than one.
	pagesMax = 16
	// firstLooks is how often a source that is back gets asked before a count is given up as unknown. Its partitions need time for their leaders.
	firstLooks = 3
)

// errRecreated makes a count unknown. The old one would advise a repair for records that are gone.
var errRecreated = errors.New("the source topic was deleted and created again")

// Source is what this package uses of source.Cluster. It only reads.
type Source interface {
	Topics(ctx context.Context, names []string) ([]source.Topic, error)
	Ends(ctx context.Context, list []kafka.TopicPartition) []source.End
	TopicConfigs(ctx context.Context, names []string) (map[string]source.TopicConfigs, error)
	Partition(ctx context.Context, tp kafka.TopicPartition, id kafka.TopicID, refresh bool) (source.Partition, error)
}

// Search is the search for the first stranded record of one partition.
type Search struct {
	Next  kafka.Offset // there is none below
	Found bool         // there is one at Next
	// Pushed is how many offsets after it a canceled failback has used, at least.
	Pushed kafka.Offset

	unpushed bool // see stored.NoPushAfterStop
	// torn says that Next is the commit of a transaction whose records are before the stop, where a failover has aborted them.
	torn bool
	// overtaken says that the source has deleted offsets before the search has read them.
	overtaken bool
	// written is Next plus 1 once that record is known not to have returned from a target.
	written kafka.Offset
}

// Count returns how many records are stranded at most, if the source has this end.
func (s *Search) Count(end kafka.Offset) int64 {
	if !s.Found {
		return 0
	}
	return int64(max(end-s.Next-s.Pushed, 0))
}

// NewSearch begins where mirroring stopped. ok is false if the partition still follows its source.
func NewSearch(img *meta.Image, id kafka.PartitionID) (_ Search, ok bool) {
	states := img.Partitions[id.Topic]
	if states == nil || int(id.Partition) >= len(states.List) {
		return Search{}, false
	}
	if entry := states.List[id.Partition]; entry.Role == meta.RoleOpen && entry.Stop != nil {
		rec := img.Mirrors[id.Topic]
		if rec == nil {
			return Search{Next: entry.Stop.Offset}, true
		}
		if from, isReplaced := stored.ReplacedFrom(img, rec, id.Partition); isReplaced {
			return Search{Next: from}, true
		}
		if from, lacksFreed := stored.UnfetchedFrom(rec, id.Partition); lacksFreed {
			return Search{Next: from, unpushed: true}, true
		}
		return Search{Next: entry.Stop.Offset, unpushed: stored.NoPushAfterStop(img, rec, id.Partition)}, true
	}
	return Search{}, false
}

// SkipReplayed continues the search after the records that were replayed.
func (s *Search) SkipReplayed(img *meta.Image, rec *meta.Mirror, partition int32) {
	start, ok := NewSearch(img, kafka.PartitionID{Topic: rec.Topic, Partition: partition})
	if !ok || len(img.Replays) == 0 {
		return
	}
	if w := rec.Rewind; w != nil && (!w.Consistent || w.AsOfMs != 0) && int(partition) < len(w.Parts) {
		start.Next = max(start.Next, w.Parts[partition].End) // a replay leaves out what a recovery has removed
	}
	id := (&meta.Replay{Topic: rec.Topic, Partition: partition, Origin: stored.WithPresentSource(img, rec).SourceTopicID, From: start.Next}).ID()
	if replay := img.Replays[id]; replay != nil && replay.Done.Next > s.Next {
		*s = Search{Next: replay.Done.Next, unpushed: s.unpushed}
	}
}

// Continue reads on, up to the source's last stable offset. Records that a failback has pushed do not count.
func (s *Search) Continue(ctx context.Context, src Source, rec *meta.Mirror, partition int32) error {
	remote, err := src.Partition(ctx, kafka.TopicPartition{Topic: rec.SourceTopic, Partition: partition}, rec.SourceTopicID, true)
	if err != nil {
		return err
	}
	defer remote.Close()
	bounds, err := remote.Bounds()
	if err != nil {
		return err
	}
	s.overtaken = s.overtaken || bounds.Start > s.Next
	s.Next = max(s.Next, bounds.Start)
	for pages := 0; s.Next < bounds.Stable && !s.Found; pages++ {
		if pages == pagesMax {
			return errors.New("the source has many offsets after the stop, and not all were read")
		}
		read, aborted, err := remote.Fetch(s.Next, kafka.ReadCommitted)
		if err != nil {
			return err
		}
		page, err := compare.Committed(read, aborted, s.Next)
		if err != nil {
			return err
		}
		from := s.Next
		s.take(page)
		if rec.Move != nil && !rec.Promoted {
			s.findTorn(read, from)
		}
	}
	if !s.Found || s.unpushed {
		return nil
	}
	from, err := PushedFrom(remote, s.Next, bounds.Stable)
	if err != nil {
		s.Found = false // so that the next call tries again
		return err
	}
	s.Pushed = bounds.Stable - from
	return nil
}

// PushedFrom returns where the markers and records of a push begin with which a range of a partition ends, or to. They can be too many to read.
func PushedFrom(remote source.Partition, from, to kafka.Offset) (kafka.Offset, error) {
	for at := to - 1; from < to; at = from + (to-from)/2 {
		read, _, err := remote.Fetch(at, kafka.ReadUncommitted)
		if err != nil {
			return 0, err
		}
		next := at
		for b, err := range read.All() {
			if err != nil || next >= to {
				break // a response can end within a batch
			}
			next = max(next, b.NextOffset())
			if !pushplan.Pushed(b) {
				from = max(from, min(next, to))
			}
		}
		switch {
		case next == at:
			return 0, kafka.Errorf(kafka.OffsetNotAvailable, "the other cluster has sent no records for offset %d", at)
		case from <= at:
			to = at
		case next >= to:
			return from, nil
		}
	}
	return to, nil
}

func (s *Search) take(page compare.Page) {
	for _, b := range page.Batches {
		if s.unpushed || !pushplan.Pushed(b) {
			s.Next, s.Found = max(s.Next, b.BaseOffset()), true
			return
		}
	}
	s.Next = page.Next
}

// Follows reports whether the source topic is a mirror topic itself, as after a reversal or a restore. Its new records are this cluster's then.
func Follows(ctx context.Context, src Source, topic string) (bool, error) {
	configs, err := src.TopicConfigs(ctx, []string{topic})
	return topicplan.IsMirror(configs[topic].Values), cmp.Or(err, configs[topic].Err)
}

// Watcher counts the stranded records of a link's STOPPED topics, on the broker that coordinates the link.
type Watcher struct {
	Broker *local.Broker
	Link   kafka.TopicID
	Name   string // the link's
	// Source returns nil while the source cannot be asked.
	Source func() Source
	// Target returns the other cluster of a link that pushes.
	Target func(link kafka.TopicID) (source.Target, error)
	// Back returns when the source has answered again. It is zero while that is down, and if it has never been.
	Back func() time.Time

	prepare  sync.Once
	looking  chan struct{} // full during a look, and guards searches
	searches map[searched][]Search

	mu      sync.Mutex // guards the fields below
	fenced  map[stop]fencedEnd
	counts  map[stop]spans
	outside map[stop]outside
	reused  map[stop][]apps.Reused
	back    time.Time // what Back said before the last look
	looks   int       // since then
}

// stop identifies one failover or promotion of a topic.
type stop struct {
	topic kafka.TopicID
	atMs  int64
}

// searched is a stop with its last failback. A short one can begin and end between two looks.
type searched struct {
	stop
	failback kafka.TopicID
}

func searchedOf(img *meta.Image, rec *meta.Mirror) searched {
	key := searched{stop: stopOf(rec)}
	if p := img.FailbackOf(rec.Topic); p != nil {
		key.failback = p.Run
	}
	if ret := stored.ReturnOfCopy(img, rec); ret != nil {
		key.failback = ret.Wave
	}
	return key
}

func stopOf(rec *meta.Mirror) stop { return stop{rec.Topic, rec.StateMs} }

// Count returns the number of offsets from the first stranded record of each partition to the source's end, without those of a canceled
// failback, and without those that a repair has taken since the last look. It stays while the source is down.
func (w *Watcher) Count(rec *meta.Mirror) (n int64, known bool) {
	w.mu.Lock()
	found, known := w.counts[stopOf(rec)]
	w.mu.Unlock()
	return found.left(w.Broker.Metadata.Image(), rec) + w.Outside(rec).Records, known
}

// Comparing reports whether the count of a topic is unknown only because its source has just come back.
func (w *Watcher) Comparing(rec *meta.Mirror) bool {
	back := w.Back()
	w.mu.Lock()
	defer w.mu.Unlock()
	_, known := w.counts[stopOf(rec)]
	return !known && !back.IsZero() && (!back.Equal(w.back) || w.looks < firstLooks)
}

// Run watches until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	for range backoff.Ticks(ctx, lookEvery) {
		_ = w.Look(ctx) // the counts stay
	}
}

// Look counts now.
func (w *Watcher) Look(ctx context.Context) error {
	w.prepare.Do(func() { w.looking = make(chan struct{}, 1) })
	select {
	case w.looking <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-w.looking }()
	src, back := w.Source(), w.Back()
	if src == nil {
		return errors.New("the link is paused, or cannot read the source")
	}
	ctx, cancel := context.WithTimeout(ctx, lookMax)
	defer cancel()
	w.look(ctx, src)
	w.looked(back)
	return nil
}

func (w *Watcher) looked(back time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !back.Equal(w.back) {
		w.back, w.looks = back, 0
	}
	w.looks++
}

func (w *Watcher) look(ctx context.Context, src Source) {
	img := w.Broker.Metadata.Image()
	var stopped []stored.Mirror
	var asked []kafka.TopicPartition
	searches, counts := map[searched][]Search{}, map[stop]spans{}
	for _, m := range stored.Mirrors(img, w.Link) {
		ret := stored.ReturnOfCopy(img, m.Rec)
		if m.State.Live() || stored.Running(img.FailbackOf(m.Topic.ID)) || stored.ReturnRuns(ret) { // a failback makes its own comparison
			continue
		}
		list := w.searches[searchedOf(img, m.Rec)]
		for p := int32(len(list)); p < m.Topic.Partitions; p++ {
			s, ok := NewSearch(img, kafka.PartitionID{Topic: m.Topic.ID, Partition: p})
			if !ok {
				break // it was added here after the stop
			}
			if ret != nil && int(p) < len(ret.Copied) { // a canceled return has compared these with the target
				s.Next = max(s.Next, ret.Copied[p])
			}
			list = append(list, s)
		}
		for p := range list {
			list[p].SkipReplayed(img, m.Rec, int32(p))
			asked = append(asked, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: int32(p)})
		}
		stopped, searches[searchedOf(img, m.Rec)] = append(stopped, m), list
	}
	ends := src.Ends(ctx, asked)
	reused := map[stop][]apps.Reused{}
	fenced, beside, moved := map[stop]fencedEnd{}, map[stop]outside{}, movedTopics(ctx, src, stopped)
	for _, m := range stopped {
		list := searches[searchedOf(img, m.Rec)]
		before, known := w.counts[stopOf(m.Rec)] // only a look changes the map
		present := stored.WithPresentSource(img, m.Rec)
		found, err := count(ctx, src, present, list, ends[:len(list)])
		if err == nil && w.passReturned(ctx, src, img, present, list) {
			found, err = count(ctx, src, present, list, ends[:len(list)])
		}
		n := found.left(img, m.Rec)
		reused[stopOf(m.Rec)] = w.findReused(ctx, src, img, m, ends[:len(list)])
		fenced[stopOf(m.Rec)] = w.behindFence(img, m.Rec, ends[:len(list)], n > 0)
		if m.Rec.Move != nil {
			failed := cmp.Or(err, unread(list, ends[:len(list)]))
			beside[stopOf(m.Rec)] = w.outside[stopOf(m.Rec)].look(ctx, src, *present, moved[m.Rec.SourceTopic], int32(len(list)), failed)
		}
		ends = ends[len(list):]
		switch {
		case err == nil, beside[stopOf(m.Rec)].Recreated:
			counts[stopOf(m.Rec)] = found
		case known && !errors.Is(err, errRecreated):
			counts[stopOf(m.Rec)] = before
		}
		if err == nil && n > 0 && len(before) == 0 {
			w.Broker.Events.Emit(event.RecordsStranded{Link: w.Name, Topic: m.Topic.Name, Records: n})
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.reused = reused
	w.fenced, w.outside = fenced, beside
	w.searches, w.counts = searches, counts
}

func count(ctx context.Context, src Source, rec *meta.Mirror, searches []Search, ends []source.End) (found spans, _ error) {
	for i, end := range ends {
		s, p := &searches[i], end.TopicPartition.Partition
		switch {
		case kafka.CodeOf(end.Err) == kafka.UnknownTopicOrPartition:
			continue
		case end.Err != nil:
			return nil, end.Err
		case !rec.SourceTopicID.IsZero() && end.TopicID != rec.SourceTopicID:
			return nil, errRecreated
		case end.Offset > s.Next && !s.Found:
			if err := s.Continue(ctx, src, rec, p); err != nil {
				return nil, err
			}
		}
		if n := s.Count(end.Offset); n > 0 {
			found = append(found, span{partition: p, from: s.Next, offsets: n})
		}
	}
	if len(found) == 0 {
		return nil, nil
	}
	if follows, err := Follows(ctx, src, rec.SourceTopic); follows || err != nil {
		return nil, err
	}
	return found, nil
}

// span is where a look has found stranded records in one partition.
type span struct {
	partition int32
	from      kafka.Offset
	offsets   int64
}

type spans []span

// left counts the offsets that no stored repair or replay has covered.
func (list spans) left(img *meta.Image, rec *meta.Mirror) (n int64) {
	for _, one := range list {
		s := Search{Next: one.from}
		s.SkipReplayed(img, rec, one.partition)
		n += max(one.offsets-int64(s.Next-one.from), 0)
	}
	return n
}

package progress

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/mirroring/rpo"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// saveEvery is how often changes are written to the RPO file. After a restart, a mirror topic looks older by at most that time.
	saveEvery = 5 * time.Second
	// saveIdle is how often a mirror topic is written that stays caught up.
	saveIdle = 10 * time.Second
)

// Run asks for ends and writes the RPO file until ctx ends.
func (f *Partitions) Run(ctx context.Context) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f.askLoop(ctx)
	}()
	f.saveLoop(ctx)
	<-done
}

// saveLoop writes to the RPO file how old the link's mirror topics are, regularly and when ctx ends.
func (f *Partitions) saveLoop(ctx context.Context) {
	if f.rpoFile == nil {
		return
	}
	written := map[kafka.PartitionID]rpo.Entry{}
	t := time.NewTicker(saveEvery)
	defer t.Stop()
	failed := false
	var informed []int32 // brokers that have all entries in written
	for ctx.Err() == nil {
		idle := saveIdle
		select {
		case <-ctx.Done():
			idle = 0
		case <-t.C:
		case <-f.followed.leaves:
		}
		if others := f.broker.Others(); !slices.Equal(others, informed) {
			informed = others
			clear(written)
		}
		list := append(f.followed.takeLeft(), f.changed(written, idle)...)
		if err := f.rpoFile.Append(list); err != nil {
			if !failed {
				f.broker.Logger.Warn("cannot save the RPO of mirror topics. After a restart they may look older than they are",
					"link", f.name, "error", err)
			}
			failed = true
			continue
		}
		failed = false
		if f.shareEntries(ctx, list) != nil {
			continue // they are sent again
		}
		for _, e := range list {
			written[e.Partition] = e
		}
	}
}

// changed lists what has changed since it was written, and what has stayed caught up for longer than idle. It removes from written what is not
// mirrored any more.
func (f *Partitions) changed(written map[kafka.PartitionID]rpo.Entry, idle time.Duration) []rpo.Entry {
	f.mu.Lock()
	pool, fetched := f.pool, f.assigned
	f.mu.Unlock()
	if pool == nil {
		return nil
	}
	img := f.broker.Metadata.Image()
	var list []rpo.Entry
	seen := make(map[kafka.PartitionID]bool, len(fetched))
	add := func(e rpo.Entry) {
		old, is := written[e.Partition]
		same := is && old.Applied == e.Applied && old.Epoch == e.Epoch && old.SourceEnd == e.SourceEnd && old.Behind == e.Behind &&
			(old.Rate == 0) == (e.Rate == 0)
		if !same || old.CaughtUp != e.CaughtUp && e.CaughtUp-old.CaughtUp >= idle.Milliseconds() {
			list = append(list, e)
		}
	}
	for _, e := range f.notFetched(img, fetched) {
		seen[e.Partition] = true
		add(e)
	}
	for tp, a := range fetched {
		id := kafka.PartitionID{Topic: img.TopicIDs[tp.Topic], Partition: tp.Partition}
		seen[id] = true
		if e, is := f.entryOf(pool, id, tp, a); is {
			add(e)
		}
	}
	maps.DeleteFunc(written, func(id kafka.PartitionID, _ rpo.Entry) bool { return !seen[id] })
	return list
}

// entryOf describes a partition that is fetched. If the source was not heard since the start, the RPO file has all that is known.
func (f *Partitions) entryOf(pool Pool, id kafka.PartitionID, tp kafka.TopicPartition, a assignment) (e rpo.Entry, heard bool) {
	s := pool.Status(tp)
	k, isKnown := f.ends.of(id.Topic, tp)
	if s.SourceEnd < 0 && k.heard.IsZero() || id.Topic.IsZero() {
		return e, false
	}
	synced := a.target.Offsets().HighWatermark
	if isKnown {
		k.refine(&s, synced)
		s.SourceEnd = k.acked.sourceEnd(k.latestEnd(s), s.CaughtUp)
		s.OffsetRate = cmp.Or(s.OffsetRate, k.rate)
	}
	return rpo.Entry{
		Partition: id, Epoch: epochBelow(a.target.Epochs(), synced), SourceEnd: s.SourceEnd, Applied: synced,
		At: f.broker.Now().UnixMilli(), CaughtUp: millis(s.CaughtUp), Behind: millis(s.Behind), Rate: f.lastRate(id, s.OffsetRate),
	}, true
}

// lastRate returns measured, or else the rate from before a restart or a move. That describes the source, so it also counts after a truncation.
func (f *Partitions) lastRate(id kafka.PartitionID, measured float32) float32 {
	if measured > 0 || f.rpoFile == nil {
		return measured
	}
	for _, e := range f.rpoFile.Last(id) {
		if e.Rate > 0 {
			return e.Rate
		}
	}
	return 0
}

// notFetched lists what is known of partitions that are not fetched now, such as those of paused mirror topics.
func (f *Partitions) notFetched(img *meta.Image, fetched map[kafka.TopicPartition]assignment) []rpo.Entry {
	var list []rpo.Entry
	for tp, k := range f.ends.all() {
		rec := img.Mirrors[k.topic]
		if _, is := fetched[tp]; is || k.heard.IsZero() || rec == nil || !HasLag(stored.NewMirror(rec, nil).State) {
			continue
		}
		id := kafka.PartitionID{Topic: k.topic, Partition: tp.Partition}
		part := f.broker.Partitions.Mirror(id)
		if part == nil || part.Err() != nil {
			continue
		}
		synced := part.Offsets().HighWatermark
		list = append(list, rpo.Entry{
			Partition: id, Epoch: epochBelow(part.Epochs(), synced), SourceEnd: k.acked.sourceEnd(k.end, k.caughtUp), Applied: synced,
			At: f.broker.Now().UnixMilli(), CaughtUp: millis(k.caughtUp), Behind: millis(k.behind), Rate: f.lastRate(id, k.rate),
		})
	}
	return list
}

// Recall reads from the metadata and the RPO file what was known before a restart.
func (f *Partitions) Recall() {
	img := f.broker.Metadata.Image()
	mirrors := stored.WithHidden(img, f.id, stored.Mirrors(img, f.id))
	f.noteMoves(img, mirrors)
	for _, m := range mirrors {
		for p := int32(0); m.State.Live() && p < m.Topic.Partitions; p++ {
			f.recallPartition(img, m, p)
		}
	}
}

func (f *Partitions) recallPartition(img *meta.Image, m stored.Mirror, p int32) {
	id, tp := kafka.PartitionID{Topic: m.Topic.ID, Partition: p}, kafka.TopicPartition{Topic: m.Topic.Name, Partition: p}
	part, entries := f.broker.Partitions.Mirror(id), img.Partitions[id.Topic]
	if part == nil || entries == nil || int(p) >= len(entries.List) {
		return
	}
	f.recallTruncations(img, id, tp, entries.List[p])
	if f.rpoFile != nil {
		f.recallEnds(leaders.Led{ID: id, MirrorPartition: part}, tp.Topic)
	}
}

func (f *Partitions) recallEnds(l leaders.Led, topic string) {
	recalled, is := recall(f.rpoFile.Last(l.ID), l.Offsets().HighWatermark, l.Epochs(), f.broker.Now())
	if !is {
		return
	}
	recalled.topic = l.ID.Topic
	f.ends.update(l.ID.Topic, kafka.TopicPartition{Topic: topic, Partition: l.ID.Partition}, func(k known) known {
		if k.heard.IsZero() {
			return recalled
		}
		return k
	})
}

// recall finds the newest entry that belongs to a log that ends at synced and has these epochs. A log that was truncated has an older entry, or
// none (rule X3). Entries come newest first.
func recall(entries []rpo.Entry, synced kafka.Offset, epochs []kafka.EpochStart, now time.Time) (known, bool) {
	for _, e := range entries {
		if e.Applied > synced || e.Epoch != epochBelow(epochs, e.Applied) {
			continue
		}
		// A clock that was set back must not make the mirror topic look up to date forever.
		k := known{caughtUp: moment(e.CaughtUp, now), end: e.SourceEnd}
		if e.SourceEnd > e.Applied {
			k.behind = moment(e.Behind, now)
		}
		return k, true
	}
	return known{}, false
}

// epochBelow is the epoch of the last batch that begins below an offset.
func epochBelow(epochs []kafka.EpochStart, end kafka.Offset) kafka.LeaderEpoch {
	last := kafka.NoEpoch
	for _, e := range epochs {
		if e.Start < end {
			last = e.Epoch
		}
	}
	return last
}

// millis is a time in Unix ms, 0 for none.
func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

// moment is the time of Unix ms, at most now. 0 is none.
func moment(ms int64, now time.Time) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	if t := time.UnixMilli(ms); t.Before(now) {
		return t
	}
	return now
}

package progress

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The ends of source partitions. Fetchers learn them from each response. The link asks for those of partitions that are not fetched, or seldom,
// as on paused mirror topics and throttled links.

const (
	// askEvery is how often the link asks for ends that the fetchers have not heard.
	askEvery = 2 * time.Second
	// askMax limits the time for asking for all ends.
	askMax = 10 * time.Second
	// heardFor is how long an end counts as the present one. Then the lag is unknown, as the source may have more records by now.
	heardFor = 5 * time.Second
)

// known has the end of a source partition if the fetcher does not: from before a restart, a pause or another connection, or because the
// link asked. Without it, a paused mirror topic of a failed source would look up to date (rule X3).
type known struct {
	topic            kafka.TopicID
	caughtUp, behind time.Time    // as in fetcher.Status
	end              kafka.Offset // the source's high watermark
	heard            time.Time    // when the source said so. It is zero if that was before a restart.
	acked            acknowledged
	rate             float32 // as in fetcher.Status
}

// refine completes the times of a status. It can only move them to the past.
func (k known) refine(s *fetcher.Status, synced kafka.Offset) {
	if k.caughtUp.After(s.CaughtUp) {
		s.CaughtUp = k.caughtUp
	}
	if k.behind.IsZero() || synced >= k.end {
		return
	}
	newer := s.Behind.IsZero() && k.heard.After(s.LastContact)
	if s.LastContact.IsZero() || newer || !s.Behind.IsZero() && k.behind.Before(s.Behind) {
		s.Behind = k.behind
	}
}

// latestEnd returns the end that the source has stated last, to the fetcher or to the link. While a quota empties the responses of the fetcher,
// only the link learns that the source grows.
func (k known) latestEnd(s fetcher.Status) kafka.Offset {
	switch {
	case s.SourceEnd < 0, k.heard.After(s.LastContact):
		return k.end
	case k.heard.After(s.EndAsOf):
		return max(s.SourceEnd, k.end)
	}
	return s.SourceEnd
}

// merge returns k, updated with the status of a fetcher.
func (k known) merge(s fetcher.Status, synced kafka.Offset) known {
	k.refine(&s, synced)
	k.caughtUp, k.behind, k.rate = s.CaughtUp, s.Behind, cmp.Or(s.OffsetRate, k.rate)
	k.end = k.latestEnd(s)
	if s.LastContact.After(k.heard) {
		k.heard = s.LastContact
	}
	return k
}

// complete fills in what a fetcher does not know: the last offset of the source that is here, and the source's end if the link has heard a newer
// one.
func (k known) complete(s *fetcher.Status, at partitionEnds, now time.Time) {
	if s.LastFetched < 0 && at.end > at.start {
		s.LastFetched = at.end - 1
	}
	if !k.topic.IsZero() {
		k.refine(s, at.synced)
		end := k.latestEnd(*s)
		if s.SourceEnd < 0 || k.heard.After(s.LastContact) {
			s.Silent = now.Sub(k.heard) > heardFor
			if k.heard.After(s.LastContact) {
				s.LastContact = k.heard
			}
		}
		s.SourceEnd = end
		if k.heard.After(s.EndAsOf) {
			s.EndAsOf = k.heard
		}
	}
	if s.Fault != fetchplan.NoFault && !k.heard.After(s.Since) {
		s.Silent = true // its end is from before the fault
	}
	s.SourceEnd, s.Unmirrored = k.acked.sourceEnd(s.SourceEnd, s.CaughtUp), k.acked.lacking(at.synced, s.CaughtUp)
	if s.SourceEnd >= 0 {
		s.LagRecords = max(int64(s.SourceEnd-at.synced), 0)
	}
}

// partitionEnds is where a mirror partition begins and ends.
type partitionEnds struct{ start, synced, end kafka.Offset }

// ends is what is known of source partitions, by mirror partition.
type ends struct {
	mu   sync.Mutex
	list map[kafka.TopicPartition]known // guarded by mu
	last time.Time                      // the newest caughtUp of all; guarded by mu
}

// of returns what is known of a partition, or nothing if that is about another topic of this name.
func (e *ends) of(topic kafka.TopicID, tp kafka.TopicPartition) (known, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if k, is := e.list[tp]; is && k.topic == topic {
		return k, true
	}
	return known{}, false
}

// update changes what is known of a partition.
func (e *ends) update(topic kafka.TopicID, tp kafka.TopicPartition, change func(known) known) {
	e.mu.Lock()
	defer e.mu.Unlock()
	k := e.list[tp]
	if k.topic != topic {
		k = known{topic: topic}
	}
	k = change(k)
	e.list[tp] = k
	if k.caughtUp.After(e.last) {
		e.last = k.caughtUp
	}
}

func (e *ends) remove(tp kafka.TopicPartition) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.list, tp)
}

func (e *ends) all() map[kafka.TopicPartition]known {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.list)
}

// forget removes partitions of topics that are not mirror topics any more.
func (e *ends) forget(img *meta.Image) {
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.list, func(_ kafka.TopicPartition, k known) bool { return img.Mirrors[k.topic] == nil })
}

// complete adds to a fetcher's status what else is known of the partition.
func (f *Partitions) complete(s fetcher.Status, m stored.Mirror, tp kafka.TopicPartition) fetcher.Status {
	part := f.broker.Partitions.Mirror(kafka.PartitionID{Topic: m.Topic.ID, Partition: tp.Partition})
	if part == nil || !m.State.Live() {
		return s
	}
	if err := part.Err(); err != nil { // a fetcher that waits for the source would not say so
		s.Fault, s.Err = fetchplan.TargetOffline, err
		return s
	}
	at := part.Offsets()
	k, _ := f.ends.of(m.Topic.ID, tp)
	k.complete(&s, partitionEnds{at.LogStart, at.HighWatermark, at.LogEnd}, f.broker.Now())
	return s
}

// remember saves the status of partitions before they are removed from the pool.
func (f *Partitions) remember(pool Pool, before, want map[kafka.TopicPartition]assignment) {
	img := f.broker.Metadata.Image()
	for tp, a := range before {
		if _, is := want[tp]; is {
			continue
		}
		if s := pool.Status(tp); s.SourceEnd >= 0 {
			synced := a.target.Offsets().HighWatermark
			f.ends.update(a.saver.ID.Topic, tp, func(k known) known { return k.merge(s, synced) }) // its name may have a successor
		}
	}
	f.ends.forget(img)
}

// CaughtUp returns when a partition last had all records of its source. It returns the zero time if that is unknown.
func (f *Partitions) CaughtUp(topic *meta.Topic, p int32) time.Time {
	k, _ := f.ends.of(topic.ID, kafka.TopicPartition{Topic: topic.Name, Partition: p})
	return k.caughtUp
}

// LastCaughtUp is the newest of these times. It costs little, because it is needed for each mirror topic while the source is unavailable.
func (f *Partitions) LastCaughtUp() time.Time {
	f.ends.mu.Lock()
	defer f.ends.mu.Unlock()
	return f.ends.last
}

// SourceAt returns the end and the offsets per second of a source partition that is no longer fetched, or 0 for unknown.
func (f *Partitions) SourceAt(topic *meta.Topic, p int32) (end kafka.Offset, rate float32) {
	k, _ := f.ends.of(topic.ID, kafka.TopicPartition{Topic: topic.Name, Partition: p})
	return k.end, f.lastRate(kafka.PartitionID{Topic: topic.ID, Partition: p}, k.rate)
}

// askLoop asks for the source's ends that the fetchers have not heard lately.
func (f *Partitions) askLoop(ctx context.Context) {
	for range backoff.Ticks(ctx, askEvery) {
		if !f.link.Reachable() {
			f.inquire(ctx)
			continue
		}
		asked, cancel := context.WithTimeout(ctx, askMax)
		// If the source does not respond, the ends stay unknown. The link's own check says why.
		img := f.broker.Metadata.Image()
		f.askEnds(asked, stored.WithHidden(img, f.id, stored.Mirrors(img, f.id)), f.broker.Now().Add(-askEvery))
		f.askOutcomes(asked)
		cancel()
	}
}

// HasLag reports whether a mirror topic in this state has a lag: it copies, or could continue to copy.
func HasLag(s mirror.State) bool { return s.Follows() || s == mirror.Failed }

// question is a partition whose end the source is asked for, with the mirror partition's synced end before that.
type question struct {
	mirror stored.Mirror
	synced kafka.Offset
}

// askEnds asks the source for the ends of this broker's partitions that were not heard since a moment. It returns why ends are still unknown, an error for
// each mirror topic.
func (f *Partitions) askEnds(ctx context.Context, mirrors []stored.Mirror, since time.Time) map[kafka.TopicID]error {
	failures := make(map[kafka.TopicID]error)
	src, err := f.link.Source()
	if err != nil {
		for _, m := range mirrors {
			failures[m.Topic.ID] = err
		}
		return failures
	}
	var list []kafka.TopicPartition
	var of []question
	for _, m := range mirrors {
		if !HasLag(m.State) {
			continue
		}
		for p := range m.Topic.Partitions {
			if f.heardSince(m, p, since) {
				continue
			}
			if part := f.broker.Partitions.Mirror(kafka.PartitionID{Topic: m.Topic.ID, Partition: p}); part != nil {
				list = append(list, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p})
				of = append(of, question{m, part.Offsets().HighWatermark})
			}
		}
	}
	if len(list) == 0 {
		return failures
	}
	var unwatched []string // no fetcher notices if they are created again, and the response with an end has no topic ID
	for _, q := range of {
		if !q.mirror.State.Fetches() {
			unwatched = append(unwatched, q.mirror.Rec.SourceTopic)
		}
	}
	src.AllLeaders(ctx, unwatched, true)
	at := f.broker.Now() // before the request: the response may lack what is appended meanwhile
	for i, e := range src.Ends(ctx, list) {
		if err := f.noteEnd(of[i], e, at); err != nil {
			failures[of[i].mirror.Topic.ID] = err
		}
	}
	return failures
}

// heardSince reports whether the source has stated a partition's end after a moment.
func (f *Partitions) heardSince(m stored.Mirror, p int32, since time.Time) bool {
	tp := kafka.TopicPartition{Topic: m.Topic.Name, Partition: p}
	if pool := f.current(); pool != nil && pool.Heard(tp).After(since) {
		return true
	}
	k, _ := f.ends.of(m.Topic.ID, tp)
	return k.heard.After(since)
}

// noteEnd notes an end that the source stated. An end below the mirror partition's own end, or of another topic of that name, belongs to another
// history and says nothing about the lag.
func (f *Partitions) noteEnd(of question, e source.End, at time.Time) error {
	m, p := of.mirror, e.TopicPartition.Partition
	part := f.broker.Partitions.Mirror(kafka.PartitionID{Topic: m.Topic.ID, Partition: p})
	switch {
	case e.Err != nil:
		return e.Err
	case part == nil:
		return fmt.Errorf("partition %d of the mirror topic is not open", p)
	case part.Err() != nil:
		return fmt.Errorf("partition %d of the mirror topic is offline: %w", p, part.Err())
	case !m.Rec.SourceTopicID.IsZero() && !e.TopicID.IsZero() && m.Rec.SourceTopicID != e.TopicID:
		return fmt.Errorf("the source topic '%s' was deleted and created again", m.Rec.SourceTopic)
	case e.Offset < of.synced:
		return fmt.Errorf("partition %d ends at offset %d on the source, before the mirror's end at %d", p, e.Offset, of.synced)
	}
	synced, epochs := part.Offsets().HighWatermark, part.Epochs()
	if e.Offset < synced {
		return nil // more was fetched since: the fetcher has heard a newer end
	}
	f.ends.update(m.Topic.ID, kafka.TopicPartition{Topic: m.Topic.Name, Partition: p}, func(k known) known {
		if synced >= k.end {
			k.behind = time.Time{}
		}
		k.end, k.heard = e.Offset, at
		switch {
		case e.Offset > synced && k.behind.IsZero():
			k.behind = at
		// The same end in the same leader epoch is the same history. After an election nobody knows until records are compared.
		case e.Offset == synced && e.Epoch != kafka.NoEpoch && e.Epoch == epochBelow(epochs, synced):
			k.caughtUp = at
		}
		return k
	})
	return nil
}

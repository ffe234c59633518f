package overlap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The first step changes neither Kafka, so it needs no consent. It stores where the standby's topic ends and which offsets must be saved, and
// then copies those into a quarantine topic. A tail has them from Tail.From on, and those from Tail.Cut on wait for a repair.

func (w work) save(ctx context.Context, img *meta.Image, m stored.Mirror, asides []stored.Aside) error {
	o := m.Rec.Overlap
	t, err := w.describe(ctx, m.Rec.SourceTopic, o.TargetID)
	if err != nil {
		return err
	}
	if !t.Exists {
		return w.finishIfGone(ctx, m)
	}
	list, isComplete := w.quarantinesOf(img, o)
	if !isComplete || o.Ends == nil { // an operator may have deleted one
		return w.outline(ctx, m, t, asides)
	}
	for _, into := range list {
		if err := w.fetch(ctx, into, t); err != nil {
			return err
		}
	}
	return w.change(ctx, m, func(img *meta.Image, rec *meta.Mirror) (changes []meta.Change, _ error) {
		list, isComplete := w.quarantinesOf(img, o)
		rec.Overlap.Saved = isComplete
		for _, a := range list {
			a.Tails = asSaved(a.Tails)
			a.Loss = isComplete && slices.ContainsFunc(a.Tails, func(t meta.Tail) bool { return t.Records > 0 })
			changes = append(changes, a.Put(img))
		}
		return changes, nil
	})
}

// quarantinesOf returns those of an overlap that still exist, and reports whether that is all.
func (w work) quarantinesOf(img *meta.Image, o *meta.Overlap) (list []stored.Aside, isComplete bool) {
	for _, id := range o.Quarantines {
		if a, exists := stored.AsideOf(img, w.ID, id); exists {
			list = append(list, a)
		}
	}
	return list, len(list) == len(o.Quarantines)
}

func asSaved(tails []meta.Tail) []meta.Tail {
	tails = slices.Clone(tails)
	for i := range tails {
		tails[i].Saved = true
	}
	return tails
}

// outline finds the records that only the standby has, and stores their quarantine topic together with the ends of the standby's logs.
func (w work) outline(ctx context.Context, m stored.Mirror, t standbyTopic, asides []stored.Aside) error {
	nowMs := w.Broker.Now().UnixMilli()
	var tails []meta.Tail
	for p := range t.Partitions {
		if !t.bounds[p].AtRest() {
			return fmt.Errorf("partition %d has an open transaction on the standby, or is being written to. Stop its producers there", p)
		}
		tail, err := w.tailOf(ctx, m, t, p, asides)
		if err != nil {
			return fmt.Errorf("compare partition %d of both Kafkas: %w", p, err)
		}
		if tail.From < tail.End && !plant.On("overlap-not-saved") {
			tail.AtMs = nowMs
			tails = append(tails, tail)
		}
	}
	purged, err := w.purgedOf(ctx, m, t, tails)
	if err != nil {
		return err
	}
	bytes, err := w.sizeOf(ctx, t, slices.Concat(tails, purged))
	if err != nil {
		return err
	}
	if !w.Broker.Partitions.FitsOnVolume(bytes) {
		return fmt.Errorf("they take about %s, which is more than half of hawser's free disk. Give hawser a larger volume. If nobody needs those "+
			"records, delete the topic on the standby", explain.Size(bytes))
	}
	return w.change(ctx, m, func(img *meta.Image, rec *meta.Mirror) (changes []meta.Change, _ error) {
		o, atMs := rec.Overlap, nowMs
		o.Ends, o.Quarantines = t.ends(), nil
		for _, some := range [][]meta.Tail{tails, purged} {
			if len(some) == 0 {
				continue
			}
			for stored.Taken(img, quarantine.NameAt(m.Topic, atMs)) != "" {
				atMs++
			}
			a := stored.Aside{Aside: meta.Aside{Link: w.ID, Name: m.Topic.Name, Original: m.Topic.ID, Cause: meta.CauseOverlap, AtMs: nowMs,
				SinceMs: nowMs, Tails: some}}
			var states *meta.Partitions
			a.Topic, states = quarantine.New(w.Broker, quarantine.NameAt(m.Topic, atMs), m.Topic, some[len(some)-1].Partition+1)
			o.Quarantines = append(o.Quarantines, a.Topic.ID)
			changes = append(changes, a.Put(img), meta.PutPartitions(states))
			atMs++
		}
		o.Saved = len(changes) == 0
		return changes, nil
	})
}

// purgedOf returns the first records of the standby that the live Kafka has deleted, and that the guard has not let go (rule B3). They need no
// repair. They get a quarantine topic of their own, because the common records between them and the tails can be many.
func (w work) purgedOf(ctx context.Context, m stored.Mirror, t standbyTopic, tails []meta.Tail) (purged []meta.Tail, _ error) {
	live, err := w.Link.KnownSource()
	if err != nil {
		return nil, err
	}
	var asked []kafka.TopicPartition
	for p := range min(t.Partitions, m.Topic.Partitions) {
		asked = append(asked, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p})
	}
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	for p, start := range live.ListOffsets(ctx, asked, settings.StartEarliest) {
		if start.Err != nil {
			return nil, fmt.Errorf("read where partition %d begins on the live Kafka: %w", p, start.Err)
		}
		from, to := t.bounds[p].Start, min(start.Offset, t.bounds[p].End)
		if p < len(m.Rec.Released) {
			from = max(from, m.Rec.Released[p].Offset)
		}
		if tail, is := stored.TailOf(tails, int32(p)); is {
			to = min(to, tail.From)
		}
		if from < to {
			purged = append(purged, meta.Tail{Partition: int32(p), AtMs: w.Broker.Now().UnixMilli(), From: from, Cut: to, End: to})
		}
	}
	return purged, nil
}

// tailOf returns the offsets of one partition that must be saved.
func (w work) tailOf(ctx context.Context, m stored.Mirror, t standbyTopic, p int32, asides []stored.Aside) (meta.Tail, error) {
	o, at := m.Rec.Overlap, t.bounds[p]
	s := search{repaired: offsetOf(o.Repaired, p)}
	for _, a := range asides {
		if lost, is := stored.TailOf(a.Tails, p); is && lost.Saved && a.Cause == meta.CauseLostEnd && a.Original == m.Topic.ID {
			s.rescued = append(s.rescued, meta.OffsetRange{From: lost.From, To: lost.End})
		}
	}
	from := offsetOf(o.From, p)
	own, err := w.findOwn(ctx, s, t, m.Rec, m.Topic.Partitions, p, from)
	if o.From != nil && s.repaired > from { // a failover has aborted transactions from there on, between whose records both Kafkas can have others
		own.first = from
	}
	for _, kept := range stored.KeptIn(m.Rec.OnlyOnTarget, p) { // earlier failovers have left these
		if kept.To > at.Start {
			own.first = min(own.first, kept.From)
		}
	}
	tail := meta.Tail{Partition: p, From: max(own.first, at.Start), Cut: own.firstOwed, End: at.End, Records: own.owed}
	if apart := own.firstOwed - max(own.parted, s.repaired); own.owed > 0 && apart > 0 && w.Broker.Metadata.RequireUpgraded(ctx) == nil {
		tail.Apart = apart
	}
	return tail, err
}

func offsetOf(byPartition []kafka.Offset, p int32) kafka.Offset {
	if int(p) >= len(byPartition) {
		return 0
	}
	return byPartition[p]
}

// fetch copies the tails of a quarantine topic from the standby, until they are durable. After an error, the next call continues.
func (w work) fetch(ctx context.Context, into stored.Aside, t standbyTopic) error {
	asked := writer.FetchAsked{Target: meta.PushTarget{Name: t.name, ID: t.ID}, Ranges: make([]meta.OffsetRange, into.Topic.Partitions)}
	starts := make([]kafka.Offset, into.Topic.Partitions)
	for _, tail := range into.Tails {
		starts[tail.Partition] = tail.From
		asked.Ranges[tail.Partition] = meta.OffsetRange{From: tail.From, To: tail.End}
	}
	if err := leaders.Begin(ctx, w.Broker, into.Topic.ID, starts); err != nil {
		return fmt.Errorf("open quarantine topic '%s': %w", into.Topic.Name, err)
	}
	for {
		found, err := writer.FetchQuery.Await(ctx, w.leader, leaders.Whole(into.Topic), asked)
		for _, one := range found[into.Topic.ID] {
			if err == nil && one.Problem.Code != "" {
				err = errors.New(one.Problem.Text)
			}
		}
		if err != nil {
			return fmt.Errorf("copy the standby's records into '%s': %w", into.Topic.Name, err)
		}
		if found.Every(into.Topic, func(f writer.Fetched) bool { return f.Done }) {
			return nil
		}
		if !backoff.Sleep(ctx, fetchPause) {
			return ctx.Err()
		}
	}
}

// fetchPause is the time between two rounds of a copy, each of which takes about a second.
const fetchPause = 10 * time.Millisecond
